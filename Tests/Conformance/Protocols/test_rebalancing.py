"""A node that cannot serve a client closes its connection, so that a balancer chooses again."""

import contextlib
import http.client
import json
import socket
import time

import pytest

from api import Api
from cluster import DEADLINE, Cluster, address, call, eventually, outlast, split

READER = address()
CHECK = "/v1/check?stream=marketing&topic=news&address="
BATCH = json.dumps({"stream": "marketing", "topic": "news", "addresses": [READER]})
OLD_SECONDS = 2
"""Twice the age from which a connection is closed: a busy node's running time lags."""


class Link:
    """One connection, on which a test writes the requests itself."""

    def __init__(self, node):
        self.key = node.cluster.api_key
        self.socket = socket.create_connection(split(node.http), DEADLINE)
        self.reader = self.socket.makefile("rb")

    def request(self, path, body="", version="1.1", more=""):
        return (f"{'POST' if body else 'GET'} {path} HTTP/{version}\r\nHost: quell\r\n{more}"
                f"Authorization: Bearer {self.key}\r\nContent-Type: application/json\r\n"
                f"Content-Length: {len(body)}\r\n\r\n{body}").encode()

    def response(self):
        """The status, the values of `Connection`, and the body."""
        status = int(self.reader.readline().split()[1])
        headers = http.client.parse_headers(self.reader)
        body = self.reader.read(int(headers["Content-Length"]))
        return status, headers.get_all("Connection", []), body

    def ask(self, *arguments, **named):
        self.socket.sendall(self.request(*arguments, **named))
        return self.response()

    def close(self):
        self.reader.close()
        self.socket.close()


@contextlib.contextmanager
def old_links(node, count):
    """Connections that the node accepted long enough ago."""
    with contextlib.ExitStack() as stack:
        links = [stack.enter_context(contextlib.closing(Link(node))) for _ in range(count)]
        for link in links:
            assert link.ask("/livez")[:2] == (200, [])
        outlast(OLD_SECONDS)
        yield links


@pytest.fixture(scope="module")
def cut_off(tmp_path_factory):
    """A voter and a cache node without a majority, and an address that has opted out."""
    with Cluster(tmp_path_factory.mktemp("rebalancing") / "dev", "--worker-threads", "1",
                 "--staleness-bound", "5s", nodes=3, caches=1) as cluster:
        cluster.gone = address()
        Api(cluster.node).suppress(cluster.gone)
        for node in cluster.nodes[1:]:
            node.kill()
        for node in cluster.node, cluster.caches[0]:
            eventually(lambda node=node: call(node.http, "GET", "/readyz").status == 503
                       and not node.is_ready(), f"{node.name} is not ready")
        yield cluster


@pytest.mark.parametrize("role", ["voter", "cache"])
def test_every_form_of_unknown_closes(cut_off, role):
    forms = [
        ((CHECK + READER,), {}, b'"unknown"'),
        (("/v1/check", BATCH), {}, b'"unknown"'),
        (("/v1/prepare", BATCH), {}, b'"unknown"'),
        (("/v1/check", BATCH), {"more": "Accept: application/octet-stream\r\n"}, b"\0"),
        ((CHECK + READER,), {"version": "1.0", "more": "Connection: keep-alive\r\n"}, b'"unknown"'),
        (("/v1/preferences?stream=marketing&address=" + READER,), {}, b'"status":503')]
    with old_links(cut_off.node if role == "voter" else cut_off.caches[0], len(forms)) as links:
        for link, (arguments, named, expected) in zip(links, forms):
            _, connection, body = link.ask(*arguments, **named)
            assert connection == ["close"] and expected in body, (arguments, named, body)
            assert link.reader.read() == b""


def test_a_denial_keeps_the_connection_and_a_pipeline_is_finished(cut_off):
    with old_links(cut_off.node, 1) as (link,):
        _, connection, body = link.ask(CHECK + cut_off.gone)
        assert connection == [] and b'"deny"' in body
        link.socket.sendall(link.request(CHECK + READER) * 20 + link.request("/livez"))
        assert [link.response()[:2] for _ in range(21)] == [(200, [])] * 20 + [(200, ["close"])]
        assert link.reader.read() == b""


def test_a_new_connection_stays_for_a_second(cut_off):
    began = time.monotonic()
    with contextlib.closing(Link(cut_off.node)) as link:
        eventually(lambda: link.ask(CHECK + READER)[1] == ["close"], "the end", every=0.1)
    assert time.monotonic() - began >= 1


def test_a_ready_cache_node_closes_only_when_it_refuses_a_route(fresh):
    with old_links(fresh(caches=1).caches[0], 1) as (link,):
        assert link.ask(CHECK + READER)[:2] == (200, [])
        assert link.ask("/v1/nothing")[:2] == (404, [])
        status, connection, body = link.ask("/v1/history?address=" + READER)
        assert (status, connection, json.loads(body)["code"]) == (503, ["close"], "cache_node")
        assert link.reader.read() == b""
