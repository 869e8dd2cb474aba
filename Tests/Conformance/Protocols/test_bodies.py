"""Bodies cost memory only for those who may ask, and only so much of it for all together."""

import json
import select
import socket
import time

import pytest

from api import ONE_CLICK, Api, problem
from cluster import BINARY, DEADLINE, address, anonymous_bytes, call, eventually, quell, split

CONNECTIONS = 200
BODY = 4 << 20
# What 200 connections may take: a read buffer of 64 KiB each, and as much again.
SMALL = 32 << 20


def poured(door, opening, count=CONNECTIONS, body=BODY, seconds=20):
    """Sends all but the last byte of a body over each connection, as far as it is taken."""
    links = [socket.create_connection(split(door), timeout=DEADLINE) for _ in range(count)]
    left = dict.fromkeys(links, body - 1)
    piece = b"a" * 65_536
    for link in links:
        link.sendall(opening)
        link.setblocking(False)
    end = time.monotonic() + seconds
    while left and time.monotonic() < end:
        _, writable, _ = select.select([], list(left), [], 1)
        for link in writable:
            try:
                left[link] -= link.send(piece[:left[link]])
            except OSError:
                left[link] = 0  # refused, and closed by now
            if not left[link]:
                del left[link]
    return links


def grown(node, before):
    """The most memory that the node has taken within a second: it still reads what was sent."""
    most, end = 0, time.monotonic() + 1
    while time.monotonic() < end:
        most = max(most, anonymous_bytes(node.pid) - before)
        time.sleep(0.01)
    return most


def answered(link):
    """All that a connection says until it ends or is silent."""
    link.settimeout(10)
    said = b""
    try:
        while part := link.recv(65_536):
            said += part
    except OSError:
        pass
    return said


def test_an_idle_node_does_not_grow(fresh):
    """The other tests rely on this: a new node still creates its log segments after it is ready."""
    node = fresh().node
    assert grown(node, anonymous_bytes(node.pid)) < 6 << 20


@pytest.mark.parametrize("path, status", [
    ("/v1/check", 401), ("/v1/links", 401), ("/v1/nothing", 404), ("/u/" + "a" * 88, 404)])
def test_strangers(fresh, path, status):
    """4 MiB from each of 200 connections without a key: refused by the head, kept nowhere."""
    node = fresh().node
    before = anonymous_bytes(node.pid)
    links = poured(
        node.http, f"POST {path} HTTP/1.1\r\nHost: a\r\nContent-Length: {BODY}\r\n\r\n".encode())
    assert grown(node, before) < SMALL
    said = answered(links[0])
    assert said.startswith(b"HTTP/1.1 %d " % status), said[:200]
    assert b"\r\nConnection: close\r\n" in said
    for link in links:
        link.close()


def test_strangers_of_resp(fresh):
    """A command of 4 MiB before AUTH is refused by its first line."""
    node = fresh().node
    before = anonymous_bytes(node.pid)
    links = poured(node.resp, b"*10001\r\n$4\r\nMGET\r\n$4000000\r\n")
    # Under AddressSanitizer the figure is that of its allocator, which keeps freed buffers.
    assert grown(node, before) < SMALL or ".build-address" in BINARY.parts
    assert answered(links[0]) == b"-REFUSED Protocol error: unauthenticated multibulk length\r\n"
    for link in links:
        link.close()


def test_answer_is_heard(api):
    """A client that reads nothing until it has sent all of its body still reads the refusal."""
    stranger = Api(api.node, key="wrong")
    addresses = [f"{'a' * 350}{number}" for number in range(10_000)]
    body = json.dumps({"stream": "marketing", "addresses": addresses})
    assert len(body) > 3 << 20
    problem(stranger.send("POST", "/v1/check", body), 401)
    problem(stranger.send("POST", "/v1/suppressions", "a" * 5_000), 401)


def test_expectation(node):
    """Who waits for `100 Continue` hears no in its place, and yes with a key that may."""
    head = "POST /v1/check HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 9\r\n"
    key = f"Authorization: Bearer {node.cluster.api_key}\r\n"
    for fields, status in (("", b"401"), (key, b"100")):
        with socket.create_connection(split(node.http), timeout=DEADLINE) as link:
            link.sendall((head + fields + "\r\n").encode())
            assert link.recv(65_536).startswith(b"HTTP/1.1 " + status)


def test_cap(fresh):
    """64 MiB may be on their way to a loop, half of them one tenant's; then that tenant gets 503,
    others and small requests go on."""
    cluster = fresh("--worker-threads", "1")
    node, reader = cluster.node, address()
    api = Api(node)
    token = api.links([reader])[0]["token"]
    before = anonymous_bytes(node.pid)
    head = (
        f"POST /v1/check HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer {cluster.api_key}\r\n"
        f"Content-Type: application/json\r\nContent-Length: {BODY}\r\n\r\n")
    links = poured(node.http, head.encode(), count=40)
    assert grown(node, before) < (64 << 20) + SMALL
    assert api.decision(reader) == "allow"
    assert call(node.http, "POST", f"/u/{token}", ONE_CLICK).status == 200
    assert api.decision(reader) == "deny"
    refused = problem(api.send("POST", "/v1/check", "a" * 70_000), 503)
    assert "arriving at once" in refused["detail"]
    # The worker thread publishes its counters after it has sent the response.
    eventually(lambda: node.metric("quell_loop_crowded_total") >= 33, "the refusals are counted")
    assert node.metric("quell_loop_crowded_total") == 33, "32 of 40, and the last one"
    assert quell("tenant", "add", "acme", "--cluster", cluster.file).returncode == 0
    added = quell(
        "key", "add", "other", "--tenant", "acme", "--scopes", "check", "--cluster", cluster.file)
    other = Api(node, added.stdout.strip())
    assert other.send("POST", "/v1/check", "a" * 70_000).status == 400, "it has room"
    for link in links:
        link.close()
    eventually(
        lambda: api.send("POST", "/v1/check", "a" * 70_000).status == 400, "room again")
