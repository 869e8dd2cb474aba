"""DESIGN 15 with real nodes: formats, who is refused, and when the new one may be written.

The release before is mostly this one, told to imitate it (Docs/decisions/0009). The last test runs
the released commit itself, where `Scripts/released.sh` has built it.
"""

import json
import re
import shutil

import pytest

from api import Api, one_click
from cluster import BINARY, RELEASE, ROOT, Cluster, address, eventually, is_running, quell
from joining import joiner
from planted import is_linked
from releases import (
    NEWEST, RELEASED, RELEASED_MARKS, become, formats, needs_released, released_format, run_as)


def upgrade(cluster, *words):
    """`quell upgrade`."""
    return quell("upgrade", *words, "--cluster", str(cluster.file))


def linked(node, count):
    """True once a node sees so many others alive."""
    try:
        return sum(peer["state"] == "alive" for peer in node.status()["peers"]) == count
    except (OSError, AssertionError):
        return False


@pytest.fixture
def older(fresh):
    """Three nodes that run the release before."""
    return fresh("--staleness-bound", "5s", nodes=3, release=NEWEST - 1)


def test_version_names_all_numbers():
    """`quell --version` prints version, commit, disk, wire and ABI numbers."""
    said = quell("--version").stdout
    assert re.fullmatch(
        r"quell \d+\.\d+\.\d+ \(commit \S+, disk \d+, wire \d+, abi \d+\)\n", said), said
    before = quell("--version", env={RELEASE: str(NEWEST - 1)}).stdout
    assert f"disk {NEWEST - 1}, wire {NEWEST - 1}" in before


def test_a_member_that_runs_the_release_before_keeps_the_format_back(older):
    """`finalize` is possible only once every member runs N, and names who does not."""
    for node in older.nodes[:2]:
        node.stop()
        become(node)
        node.wait_ready()
        eventually(lambda node=node: is_linked(node), "all linked")
    refused = upgrade(older, "finalize")
    assert refused.returncode != 0
    assert f"n3 runs {NEWEST - 1}" in refused.stderr and "n2" not in refused.stderr
    older.nodes[2].kill()
    eventually(lambda: not linked(older.nodes[0], 2), "n3 is missed")
    refused = upgrade(older, "finalize")
    assert refused.returncode != 0 and "n3 is not reached" in refused.stderr
    become(older.nodes[2])
    older.nodes[2].wait_ready()
    eventually(lambda: upgrade(older, "finalize").returncode == 0, "finalized", every=0.5)
    for node in older.nodes:
        eventually(
            lambda node=node: node.status()["format"]["disk"] == NEWEST, "the new format")
    shown = json.loads(upgrade(older, "status", "--json").stdout)
    assert shown["finalized"] and shown["format"] == NEWEST
    assert {row["runs"] for row in shown["members"]} == {NEWEST}
    words = upgrade(older, "status").stdout.splitlines()
    assert "finalized" in words[0]
    assert words[1:] == [f"{node.name}\truns {NEWEST}" for node in older.nodes]


def test_finalize_waits_for_an_older_cache_node(fresh):
    """It could not connect afterwards. It has two upstream nodes, so one voter only hears of it."""
    cluster = fresh(nodes=3, caches=1, release=NEWEST - 1)
    for node in cluster.nodes:
        node.stop()
        become(node)
        node.wait_ready()
    for node in cluster.nodes:
        env = {"QUELL_ADMIN_URL": f"http://{node.admin}", "QUELL_ADMIN_KEY": cluster.admin_key}
        eventually(lambda env=env: "cache node c1 runs an earlier release"
                   in quell("doctor", env=env).stdout, "the finding")
        refused = quell("upgrade", "finalize", env=env)
        assert refused.returncode != 0 and "connect: c1." in refused.stderr, refused
    cluster.caches[0].stop()
    become(cluster.caches[0])
    cluster.finalize().caches[0].wait_ready()


