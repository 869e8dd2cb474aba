"""A member with the cluster key that says extreme things: no node ends, and nothing is believed."""

import os
import random
from pathlib import Path

import pytest

from api import Api, one_click
from cluster import address, call, eventually, is_running
from extremes import messages, packets, spoken
from member import Ended, Member

FULL = os.environ.get("QUELL_LIVE") == "full"
SHORT = 1_200


def cluster_key(cluster):
    """The bytes of the file that every node of a cluster has."""
    command = cluster.node.command
    path = Path(command[command.index("--cluster-key") + 1])
    return bytes.fromhex(path.read_text().strip())


def settings(cluster):
    """What an admin and the voters have set, as each node sees it."""
    seen = []
    for node in cluster.nodes:
        headers = {"Authorization": f"Bearer {cluster.admin_key}"}
        voters, functions, upgrade, keys = (
            call(node.admin, "GET", path, headers=headers).json()
            for path in ("/v1/voters", "/v1/functions", "/v1/upgrade", "/v1/keys?tenant=demo"))
        keys = [key | {"last_used": None} for key in keys["keys"]]
        slots = [(slot["name"], slot["node_id"]) for slot in voters["voters"]]
        seen.append([voters["generation"], slots, functions, upgrade["finalized"], keys])
    return seen


@pytest.mark.slow
def test_extreme_values_of_a_member_end_no_node_and_are_not_believed(fresh):
    """Each message with 0, 1, 2^63, 2^64 - 1 and the edges of our ranges in each of its numbers."""
    cluster = fresh("--staleness-bound", "5s", nodes=3)
    first, pids = cluster.node, [node.pid for node in cluster.nodes]
    denied, free = address(), address()
    assert one_click(first, Api(first).token(denied)).status == 200
    before = settings(cluster)
    member = Member(cluster_key(cluster)).link(first.entry["peer"])
    victims = [member.peer]
    kinds = messages((member.node, member.epoch), member.peer, os.urandom(16))
    said = list(spoken(kinds))
    if not FULL:
        said = random.Random(9).sample(said, SHORT)
    ended = 0
    for name, message in said:
        try:
            member.say(message)
        except Ended:
            ended += 1
            assert is_running(first.pid), f"{name} ended the node: {message[:200].hex()}"
            eventually(lambda: relinked(member, first), f"a link after {name}", every=0.05)
    for packet in packets((member.node, member.epoch), victims):
        member.packet(packet)
    member.say(bytes([1, 3]) + bytes(8))
    print(f"{len(said)} messages, {ended} of them ended the link")
    assert 0 < ended < len(said)
    assert [node.pid for node in cluster.nodes if is_running(node.pid)] == pids
    later = address()
    for node in cluster.nodes:
        node.wait_ready()
        assert one_click(node, Api(node).token(address())).header("quell-durability") == "quorum"
    assert one_click(first, Api(first).token(later)).status == 200
    for node in cluster.nodes:
        for reader, decision in ((denied, "deny"), (later, "deny"), (free, "allow")):
            eventually(lambda n=node, r=reader, d=decision: Api(n).decision(r) == d, decision)
    assert settings(cluster) == before
    member.close()
    for node in cluster.nodes:
        node.stop()
        node.run()
    assert settings(cluster) == before


def relinked(member, node):
    """Whether a new link stands."""
    try:
        return member.link(node.entry["peer"])
    except (Ended, OSError):
        return None
