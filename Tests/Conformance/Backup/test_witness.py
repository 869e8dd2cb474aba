"""Disks from a recent snapshot: whoever knows more says so (Docs/operating/recovery.md)."""

import json
import os
import shutil
import time

import pytest

from api import Api
from backups import restored
from clock import Steps
from cluster import address, call, eventually, outlast, quell
from dark import admin, alive, decisions, put_back, snapshot, why_unready
from feeds import changes
from joining import joiner
from rekeying import states, verb


def run(node, *words):
    """A command at one node."""
    return quell(*words, env=admin(node, node.cluster.admin_key))


def snapshots(nodes, env=None):
    """Stops the nodes for a snapshot each, and lets them go on."""
    for node in nodes:
        node.stop()
    kept = [snapshot(node) for node in nodes]
    for node in nodes:
        node.run(env=env, wait=False)
    for node in nodes:
        node.wait_ready()
    return kept


def go_back(nodes, kept, env=None):
    """All of them end, and start on their snapshots."""
    for node in nodes:
        node.kill()
    for node, files in zip(nodes, kept, strict=True):
        put_back(node, files)
    for node in nodes:
        alive(node, env)


def import_before_accepting(nodes):
    """`hold` lets stuck voters store a list, and still nobody is allowed."""
    first, listed = nodes[0], address()
    eventually(lambda: all(node.status()["marks"] == first.status()["marks"] and sum(
        peer["state"] == "alive" for peer in node.status()["peers"]) >= len(nodes) - 1
        for node in nodes), "all are there")
    eventually(lambda: run(first, "recover", "hold").returncode == 0, "held", every=0.2)
    assert "PAUSED" in run(first, "recover").stdout
    key = run(first, "key", "add", "catch-up", "--tenant", "demo", "--scopes", "import")
    assert key.returncode == 0, key
    done = quell("import", "-", "--stream", "marketing", stdin=listed,
                 env={"QUELL_URL": first.http, "QUELL_API_KEY": key.stdout.split()[0]})
    assert done.returncode == 0, done
    assert decisions(first, [listed]) == {"deny"}
    assert all(decisions(node, [address()]) == {"unknown"} for node in nodes)


def held_until_accepted(nodes, early, imports=True):
    """Nobody is allowed, also after a restart, before an operator has accepted the loss."""
    first = nodes[0]
    for node in nodes:
        eventually(lambda node=node: "quell recover" in why_unready(node), f"{node.name} is held")
        eventually(lambda node=node: decisions(node, [address()]) == {"unknown"}, "no lease")
    first.stop()
    alive(first)
    shown = eventually(lambda: "STUCK" in (told := run(first, "recover")).stdout and told, "stuck")
    assert shown.returncode == 1 and decisions(first, [address()]) == {"unknown"}
    if imports:
        import_before_accepting(nodes)
    eventually(lambda: run(first, "recover", "accept").returncode == 0, "accepted", every=0.2)
    for node in nodes:
        node.wait_ready()
        assert decisions(node, [early]) == {"deny"} and decisions(node, [address()]) == {"allow"}


def sealed_cursor(node, unlike=""):
    """The end of an answer of the feed, once its seal is another one."""
    def ask():
        cursor = changes(node, node.cluster.api_key, "$")[1]
        return "." in cursor and cursor.partition(".")[2] != unlike.partition(".")[2] and cursor
    return eventually(ask, "a sealed cursor", every=0.1)


def present(node, cursor):
    """A reader comes with a cursor."""
    return call(node.http, "GET", f"/v1/changes?after={cursor}",
                headers={"Authorization": f"Bearer {node.cluster.api_key}"})


