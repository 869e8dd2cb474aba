"""`quell forward`: each change reaches another system, by webhooks that their own library verifies,
in a Redis stream, or by NATS.
"""

import base64
import contextlib
import email.utils
import http.server
import json
import os
import select
import socket
import socketserver
import subprocess
import threading
import time

import pytest
import redis

from api import Api
from clock import Pauses
from cluster import BINARY, DEADLINE, address, eventually, free_block
from forwarders import SECRET, Receiver, nonblocking, program, reachable, server


@pytest.fixture
def forward(cluster, tmp_path):
    """Starts the program; it ends with the test."""
    (tmp_path / "secret").write_text(SECRET)
    with contextlib.ExitStack() as stack:
        def start(url, *flags):
            started = subprocess.Popen(
                [BINARY, "forward", "--to", f"{url}/hook", "--secret", f"@{tmp_path}/secret",
                 "--state", tmp_path / "place", "--metrics", tmp_path / "forward.prom",
                 "--cluster", cluster.file, *flags],
                stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)
            stack.callback(started.wait)
            stack.callback(started.kill)
            return started
        yield start


def test_each_change_is_delivered(forward, api, node, tmp_path):
    """Repeated when refused for a while, once when all is well, and on from there after an end."""
    with Receiver() as receiver:
        first = address()
        receiver.refusals = [503]
        running = forward(receiver.url, "--from-now")
        eventually((tmp_path / "place").exists, "it has its place before anything changes")
        api.suppress(first)
        eventually(receiver.stopped, "an opt-out")
        assert receiver.ids[0] == receiver.ids[1], "a repetition has the same id"
        running.kill()
        running.wait()
        second = address()
        api.suppress(second)
        forward(receiver.url)
        people = api.send("POST", "/v1/people", {"addresses": [first, second]}).json()["people"]
        eventually(lambda: set(people) <= receiver.stopped(), "what came while it was down")
        eventually((tmp_path / "forward.prom").exists, "its metrics")
        assert "quell_forward_delivered_total" in (tmp_path / "forward.prom").read_text()


