"""500 strangers at once send large bodies without a key; a node's own callers notice nothing.

test_bodies.py in Tests/Conformance says what each of them hears. Here they never stop: whoever was
refused connects again at once.
"""

import resource
import select
import socket
import time

import pytest

import torrent
from api import Api
from cluster import DEADLINE, address, anonymous_bytes, split
from load import one_click_bytes

pytestmark = pytest.mark.alone
CONNECTIONS = 500
BODY = 4 << 20
PIECE = b"a" * 65_536
# RssAnon that a node may take for them: a read buffer of 64 KiB each, and as much again.
MEMORY = CONNECTIONS * (128 << 10)
# Requests a second beside them.
CLICKS, CHECKS = 100, 1_000


class Strangers:
    """Connections that each send the head of a POST, then its body as far as it is taken."""

    def __init__(self, door):
        self.door, self.epoll, self.left = split(door), select.epoll(), {}
        self.refused = self.sent = 0
        head = f"POST /v1/check HTTP/1.1\r\nHost: a\r\nContent-Length: {BODY}\r\n\r\n"
        self.head = head.encode()

    def connect(self):
        """One more of them."""
        link = socket.create_connection(self.door, timeout=DEADLINE)
        link.sendall(self.head)
        link.setblocking(False)
        self.epoll.register(link, select.EPOLLIN | select.EPOLLOUT)
        self.left[link.fileno()] = [link, BODY]

    def turn(self):
        """Sends what is taken, refused or not; who has sent all, or is cut off, begins anew."""
        for number, events in self.epoll.poll(0.05):
            link, left = self.left[number]
            try:
                if events & select.EPOLLIN and not self.hear(link):
                    self.epoll.modify(link, select.EPOLLOUT)
                if events & select.EPOLLOUT and left:
                    sent = link.send(PIECE[:left])
                    self.sent += sent
                    self.left[number][1] -= sent
                    continue
            except BlockingIOError:
                continue
            except ConnectionError:
                pass
            if not left or events & (select.EPOLLHUP | select.EPOLLERR):
                self.close(number)
                self.connect()

    def hear(self, link):
        """Reads the refusal; False at the end."""
        if said := link.recv(4_096):
            assert said.startswith(b"HTTP/1.1 401 "), said[:200]
            self.refused += 1
        return bool(said)

    def close(self, number):
        """Ends one."""
        link, _ = self.left.pop(number)
        self.epoll.unregister(link)
        link.close()


def asked(cluster, tmp_path, requests, name, seconds):
    """Starts those who click and those who check, at the first node."""
    return {
        kind: torrent.start(
            tmp_path, f"{name}-{kind}", cluster.nodes[:1], requests[kind], rate=rate,
            connections=8, window=512, seconds=seconds)
        for kind, rate in (("clicks", CLICKS), ("checks", CHECKS))}


@pytest.mark.slow
def test_large_bodies_without_a_key(fresh, full, tmp_path, figure):
    """4 MiB from each of 500 connections at a time: memory stays small, clicks and checks go on."""
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    cluster, seconds = fresh(nodes=3), 30 if full else 3
    node, readers = cluster.node, [address() for _ in range(2_000)]
    key = f"Authorization: Bearer {cluster.api_key}\r\n"
    requests = {
        "clicks": [one_click_bytes(link["token"]) for link in Api(node).links(readers[:1_000])],
        "checks": [
            (f"GET /v1/check?stream=marketing&topic=news&address={one} HTTP/1.1\r\n"
             f"Host: quell\r\n{key}\r\n").encode() for one in readers]}
    calm = {kind: torrent.finish(process) for kind, process in asked(
        cluster, tmp_path, requests, "calm", seconds).items()}
    before = most = anonymous_bytes(node.pid)
    strangers = Strangers(node.http)
    for _ in range(CONNECTIONS):
        strangers.connect()
    beside = asked(cluster, tmp_path, requests, "beside", seconds)
    begun = time.monotonic()
    while not all(process.over.exists() for process in beside.values()):
        assert time.monotonic() < begun + seconds + DEADLINE, "the clients never end"
        strangers.turn()
        most = max(most, anonymous_bytes(node.pid))
    spent = time.monotonic() - begun
    for number in list(strangers.left):
        strangers.close(number)
    loaded = {kind: torrent.finish(process) for kind, process in beside.items()}
    after = anonymous_bytes(node.pid)
    figure(
        f"{strangers.refused / spent:,.0f} bodies/s refused, {strangers.sent / spent / 1e6:,.0f} "
        f"MB/s sent; RssAnon {before >> 20} MiB before, {most >> 20} at most, {after >> 20} after; "
        + "; ".join(
            f"{kind} p50/p99/max {calm[kind]['millis']['200']} ms alone, "
            f"{loaded[kind]['millis']['200']} ms beside them" for kind in requests))
    assert strangers.refused >= CONNECTIONS
    assert most - before < MEMORY
    for result in (*calm.values(), *loaded.values()):
        assert result["outcomes"].keys() == {"200"}, result["outcomes"]
        assert result["broken"] == result["unanswered"] == result["withheld"] == 0