@pytest.mark.parametrize("witness", ["file", "backups"])
def test_a_start_asks_other_disks(fresh, tmp_path, witness):
    """The witness file, or the newest backup: not one check is allowed, though the cluster key
    was changed after the snapshot, and the machine has only the old one."""
    node, file, folder = fresh().node, tmp_path / "witness", tmp_path / "backups"
    folder.mkdir()
    env = {"QUELL_WITNESS": str(file)} if witness == "file" else {"QUELL_BACKUP": str(folder)}
    Api(node).suppress(early := address())
    kept = snapshots([node], env)
    keys, (old,) = node.cluster.dir / "keys/cluster.key", states(node, "cluster-key")
    kept[0][keys] = keys.read_bytes()
    verb(node, "cluster-key", "use", verb(node, "cluster-key", "add", keys))
    verb(node, "cluster-key", "rm", old)
    node.stop()
    node.run(env=env)
    before = witness == "file" and eventually(lambda: file.exists() and file.read_bytes(), "noted")
    Api(node).suppress(late := address())
    if witness == "file":
        eventually(lambda: file.read_bytes() != before, "the witness knows of it")
    else:
        assert run(node, "backup", "--to", folder).returncode == 0
    go_back([node], kept, env)

    def is_held():
        assert decisions(node, [late]) == {"unknown"}
        return "lost writes" in why_unready(node)
    eventually(is_held, "it says why")
    held_until_accepted([node], early, imports=witness == "file")
    node.stop()
    node.run(env=env)
    assert decisions(node, [late]) == {"allow"}, "what was accepted accuses no more"


@pytest.mark.parametrize("step_seconds", [0, 60])
def test_no_lease_while_a_witness_is_heard(fresh, tmp_path, step_seconds):
    """The file answers late, when the voter has long vouched: nobody is allowed while it is read,
    nor between its accusation and the lease that upholds it.

    Time synchronization can set the clock forward just after a machine starts from a snapshot.
    """
    node, file, clock = fresh().node, tmp_path / "witness", Steps(tmp_path)
    kept = snapshots([node])
    before = sealed_cursor(node)
    Api(node).suppress(late := address())
    said = bytes.fromhex(sealed_cursor(node, unlike=before).partition(".")[2])
    os.mkfifo(file)
    began = time.monotonic()
    go_back([node], kept, {"QUELL_WITNESS": str(file), **clock.env})
    Api(node).suppress(address())
    clock.set_ahead(step_seconds)
    outlast(0.5)  # for a new lease after the step
    seen = set()

    def looked():
        seen.update(decisions(node, [late]))
        return "lost writes" in why_unready(node)
    for _ in range(50):
        looked()
    file.write_bytes(said)
    was_patient = time.monotonic() < began + 4.5  # a start waits for 5 s
    eventually(looked, "it says why", every=0.001)
    assert seen == {"unknown"} or not was_patient


def test_a_file_that_does_not_open_is_kept(fresh, tmp_path):
    """That of before a restore, which knows more than the backup: it is named and stops nothing."""
    one, file = fresh(), tmp_path / "witness"
    node, env = one.node, {"QUELL_WITNESS": str(file)}
    verb(node, "backup", "--to", tmp_path / "quell.qbk")
    Api(node).suppress(address())
    node.stop()
    node.run(env=env)
    eventually(file.exists, "noted")
    node.stop()
    old = file.read_bytes()
    shutil.rmtree(node.data)
    restored(one, node, tmp_path / "quell.qbk", tmp_path / "keys")
    alive(node, env)
    eventually(lambda: run(node, "recover", "accept").returncode == 0, "accepted", every=0.2)
    (aside,) = eventually(lambda: file.exists() and list(tmp_path.glob("*.unknown")), "moved")
    assert aside.read_bytes() == old and "ignoring a witness file" in node.log.read_text()
    assert decisions(node, [address()]) == {"allow"}


def test_the_next_backup_asks_the_last(fresh, tmp_path):
    """`quell backup` brings the head of the last one, and makes none of disks that lack it."""
    node, folder = fresh().node, tmp_path / "backups"
    folder.mkdir()
    kept = snapshots([node])
    Api(node).suppress(address())
    assert run(node, "backup", "--to", folder).returncode == 0
    go_back([node], kept)
    node.wait_ready()
    assert run(node, "backup", "--to", folder, "--keep", "1").returncode != 0
    assert len(list(folder.iterdir())) == 1 and decisions(node, [address()]) == {"unknown"}


