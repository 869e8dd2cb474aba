"""Single flipped bits in state.mdb: no wrong allow, and each flip has a known outcome.

`make live` flips 300 bits, the release check 12. Two of three are aimed at the key or value of a
suppression record, the others anywhere in the file; half are flipped while the node runs.
"""

import collections
import random
import time

import pytest

from api import Api
from cluster import call, eventually, is_running
from corruption import flip_bit, rows
from planted import fill, linked, repair_at
from under_load import written_to

pytestmark = [pytest.mark.alone, pytest.mark.slow]

# What a node's last lines say when it gives up, and what /readyz says when it fails closed.
EXIT_MESSAGES = ("set the directory aside", "set the data directory aside", "quell: ")
CLOSED_MESSAGES = ("stored settings are damaged", "restored from a copy")


def assert_no_allow(node, people):
    for topic in ("news", "*"):
        try:
            results = Api(node).check_many(people, topic=topic)
        except (OSError, AssertionError):
            return  # it has exited, or cannot tell whose key this is
        assert "allow" not in {result["decision"] for result in results}


def has_exited(node):
    child = node.cluster.children.get(node.pid)
    return child.poll() is not None if child else not is_running(node.pid)


def settled(node, people):
    """Waits until the node serves, has exited, or fails closed for good; says which."""
    def state():
        if has_exited(node):
            assert any(words in node.log_end() for words in EXIT_MESSAGES), node.log_end()
            return "exits with a message"
        assert_no_allow(node, people)
        if node.is_ready():
            return "ready"
        try:
            why = call(node.admin, "GET", "/readyz").text  # the admin key may be what is corrupt
        except OSError:
            return None  # it is starting or exiting
        return "fails closed" if any(words in why for words in CLOSED_MESSAGES) else None
    found = []
    eventually(lambda: found.append(state()) or found[-1], "an outcome", every=0.05)
    return found[-1]


def outcome_of_a_flip(cluster, people, is_aimed, is_running_then, dice):
    victim = cluster.nodes[2]
    if not is_running_then:
        assert victim.stop() in (0, None)
    row = dice.choice(rows(victim)[1])
    anywhere = range((victim.data / "state.mdb").stat().st_size)
    logged = victim.log.stat().st_size
    flip_bit(victim, dice.choice([*row.key_at, *row.value_at] if is_aimed else anywhere),
             dice.randrange(8))
    # A running node is restarted too, because only a start reads some of the tables.
    for restarts in (False, True) if is_running_then else (True,):
        if restarts:
            if not has_exited(victim):
                victim.stop()
            victim.run(wait=False)
        state = settled(victim, people)
        if state == "ready":
            # In place of the wait for the next background pass.
            repair_at(cluster, victim, "--deep")
            state = settled(victim, people)
        if state != "ready":
            return state
    assert {result["decision"] for result in Api(victim).check_many(people, topic="*")} == {"deny"}
    cluster.settle()
    return "mended" if b"stored records differ" in victim.log.read_bytes()[logged:] else "harmless"


def test_flipped_bits(fresh, tmp_path, full, figure):
    dice, table, cluster = random.Random(34), collections.Counter(), None
    for number in range(300 if full else 12):
        if cluster is None:
            cluster = fresh(nodes=3, name=f"from-{number}")
            people = fill(cluster, 600, tmp_path)
        is_aimed, is_running_then = number % 3 < 2, number % 2 == 0
        outcome = outcome_of_a_flip(cluster, people, is_aimed, is_running_then, dice)
        assert outcome == "mended" or not is_aimed, (number, outcome, cluster.nodes[2].log_end())
        table["aimed" if is_aimed else "anywhere", "running" if is_running_then else "stopped",
              outcome] += 1
        if outcome not in ("mended", "harmless"):
            cluster.stop()
            cluster = None
    for key, count in sorted(table.items()):
        figure(f"{', '.join(key)}: {count}")


def test_a_damaged_voter_recovers_under_load(fresh, tmp_path, figure):
    """Without a command, at 5,000 opt-outs a second."""
    cluster = fresh(nodes=3)
    people = fill(cluster, 5_000, tmp_path)
    victim = cluster.nodes[2]
    assert victim.stop() in (0, None)
    for row in rows(victim)[1][::100]:
        flip_bit(victim, row.key_at[12])
    with written_to(cluster.nodes[:2], tmp_path, "load", 5_000):
        began = time.monotonic()
        victim.run(wait=False)
        linked(victim)
        eventually(victim.is_ready, "ready again")
        figure(f"ready {time.monotonic() - began:.1f} s after its start")
    assert victim.metric("quell_verify_corruptions_total") > 0
    assert {result["decision"] for result in Api(victim).check_many(people, topic="*")} == {"deny"}
