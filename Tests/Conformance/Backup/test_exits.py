"""Each state of distrust ends by itself or with the command that the output names.

Tests/Simulator/ExitTests.swift has more states; these tests cover what only a real node does.
"""

import json
import shutil

import pytest

from api import Api
from clock import Steps
from cluster import address, eventually, outlast, quell
from dark import admin, alive, decisions, why_unready
from joining import joiner


def run(node, *words):
    return quell(*words, env=admin(node, node.cluster.admin_key))


def named(node):
    """The command that a node names; None if there is none, or the node has no admin key yet."""
    shown = run(node, "recover", "--json").stdout
    return ((json.loads(shown)["distrust"] if shown else None) or {}).get("command")


def votes(node):
    return node.role() == "voter" and node.is_ready()


def use_copy(node, source):
    """Stops a node, and gives it a copy of a directory."""
    node.stop()
    shutil.copytree(source, copy := node.data.with_suffix(".new"))
    shutil.rmtree(node.data)
    copy.rename(node.data)


def outdated_copy(node):
    """Returns a copy of a voter's directory, and has the voter readmitted two starts later."""
    node.stop()
    shutil.copytree(node.data, old := node.data.with_suffix(".old"))
    node.run()
    use_copy(node, node.data)
    alive(node)
    eventually(lambda: votes(node), "a plain copy is readmitted")
    return old


def test_old_copies(fresh):
    first, second, third = nodes = fresh(nodes=3).nodes
    Api(first).suppress(reader := address())
    old = [outdated_copy(second), outdated_copy(third)]

    use_copy(second, old[0])
    alive(second)
    for node in nodes:
        eventually(lambda node=node: named(node) == "quell voters replace n2", "replace is named")
        told = run(node, "recover")
        assert (told.returncode, told.stdout) == (0, "No recovery is waiting to be accepted.\n")
        for advice in told.stderr, run(node, "doctor").stdout:
            assert "quell voters replace n2" in advice and "recover hold" not in advice

    use_copy(third, old[1])
    alive(third)
    eventually(lambda: named(first) == "quell recover accept", "accept is named")
    eventually(lambda: len({json.dumps(node.status()["marks"]) for node in nodes}) == 1
               and all(peer["behind"] == 0 for peer in first.status()["peers"]), "all have merged")
    done = run(first, "recover", "accept")
    assert done.returncode == 0, done
    for node in nodes:
        eventually(lambda node=node: votes(node), f"{node.name} votes")
        assert decisions(node, [reader]) == {"deny"} and decisions(node, [address()]) == {"allow"}


@pytest.mark.slow
def test_an_empty_voter_and_a_returning_one(fresh):
    """The returning disk may be a snapshot, so only an operator can decide."""
    first, second, third = nodes = fresh("--staleness-bound", "5s", nodes=3).nodes
    Api(first).suppress(reader := address())
    first.kill()
    second.stop()
    shutil.rmtree(first.data)
    outlast(6)
    first.run(wait=False)
    alive(second, {"QUELL_STALENESS_BOUND": "5s", "QUELL_MAX_OFFLINE": "5s"})
    eventually(lambda: "run `quell recover accept`" in third.log.read_text(), "the log names it")
    for node in nodes:
        assert decisions(node, [address()]) == {"unknown"}
        advice = run(node, "recover").stdout
        assert "quell recover accept" in advice and "start" not in advice and "hold" not in advice
    assert "run `quell recover accept`" in run(third, "doctor").stdout
    assert "recover hold" not in second.log.read_text()
    assert run(third, "recover", "accept").returncode == 0
    eventually(lambda: named(third) == "quell voters replace n1", "the second command is named")
    assert run(third, "voters", "replace", "n1").returncode == 0
    for node in nodes:
        eventually(lambda node=node: votes(node), f"{node.name} votes")
        assert decisions(node, [reader]) == {"deny"} and named(node) is None


def test_a_moved_replica_and_a_corrected_clock(fresh, tmp_path):
    cluster = fresh("--staleness-bound", "5s", nodes=3)
    first, second, third = cluster.nodes
    replica = joiner(cluster, "r1", "z4", first.entry["peer"])
    use_copy(replica, replica.data)
    replica.run()
    eventually(lambda: json.loads(run(replica, "recover", "--json").stdout)["distrust"] is None,
               "the doubt ends")
    (folder := tmp_path / "backups").mkdir()
    done = run(replica, "backup", "--to", folder)
    assert done.returncode == 0, done

    first.stop()
    second.stop()
    (clock := Steps(tmp_path)).set_ahead(-3600)
    alive(second, clock.env | {"QUELL_MAX_OFFLINE_ACTION": "hold"})
    eventually(lambda: "offline for long" in why_unready(second), "the restart looks long")
    eventually(lambda: "start or reconnect n1;" in run(third, "doctor").stdout, "n1 is named")
    eventually(lambda: "\nNext: start or reconnect n1;" in run(third, "recover").stdout,
               "the lease ends")
    clock.set_ahead(0)
    for node in second, third:
        node.wait_ready()
    assert second.status()["off"] is None and named(second) is None
