"""Work in progress survives when the time of day is set forward, or when the node is stopped."""

import signal
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from http.client import HTTPResponse

import pytest

import dial
import imports
from api import FORM, ONE_CLICK, Api
from clock import Steps
from cluster import DEADLINE, address, eventually, outlast, split
from increments import AGE, NONE, uploading

DAY = 86_400
# A node checks its timeouts every 0.5 s, and allows a request's body 10 s.
TWO_CHECKS, BEYOND_BODY_TIMEOUT = 1.2, 12


def restart_with(clock, node):
    node.stop()
    node.run(env=clock.env)


def set_forward(clock, node):
    clock.set_ahead(DAY)
    eventually(lambda: "paused.s=" in node.log.read_text(), "the node notices the step")


def stop_for_a_while(_, node):
    node.pause()
    try:
        outlast(BEYOND_BODY_TIMEOUT)
    finally:
        node.signal(signal.SIGCONT)


@pytest.mark.parametrize("disturb", [set_forward, stop_for_a_while])
def test_a_half_received_opt_out_is_stored(fresh, tmp_path, disturb):
    one, clock, person = fresh(), Steps(tmp_path), address()
    node = one.node
    restart_with(clock, node)
    head = (f"POST /u/{Api(node).token(person)} HTTP/1.1\r\nHost: quell\r\nExpect: 100-continue\r\n"
            f"Content-Type: {FORM}\r\nContent-Length: {len(ONE_CLICK)}\r\n\r\n")
    with (dial.connect(*split(node.http), DEADLINE) as click,
          dial.connect(*split(node.resp), DEADLINE) as pooled):
        pooled.sendall(f"AUTH demo {one.api_key}\r\n".encode())
        assert pooled.recv(64) == b"+OK\r\n"
        click.sendall(head.encode())
        assert click.recv(64) == b"HTTP/1.1 100 Continue\r\n\r\n"
        disturb(clock, node)
        outlast(TWO_CHECKS)
        click.sendall(ONE_CLICK.encode())
        with closing(HTTPResponse(click)) as answer:
            answer.begin()
            assert answer.status == 200
        pooled.sendall(b"PING\r\n")
        assert pooled.recv(64) == b"+PONG\r\n"
    assert Api(node).decision(person) == "deny"


def test_an_import_keeps_waiting_for_the_voters(fresh, tmp_path):
    three, clock, person = fresh(nodes=3), Steps(tmp_path), address()
    node, others = three.node, three.nodes[1:]
    restart_with(clock, node)
    for other in others:
        other.pause()
    with ThreadPoolExecutor() as pool:
        try:
            running = pool.submit(imports.post, node, [person])
            eventually(lambda: Api(node).decision(person) == "deny", "the row on one disk")
            set_forward(clock, node)
            outlast(TWO_CHECKS)
        finally:
            for other in others:
                other.signal(signal.SIGCONT)
        assert running.result()


def test_a_backup_upload_is_not_stopped(fresh, tmp_path):
    one, clock = fresh(), Steps(tmp_path)
    started, finish = tmp_path / "started", tmp_path / "finish"
    command = f"touch {started}; until test -e {finish}; do sleep 0.1; done # %p"
    uploading(one, tmp_path / "spool", command, **clock.env)
    eventually(started.exists, "the upload command")
    set_forward(clock, one.node)
    outlast(TWO_CHECKS)
    finish.touch()
    eventually(lambda: one.node.metric(AGE) < NONE, "the upload")
    assert one.node.metric("quell_backup_upload_failures_total") == 0