def test_until_finalized_the_release_before_starts_again(older):
    """The new release writes what it found; after `finalize` the old one is refused with 78."""
    node, reader = older.nodes[2], address()
    node.stop()
    become(node)
    node.wait_ready()
    assert one_click(node, Api(node).token(reader)).status == 200
    assert node.status()["format"] == {"runs": NEWEST, "disk": NEWEST - 1, "refused": []}
    node.stop()
    assert formats(node) == [NEWEST - 1] * 2
    become(node, NEWEST - 1)
    node.wait_ready()
    assert Api(node).decision(reader) == "deny"
    for each in older.nodes:
        each.stop()
        become(each)
        each.wait_ready()
    eventually(lambda: upgrade(older, "finalize").returncode == 0, "finalized", every=0.5)
    eventually(lambda: node.status()["format"]["disk"] == NEWEST, "the new format")
    node.stop()
    assert formats(node) == [NEWEST] * 2
    become(node, NEWEST - 1)
    assert node.reap() == 78
    assert f"disk format {NEWEST}" in node.log_end() and f"up to {NEWEST - 1}" in node.log_end()
    become(node)
    node.wait_ready()
    assert Api(node).decision(reader) == "deny"


def test_two_releases_at_once_pull_from_each_other(older, tmp_path):
    """A joiner of the new release and one of the old get everything from a mixed cluster."""
    older.nodes[0].stop()
    become(older.nodes[0])
    older.nodes[0].wait_ready()
    readers = [address() for _ in range(40)]
    for at, reader in enumerate(readers):
        node = older.nodes[at % 3]
        assert one_click(node, Api(node).token(reader)).status == 200
    peers = [node.entry["peer"] for node in older.nodes]
    for name, release in (("n4", None), ("n5", NEWEST - 1)):
        node = joiner(older, name, name, *peers, run=False)
        become(node, release)
        node.wait_ready()
        assert {found["decision"] for found in Api(node).check_many(readers)} == {"deny"}
        assert "invalid message" not in node.log.read_text()
        assert "invalid membership packet" not in node.log.read_text()


def test_the_release_before_is_refused_after_finalize(fresh):
    """No common protocol: no link, and status and log of both say who speaks what."""
    first = fresh().node
    node = joiner(first.cluster, "n2", "z2", first.entry["peer"], run=False)
    become(node, NEWEST - 1)
    refused = eventually(lambda: first.status()["format"]["refused"], "a refusal in status")
    assert refused == [{"address": node.entry["peer"], "speaks": str(NEWEST - 1)}]
    for each, other in (first, NEWEST - 1), (node, NEWEST):
        line = eventually(lambda each=each: re.search(".*peer.speaks.*", each.log.read_text()),
                          "a line in the log")[0]
        assert f"peer.speaks={other}" in line and "upgrade the older node" in line
    assert is_running(node.pid) and not node.is_ready()


@pytest.mark.parametrize("other", [
    {"env": {RELEASE: str(NEWEST - 1)}}, pytest.param({"program": RELEASED}, marks=RELEASED_MARKS)],
    ids=["imitated", "released"])
def test_a_cluster_founded_with_the_release_before_has_its_format(fresh, other):
    """Without a stored format, the older voters would be refused at their next connection."""
    cluster = fresh(nodes=3)
    for node in cluster.nodes:
        node.kill()
        shutil.rmtree(node.data)
    for marker in cluster.dir.glob("keys/founded-*"):
        marker.unlink()
    become(cluster.node)
    for node in cluster.nodes[1:]:
        node.command = [str(other.get("program", BINARY)), *node.command[1:]]
        node.run(other.get("env"), wait=False)
    for node in cluster.nodes:
        eventually(lambda node=node: node.role() == "voter", "the new cluster")
    cluster.node.stop()
    become(cluster.node)
    eventually(lambda: is_linked(cluster.node), "both older voters connect again")
    shown = quell("upgrade", "status", "--json", env={
        "QUELL_ADMIN_URL": f"http://{cluster.nodes[1].admin}",
        "QUELL_ADMIN_KEY": cluster.admin_key})
    assert json.loads(shown.stdout)["finalized"], shown


