"""The edge table's clicks and function opt-outs, through the shipped HAProxy and nginx.

A site of three cache nodes has lost its voter, so each node fails its health check and responds
with 503. Only one of them can keep an opt-out, and the balancer must find it every time.
"""

import contextlib
import csv
import select
import signal
import socket
import ssl
import threading
from collections import Counter
from collections.abc import Callable, Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from balancers import filled, started, with_full_node
from certificates import Authority
from cluster import DEADLINE, Cluster, address, call, eventually, outlast, split
from edge.cells import CLIENTS_PER_NODE, each, wait_at_most
from edge.entrances import ENTRANCES
from edge.functions import Functions
from edge.home import Home
from edge.protocols import DONE, web
from edge.states import responds
from ports import free_block
from pretender import Last, Pretender, reply
from scripts import needs_engine

pytestmark = [pytest.mark.slow, pytest.mark.integration]

BALANCERS = ("haproxy.cfg", "nginx.conf")
CLICKS = [row for row in ENTRANCES if "click" in row.traits]
RECIPIENTS_PER_ENTRANCE = 6


def has_checked_all(stats_port: int) -> bool:
    """Whether HAProxy has a health check's result for each node. Until then it assumes success."""
    with socket.create_connection(("127.0.0.1", stats_port), DEADLINE) as stats:
        stats.sendall(b"show stat\n")
        return all("INI" not in row["check_status"] for row in csv.DictReader(stats.makefile()))


@contextlib.contextmanager
def balancer(name: str, nodes: list[Any], folder: Path,
             edit: Callable[[str], str] = str) -> Iterator[SimpleNamespace]:
    """Runs a shipped configuration without TLS. The result takes the place of a node.

    A fourth node becomes the full node behind a site.
    """
    port = free_block()
    folder.mkdir()
    text = edit(filled(name, nodes[:3], port, None))
    for full in nodes[3:]:
        text = with_full_node(name, text, full.http)
    process = started(
        name, text.replace("global\n", f"global\nstats socket 127.0.0.1:{port + 1}\n"), folder)
    front = SimpleNamespace(http=f"127.0.0.1:{port}")

    def is_ready() -> bool:
        assert process.poll() is None, f"{name} is refused"
        with contextlib.suppress(ConnectionError):
            call(front.http, "GET", "/readyz")
            return name == "nginx.conf" or has_checked_all(port + 1)
        return False
    try:
        eventually(is_ready, f"{name} is ready", every=0.1)
        yield front
    finally:
        process.terminate()
        process.wait(timeout=DEADLINE)


@needs_engine
def test_a_cut_off_site_loses_no_click(tmp_path: Path, figure: Callable[[str], None]) -> None:
    with Cluster(tmp_path / "dev", "--worker-threads", "1", "--busy-wait-us", "0",
                 caches=3) as cluster:
        home, (dead, broken, keeper) = Home(cluster), cluster.caches
        mail = home.add_tenant("books")
        home.activate(Functions(cluster).stop("stop"))
        eventually(lambda: web(keeper.http, "POST", "/f/stop/", key=mail.key).outcome == DONE,
                   "the cache node runs the function", every=0.1)
        # By recipient: the other live node's state, the balancer, the entrance and its request.
        cells = {who: (state, name, row.name, row.prepare(home, mail, who))
                 for state in ("without keys", "frozen") for name in BALANCERS for row in CLICKS
                 for who in (address() for _ in range(RECIPIENTS_PER_ENTRANCE))}

        for node in (cluster.node, dead, broken):
            node.kill()
        broken.run(wait=False)
        eventually(lambda: responds(broken), "the restarted node responds")
        eventually(lambda: call(keeper.http, "GET", "/readyz?for=unsubscribe").status == 503,
                   "the last node fails its health check", every=0.1)
        with contextlib.ExitStack() as stack:
            fronts = {name: stack.enter_context(balancer(name, cluster.caches, tmp_path / name))
                      for name in BALANCERS}
            stack.callback(broken.signal, signal.SIGCONT)

            def click_all(state: str) -> None:
                each(lambda cell: cell[3](fronts[cell[1]]),
                     [cell for cell in cells.values() if cell[0] == state], CLIENTS_PER_NODE)
            click_all("without keys")
            broken.pause()
            click_all("frozen")

        cluster.node.run()

        def lost() -> list[tuple[str, str, str]]:
            reasons = home.reasons(mail, list(cells))
            return [cell[:3] for who, cell in cells.items() if not reasons[who]]
        wait_at_most(lambda: not lost())
        figure(f"{len(lost())} of {len(cells)} opt-outs lost")
        assert not lost(), Counter(lost())


@pytest.mark.parametrize("path", ["/u/token", "/f/stop/", "/custom/route"])
def test_the_last_healthy_node_dies(tmp_path: Path, path: str) -> None:
    """HAProxy must not spend every retry on that node before its next health check."""
    def always(status: str) -> Pretender:
        return Pretender(lambda _: Last(reply(b"", status, "Connection: close\r\n")))

    with always("503 No") as one, always("503 No") as other, contextlib.ExitStack() as stack:
        with always("200 OK") as healthy:
            nodes = [SimpleNamespace(http=node.url.removeprefix("http://"))
                     for node in (healthy, one, other)]
            front = stack.enter_context(balancer("haproxy.cfg", nodes, tmp_path / "balancer"))
            assert call(front.http, "POST", path, "").status == 200
            assert not any(asked.path == path for asked in one.asked + other.asked)
        assert call(front.http, "POST", path, "").status == 503
        assert all(path in [asked.path for asked in node.asked] for node in (one, other))


