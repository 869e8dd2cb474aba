"""Rows of TLS: HTTPS checks beside nginx, and check latency beside other clients' handshakes."""

import contextlib
import resource
import selectors
import socket
import threading

import cluster
import people
from certificates import Authority, client_hello
from configured import Configured
from drivers import write_requests, wrk
from processes import Failed
from reading import URLS
from references import Nginx
from rounds import alternate
from session import Row, middle, paired

MARKS = 100_000
"""Fewer than row b has, so that filling takes a second; the filter answers in either case."""

STALLED = 1_000
"""A tenth stop after the node's reply to their hello; the others before or within the hello."""

FLOODING = 32
"""Connections that each send a hello, wait for the signed reply, close, and begin again."""

HANDSHAKES = 'quell_tls_handshakes_total{{listener="http",outcome="{}"}}'


@contextlib.contextmanager
def stalling(node):
    """Handshakes that stay unfinished for the length of a block."""
    hello = client_hello()
    with contextlib.ExitStack() as stack:
        for number in range(STALLED):
            link = stack.enter_context(socket.create_connection(("127.0.0.1", node.base), 10))
            link.sendall(hello[:100 * (number % 2)] if number % 10 else hello)
            if number % 10 == 0:
                link.recv(1)
        yield


@contextlib.contextmanager
def flooding(node):
    """As many signatures as the node will compute, for the length of a block."""
    hello, is_over = client_hello(), threading.Event()
    before = node.metric(HANDSHAKES.format("completed"))

    def run():
        # wrk connects first, or its own handshake would count as the latency of its first check.
        while not is_over.wait(0.02) and node.metric(HANDSHAKES.format("completed")) == before:
            pass
        with selectors.DefaultSelector() as waiting:
            while not is_over.is_set():
                while len(waiting.get_map()) < FLOODING:
                    link = socket.create_connection(("127.0.0.1", node.base), 10)
                    link.sendall(hello)
                    waiting.register(link, selectors.EVENT_READ)
                for ready, _ in waiting.select(0.1):
                    waiting.unregister(ready.fileobj).fileobj.close()
            for left in list(waiting.get_map().values()):
                left.fileobj.close()
    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield
    finally:
        is_over.set()
        thread.join()


def latency_rows(session, node, requests):
    """One kept connection: alone, beside stalled handshakes, and during a flood of them."""
    # Well below the 10 s after which the node closes a stalled handshake.
    seconds, runs = min(session.seconds, 2), {None: [], stalling: [], flooding: []}
    for _ in range(min(session.rounds, 3)):
        for disturbance, found in runs.items():
            with disturbance(node) if disturbance else contextlib.nullcontext():
                found.append(wrk(node.base, requests, 1, seconds, "https"))
    if node.metric(HANDSHAKES.format("timed_out")) or node.metric(HANDSHAKES.format("evicted")):
        raise Failed("the node closed stalled handshakes before the end of a round")
    p50, p99 = ({kind: middle([getattr(run, share) for run in found])
                 for kind, found in runs.items()} for share in ("p50", "p99"))
    return [
        Row("tls", f"HTTPS check p50 / p99, one connection, {name} | undisturbed",
            f"{p50[kind]:.3f} / {p99[kind]:.3f} ms", f"{p50[None]:.3f} / {p99[None]:.3f} ms",
            f"{p99[kind] / p99[None]:.2f}",
            figures={"p50": p50[kind], "p99": p99[kind], "alone_p99": p99[None]})
        for kind, name in ((stalling, f"{STALLED:,} handshakes stall"),
                           (flooding, "a flood of RSA handshakes"))]


def tls_rows(session):
    """tls: HTTPS checks on one loop beside one nginx worker with the same certificate."""
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    folder, marks = session.folder("tls"), min(session.marks, MARKS)
    folder.mkdir()
    authority = Authority(folder)
    issued = authority.issue("node", rsa_bits=2048)
    with Configured(folder, authority, tls_cert=issued.cert, tls_key=issued.key) as node:
        key = node.add_tenant()
        for words in (("topic", "add", "news", "--tenant", "acme"), ("import", session.csv(marks))):
            done = cluster.quell(*words, "--stream", "marketing", env=node.env)
            if done.returncode != 0:
                raise Failed(f"quell {words[0]}: {done.stderr}")
        node.until(lambda: node.metric("quell_state_marks_count") == marks, "a checkpoint")
        paths = [f"/v1/check?stream=marketing&topic=news&address={person.decode()}"
                 for person in people.sample(marks, URLS)]
        length = round(sum(len(node.call(path, key=key).body) for path in paths[:20]) / 20)
        requests = write_requests(
            folder / "checks.txt", paths, header=f"Authorization: Bearer {key}")
        with session.server(Nginx, "x" * length, issued) as nginx:
            def rate(port):
                # The first half has the handshakes, which would pull the ratio toward 1.
                return wrk(port, requests, 50, session.seconds, "https", session.seconds / 2).rate
            measured = alternate(
                lambda: rate(nginx.port), lambda: rate(node.base), session.rounds, session.say)
        allowed, denied, unknown = (
            node.metric(f'quell_check_decisions_total{{decision="{word}"}}')
            for word in ("allow", "deny", "unknown"))
        if unknown or not 0.45 < denied / (allowed + denied) < 0.55:
            raise Failed(f"not half hits: {allowed} allowed, {denied} denied, {unknown} unknown")
        rate_row = paired(
            "tls", "HTTPS GET check, TLS 1.3, keep-alive, 50 connections, one loop | nginx return "
            f"200, one worker, {length} B", measured, "k/s", ">= 0.75", lambda ratio: ratio >= 0.75,
            scale=1e-3, body_bytes=length)
        return [rate_row, *latency_rows(session, node, requests)]
