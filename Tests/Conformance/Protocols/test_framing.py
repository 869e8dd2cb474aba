"""DESIGN 11: HTTP/1.1 strict. What two parsers may read in two ways is refused and closed."""

import select
import socket

import pytest

from cluster import DEADLINE, raw, split

GOOD = b"GET /livez HTTP/1.1\r\nHost: a\r\n"


@pytest.mark.parametrize("request_bytes", [
    b"GET /livez HTTP/1.1\nHost: a\n\n",
    b"GET /livez HTTP/1.1\r\nHost: a\n\r\n",
    b"GET /livez HTTP/1.1\r\n\r\n",
    GOOD + b"Host: b\r\n\r\n",
    GOOD + b"X-Folded: a\r\n b\r\n\r\n",
    GOOD + b"X-Space : a\r\n\r\n",
    GOOD + b"X-Null: a\x00b\r\n\r\n",
    GOOD + b" Leading: a\r\n\r\n",
    b"GET /livez HTTP/1.1\r\nHost: a\rb\r\n\r\n",
    b"GET /li vez HTTP/1.1\r\nHost: a\r\n\r\n",
    b"GET  /livez HTTP/1.1\r\nHost: a\r\n\r\n",
    b"GET /livez HTTP/9.1\r\nHost: a\r\n\r\n",
    b"G\x01T /livez HTTP/1.1\r\nHost: a\r\n\r\n",
    b"POST /v1/check HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\nContent-Length: 0\r\n\r\n",
    b"POST /v1/check HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\nab",
    b"POST /v1/check HTTP/1.1\r\nHost: a\r\nContent-Length: 0, 0\r\n\r\n",
    b"POST /v1/check HTTP/1.1\r\nHost: a\r\nContent-Length: +1\r\n\r\na",
    b"POST /v1/check HTTP/1.1\r\nHost: a\r\nContent-Length: -1\r\n\r\na",
    b"POST /v1/check HTTP/1.1\r\nHost: a\r\nContent-Length: 99999999999999999999\r\n\r\na",
    b"POST /v1/check HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n"
    b"Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
    b"POST /v1/check HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked, identity\r\n\r\n0\r\n\r\n",
    b"POST /v1/check HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: x\r\n\r\n0\r\n\r\n",
    b"POST /v1/check HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n\r\n",
    b"POST /v1/check HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n1\nab\r\n0\r\n\r\n",
    b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n",
    b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03",
], ids=range(26))
def test_refused_and_closed(node, request_bytes):
    """bare LF, obs-fold, missing or second Host, CL+TE, duplicate Content-Length -> 400, close."""
    smuggled = b"GET /livez HTTP/1.1\r\nHost: smuggled\r\n\r\n"
    answer = raw(node.http, request_bytes + smuggled)
    status = answer[9:12]
    head_is_good = b"Transfer-Encoding: chunked\r\n\r\n" in request_bytes
    head_is_good = head_is_good and b"Content-Length" not in request_bytes
    allowed = {b"400", b"413", b"501", b"505"} | ({b"401"} if head_is_good else set())
    assert status in allowed, answer[:200]
    assert answer.count(b"HTTP/1.1 ") == 1, "the bytes behind it are nobody's request"


@pytest.mark.parametrize("head, status", [
    (b"GET /readyz HTTP/1.0\r\n\r\n", b"200"), (b"OPTIONS / HTTP/1.0\r\n\r\n", b"204"),
    (b"OPTIONS * HTTP/1.0\r\n\r\n", b"204"), (b"HEAD /livez HTTP/1.0\r\n\r\n", b"200"),
    (b"OPTIONS * HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n", b"204"),
    (b"GET /readyz HTTP/1.1\r\n\r\n", b"400"), (b"OPTIONS / HTTP/1.1\r\n\r\n", b"400"),
    (b"GET /readyz HTTP/1.0\r\nHost: a\r\nHost: a\r\n\r\n", b"400"),
    (b"POST /v1/check HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", b"400"),
])
def test_http_1_0(node, head, status):
    """HTTP/1.0 needs no Host, as balancers write it, and its connection ends with the answer."""
    for door in (node.http, node.admin):
        answer = raw(door, head + b"GET /livez HTTP/1.1\r\nHost: smuggled\r\n\r\n")
        assert answer.startswith(b"HTTP/1.1 " + status), answer
        assert answer.count(b"\r\nConnection: close\r\n") == 1, answer
    if status != b"200":
        return
    kept = head[:-2] + b"Connection: keep-alive\r\n\r\n"
    answer = raw(node.http, kept + head)
    assert answer.count(b"HTTP/1.1 200") == 2 and b"Connection: keep-alive\r\n" in answer


def test_pipelining(node):
    """Two good requests in one write get two answers, in order."""
    answer = raw(node.http, GOOD + b"\r\n" + GOOD + b"Connection: close\r\n\r\n")
    assert answer.count(b"HTTP/1.1 200 ") == 2, answer


def test_bytes_one_by_one(node):
    """A request may arrive in any pieces."""
    with socket.create_connection(split(node.http), timeout=DEADLINE) as link:
        link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        for byte in GOOD + b"Connection: close\r\n\r\n":
            link.sendall(bytes([byte]))
        assert link.recv(65536).startswith(b"HTTP/1.1 200 ")


@pytest.mark.parametrize("request_bytes", [
    b"GET /" + b"a" * 100_000 + b" HTTP/1.1\r\nHost: a\r\n\r\n",
    GOOD + b"X-Long: " + b"a" * 200_000 + b"\r\n\r\n",
    GOOD + b"".join(b"X-%d: a\r\n" % n for n in range(5_000)) + b"\r\n",
], ids=["path", "one", "many"])
def test_bounded(node, request_bytes):
    """all sizes bounded: a head without end is refused and closed."""
    with socket.create_connection(split(node.http), timeout=DEADLINE) as link:
        try:
            link.sendall(request_bytes)
            answer = link.recv(65536)
        except (ConnectionResetError, BrokenPipeError):
            answer = b""
        assert not answer or answer.split()[1] in (b"400", b"414", b"431"), answer[:100]


def test_many_idle_connections(node):
    """200 connections that say nothing keep nobody else from an answer."""
    idle = [socket.create_connection(split(node.http), timeout=DEADLINE) for _ in range(200)]
    try:
        assert raw(node.http, GOOD + b"Connection: close\r\n\r\n").startswith(b"HTTP/1.1 200 ")
        assert not select.select(idle, [], [], 0)[0], "it answered only after closing idle ones"
    finally:
        for link in idle:
            link.close()
