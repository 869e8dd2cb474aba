"""Docs/sending/change-feed.md: a stalled reader, one of restored nodes, and one of a stream."""

import contextlib
import shutil
import socket

import pytest

from api import Api
from backups import backed_up, restored
from cluster import DEADLINE, address, anonymous_bytes, eventually, quell, split
from dark import admin, alive
from feeds import changes, news


@pytest.mark.slow
def test_readers_that_read_nothing(fresh):
    """They hold no line that they do not take, and checks and opt-outs go on beside them."""
    cluster = fresh()
    node, api = cluster.node, Api(cluster.node)
    rows = "".join(f"slow{n}@people.example\n" for n in range(60_000))
    api.ok("POST", "/v1/import?stream=marketing", rows, media_type="text/plain")
    eventually(lambda: len(changes(node, api.key)[0]) > 1_000, "the list is in the feed")
    before = anonymous_bytes(node.pid)
    with contextlib.ExitStack() as stack:
        links = [stack.enter_context(socket.socket()) for _ in range(20)]
        for link in links:
            link.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4_096)
            link.settimeout(DEADLINE)
            link.connect(split(node.http))
            link.sendall(f"GET /v1/changes HTTP/1.1\r\nHost: quell\r\nAccept: text/event-stream\r\n"
                         f"Authorization: Bearer {api.key}\r\n\r\n".encode())
            assert link.recv(12) == b"HTTP/1.1 200"
        # Whoever reads all of it meanwhile has given the loop as many turns for each of them.
        seen, cursor, most = set(), "0", 0
        for _ in range(100):
            marks, cursor = changes(node, api.key, cursor)
            seen |= {mark["person"] for mark in marks}
            most = max(most, anonymous_bytes(node.pid))
            if len(seen) == 60_000:
                break
        assert len(seen) == 60_000
        who = address()
        assert api.decision(who) == "allow" and api.suppress(who) and api.decision(who) == "deny"
    assert most - before < 40 << 20, "each of the 20 is some 15 MB behind"


def test_a_cursor_goes_on_after_a_restore(fresh, tmp_path):
    """One from before the backup, and one that is ahead of all that the backup has."""
    cluster = fresh()
    node, key = cluster.node, cluster.api_key
    saved, later = address(), address()
    _, early = changes(node, key, "$")
    Api(node).suppress(saved)
    marks, ahead = news(node, key, early)
    backup = backed_up(cluster, tmp_path / "backups")
    for _ in range(5):
        Api(node).suppress(address("lost"))
        _, ahead = news(node, key, ahead)
    node.kill()
    shutil.rmtree(node.data)
    restored(cluster, node, backup, tmp_path / "keys")
    alive(node)
    Api(node).suppress(later)
    eventually(lambda: quell("recover", "accept", env=admin(node, cluster.admin_key)
                             ).returncode == 0, "accepted", every=0.2)
    node.wait_ready()
    person, = Api(node).ok("POST", "/v1/people", {"addresses": [later]})["people"]
    for cursor, wanted in ((early, {marks[0]["person"], person}), (ahead, {person})):
        eventually(lambda cursor=cursor, wanted=wanted: wanted <= {
            mark["person"] for mark in changes(node, key, cursor)[0]}, "all that is new to it")


def test_a_reader_of_one_stream(api):
    """It hears of that stream and of all mail, and of no other stream."""
    _, cursor = changes(api.node, api.key, "$")
    api.suppress(address(), stream="transactional", topic="*", reason="hard_bounce")
    api.suppress(address(), stream="marketing")
    api.suppress(address(), stream="*", topic="*")

    def streams():
        marks, _ = changes(api.node, api.key, cursor, stream="marketing")
        found = {mark["stream"] for mark in marks}
        return "*" in found and found
    assert eventually(streams, "the last of them") == {"marketing", "*"}
