"""Nodes catch up over a line on which one page of writes takes several seconds."""

import concurrent.futures
import contextlib
import shutil
import time

import pytest

from api import Api, one_click
from cluster import BINARY, address, eventually
from edge.distances import Distances
from edge.thin_lines import VOTERS, Shape, ThinSites, is_current
from namespaces import Unavailable
from releases import RELEASED, needs_released

THIN = Shape(kbits=256, millis=80)
DISTANT = Shape(kbits=1_000, millis=600)
PEOPLE_COUNT = 12_000
"""More than the first page, which has about 170 KB and takes over 5 s."""
ADDRESSES_COUNT = 100_000
CLICKS_COUNT = 8_192
"""Eight pages."""


@contextlib.contextmanager
def behind(tmp_path, *shapes, program=None):
    """A cluster and its first replica. The lines are cut, and repair does not replace pulls."""
    try:
        network = Distances(VOTERS + len(shapes))
    except Unavailable as error:
        pytest.skip(f"no network namespaces with TAP devices here: {error}")
    with contextlib.closing(network), ThinSites(
            tmp_path / "dev", network, list(shapes), "--repair-interval", "0",
            program=program) as sites:
        sites.disconnect()
        yield sites, sites.nodes[VOTERS]


def miss_import(sites, tmp_path, count=PEOPLE_COUNT):
    """The voters import addresses and checkpoint them, so that only pages can deliver them."""
    people = [address() for _ in range(count)]
    path = tmp_path / "people.csv"
    path.write_text("\n".join(["email", *people]) + "\n")
    done = sites.cli(sites.node, "import", path, "--stream", "marketing", "--topic", "news")
    assert done.returncode == 0, done
    eventually(lambda: all(voter.status()["marks"]["count"] == len(people)
                           for voter in sites.nodes[:VOTERS]), "the import on every voter")
    return people


@pytest.mark.parametrize("shape", [
    THIN, pytest.param(Shape(256, 80, reset_seconds=5), marks=pytest.mark.slow)], ids=str)
def test_a_replica_catches_up(tmp_path, shape):
    with behind(tmp_path, shape) as (sites, replica):
        people = miss_import(sites, tmp_path)
        since = time.monotonic()
        sites.reconnect(replica)
        eventually(lambda: is_current(replica, since), "a new lease at the replica", every=0.5)
        assert {Api(replica).decision(person) for person in people[::500]} == {"deny"}
        sites.settle()


@pytest.mark.slow
def test_an_empty_replica_joins(tmp_path):
    with behind(tmp_path, THIN) as (sites, replica):
        people = miss_import(sites, tmp_path)
        replica.stop()
        shutil.rmtree(replica.data)
        sites.reconnect(replica)
        replica.run()
        assert {Api(replica).decision(person) for person in people[::500]} == {"deny"}
        assert "no connected node has these writes" not in replica.log.read_text()


@pytest.mark.slow
def test_the_voters_catch_up_with_a_site(tmp_path, figure):
    """The voters share most pages. A second site then shows how many bytes one copy takes."""
    with behind(tmp_path, THIN, THIN) as (sites, replica):
        people = [address() for _ in range(CLICKS_COUNT)]
        # A node accepts 256 connections of one client, including those that are being closed.
        with concurrent.futures.ThreadPoolExecutor(128) as pool:
            responses = pool.map(lambda link: one_click(replica, link["token"]),
                                 Api(replica).links(people))
            assert {response.status for response in responses} == {200}

        def deliver(site, receivers):
            sites.reconnect(site)
            eventually(lambda: all(one.status()["marks"]["count"] == len(people)
                                   for one in receivers), "every click", every=0.5)
            for node in receivers:
                assert {Api(node).decision(person) for person in people[::500]} == {"deny"}
            line = sites.lines[site]
            return time.monotonic() - line.since, max(line.bytes_up, line.bytes_down)

        eventually(lambda: replica.status()["marks"]["count"] == len(people), "the site's records")
        seconds, size = deliver(replica, sites.nodes[:VOTERS])
        one_seconds, one_size = deliver(sites.nodes[-1], sites.nodes[-1:])
        figure(f"three voters: {seconds:.0f} s, {size / 1e6:.2f} MB; "
               f"one replica: {one_seconds:.0f} s, {one_size / 1e6:.2f} MB")
        assert size < 2.5 * one_size, "each voter has fetched its own copy"
        sites.settle()


@needs_released
def test_a_replica_catches_up_from_a_release(tmp_path, figure):
    with behind(tmp_path, DISTANT, program=RELEASED) as (sites, replica):
        replica.stop()
        replica.command = [str(BINARY), *replica.command[1:]]
        replica.run(wait=False)
        people = miss_import(sites, tmp_path, ADDRESSES_COUNT)
        eventually(replica.role, "the upgraded replica's status")
        sites.reconnect(replica)
        line = sites.lines[replica]
        eventually(lambda: is_current(replica, line.since), "a new lease at the replica", every=0.5)
        figure(f"from a release over {DISTANT}: {time.monotonic() - line.since:.0f} s, "
               f"{line.bytes_down / 1e6:.1f} MB")
        assert {Api(replica).decision(person) for person in people[::5_000]} == {"deny"}
        sites.settle()
