"""A node with a wrong time of day follows the majority, and dates recover when the clock does."""

import time
from datetime import datetime

from api import Api
from clock import Steps, clock_at
from cluster import address, eventually, outlast
from ledgers import events, lift, retention
from planted import linked

DAY = 86_400


def days_ahead(node):
    """In how many days a new pause begins and ends, as this node dates it."""
    api, person = Api(node), address()
    until = api.suppress(person, reason="pause")["until"]
    return [round((datetime.fromisoformat(text).timestamp() - time.time()) / DAY)
            for text in (api.check(person)["since"], until)]


def decided(node, person):
    """A cache node returns `unknown` while its upstream nodes are 0.5 s late."""
    def ask():
        said = Api(node).decision(person)
        return (node in node.cluster.nodes or said != "unknown") and said
    return eventually(ask, f"a decision of {node.name}")


def wait_offset(node, days):
    eventually(lambda: abs(node.metric("quell_clock_offset_seconds") - days * DAY) < 5,
               f"an offset of {days} days on {node.name}")


def test_a_wrong_clock_follows_the_majority(fresh, tmp_path):
    cluster, clock = fresh(nodes=3, caches=1), Steps(tmp_path)
    wrong, paused, returned = [cluster.nodes[1], cluster.caches[0]], address(), address()
    Api(cluster.node).suppress(paused, reason="pause")
    lift(Api(wrong[0]), returned)
    retention(cluster, "unsubscribe=30d")
    right = days_ahead(cluster.node)
    clock.set_ahead(400 * DAY)
    for node in wrong:
        node.stop()
        node.run(env=clock.env)
    for days in (400, -40, 0):
        clock.set_ahead(days * DAY)
        for node in wrong:
            wait_offset(node, days)
            linked(*cluster.nodes)
            node.wait_ready()
            assert decided(node, paused) == "deny"
            assert days_ahead(node) == right
        assert cluster.node.metric("quell_clock_offset_seconds") == 0
    assert "suppressed" in events(wrong[0], returned)


def test_nothing_expires_while_no_majority_agrees(fresh, tmp_path):
    cluster, returned = fresh(nodes=3), address()
    wrong = cluster.node
    lift(Api(wrong), returned)
    retention(cluster, "unsubscribe=30d")
    for node in cluster.nodes:
        node.stop()
    for node, days in zip(cluster.nodes, (40, 20, 0), strict=True):
        node.run(env=clock_at(time.time() + days * DAY, tmp_path), wait=False)
    wrong.wait_ready()
    wait_offset(wrong, 40)
    outlast(1)  # retention would begin with the first lease
    assert "suppressed" in events(wrong, returned)


def test_dates_recover_on_a_single_node(fresh, tmp_path):
    node, clock = fresh().node, Steps(tmp_path)
    node.stop()
    node.run(env=clock.env)
    for days in (40, 0):
        clock.set_ahead(days * DAY)
        assert days_ahead(node)[0] == days
