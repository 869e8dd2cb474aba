"""After an erasure, neither the change feed nor a forwarder has the recipient's data."""

import contextlib
import http.server
import json
import shutil
import socket
import threading

import lmdb
import pytest

from api import Api, one_click
from cluster import DEADLINE, address, eventually, quell, split
from forwarders import SECRET, program
from personal_data import PLAIN, files_with, known, report, rows

REF = PLAIN[0]


class Sink(http.server.BaseHTTPRequestHandler):
    """A SendGrid list that takes everything, and a webhook with the server's status."""

    def do_POST(self):
        """Records the body of a webhook."""
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        self.send_response(self.server.status if self.path == "/hook" else 201)
        if self.path == "/hook":
            self.server.bodies.append(body)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        """Says nothing."""


class Forwarders:
    """Starts forwarders to a Sink; their own files are in `folder`."""

    def __init__(self, stack, inputs):
        self.stack, self.inputs, self.folder = stack, inputs, inputs / "forward"
        self.sink = stack.enter_context(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Sink))
        self.sink.status, self.sink.bodies = 400, []
        stack.callback(self.sink.shutdown)
        threading.Thread(target=self.sink.serve_forever, args=(0.01,), daemon=True).start()
        self.folder.mkdir()
        (inputs / "secret").write_text(SECRET)

    def start(self, cluster, name, path, *flags):
        """One forwarder."""
        return program(
            cluster, self.stack, "--to", f"http://127.0.0.1:{self.sink.server_port}{path}",
            "--secret", f"@{self.inputs}/secret", "--state", self.folder / name, *flags)

    def webhook(self, cluster):
        """Every batch that is rejected becomes a dead letter in `hook.dead`."""
        return self.start(cluster, "hook", "/hook", "--attempts", "1")

    def service(self, cluster, *people):
        """Those of these who resubscribe are noted in `list.lifted`."""
        (self.inputs / "people.csv").write_text("\n".join(["email", *people]))
        return self.start(
            cluster, "list", "/v3/asm/suppressions/global", "--service", "sendgrid", "--stream",
            "marketing", "--class", "marketing", "--addresses", self.inputs / "people.csv")

    def text(self, name="*"):
        """The content of some files, while they may be replaced."""
        while True:
            with contextlib.suppress(FileNotFoundError):
                return "".join(file.read_text() for file in self.folder.glob(name))


@pytest.fixture(name="forwarders")
def _forwarders(tmp_path):
    """They are stopped with the test."""
    with contextlib.ExitStack() as stack:
        yield Forwarders(stack, tmp_path)


def follow(stack, node):
    """Opens a stream of events; returns a function that reads until a text has come."""
    link = stack.enter_context(socket.create_connection(split(node.http), timeout=DEADLINE))
    link.sendall(f"GET /v1/changes?after=$ HTTP/1.1\r\nHost: x\r\nAccept: text/event-stream\r\n"
                 f"Authorization: Bearer {node.cluster.api_key}\r\n\r\n".encode())

    def until(text):
        seen = b""
        while text.encode() not in seen:
            seen += (more := link.recv(1 << 16))
            assert more, seen
        return seen.decode()

    until("event: fresh")
    return until


def responses(node, reader, cursor):
    """Everything that the API says about a recipient."""
    paths = ["/v1/changes", f"/v1/changes?after={cursor}", "/v1/export",
             f"/v1/suppressions?address={reader}", f"/v1/history?address={reader}"]
    answers = [Api(node).send("GET", path) for path in paths]
    assert {answer.status for answer in answers} == {200}, answers
    return "".join(answer.text for answer in answers)


def sign_up(api, reader):
    """Removes the suppression of an erasure."""
    assert api.consent(reader, api.ids(reader, "*", "erasure"), "*", "*", "erasure").status == 200


def tables(directory):
    """Every key and value of every table of a stopped node."""
    for file in directory.glob("*.mdb"):
        with lmdb.open(str(file), subdir=False, max_dbs=64, readonly=True) as opened:
            with opened.begin() as reading:
                names = [bytes(name) for name, _ in reading.cursor()]
            for table in [opened.open_db(name, create=False) for name in names]:
                with opened.begin() as reading:
                    yield from (bytes(key) + bytes(value) for key, value in reading.cursor(table))