def test_a_cursor_accuses_unless_it_is_forged(fresh):
    """One that a node has sealed stops the cluster; with any part changed it stops nothing."""
    nodes = fresh().nodes
    first = nodes[0]
    Api(first).suppress(early := address())
    kept = snapshots(nodes)
    before = sealed_cursor(first)
    Api(first).suppress(address())
    cursor = sealed_cursor(first, unlike=before)
    assert present(first, cursor).status == 200, "of a cluster that has it all"
    go_back(nodes, kept)
    for node in nodes:
        node.wait_ready()
    place, _, seal = cursor.partition(".")
    forged = [f"{place}.{seal[:at]}{int(seal[at], 16) ^ 1:x}{seal[at + 1:]}"
              for at in (7, 102, 119)]  # the era, the number of the write, the tag
    for text in (*forged, f"{place}.", f"{place}.zz", f"{place}.{seal[:-2]}", f"{2**62}-1"):
        assert present(first, text).status == 200, text
    # Each of those answers has waited for a lease, by which an accusation would have been upheld.
    assert all(decisions(node, [address()]) == {"allow"} for node in nodes)
    present(first, cursor)
    held_until_accepted(nodes, early)
    assert "a cursor of the feed" in first.log.read_text()
    assert present(first, cursor).status == 200 and first.is_ready(), "it was accepted"


def test_an_undecided_report_withholds_the_lease(fresh):
    """The replica has a valid lease, and cannot get the newer one that would prove the loss."""
    cluster = fresh("--staleness-bound", "600s")
    voter = cluster.node
    replica = joiner(cluster, "r1", "z1", voter.entry["peer"])
    nodes = [voter, replica]
    kept = snapshots(nodes)
    before = sealed_cursor(voter)
    Api(voter).suppress(late := address())
    cursor = sealed_cursor(voter, unlike=before)
    go_back(nodes, kept)
    replica.wait_ready()
    voter.kill()
    eventually(lambda: replica.metric("quell_peer_linked_nodes") == 0, "no connection")
    assert decisions(replica, [late]) == {"allow"}
    present(replica, cursor)
    eventually(lambda: decisions(replica, [late]) == {"unknown"}, "no lease")
    assert "lost writes" not in why_unready(replica)


def test_a_cache_node_accuses(fresh):
    """It stayed up, and its holder had told it what was durable."""
    cluster = fresh(caches=1)
    node, cache = cluster.node, cluster.caches[0]
    Api(node).suppress(early := address())
    kept = snapshots([node])
    eventually(lambda: "a cache node connected" in node.log.read_text().rpartition("started")[2],
               "linked again")
    before = sealed_cursor(node)
    Api(node).suppress(late := address())
    sealed_cursor(node, unlike=before)  # cache nodes are told first
    go_back([node], kept)

    def is_held():
        assert decisions(cache, [late]) != {"allow"}
        return "lost writes" in why_unready(node)
    eventually(is_held, "it says why")
    held_until_accepted([node], early)
    eventually(lambda: decisions(cache, [address()]) == {"allow"}, "the cache node allows again")


def test_a_peer_that_stayed_up_accuses(fresh):
    """It is no voter and has the write; more may be lost, so an operator must look all the same."""
    cluster = fresh(nodes=3)
    nodes, first = cluster.nodes, cluster.node
    edge = joiner(cluster, "e1", "z4", *(node.entry["peer"] for node in nodes))
    kept = snapshots(nodes)
    Api(first).suppress(late := address())

    def has_heard():
        status = edge.status()
        return status["marks"]["count"] == 1 and status["lease"]["valid"] and [
            (peer["state"], peer["behind"]) for peer in status["peers"]] == [("alive", 0)] * 3
    eventually(has_heard, "it knows what each voter holds")
    go_back(nodes, kept)
    held_until_accepted(nodes, late)
    edge.wait_ready()
    assert json.loads(run(edge, "recover", "--json").stdout)["stuck"] is False
