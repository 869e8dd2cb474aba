"""Repair covers settings, keys and function artifacts: at a start, on schedule and on request."""

import contextlib
import json
import struct

import lmdb
import pytest

from api import Api
from cluster import DEADLINE, address, call, eventually, quell
from corruption import flip_bit, rows
from fn import has_noted, runs
from joining import joiner
from member import FRAME, PING, PONG, Member
from planted import linked, repair, repair_at, settings

pytestmark = pytest.mark.slow
NO_REPAIR = ("--repair-interval", "0")
# The first two bytes of peer messages (Docs/internals/formats.md).
PREPARE, PROMISED, DECLINED = b"\1\x09", b"\1\x0a", b"\1\x0d"


def must(cluster, *words):
    done = quell(*words, "--cluster", cluster.file)
    assert done.returncode == 0, done
    return done.stdout


def replace_settings(node, values, is_hidden=False):
    """Replaces the table of a stopped node; a hidden change also defeats the node's own check."""
    path = str(node.data / "state.mdb")
    with lmdb.open(path, subdir=False, max_dbs=64, map_size=1 << 36) as state:
        table, meta = (state.open_db(name, create=False) for name in (b"registers", b"meta"))
        with state.begin(write=True) as writing:
            writing.drop(table, delete=False)
            for name, value in values.items():
                writing.put(name, value, db=table)
            if is_hidden:
                assert writing.delete(b"settings_sum", db=meta)


def status_with(node, key):
    return Api(node, key).send("GET", "/v1/check?stream=marketing&address=a@example.com").status


def forget_a_revocation(cluster, node, is_hidden=False):
    """Leaves the node stopped, with the settings from before a key was revoked; returns the key."""
    key = json.loads(must(cluster, "key", "add", "former", "--scopes", "check", "--json"))["key"]
    eventually(lambda: status_with(node, key) == 200, "the new key")
    node.stop()
    old = settings(node)
    node.run()
    must(cluster, "key", "rm", "former")
    for one in cluster.nodes:
        eventually(lambda one=one: status_with(one, key) == 401, "the revocation")
    node.stop()
    replace_settings(node, old, is_hidden)
    return key


def wait_damaged(node):
    def is_named():
        with contextlib.suppress(OSError):
            return "stored settings are damaged" in call(node.admin, "GET", "/readyz").text
        return False
    eventually(is_named, "the cause")


def test_outdated_settings_are_found_at_the_start(fresh):
    cluster = fresh(nodes=3)
    *others, victim = cluster.nodes
    key = forget_a_revocation(cluster, victim)
    for node in others:
        node.stop()
    victim.run(wait=False)
    wait_damaged(victim)
    others[0].run(wait=False)
    victim.wait_ready()
    assert status_with(victim, key) == 401
    victim.stop()
    assert settings(victim) == settings(others[1])
    victim.run()
    assert victim.metric("quell_verify_corruptions_total") == 0


def test_any_setting_is_fetched_again(fresh):
    """Without these the node knows no cluster, no voters, no format or no admin."""
    cluster = fresh(nodes=3)
    victim, person = cluster.node, address()
    Api(victim).suppress(person)
    victim.stop()
    whole = settings(victim)
    for name in (b"secret", b"voters", b"format", b"admin", b"tenant", None):
        if name:
            row = next(row for row in rows(victim, b"registers")[1] if name in row.key)
            flip_bit(victim, row.key_at[0] if name == b"admin" else row.value_at[-1], 4)
        else:
            replace_settings(victim, {})
        victim.run()
        assert victim.metric("quell_verify_corruptions_total") > 0, name
        assert victim.role() == "voter", name
        assert (Api(victim).decision(person), Api(victim).decision(address())) == ("deny", "allow")
        victim.stop()
        assert settings(victim) == whole, name


@pytest.mark.parametrize("direction", ["pushed", "pulled"])
def test_repair_compares_settings(fresh, direction):
    cluster = fresh(*NO_REPAIR, nodes=3)
    victim = cluster.nodes[2]
    key = forget_a_revocation(cluster, victim, is_hidden=True)
    victim.run()
    linked(*cluster.nodes)
    done = quell("repair", "--dry-run", "--cluster", cluster.file)
    assert done.returncode == 1 and "settings that differed from n3's: 1" in done.stdout, done
    assert status_with(victim, key) == 200
    code, report = repair_at(cluster, victim if direction == "pulled" else cluster.node)
    assert (code, report["verdict"]) == (0, "differs"), report
    assert sum(row["settings"][direction] for row in report["peers"]) == 1
    assert status_with(victim, key) == 401
    victim.kill()
    victim.run()
    assert status_with(victim, key) == 401


