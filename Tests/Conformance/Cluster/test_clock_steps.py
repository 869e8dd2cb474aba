"""Timeouts ignore a forward step of the time of day, and SIGSTOP."""

import json
import re
import signal
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from http.client import HTTPResponse

import pytest

import dial
import imports
from api import FORM, ONE_CLICK, Api
from clock import Steps
from cluster import DEADLINE, address, call, eventually, outlast, split
from increments import AGE, NONE, uploading
from planted import linked

DAY = 86_400
# A node sweeps for timeouts every 0.5 s, and allows a request's body 10 s.
TWO_SWEEPS, BEYOND_BODY_TIMEOUT = 1.2, 12
# A write waits 2 s for the voters, and an export 3 s.
BEFORE_DISTURBANCE, ONE_SWEEP, BEYOND_REQUEST_TIMEOUTS = 0.2, 0.5, 3.5
# A suspect member is unreachable after 4 s, and a silent connection ends after 5 s.
BEYOND_PEER_TIMEOUTS = 5.5


def restart_with(clock, node):
    node.stop()
    node.run(env=clock.env)


def set_forward(clock, node):
    clock.set_ahead(DAY)
    eventually(lambda: re.search(r"paused\.s=86\d{3}\b", node.log.read_text()), "the noticed step")


def freeze(_, node):
    node.pause()
    try:
        outlast(BEYOND_BODY_TIMEOUT)
    finally:
        node.signal(signal.SIGCONT)


@pytest.mark.parametrize("disturb", [set_forward, freeze])
def test_a_half_received_opt_out_is_stored(fresh, tmp_path, disturb):
    one, clock, person = fresh(), Steps(tmp_path), address()
    node = one.node
    restart_with(clock, node)
    head = (f"POST /u/{Api(node).token(person)} HTTP/1.1\r\nHost: quell\r\nExpect: 100-continue\r\n"
            f"Content-Type: {FORM}\r\nContent-Length: {len(ONE_CLICK)}\r\n\r\n")
    with (dial.connect(*split(node.http), DEADLINE) as click,
          dial.connect(*split(node.resp), DEADLINE) as redis):
        redis.sendall(f"AUTH demo {one.api_key}\r\n".encode())
        assert redis.recv(64) == b"+OK\r\n"
        click.sendall(head.encode())
        assert click.recv(64) == b"HTTP/1.1 100 Continue\r\n\r\n"
        disturb(clock, node)
        outlast(TWO_SWEEPS)
        click.sendall(ONE_CLICK.encode())
        with closing(HTTPResponse(click)) as answer:
            answer.begin()
            assert answer.status == 200
        redis.sendall(b"PING\r\n")
        assert redis.recv(64) == b"+PONG\r\n"
    assert Api(node).decision(person) == "deny"


def test_a_slow_client_still_times_out(fresh, tmp_path):
    node, clock = fresh().node, Steps(tmp_path)
    restart_with(clock, node)
    with dial.connect(*split(node.http), DEADLINE) as client:
        client.sendall(b"GET /livez HTTP/1.1\r\n")
        set_forward(clock, node)
        assert client.recv(64).startswith(b"HTTP/1.1 408")


def test_an_import_keeps_waiting_for_the_voters(fresh, tmp_path):
    three, clock, person = fresh(nodes=3), Steps(tmp_path), address()
    node, others = three.node, three.nodes[1:]
    restart_with(clock, node)
    for other in others:
        other.pause()
    with ThreadPoolExecutor() as pool:
        try:
            running = pool.submit(imports.post, node, [person])
            eventually(lambda: Api(node).decision(person) == "deny", "the row at the first node")
            set_forward(clock, node)
            outlast(TWO_SWEEPS)
            assert not running.done()
        finally:
            for other in others:
                other.signal(signal.SIGCONT)
        assert running.result()