@pytest.mark.parametrize("name", BALANCERS)
def test_a_full_node_serves_what_a_site_cannot(tmp_path: Path, name: str) -> None:
    with contextlib.ExitStack() as stack:
        def serving(status: str) -> SimpleNamespace:
            node = stack.enter_context(Pretender(lambda asked: Last(reply(
                b"", "200 OK" if "readyz" in asked.path else status, "Connection: close\r\n"))))
            return SimpleNamespace(http=node.url.removeprefix("http://"))

        nodes = [serving(status) for status in ("503 No", "503 No", "503 No", "200 OK")]
        front = stack.enter_context(balancer(name, nodes, tmp_path / "balancer"))
        for path in ["/u/m/token", "/f/webhook"] * 12:
            assert call(front.http, "POST", path, "").status == 200


class Serving(Pretender):
    """A healthy node whose other responses have the status that `status(path)` returns."""

    def __init__(self, status: Callable[[str], str], context: ssl.SSLContext | None = None):
        self.context = context
        super().__init__(lambda asked: Last(reply(
            b"", "200 OK" if "readyz" in asked.path else status(asked.path),
            "Connection: close\r\n")))
        self.http = self.url.removeprefix("http://")

    def get_request(self) -> tuple[socket.socket, Any]:
        link, peer = super().get_request()
        if self.context:
            link = self.context.wrap_socket(link, server_side=True, do_handshake_on_connect=False)
        return link, peer

    def count(self, word: str) -> int:
        return sum(word in asked.path for asked in self.asked)


@pytest.mark.parametrize("name", BALANCERS)
@pytest.mark.parametrize("certified", [None, "localhost", "other.example"])
def test_a_site_keeps_what_it_can_serve(tmp_path: Path, name: str, certified: str | None) -> None:
    """The rest reaches the full node, whatever its size, unless the certificate is wrong."""
    authority, context = Authority(tmp_path), None
    if certified:
        issued = authority.issue("full", certified)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(issued.cert, issued.key)
    with contextlib.ExitStack() as stack:
        site = [stack.enter_context(Serving(lambda path: "503 No" if "far" in path else "200 OK"))
                for _ in range(3)]
        full = stack.enter_context(Serving(lambda _: "200 OK", context))
        front = stack.enter_context(balancer(
            name, site, tmp_path / "balancer",
            lambda text: with_full_node(name, text, full.http, certified and authority.file)))
        for path in ["/u/near", "/f/near/"] * 50:
            assert call(front.http, "POST", path, "").status == 200
        assert full.count("near") == 0 and all(node.count("near") for node in site)
        requests = [("/u/far", "a=1"), ("/f/far/", "[]"), ("/f/far/", "x" * 100_000)] * 6
        served = [body.encode() for path, body in requests
                  if call(front.http, "POST", path, body).status == 200]
        assert len(served) == (0 if certified == "other.example" else len(requests))
        assert [asked.body for asked in full.asked if "far" in asked.path] == served


class Distant(Serving):
    """Begins each TLS handshake after two round trips of 600 ms."""

    def finish_request(self, link: Any, peer: Any) -> None:
        outlast(1.2)
        super().finish_request(link, peer)


@pytest.mark.parametrize("name", BALANCERS)
def test_a_distant_full_node_is_reached(tmp_path: Path, name: str) -> None:
    authority, context = Authority(tmp_path), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    issued = authority.issue("full", "localhost")
    context.load_cert_chain(issued.cert, issued.key)
    with Serving(lambda _: "503 No") as site, Distant(lambda _: "200 OK", context) as full:
        with balancer(name, [site] * 3, tmp_path / "balancer",
                      lambda text: with_full_node(name, text, full.http, authority.file)) as front:
            for path in ("/u/m/token", "/f/webhook"):
                assert call(front.http, "POST", path, "").status == 200


def with_small_limits(text: str) -> str:
    """Gives HAProxy nginx's limits, with the same share of its connections."""
    for old, new in (("gt 1000", "gt 64"), ("gt 3000", "gt 160"), ("gt 4000", "gt 192"),
                     ("maxconn 8000", "maxconn 384")):
        assert (old in text) == ("frontend" in text)
        text = text.replace(old, new)
    return text


@pytest.mark.parametrize("name", BALANCERS)
def test_slow_functions_leave_room_for_the_rest(tmp_path: Path, name: str) -> None:
    """A call counts until a node has answered it, although its caller has left."""
    held, released = set(), threading.Event()

    def status(path: str) -> str:
        if "slow" in path:
            held.add(path)
            released.wait(DEADLINE)
        return "200 OK"

    def is_admitted(path: str) -> bool:
        with socket.create_connection(split(front.http), DEADLINE) as link:
            link.sendall(f"POST {path} HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\n\r\n".encode())
            eventually(lambda: path in held or select.select([link], [], [], 0)[0], path,
                       every=0.001)
            assert path in held or link.recv(12) == b"HTTP/1.1 429"
        return path in held

    with Serving(status) as node, contextlib.ExitStack() as stack:
        front = stack.enter_context(
            balancer(name, [node] * 3, tmp_path / "balancer", with_small_limits))
        stack.callback(released.set)
        admitted = [sum(is_admitted(f"{function}/slow{at}") for at in range(150))
                    for function in ("/f/a", "/f/b", "/f/c", "/hooks/d")]
        assert admitted == [64, 64, 32, 32]
        for path in ("/u/token", "/v1/check", "/readyz"):
            assert call(front.http, "GET", path).status == 200
        released.set()
        eventually(lambda: call(front.http, "GET", "/f/a/").status == 200, "room for a call")