def test_repaired_settings_reach_earlier_peers_and_cache_nodes(fresh):
    """Only n3 has the revocation. n1 compares with it last, and the cache node cannot reach it."""
    cluster = fresh(*NO_REPAIR, nodes=3)
    first, second, third = cluster.nodes
    key = forget_a_revocation(cluster, first, is_hidden=True)
    second.stop()
    replace_settings(second, settings(first), is_hidden=True)
    third.stop()
    third.run(command=[*third.command, "--advertise", "127.0.0.2"], wait=False)
    for node in first, second:
        node.run(wait=False)
    linked(*cluster.nodes)
    cache = joiner(cluster, "c1", "z1", first.entry["peer"], second.entry["peer"],
                   flags=(("--storage-mode", "cache"),))
    assert [status_with(node, key) for node in (first, second, cache)] == [200] * 3
    code, report = repair_at(cluster, first)
    assert (code, [row["peer"] for row in report["peers"]]) == (0, ["n2", "n3"]), report
    assert status_with(second, key) == 401
    eventually(lambda: status_with(cache, key) == 401, "the revocation at the cache node")


@pytest.mark.parametrize("is_damaged", [False, True])
def test_only_a_voter_with_intact_settings_votes(fresh, is_damaged):
    """A voter that has promised a ballot declines a lower one without waiting for its disk."""
    cluster = fresh()
    node = cluster.node
    cluster.add_key("check")
    if is_damaged:
        node.stop()
        row = next(row for row in rows(node, b"registers")[1] if b"/key-" in row.key)
        flip_bit(node, row.value_at[-1])
        node.run(wait=False)
        wait_damaged(node)
    key = bytes.fromhex((cluster.dir / "keys/cluster.key").read_text().split()[0])
    kinds = set()
    with contextlib.closing(Member(key).link(node.entry["peer"])) as peer:
        peer.stream.settimeout(DEADLINE)
        for ballot in 2, 1:
            peer.send(PREPARE + struct.pack(">QQQ", 2, ballot, peer.node))
        # The first pong can overtake the answers of the same turn.
        for _ in range(3):
            peer.send(bytes(8), PING)
            while (frame := peer.frame())[0] != PONG:
                if frame[0] == FRAME:
                    kinds.add(frame[1][:2])
    assert kinds.isdisjoint({PROMISED, DECLINED}) == is_damaged, kinds


def test_scheduled_repair_compares_and_verifies_settings(fresh):
    cluster = fresh("--repair-interval", "1s", nodes=3)
    victim = cluster.nodes[2]
    key = forget_a_revocation(cluster, victim, is_hidden=True)
    victim.run()
    eventually(lambda: status_with(victim, key) == 401, "the revocation again")
    flip_bit(victim, rows(victim, b"registers")[1][0].value_at[-1])
    eventually(lambda: "stored settings were damaged" in victim.log.read_text(), "the finding")


def test_a_single_node_waits_for_an_operator(fresh):
    cluster = fresh()
    node, key = cluster.node, cluster.add_key("check")
    eventually(lambda: node.status()["format"]["disk"] >= 5, "a disk format that has the sum")
    node.stop()
    kept = {name: value for name, value in settings(node).items() if b"/key-" not in name}
    replace_settings(node, kept)
    node.run(wait=False)
    wait_damaged(node)
    assert Api(node).decision(address()) == "unknown"
    assert repair(cluster, "--deep")[0] == 1
    must(cluster, "recover", "accept")
    node.wait_ready()
    assert status_with(node, key) == 401
    assert repair(cluster, "--deep")[0] == 0
    # A new node must not wait for the lost write.
    joiner(cluster, "n2", "z2", node.entry["peer"]).wait_ready()


def test_deep_repair_mends_the_disk_of_a_running_peer(fresh, tmp_path):
    cluster = fresh(*NO_REPAIR, nodes=2)
    victim = cluster.nodes[1]
    assert quell("fn", "new", "greet", "--language", "js", cwd=tmp_path).returncode == 0
    digest = json.loads(must(cluster, "fn", "deploy", tmp_path / "greet", "--json"))["digest"]
    runs(victim, "greet", digest)
    has_noted(victim, digest)
    file = victim.data / "functions" / f"{digest}.qfn"
    whole = file.read_bytes()
    assert repair(cluster, "--deep")[0] == 0
    for damage in (lambda: flip_bit(victim, rows(victim, b"registers")[1][0].value_at[-1]),
                   lambda: file.write_bytes(bytes(len(whole))), file.unlink,
                   (file.parent / "shelf.txt").unlink):
        damage()
        code, report = repair(cluster, "--deep")
        assert code == 1 and not report["peers"][0]["deep"]["memory_equal"], report
        assert repair(cluster, "--deep")[0] == 0
    assert file.read_bytes() == whole
    has_noted(victim, digest)

    # A folder in the file's place keeps the node from storing the artifact that it fetches.
    victim.stop()
    file.unlink()
    file.mkdir()
    victim.run()
    linked(*cluster.nodes)
    code, report = repair(cluster)
    assert (code, report["peers"][0]["artifacts_missing"]) == (1, 1), report