def features_in_the_guide():
    """The format and the title of each feature in the upgrade guide's table."""
    guide = (ROOT / "Docs/operating/upgrade.md").read_text()
    guide = re.sub(r"\[([^]]+)\]\([^)]+\)", r"\1", guide)  # Only the text of links.
    numbers = dict(re.findall(r"^\| ([\d.]+) \| (\d+) \|$", guide, re.M))
    assert numbers[quell("--version").stdout.split()[1]] == str(NEWEST)
    rows = re.findall(r"^\| ([\d.]+) \| ([^|\n]+) \| .+ \|$", guide, re.M)
    return sorted((int(numbers[release]), title.lower()) for release, title in rows)


def test_status_and_the_guide_list_the_features_that_wait(fresh):
    cluster = fresh(release=NEWEST - 1)
    cluster.node.stop()
    cluster.node.run()
    waiting = json.loads(upgrade(cluster, "status", "--json").stdout)["waiting"]
    listed = sorted((row["format"], row["title"].lower()) for row in waiting)
    assert listed == features_in_the_guide()
    assert {number for number, _ in listed} <= {NEWEST}
    shown = upgrade(cluster, "status")
    assert "finalized" not in shown.stdout
    assert shown.stdout.splitlines()[1:] == [f"n1\truns {NEWEST}"]
    assert shown.stderr.splitlines() == [
        f"waits for `quell upgrade finalize`: {row['title']}" for row in waiting]
    cluster.finalize()
    assert upgrade(cluster, "status").stderr == ""


@pytest.fixture
def released(tmp_path):
    """Three nodes that the released commit has founded and runs."""
    cluster = Cluster(tmp_path / "c", nodes=3)
    try:
        cluster.start(program=RELEASED)
        for node in cluster.nodes:
            node.wait_ready()
        yield cluster
    finally:
        cluster.stop()


def spreads(cluster):
    """An opt-out at each node is known to all."""
    for first in cluster.nodes:
        reader = address()
        answer = one_click(first, Api(first).token(reader))
        assert answer.header("quell-durability") == "quorum"
        for node in cluster.nodes:
            eventually(lambda node=node, reader=reader: Api(node).decision(reader) == "deny",
                       f"{node.name} knows what {first.name} took")


@needs_released
def test_the_released_commit_links_with_this_one_until_finalized(released):
    """Each dials the other: nodes of both serve together, a step back too, until `finalize`."""
    peers = [node.entry["peer"] for node in released.nodes]
    joined = joiner(released, "n4", "z4", *peers, run=False)
    run_as(joined, BINARY)  # nobody knows it, so it dials
    spreads(released)
    run_as(released.nodes[0], BINARY)
    spreads(released)
    run_as(released.nodes[0], RELEASED)
    for node in released.nodes[:2]:
        run_as(node, BINARY)
    spreads(released)
    older = released_format()
    refused = upgrade(released, "finalize")
    assert refused.returncode != 0 and f"n3 runs {older}" in refused.stderr
    run_as(released.nodes[2], BINARY)
    late = joiner(released, "n5", "z5", *peers, run=False)
    run_as(late, RELEASED)
    eventually(lambda: linked(late, 4), "the released one has dialed the others")
    spreads(released)
    late.stop()
    assert quell("evict", "n5", "--cluster", released.file).returncode == 0
    eventually(lambda: upgrade(released, "finalize").returncode == 0, "finalized", every=0.5)
    spreads(released)
    later = joiner(released, "n6", "z6", *peers, run=False)
    later.command = [str(RELEASED), *later.command[1:]]
    later.run(wait=False)
    released.node_pids.add(later.pid)
    first = released.nodes[0]
    found = eventually(lambda: first.status()["format"]["refused"], "a refusal in status")
    assert found == [{"address": later.entry["peer"], "speaks": f"2 to {older}"}]
    eventually(lambda: f"node.speaks={NEWEST}" in first.log.read_text(), "a line in the log")
    assert not later.is_ready()
