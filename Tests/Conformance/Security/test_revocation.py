"""Docs/operating/authentication.md: a revoked key ends everything that it opened."""

import http.client
import json
import socket
import uuid

import pytest

from api import Api
from cluster import DEADLINE, Cluster, address, eventually, quell, split


class Key:
    """An API key that the test revokes."""

    def __init__(self, cluster: Cluster, scopes: str) -> None:
        self.cluster, self.name = cluster, f"leaked-{uuid.uuid4().hex[:8]}"
        made = quell(
            "key", "add", self.name, "--scopes", scopes, "--cluster", cluster.file, "--json")
        self.text: str = json.loads(made.stdout)["key"]
        eventually(self.is_accepted, "the key is known")

    def is_accepted(self) -> bool:
        """Whether the node knows the key."""
        return Api(self.cluster.node, self.text).send("GET", "/v1/suppressions").status != 401

    def revoke(self) -> None:
        """Returns when the node refuses the key."""
        assert quell("key", "rm", self.name, "--cluster", self.cluster.file).returncode == 0
        eventually(lambda: not self.is_accepted(), "the key is revoked")

    def request(self, line: str, fields: str = "") -> socket.socket:
        """Sends the head of a request, on a connection that buffers little of the response."""
        link = socket.socket()
        link.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        link.settimeout(DEADLINE)
        link.connect(split(self.cluster.node.http))
        head = f"{line} HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer {self.text}\r\n{fields}\r\n"
        link.sendall(head.encode())
        return link


def begin_import(key: Key) -> socket.socket:
    """An import that the node has accepted and whose body has not been sent."""
    link = key.request(
        "POST /v1/import?stream=marketing",
        "Content-Type: text/csv\r\nTransfer-Encoding: chunked\r\nExpect: 100-continue\r\n")
    assert link.recv(4096).startswith(b"HTTP/1.1 100")
    return link


def response(link: socket.socket) -> http.client.HTTPResponse:
    """The response, read up to its body."""
    answer = http.client.HTTPResponse(link)
    answer.begin()
    return answer


def test_a_running_import_stops(cluster: Cluster, api: Api) -> None:
    """At once, although its client sends nothing. The import of another key continues."""
    leaked, kept, who = Key(cluster, "import"), Key(cluster, "import"), address()
    with begin_import(leaked) as stopped, begin_import(kept) as running:
        leaked.revoke()
        answer = response(stopped)
        assert answer.status == 401 and b"revoked" in answer.read()
        running.sendall(f"{len(who):x}\r\n{who}\r\n0\r\n\r\n".encode())
        assert response(running).status == 200
    assert api.decision(who) == "deny"


def test_an_export_is_cut_off(tmp_path) -> None:
    """A reader that was slow cannot fetch the rest, or take its part for the whole."""
    with Cluster(tmp_path / "dev", "--worker-threads", "1") as own:
        # More than the kernel's 4 MiB of socket buffer.
        people = "".join(f"reader{n}@people.example\n" for n in range(40_000))
        Api(own.node).ok("POST", "/v1/import?stream=marketing", people, media_type="text/csv")
        key = Key(own, "export")
        with key.request("GET /v1/export") as link:
            answer = response(link)
            assert answer.status == 200
            key.revoke()
            with pytest.raises((http.client.IncompleteRead, ConnectionResetError)):
                answer.read()


def test_tracking_stops(cluster: Cluster, api: Api) -> None:
    """The client drops its cache and hears of no change until it has another key."""
    key = Key(cluster, "check")
    flush = [b">2\r\n", b"$10\r\n", b"invalidate\r\n", b"_\r\n"]
    with socket.create_connection(split(cluster.node.resp), timeout=DEADLINE) as link:
        link.sendall(f"HELLO 3 AUTH default {key.text}\r\nCLIENT TRACKING ON BCAST\r\n".encode())
        replies = link.makefile("rb")
        while replies.readline() != b"+OK\r\n":
            pass
        key.revoke()
        assert [replies.readline() for _ in flush] == flush

        def ping() -> bytes:
            link.sendall(b"PING\r\n")
            while (line := replies.readline()) in flush:
                pass
            return line
        eventually(lambda: ping().startswith(b"-NOAUTH"), "the session has ended")
        api.suppress(address())
        link.sendall(b"PING\r\n")
        assert replies.readline().startswith(b"-NOAUTH")
        link.sendall(f"AUTH {cluster.api_key}\r\n".encode())
        assert sorted(replies.readline() for _ in range(5)) == sorted([b"+OK\r\n", *flush])
        api.suppress(address())
        assert [replies.readline() for _ in flush] == flush