@pytest.mark.alone
def test_waiting_requests_outlast_a_step_and_a_pause(fresh, tmp_path):
    three, clock = fresh(nodes=3), Steps(tmp_path)
    node, others = three.node, three.nodes[1:]
    restart_with(clock, node)
    api = Api(node)
    admin = {"Authorization": f"Bearer {three.admin_key}", "Content-Type": "application/json"}

    def failures(name, disturb):
        person = address()
        topic = json.dumps({"tenant": "demo", "stream": "marketing", "name": name})
        write = {"address": person, "stream": "marketing", "topic": "news"}
        requests = {
            "export": lambda: api.send("GET", "/v1/export"),
            "history": lambda: api.send("GET", f"/v1/history?address={person}&fresh=true"),
            "feed": lambda: api.send("GET", "/v1/changes"),
            "setting": lambda: call(node.admin, "POST", "/v1/topics", topic, admin),
            "repair": lambda: call(node.admin, "POST", "/v1/repair", "{}", admin),
            "write": lambda: api.send("POST", "/v1/suppressions", write),
        }
        linked(*three.nodes)
        eventually(lambda: api.decision(person) == "allow", "a lease")
        with ThreadPoolExecutor(len(requests)) as pool:
            try:
                for other in others:
                    other.pause()
                running = {what: pool.submit(request) for what, request in requests.items()}
                eventually(lambda: api.decision(person) == "deny", "the waiting write", every=0.01)
                outlast(BEFORE_DISTURBANCE)
                disturb()
            finally:
                for one in three.nodes:
                    one.signal(signal.SIGCONT)
        answers = {what: one.result() for what, one in running.items()}
        return {what: answer.text for what, answer in answers.items()
                if answer.status != 200 or '"equal":false' in answer.text}

    def step():
        set_forward(clock, node)
        outlast(ONE_SWEEP)

    def pause():
        node.pause()
        outlast(BEYOND_REQUEST_TIMEOUTS)

    assert failures("stepped", step) == {}
    assert failures("paused", pause) == {}


@pytest.mark.alone
def test_a_paused_node_does_not_give_up_on_its_peers(fresh):
    node, silent, suspect = fresh(nodes=3).nodes
    linked(node, silent, suspect)

    def states():
        return {peer["name"]: peer["state"] for peer in node.status()["peers"]}
    try:
        silent.pause()
        suspect.kill()
        eventually(lambda: states()[suspect.name] == "suspect", "a suspicion", every=0.02)
        node.pause()
        outlast(BEYOND_PEER_TIMEOUTS)
        node.signal(signal.SIGCONT)
        outlast(ONE_SWEEP)
        assert "unreachable" not in states().values()
        assert node.metric("quell_peer_linked_nodes") == 1
    finally:
        for one in node, silent:
            one.signal(signal.SIGCONT)


def test_a_backup_upload_is_not_stopped(fresh, tmp_path):
    one, clock = fresh(), Steps(tmp_path)
    started, finish = tmp_path / "started", tmp_path / "finish"
    command = f"cp %p {started}; until test -e {finish}; do sleep 0.1; done"
    uploading(one, tmp_path / "spool", command, **clock.env)
    try:
        eventually(started.exists, "the upload command")
        set_forward(clock, one.node)
        outlast(TWO_SWEEPS)
    finally:
        finish.touch()
    eventually(lambda: one.node.metric(AGE) < NONE, "the upload")
    assert one.node.metric("quell_backup_upload_failures_total") == 0


def test_a_backup_download_is_not_abandoned(fresh, tmp_path):
    one, clock = fresh(), Steps(tmp_path)
    restart_with(clock, one.node)
    key = {"Authorization": f"Bearer {one.admin_key}", "Content-Type": "application/json"}

    def begin():
        return call(one.node.admin, "POST", "/v1/backup", "{}", key)
    eventually(lambda: begin().status == 200, "a running backup")
    set_forward(clock, one.node)
    outlast(TWO_SWEEPS)
    assert "already making a backup" in begin().text
