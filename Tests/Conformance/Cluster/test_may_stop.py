"""`/readyz?for=stop`: a voter stays while the majority needs it."""

import signal

from api import Api
from cluster import address, call, eventually

PATH = "/readyz?for=stop"
SPARE = "may stop: the other voters are a majority\n"


def says(node, words):
    """Waits for an answer with these words. The status must always agree with the text."""
    def is_said():
        answer = call(node.admin, "GET", PATH)
        assert (answer.status, answer.text.partition(":")[0]) in (
            (200, "may stop"), (503, "must not stop")), answer
        return words in answer.text
    eventually(is_said, f"{node.name} says: {words}")


def is_reported(node, by, cause):
    """Whether a node's note has reached another."""
    return any((note["node"], note["cause"]) == (node.name, cause) for note in by.status()["notes"])


def test_a_voter_waits_for_the_one_that_is_down(fresh):
    cluster = fresh(nodes=3, caches=1)
    first, second, third = cluster.nodes
    says(first, SPARE)
    assert call(first.http, "GET", PATH).status == 503, "only the node loop knows"
    third.kill()
    says(first, "cannot count on n3\n")
    says(cluster.caches[0], "may stop: this node does not vote")
    first.signal(signal.SIGUSR1)
    eventually(lambda: is_reported(first, second, "drained"), "the note")
    says(first, "cannot count on n3\n")
    eventually(lambda: is_reported(first, second, "waits_to_stop"), "the next note")
    assert "wait until `/readyz?for=stop` on n1 returns 200" in str(second.status())
    assert Api(second).suppress(address())["durability"] == "quorum"
    third.run()
    says(first, SPARE)
    first.kill()
    second.kill()
    says(third, "may stop: the majority is already lost")


def test_voters_that_drain_together_take_turns(fresh):
    first, second, third = fresh(nodes=3).nodes
    for node in first, second:
        says(node, SPARE)
    for node in first, second:
        node.signal(signal.SIGUSR1)
    says(second, "cannot count on n1\n")
    says(first, SPARE)
    first.stop()
    first.run()
    says(second, SPARE)

    # The second was told that it may stop, so the first no longer goes first.
    first.signal(signal.SIGUSR1)
    eventually(lambda: is_reported(second, first, "may_stop"), "the note")
    says(first, "cannot count on n2\n")
    third.signal(signal.SIGUSR1)
    for node in first, second, third:
        says(node, "may stop: every reachable voter is draining")


def test_a_sole_voter_does_not_wait(node):
    says(node, "may stop: this is the only voter")