def test_a_proxy_without_its_node(cluster, api, tmp_path):
    """While nodes start, a proxy answers with its own errors: the program goes on."""
    class Proxy(http.server.BaseHTTPRequestHandler):
        asked = 0

        def do_GET(self):
            """As nginx does without a backend."""
            Proxy.asked += 1
            self.send_error((502, 504)[Proxy.asked % 2])

        def log_message(self, *_):
            """Says nothing."""

    (tmp_path / "secret").write_text(SECRET)
    with Receiver() as receiver, contextlib.ExitStack() as stack:
        proxy = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Proxy)
        stack.callback(proxy.server_close)
        stack.callback(proxy.shutdown)
        threading.Thread(target=proxy.serve_forever, args=(0.01,), daemon=True).start()
        urls = f"http://127.0.0.1:{proxy.server_address[1]},{cluster.node.http}"
        running = subprocess.Popen(
            [BINARY, "forward", "--to", f"{receiver.url}/hook", "--secret", f"@{tmp_path}/secret",
             "--state", tmp_path / "place", "--from-now"],
            env={**os.environ, "QUELL_URL": urls, "QUELL_API_KEY": cluster.api_key},
            cwd=tmp_path, stdin=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        stack.callback(running.wait)
        stack.callback(running.kill)
        eventually((tmp_path / "place").exists, "the forwarder has a cursor")
        api.suppress(address())
        eventually(lambda: receiver.marks, "a change")
        assert Proxy.asked and running.poll() is None


def test_what_is_refused_for_good(forward, api, tmp_path):
    """It lies in a file, and what comes behind it is delivered."""
    with Receiver() as receiver:
        receiver.refusals = [400, 400]
        forward(receiver.url, "--from-now", "--attempts", "2")
        eventually((tmp_path / "forward.prom").exists, "it runs")
        dead = tmp_path / "place.dead"
        eventually((tmp_path / "place").exists, "the forwarder has a cursor")
        api.suppress(address())
        eventually(dead.exists, "a dead letter")
        eventually(lambda: dead.read_text().endswith("\n"), "the whole of it")
        message, = dead.read_text().splitlines()
        assert json.loads(message)["data"]["marks"]
        eventually(lambda: f"quell_forward_dead_bytes {dead.stat().st_size}\n" in (
            tmp_path / "forward.prom").read_text(), "a gauge that outlives the program")
        api.suppress(address())
        eventually(lambda: receiver.marks, "the next")


class Rejection(http.server.BaseHTTPRequestHandler):
    """Rejects every webhook, with the server's status and `Retry-After`."""

    def do_POST(self):
        """Notes when it came."""
        self.rfile.read(int(self.headers["content-length"]))
        self.server.times.append(time.time())
        self.send_response(self.server.status)
        if self.server.retry_after:
            self.send_header("retry-after", self.server.retry_after(self.server.times[-1]))
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        """Says nothing."""


def rejecting(status, retry_after=None):
    """A receiver that takes nothing."""
    receiver = Receiver()
    receiver.RequestHandlerClass = Rejection
    receiver.status, receiver.retry_after, receiver.times = status, retry_after, []
    return receiver


@pytest.mark.parametrize("status, retry_after", [
    (500, lambda _: "2"), (429, lambda now: email.utils.formatdate(now + 3, usegmt=True)),
    (503, lambda now: time.asctime(time.gmtime(now + 3)))], ids=["seconds", "date", "asctime"])
def test_retry_after(forward, api, status, retry_after):
    """The forwarder does not return sooner than the receiver has asked."""
    api.suppress(address())
    with rejecting(status, retry_after) as receiver:
        forward(receiver.url)
        eventually(lambda: len(receiver.times) > 1, "a retry")
        assert receiver.times[1] - receiver.times[0] >= 2


def test_a_rejection_is_retried_for_three_days(forward, api, tmp_path, monkeypatch):
    """Only then does it become a dead letter. A gauge shows how long it has waited."""
    clock, metrics = Pauses(tmp_path), tmp_path / "forward.prom"
    api.suppress(address())
    for name, value in clock.env.items():
        monkeypatch.setenv(name, value)
    with rejecting(500, lambda _: "soon") as receiver:
        running = forward(receiver.url)
        # The second attempt, because the first is reported before its time is taken.
        eventually(lambda: nonblocking(running).count("status 500") > 1, "two rejections")
        clock.lose(-71 * 3_600)
        count = len(receiver.times)
        eventually(lambda: len(receiver.times) > count + 1, "retries after 71 hours")
        assert not (tmp_path / "place.dead").exists()
        eventually(lambda: "quell_forward_retrying_seconds 255" in metrics.read_text(), "the gauge")
        clock.lose(-73 * 3_600)
        eventually((tmp_path / "place.dead").exists, "a dead letter after 73 hours")


@pytest.mark.parametrize("start", [(), ("--from-now",)])
def test_another_stream_begins_anew(fresh, tmp_path, start):
    """A place behind one stream says nothing of the others."""
    cluster, who = fresh(), address()
    Api(cluster.node).suppress(who)
    (tmp_path / "secret").write_text(SECRET)
    with Receiver() as receiver, contextlib.ExitStack() as stack:
        flags = ("--to", receiver.url + "/hook", "--secret", f"@{tmp_path}/secret",
                 "--state", tmp_path / "place", *start)
        first = program(cluster, stack, *flags, "--stream", "transactional")
        eventually((tmp_path / "place").exists, "its place")
        first.kill()
        first.wait()
        assert not receiver.marks
        program(cluster, stack, *flags)
        eventually(lambda: receiver.marks, "the mark of the other stream")


@pytest.mark.parametrize("flags", [(), ("--from-now",)])
def test_another_destination_gets_every_record(forward, api, tmp_path, flags):
    """A restart with the same `--to` continues, also from a cursor without a recorded URL."""
    def run(receiver):
        """Returns a new opt-out's recipient hash, once the forwarder has saved a later cursor."""
        running = forward(receiver.url, *flags)
        eventually(place.exists, "the forwarder has a cursor")
        api.suppress(who := address())
        person, = api.ok("POST", "/v1/people", {"addresses": [who]})["people"]
        eventually(lambda: person in receiver.stopped(), "the new opt-out")
        eventually(lambda: person not in api.send(
            "GET", f"/v1/changes?after={place.read_text().strip()}").text, "a cursor behind it")
        running.kill()
        running.wait()
        return person

    place = tmp_path / "place"
    with Receiver() as old, Receiver() as new:
        first = run(old)
        for is_recorded in (True, False):
            if not is_recorded:
                (tmp_path / "place.to").unlink(missing_ok=True)
            old.marks.clear()
            run(old)
            assert first not in old.stopped()
        run(new)
        eventually(lambda: first in new.stopped(), "the earlier opt-out")


@pytest.mark.integration
def test_into_a_redis_stream(fresh, tmp_path):
    """Each change once, whatever ends the program; the place lies beside the stream."""
    # On a second worker thread, a restarted forwarder would wait for a checkpoint. After 250 ms of
    # that, the feed itself sends new opt-outs twice.
    cluster = fresh("--worker-threads", "1")
    api, port = Api(cluster.node), free_block()
    (tmp_path / "secret").write_text("secret")
    flags = ("--to", f"redis://127.0.0.1:{port}/quell", "--secret", f"@{tmp_path}/secret",
             "--from-now")
    with contextlib.ExitStack() as stack:
        running = program(cluster, stack, *flags)
        server(stack, "redis-server", "--port", str(port), "--bind", "127.0.0.1", "--save", "",
               "--requirepass", "secret", "--dir", str(tmp_path))
        client = redis.Redis(port=port, password="secret", decode_responses=True)

        def entries():
            with contextlib.suppress(redis.ConnectionError):
                return [entry for _, entry in client.xrange("quell")]
            return []

        def place():
            with contextlib.suppress(redis.ConnectionError):
                return client.get("quell:place")
            return None

        eventually(place, "it has begun")
        people = [address("streamed") for _ in range(30)]
        for n, who in enumerate(people):
            api.suppress(who)
            if n % 10 == 5:
                running.kill()
                running = program(cluster, stack, *flags)
        digests = api.send("POST", "/v1/people", {"addresses": people}).json()["people"]
        eventually(lambda: len(entries()) >= len(people), "all of them")
        found = [entry["person"] for entry in entries()]
        assert sorted(found) == sorted(digests), "one entry for each"
        assert entries()[0]["suppressed"] == "1" and entries()[0]["until"] == ""


class Forgetful(socketserver.ThreadingTCPServer):
    """A way to a server on which the first reply to a change is lost."""

    allow_reuse_address = daemon_threads = True
    lost = 0

    def __init__(self, port):
        self.to = port
        super().__init__(("127.0.0.1", 0), Relayed)
        threading.Thread(target=self.serve_forever, daemon=True).start()


class Relayed(socketserver.BaseRequestHandler):
    """One connection: a request, its reply, and so on."""

    def handle(self):
        """Carries bytes until either side ends."""
        with socket.create_connection(("127.0.0.1", self.server.to)) as there:
            told = False
            while True:
                for link in select.select([self.request, there], [], [])[0]:
                    data = link.recv(1 << 20)
                    if not data:
                        return
                    if link is self.request:
                        told = told or b"unsubscribe" in data
                        there.sendall(data)
                    elif told and not self.server.lost:
                        self.server.lost += 1
                        return
                    else:
                        self.request.sendall(data)


@pytest.mark.integration
def test_redis_fails_in_between(cluster, api, tmp_path):
    """Nothing is left out where the key is another's, and nothing comes twice for a lost reply."""
    port = free_block()
    with contextlib.ExitStack() as stack:
        server(stack, "redis-server", "--port", str(port), "--bind", "127.0.0.1", "--save", "",
               "--dir", str(tmp_path))
        client = redis.Redis(port=port, decode_responses=True)
        eventually(lambda: reachable(port), "the server answers")
        client.set("quell", "of somebody else")
        way = stack.enter_context(Forgetful(port))
        stack.callback(way.shutdown)
        (tmp_path / "none").touch()
        place = f"redis://127.0.0.1:{way.server_address[1]}/quell"
        running = program(cluster, stack, "--to", place,
                          "--secret", f"@{tmp_path}/none", "--from-now")
        eventually(lambda: client.get("quell:place"), "it has begun")
        people = [address("between") for _ in range(5)]
        for who in people:
            api.suppress(who)
        digests = api.send("POST", "/v1/people", {"addresses": people}).json()["people"]
        eventually(lambda: "WRONGTYPE" in nonblocking(running), "it says why it waits")
        way.lost = 0
        client.delete("quell")
        eventually(lambda: client.xlen("quell") >= len(people) and way.lost, "all of them")
        api.suppress(last := address("between"))
        digests += api.send("POST", "/v1/people", {"addresses": [last]}).json()["people"]
        eventually(lambda: client.xrevrange("quell", count=1)[0][1]["person"] == digests[-1], "on")
        found = [entry["person"] for _, entry in client.xrange("quell")]
        assert sorted(found) == sorted(digests), "one entry for each"


@pytest.mark.integration
def test_by_nats(cluster, api, tmp_path):
    """Nothing is taken for delivered before a stream has stored it, and none is stored twice."""
    port, flags = free_block(), ("--state", str(tmp_path / "place"), "--from-now")
    with contextlib.ExitStack() as stack:
        server(stack, "nats-server", "-a", "127.0.0.1", "-p", str(port), "-js", "-sd",
               str(tmp_path / "store"))
        eventually(lambda: reachable(port), "the server answers")
        running = program(cluster, stack, "--to", f"nats://127.0.0.1:{port}/quell.changes", *flags)
        who = address("published")
        link = stack.enter_context(socket.create_connection(("127.0.0.1", port), timeout=DEADLINE))
        lines = stack.enter_context(link.makefile("rb"))
        lines.readline()

        def ask(subject, **body):
            text = json.dumps(body)
            link.sendall(f"PUB $JS.API.{subject} answer {len(text)}\r\n{text}\r\n".encode())
            while not lines.readline().startswith(b"MSG"):
                pass
            return json.loads(lines.readline())

        link.sendall(b'CONNECT {"verbose":false}\r\nSUB answer 1\r\n')
        eventually((tmp_path / "place").exists, "the forwarder has a cursor")
        api.suppress(who)
        eventually(lambda: "no stream takes" in nonblocking(running), "it says why it waits")
        assert "error" not in ask("STREAM.CREATE.QUELL", name="QUELL", subjects=["quell.*"],
                                  storage="memory", retention="limits", max_msgs=-1)
        digest, = api.send("POST", "/v1/people", {"addresses": [who]}).json()["people"]

        def stored():
            return ask("STREAM.INFO.QUELL")["state"]["messages"]

        count = eventually(stored, "what waited is there")
        last = ask("STREAM.MSG.GET.QUELL", last_by_subj="quell.changes")["message"]
        assert json.loads(base64.b64decode(last["data"]))["person"] == digest
        running.kill()
        running.wait()
        (tmp_path / "place").unlink()
        program(cluster, stack, "--to", f"nats://127.0.0.1:{port}/quell.changes", *flags)
        eventually((tmp_path / "place").exists, "the forwarder has a new cursor")
        api.suppress(address())
        eventually(lambda: stored() > count, "it goes on")
