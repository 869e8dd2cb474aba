"""A cluster that grows from one node: it is founded once, and its voters meet without UDP."""

import contextlib
import shutil
import socket
from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace

import pytest

from cluster import call, eventually, is_heard, quell
from machines import ADA, Site
from relay import Wire


@pytest.fixture
def site(tmp_path: Path) -> Iterator[Site]:
    made = Site(tmp_path)
    made.init(1)
    yield made
    for n in list(made.running):
        made.kill(n)


def test_a_used_permit_refuses(site: Site) -> None:
    """Even without the marker; and a click meanwhile is not called invalid."""
    site.found()
    site.lose_disk(1)
    for marker in site.home(1).glob("founding/founded-*"):
        marker.unlink()
    site.start(1)
    eventually(lambda: is_heard(site.port(1)), "the node listens", every=0.01)
    click = call(f"127.0.0.1:{site.port(1)}", "POST", "/u/" + "A" * 90,
                 "List-Unsubscribe=One-Click")
    assert click.status == 503
    line = site.refusal(1)
    assert "quell voters replace n1" in line and "quell restore" in line, line


def test_the_marker_overrides_bootstrap_true(site: Site) -> None:
    """A running cluster of an earlier release gets the marker; the message names the way out."""
    flags = ("--bootstrap", "--peer-listen", "off")
    site.found(*flags)
    site.kill(1)
    shutil.rmtree(site.home(1) / "founding", ignore_errors=True)
    site.start(1, *flags)
    marker = eventually(lambda: next(site.home(1).glob("keys/founded-*"), None), "the marker")
    site.lose_disk(1)
    site.start(1, *flags)
    assert f"delete {marker} " in site.refusal(1)
    marker.unlink()
    site.found(*flags)


@pytest.mark.slow
def test_without_a_marker_former_peers_protect(site: Site) -> None:
    """The keys are on the data disk, so there is no place for a marker."""
    shutil.rmtree(site.home(1) / "founding", ignore_errors=True)
    keys = site.home(1) / "quell-data" / "keys"
    flags = ("--bootstrap", "--cluster-key", keys / "cluster.key")
    shutil.copytree(site.home(1) / "keys", keys)
    site.found(*flags)
    site.prints(1, "allow", "check", "grace@example.com", *ADA[1:])
    assert "second, empty" not in site.run([1], "doctor").stdout
    site.grow()
    site.prints(2, "bad\tn1 could create a second, empty cluster", "doctor")
    site.lose_disk(1)
    shutil.copytree(site.home(1) / "keys", keys)
    site.start(1, *flags)
    site.replace(1)
    site.kill(1)
    site.start(1)
    site.prints(2, "seated", "voters", "list", count=3)
    site.prints(2, "second, empty", "doctor", count=0)


def test_commands_compare_cluster_ids(site: Site) -> None:
    site.found()
    site.init(2)
    site.start(2, "--admin-key-file", site.home(1) / "keys" / "admin.key")
    site.succeeds(2, "tenant", "add", "acme")
    for words in (["status"], ["repair"], ["tenant", "add", "other"], ["check", *ADA]):
        done = site.run([1, 2], *words)
        assert done.returncode == 78 and "different clusters" in done.stderr, done
    done = site.run([1, 2], "doctor")
    assert done.returncode == 1 and "bad\tthe nodes belong to different" in done.stdout, done


@pytest.mark.slow
def test_voters_meet_without_udp(site: Site) -> None:
    """The advertised addresses forward TCP and discard UDP."""
    site.host = "127.0.0.2"
    with contextlib.ExitStack() as opened:
        for n in 1, 2, 3:
            at = (site.host, site.port(n, 3))
            wire = Wire(SimpleNamespace(entry={"peer": f"127.0.0.1:{at[1]}"}), at=at)
            opened.enter_context(wire.listener)
            opened.callback(wire.listener.shutdown, socket.SHUT_RDWR)
            opened.enter_context(socket.socket(type=socket.SOCK_DGRAM)).bind(at)
        site.found()
        site.grow()
        site.prints(2, "warning\tUDP from n", "doctor", count=3)
        site.kill(1)
        site.succeeds(2, "suppress", "grace@example.com", *ADA[1:])
        site.prints(3, "deny", "check", "grace@example.com", *ADA[1:])


def test_a_second_init_does_not_permit_a_second_cluster(site: Site) -> None:
    site.found()
    site.lose_disk(1)
    config = site.home(1) / "quell.yaml"
    config.unlink()
    done = quell("init", "--config", config, "--public-url", "https://u.example")
    assert done.returncode == 78 and "has belonged to a cluster" in done.stderr, done
    Path(done.stderr.split()[-1]).unlink()
    site.init(1)
