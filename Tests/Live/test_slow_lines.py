"""Nodes catch up over a line on which one page of writes takes several seconds."""

import contextlib
import shutil
import time

import pytest

from api import Api
from cluster import address, eventually
from edge.distances import Distances
from edge.thin_lines import VOTERS, Shape, ThinSites, is_current
from namespaces import Unavailable

THIN = Shape(kbits=256, millis=80)
PEOPLE_COUNT = 12_000
"""More than the first page, which has about 170 KB and takes over 5 s."""


@contextlib.contextmanager
def behind(tmp_path, shape):
    """A cluster whose replica is cut off. No scheduled repair brings records in place of pulls."""
    try:
        network = Distances(VOTERS + 1)
    except Unavailable as error:
        pytest.skip(f"no network namespaces with TAP devices here: {error}")
    with contextlib.closing(network), ThinSites(
            tmp_path / "dev", network, [shape], "--repair-interval", "0") as sites:
        sites.disconnect()
        yield sites, sites.nodes[VOTERS]


def import_people(sites, node, tmp_path):
    """Imports new addresses at a node, and returns them with the command's result."""
    people = [address() for _ in range(PEOPLE_COUNT)]
    path = tmp_path / "people.csv"
    path.write_text("\n".join(["email", *people]) + "\n")
    return people, sites.cli(node, "import", path, "--stream", "marketing", "--topic", "news")


def miss_import(sites, tmp_path):
    """The voters import addresses and checkpoint them, so that only pages can deliver them."""
    people, done = import_people(sites, sites.node, tmp_path)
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
def test_the_voters_catch_up_with_a_site(tmp_path):
    with behind(tmp_path, THIN) as (sites, replica):
        people, _ = import_people(sites, replica, tmp_path)
        eventually(lambda: replica.status()["marks"]["count"] == len(people), "the site's records")
        sites.reconnect(replica)
        sites.settle()
        for voter in sites.nodes[:VOTERS]:
            assert {Api(voter).decision(person) for person in people[::500]} == {"deny"}
