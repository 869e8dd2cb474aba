"""The majority of the voters is gone, and what is left goes on (Docs/operating/recovery.md)."""

import json
import shutil
import signal
from concurrent.futures import ThreadPoolExecutor

from api import Api, one_click
from cluster import address, eventually, outlast, quell
from dark import admin, alive, decisions, why_unready

SHORT = {"QUELL_STALENESS_BOUND": "5s", "QUELL_MAX_OFFLINE": "5s"}
"""Off for five seconds is long."""


def recover(node, *words, stdin=""):
    """`quell recover` at one node."""
    return quell("recover", *words, env=admin(node, node.cluster.admin_key), stdin=stdin)


def clicked(node, durability="quorum"):
    """Somebody who has opted out."""
    answer = one_click(node, Api(node).token(reader := address()))
    assert answer.status == 200 and answer.header("quell-durability") == durability, answer
    return reader


def voters(node):
    """Names of those that have caught up; nothing while a change is under way."""
    listed = json.loads(
        quell("voters", "list", "--json", env=admin(node, node.cluster.admin_key)).stdout)
    return [] if listed["joint"] else sorted(
        voter["name"] for voter in listed["voters"] if voter["seated"])


def test_one_voter_goes_on(fresh):
    """Two of three disks are gone: what the third has is denied, and the two that turn up again
    allow nobody by themselves, are merged, and vote once they are added."""
    three = fresh("--staleness-bound", "5s", nodes=3)
    first, *others = three.nodes
    readers = [clicked(node) for node in three.nodes]
    eventually(lambda: first.status()["marks"]["count"] == len(readers), "n1's disk has all")
    refused = recover(first, "--from", "n1", "--lost", "n2,n3")
    assert refused.returncode != 0 and "A majority of the voters is reachable" in refused.stderr
    first.stop()
    only_there = clicked(others[0])
    for node in others:
        node.kill()

    alive(first, SHORT)
    assert decisions(first, readers) == {"deny"}
    shown = eventually(lambda: "no check returns allow: n2, n3" in (told := recover(first)).stdout
                       and told, "both are missed", every=0.2)
    assert shown.returncode == 1, shown
    soon = recover(first, "--from", "n1", "--lost", "n2,n3")
    assert soon.returncode != 0 and "try again in" in soon.stderr, soon
    wrong = recover(first, "--from", "n1", "--lost", "n2")
    assert wrong.returncode != 0 and "name exactly these" in wrong.stderr, wrong
    eventually(lambda: '"wait_seconds":0' in recover(first, "--json").stdout, "long", every=0.2)
    assert recover(first, "--from", "n1").returncode == 64, "nobody has typed anything"
    done = recover(first, "--from", "n1", stdin="n2 n3\n")
    assert done.returncode == 0 and "kept: every opt-out" in done.stdout, done
    assert decisions(first, [only_there, address()]) == {"unknown"}
    late = clicked(first)
    assert recover(first, "accept").returncode == 0
    first.wait_ready()
    assert decisions(first, [*readers, late]) == {"deny"}
    assert decisions(first, [only_there, address()]) == {"allow"}

    first.stop()
    for node in others:
        alive(node, SHORT)
    for node in others:
        eventually(lambda node=node: "not all voters are back" in why_unready(node), "in the dark")
        eventually(lambda node=node: node.status()["peers"][-1]["state"] == "alive", "linked")
        clicked(node, "local")
        assert decisions(node, [late, address()]) == {"unknown"}
    first.run(env=SHORT)
    for node in three.nodes:
        node.wait_ready()
        eventually(lambda node=node: decisions(node, [*readers, late, only_there]) == {"deny"},
                   f"{node.name} has all")
    assert voters(first) == ["n1"]
    hands = admin(first, three.admin_key)
    eventually(lambda: quell("voters", "add", "n2", "n3", env=hands).returncode == 0, "added",
               every=0.2)
    eventually(lambda: voters(first) == ["n1", "n2", "n3"], "caught up", every=0.2)


def test_cold_copies_go_on(fresh, tmp_path):
    """Copies of all voters, put back, name the one command that lets them go on."""
    three = fresh("--staleness-bound", "5s", nodes=3)
    readers = [clicked(node) for node in three.nodes]
    for node in three.nodes:
        node.stop()
        shutil.copytree(node.data, tmp_path / node.name)
        shutil.rmtree(node.data)
        shutil.copytree(tmp_path / node.name, node.data)
    for node in three.nodes:
        alive(node)
    first = three.node
    eventually(lambda: "from a copy; see `quell recover`" in why_unready(first), "it says why")
    assert first.status()["why_code"] == "needs_recovery"
    assert "from a copy" in quell("status", "--cluster", three.file).stdout
    assert decisions(first, [address()]) == {"unknown"}
    shown = eventually(lambda: "STUCK" in (told := recover(first)).stdout and told, "stuck")
    assert shown.returncode == 1 and "quell recover accept" in shown.stdout, shown
    eventually(lambda: recover(first, "accept").returncode == 0, "accepted", every=0.2)
    for node in three.nodes:
        node.wait_ready()
        assert decisions(node, readers) == {"deny"} and decisions(node, [address()]) == {"allow"}
    clicked(first)
    idle = recover(first, "accept")
    before = first.status()["restored"]
    assert idle.returncode == 0 and before is None, "said again, it answers"


def test_accepting_waits_for_a_voter_that_is_behind(fresh):
    """n3 is frozen for a second, so it is still connected but lacks the last opt-out."""
    first, _, third = fresh(nodes=3).nodes
    assert recover(first, "hold").returncode == 0
    eventually(lambda: decisions(third, [address()]) == {"unknown"}, "the hold at n3")
    third.pause()
    with ThreadPoolExecutor() as pool:
        try:
            Api(first).suppress(reader := address())
            accepting = pool.submit(recover, first, "accept")
            outlast(1)
        finally:
            third.signal(signal.SIGCONT)
    assert accepting.result().returncode == 0, accepting.result()
    eventually(lambda: decisions(third, [address()]) == {"allow"}, "a lease at n3")
    assert decisions(third, [reader]) == {"deny"}
