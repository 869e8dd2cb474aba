"""DESIGN 8 and 11: a setting counts when an admin of the cluster has signed it, and not before.

What is planted is real: signed by the admin of another cluster, and taken from its disk.
"""

import signal

import pytest

from api import Api, call
from cluster import address, eventually
from node_states import check, owes_nothing
from planted import linked, plant_settings, sealed, settings

FOREIGN = (b"admin/", b"deployer/", b"key/")


@pytest.fixture
def foreign(fresh):
    """Another cluster that has ended, and what its admin has set there."""
    other = fresh(name="other")
    other.node.stop()
    found = settings(other.node)
    for name, value in found.items():
        assert sealed(name, value[:-8]) == value, "a checksum is not what formats.md says"
    return other, {name: value for name, value in found.items() if name.startswith(FOREIGN)}


def status_of(node, key):
    """The answer to the status call with some admin key."""
    return call(node.admin, "GET", "/v1/status", headers={"Authorization": f"Bearer {key}"}).status


def is_only_ours(node, other):
    """The keys of the cluster count, those of the other one do not."""
    assert status_of(node, node.cluster.admin_key) == 200
    assert check(node, node.cluster.api_key) == 200
    assert status_of(node, other.admin_key) == 401, "an admin whom nobody has named"
    assert check(node, other.api_key) == 401, "an API key that no admin has signed"


def test_who_can_write_a_disk_can_set_nothing(fresh, foreign):
    """An admin, a deployer and an API key that somebody puts into `state.mdb`."""
    other, values = foreign
    ours = fresh(name="ours")
    ours.node.stop()
    assert len(values) >= 3 and not set(values) & set(settings(ours.node))
    plant_settings(ours.node, values)
    ours.node.run()
    is_only_ours(ours.node, other)
    assert ours.node.log.read_text().count("a stored setting is not trusted") == len(values)


def test_one_member_can_set_nothing(fresh, foreign):
    """The same on one disk of three, as writes that the others do not have yet and pull."""
    other, values = foreign
    ours = fresh("--staleness-bound", "5s", name="ours", nodes=3)
    *others, bad = ours.nodes
    bad.signal(signal.SIGTERM)
    bad.reap()
    plant_settings(bad, values, origin=0x7777)
    bad.run()
    linked(*ours.nodes)
    eventually(lambda: owes_nothing(bad), "the others hold what was planted")
    for node in ours.nodes:
        is_only_ours(node, other)
        node.wait_ready()
    # Refused writes count as held: nobody asks for them again, and all go on as before.
    eventually(lambda: max(map(refused, others)) >= len(values), "the refusals are counted")
    seen = [refused(node) for node in others]
    assert max(seen) >= len(values) and refused(bad) == 0
    assert Api(others[0]).suppress(address())["durability"] == "quorum"
    ours.add_key("check")
    eventually(lambda: all(owes_nothing(node) for node in ours.nodes), "all hold the same")
    ours.settle()
    # A stranger's setting is counted behind a node's next lease, so one may count later.
    assert max(map(refused, others)) == max(seen), "a refused setting is pulled again"


def refused(node):
    """Settings of peers that this node has refused so far."""
    return node.metric("quell_register_refused_total")