def test_nothing_is_left_with_readers_running(fresh, forwarders):
    """No API response and no forwarder file has the address, ID or evidence; then no table has."""
    three = fresh("--worker-threads", "1", nodes=3).finalize()
    api, reader, other = Api(three.node), address(), address()
    streams = [follow(forwarders.stack, node) for node in three.nodes]
    cursor = json.loads(api.send("GET", "/v1/changes?after=$").text)["cursor"]
    forwarders.webhook(three)
    forwarders.service(three, reader, other)
    digest = known(three, reader)
    api.ok("POST", "/v1/suppressions", {"address": other, "stream": "marketing", "topic": "news",
                                        "ref": 'other "1"'})
    assert api.consent(other, api.ids(other)).status == 200
    link = api.ok("POST", "/v1/links", {
        "stream": "marketing", "topic": "offers", "addresses": [reader], "refs": [REF]})
    eventually(lambda: all(text in forwarders.text() for text in (REF, reader, other, r'\"1\"')),
               "the forwarders' files have both recipients")
    assert all(text in responses(three.node, reader, cursor) for text in PLAIN)
    three.settle()
    shutil.copy(three.node.data / "state.mdb", forwarders.inputs)
    sealed = [value[13:25] for value in rows(forwarders.inputs, digest) if len(value) > 50]
    assert len(sealed) == 2, "the ID and the evidence"

    done = quell("erase", reader, "--cluster", three.file)
    assert done.returncode == 0 and "Erased on n1, n2, n3" in done.stdout, done
    for until in streams:
        until('"reason":"erasure"')
    assert one_click(three.node, link["links"][0]["token"]).status == 200, "the link has the ID"
    for node, until in zip(three.nodes, streams, strict=True):
        assert REF not in until('"topic":"offers"')
        told = responses(node, reader, cursor)
        assert not [text for text in (reader, *PLAIN) if text in told], told
        assert r'other \"1\"' in told
    eventually(lambda: '"topic":"offers"' in forwarders.text("hook.dead")
               and reader not in forwarders.text(), "both forwarders have read the erasure")
    assert not [text for text in (reader, *PLAIN) if text in forwarders.text()]
    assert other in forwarders.text("list.lifted")
    letters = [json.loads(line) for line in forwarders.text("hook.dead").splitlines()]
    assert {mark["ref"] for one in letters for mark in one["data"]["marks"]} == {None, 'other "1"'}

    needles = sealed + [text.encode() for text in (reader, *PLAIN)]
    for node in three.nodes:
        node.stop()
        assert quell("scrub", "--data", node.data).returncode == 0
        every = list(tables(node.data))
        assert any(digest in row for row in every), "the suppression records remain"
        assert not [row for row in every if any(needle in row for needle in needles)]
        assert rows(node.data, digest) == [] and files_with(needles, node.data) == []


def test_an_erased_id_does_not_return(fresh, forwarders):
    """It is gone once the erasure is acknowledged. After a sign-up, only a new ID is forwarded."""
    one, reader = fresh("--worker-threads", "1"), address()
    api = Api(one.node)
    with contextlib.ExitStack() as stack:
        follow(stack, one.node)
        cursor = json.loads(api.send("GET", "/v1/changes?after=$").text)["cursor"]
        known(one, reader)
        api.suppress(reader, "*", "*", "erasure")
        assert not [text for text in PLAIN if text in responses(one.node, reader, cursor)]
        assert quell("erase", reader, "--cluster", one.file).returncode == 0
        sign_up(api, reader)
        report(one.node, reader)  # waits for the checkpoint
        assert not [text for text in PLAIN if text in responses(one.node, reader, cursor)]
    api.ok("POST", "/v1/suppressions", {"address": reader, "stream": "marketing", "ref": "anew"})
    forwarders.webhook(one)
    eventually(lambda: '"ref":"anew"' in "".join(forwarders.sink.bodies), "the new ID")


def test_a_waiting_forwarder_erases(fresh, forwarders):
    """While its receiver is down, it cleans the dead letters and the batch that it retries."""
    one, reader = fresh(), address()
    api, sink = Api(one.node), forwarders.sink
    mark = {"address": reader, "stream": "marketing", "ref": REF}
    api.ok("POST", "/v1/suppressions", {**mark, "topic": "news"})
    forwarders.webhook(one)
    eventually(lambda: REF in forwarders.text("hook.dead"), "a dead letter")
    sink.status = 503
    api.ok("POST", "/v1/suppressions", {**mark, "topic": "offers"})
    eventually(lambda: "offers" in sink.bodies[-1], "a batch that waits")
    api.ok("POST", "/v1/suppressions", {**mark, "topic": "*"})
    assert quell("erase", reader, "--cluster", one.file).returncode == 0
    eventually(lambda: REF not in forwarders.text(), "the dead letter has lost the ID")
    sink.status, count = 204, len(sink.bodies)
    eventually(lambda: "erasure" in sink.bodies[-1], "the rest is delivered")
    sent = [mark for body in sink.bodies[count:] for mark in json.loads(body)["data"]["marks"]]
    assert {(mark["topic"], mark["reason"], mark["ref"]) for mark in sent} == {
        ("offers", "unsubscribe", None), ("*", "unsubscribe", None), ("*", "erasure", None)}


def test_a_stopped_forwarder_erases(fresh, forwarders):
    """Also an address that has left the sender's list. A later consent does not bring it back."""
    one, reader, other = fresh(), address(), address()
    api = Api(one.node)

    def resubscribe(who, topic="news"):
        api.suppress(who, topic=topic)
        assert api.consent(who, api.ids(who, topic), topic=topic).status == 200

    def stop(running):
        running.kill()
        running.wait()

    running = forwarders.service(one, reader)
    resubscribe(reader)
    eventually(lambda: reader in forwarders.text(), "the address is noted")
    stop(running)
    assert quell("erase", reader, "--cluster", one.file).returncode == 0
    running = forwarders.service(one, other)
    eventually(lambda: reader not in forwarders.text(), "the address is removed")
    resubscribe(other)
    eventually(lambda: other in forwarders.text(), "a later change")
    stop(running)
    forwarders.service(one, reader, last := address())
    resubscribe(reader, "offers")
    resubscribe(last)
    eventually(lambda: last in forwarders.text(), "it has read both")
    assert reader not in forwarders.text()
    sign_up(api, reader)
    eventually(lambda: reader in forwarders.text("list.lifted"), "noted after a new sign-up")
