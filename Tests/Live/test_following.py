"""Docs/sending/change-feed.md under load: a reader misses no opt-out, whatever disconnects it.

`QUELL_SECONDS=600 pytest -s Tests/Live/test_following.py` does it for ten minutes. Each opt-out
has a number as its `ref`. Readers are cut off, go to other nodes and are killed, all the time; each
goes on behind the last cursor that it has stored. Printed is, for each way to follow, what was
missed, and the time from "durable" to "delivered".
"""

import collections
import contextlib
import http.client
import http.server
import json
import multiprocessing
import os
import random
import re
import selectors
import signal
import socket
import subprocess
import time

import pytest
import redis

import kafka
from api import Api
from cluster import BINARY, DEADLINE, Cluster, eventually, free_block, split

SECONDS = int(os.environ.get("QUELL_SECONDS", "10"))
RATE = int(os.environ.get("QUELL_RATE", "1000"))
SECRET = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"
# So many opt-outs may wait for their answers: the rate holds while those take 0.2 s.
CONNECTIONS = 200
CLICK = (b"POST /u/%b HTTP/1.1\r\nHost: quell\r\nContent-Length: 26\r\n"
         b"Content-Type: application/x-www-form-urlencoded\r\n\r\nList-Unsubscribe=One-Click")

pytestmark = [pytest.mark.alone, pytest.mark.slow]


def note(file, ref):
    """Writes down when a number came first: one line, which a kill cannot cut."""
    os.write(file, f"{ref} {time.time()}\n".encode())


def stored(path, cursor=None):
    """The place of a reader, which outlives it."""
    if cursor is not None:
        path.with_suffix(".part").write_text(cursor)
        path.with_suffix(".part").replace(path)
    return path.read_text() if path.exists() else "$"


def follow_events(nodes, key, log, place, ready):
    """Server-sent events, each time from another node."""
    file = os.open(log, os.O_WRONLY | os.O_APPEND | os.O_CREAT)
    while True:
        random.shuffle(nodes)
        with contextlib.suppress(OSError, http.client.HTTPException, ValueError):
            link = http.client.HTTPConnection(*split(nodes[0][0]), timeout=4)
            link.request("GET", "/v1/changes", headers={
                "Authorization": f"Bearer {key}", "Accept": "text/event-stream",
                "Last-Event-ID": stored(place)})
            answer, until = link.getresponse(), time.monotonic() + random.uniform(2, 8)
            cursor, due = None, 0
            for line in answer:
                if line.startswith(b"id: "):
                    cursor = line[4:-1].decode()
                elif line.startswith(b"data: "):
                    ref = json.loads(line[6:]).get("ref")
                    if ref:
                        note(file, ref)
                elif cursor and time.monotonic() > due:  # Not for each: a disk takes a while.
                    stored(place, cursor)
                    ready.set()
                    due = time.monotonic() + 0.2
                if time.monotonic() > until:
                    break
            link.close()


def follow_entries(nodes, key, log, place, ready):
    """XREAD, each time at another node."""
    file = os.open(log, os.O_WRONLY | os.O_APPEND | os.O_CREAT)
    while True:
        random.shuffle(nodes)
        with contextlib.suppress(redis.RedisError):
            host, port = split(nodes[0][1])
            client = redis.Redis(host, port, password=key, decode_responses=True, socket_timeout=4)
            until = time.monotonic() + random.uniform(2, 8)
            at, due = stored(place), 0
            while time.monotonic() < until:
                if at == "$":  # A place to go on from, before the first change.
                    at = client.xread({"changes": "0"}, count=1)[0][1][0][0]
                for _, entries in client.xread({"changes": at}, block=1_000) or []:
                    for _, change in entries:
                        if change["ref"]:
                            note(file, change["ref"])
                    at = entries[-1][0]
                if time.monotonic() > due:  # As above.
                    stored(place, at)
                    due = time.monotonic() + 0.2
                ready.set()
            client.close()


class Hook(http.server.BaseHTTPRequestHandler):
    """Takes webhooks."""

    protocol_version = "HTTP/1.1"

    def do_POST(self):
        """Notes the marks of one message."""
        body = json.loads(self.rfile.read(int(self.headers["content-length"])))
        for mark in body["data"]["marks"]:
            if mark["ref"]:
                note(self.server.file, mark["ref"])
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        """Says nothing."""


def serve_hooks(port, log, ready):
    """A receiver of webhooks."""
    server = http.server.ThreadingHTTPServer(("127.0.0.1", port), Hook)
    server.file = os.open(log, os.O_WRONLY | os.O_APPEND | os.O_CREAT)
    ready.set()
    server.serve_forever()


def follow_stream(port, log, ready):
    """What `quell forward` writes into a Redis stream."""
    file, at = os.open(log, os.O_WRONLY | os.O_APPEND | os.O_CREAT), "0"
    client = redis.Redis(port=port, decode_responses=True)
    while True:
        for _, entries in client.xread({"quell": at}, block=1_000) or []:
            at = entries[-1][0]
            for _, change in entries:
                if change["ref"]:
                    note(file, change["ref"])
        ready.set()


def follow_subject(port, log, ready):
    """What `quell forward` publishes by NATS, once the stream has it."""
    file = os.open(log, os.O_WRONLY | os.O_APPEND | os.O_CREAT)
    link = socket.create_connection(("127.0.0.1", port))
    lines = link.makefile("rb")
    lines.readline()
    body = json.dumps({"name": "QUELL", "subjects": ["quell"], "storage": "memory",
                       "retention": "limits"})
    link.sendall(b'CONNECT {"verbose":false}\r\nSUB made 1\r\nSUB quell 2\r\n'
                 + f"PUB $JS.API.STREAM.CREATE.QUELL made {len(body)}\r\n{body}\r\n".encode())
    for line in lines:
        if line.startswith(b"PING"):
            link.sendall(b"PONG\r\n")
        elif line.startswith((b"MSG", b"HMSG")):
            words = line.split()
            body = lines.read(int(words[-1]) + 2)
            if words[1] == b"made":
                ready.set()
            else:
                head = int(words[-2]) if words[0] == b"HMSG" else 0
                ref = json.loads(body[head:-2])["ref"]
                if ref:
                    note(file, ref)


def follow_topic(lines, log, ready):
    """What `quell forward` writes to Kafka, as kcat prints it."""
    file = os.open(log, os.O_WRONLY | os.O_APPEND | os.O_CREAT)
    ready.set()
    for line in lines:
        ref = json.loads(line.partition(b" ")[2])["ref"]
        if ref:
            note(file, ref)


def opt_out(nodes, tokens, log):
    """One-click requests at a steady rate; notes when each was answered as durable.

    One process with bare sockets: the readers and the nodes need the processors.
    """
    file = os.open(log, os.O_WRONLY | os.O_APPEND | os.O_CREAT)
    waiting = selectors.DefaultSelector()
    idle = collections.deque(
        socket.create_connection(split(nodes[n % len(nodes)])) for n in range(CONNECTIONS))
    sent, begin = 0, time.monotonic()
    while sent < len(tokens) or waiting.get_map():
        while idle and sent < min(len(tokens), (time.monotonic() - begin) * RATE):
            link = idle.popleft()
            link.sendall(CLICK % tokens[sent].encode())
            waiting.register(link, selectors.EVENT_READ, (sent, bytearray()))
            sent += 1
        for ready, _ in waiting.select(1 / RATE):
            (ref, answer), part = ready.data, ready.fileobj.recv(65_536)
            assert part, "a node has closed the connection"
            answer += part
            head, is_whole, body = answer.partition(b"\r\n\r\n")
            if is_whole and len(body) == int(re.search(rb"(?i)content-length: (\d+)", head)[1]):
                assert head.startswith(b"HTTP/1.1 200"), head
                note(file, ref)
                idle.append(waiting.unregister(ready.fileobj).fileobj)


def reachable(port):
    """Whether somebody listens there."""
    with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)):
        return True
    return False


def times(path):
    """When each number came first."""
    found = {}
    for line in path.read_text().splitlines():
        ref, at = line.split()
        found.setdefault(int(ref), float(at))
    return found


def quantile(numbers, part):
    """In milliseconds."""
    return 1_000 * sorted(numbers)[int(len(numbers) * part)]


@pytest.mark.integration
def test_followers_miss_nothing(tmp_path):
    """Each opt-out reaches each follower, by whatever way."""
    start = multiprocessing.get_context("fork")
    with Cluster(tmp_path / "dev", nodes=3) as cluster, contextlib.ExitStack() as stack:
        api, count = Api(cluster.node), SECONDS * RATE
        api.suppress("first@people.example")
        nodes = [(node.http, node.resp) for node in cluster.nodes]
        (tmp_path / "secret").write_text(SECRET)
        hook, stream, broker = free_block(), free_block(), free_block()

        def run(*command, stdout=subprocess.DEVNULL):
            quiet = subprocess.DEVNULL
            process = subprocess.Popen(command, stdin=quiet, stdout=stdout, stderr=quiet)
            stack.callback(process.wait)
            stack.callback(process.kill)
            return process

        def begin(work, *arguments):
            ready = start.Event()
            process = start.Process(target=work, args=(*arguments, ready), daemon=True)
            process.start()
            stack.callback(process.join)
            stack.callback(process.kill)
            assert ready.wait(DEADLINE), work
            return process

        def forward(to, *flags):
            return run(
                BINARY, "forward", "--to", to, "--cluster", cluster.file, "--from-now", *flags)

        run("redis-server", "--port", str(stream), "--bind", "127.0.0.1", "--save", "", "--dir",
            tmp_path)
        run("nats-server", "-a", "127.0.0.1", "-p", str(broker), "-js", "-sd", tmp_path / "nats")
        for port in (stream, broker):
            eventually(lambda port=port: reachable(port), "a server")
        logs = {name: tmp_path / f"{name}.log" for name in (
            "SSE", "XREAD", "webhook", "Redis stream", "NATS", "Kafka")}
        readers = {
            "SSE": (follow_events, nodes, cluster.api_key, logs["SSE"], tmp_path / "sse.place"),
            "XREAD": (follow_entries, nodes, cluster.api_key, logs["XREAD"], tmp_path / "x.place")}
        running = {name: begin(*words) for name, words in readers.items()}
        begin(serve_hooks, hook, logs["webhook"])
        begin(follow_stream, stream, logs["Redis stream"])
        begin(follow_subject, broker, logs["NATS"])
        _, brokers = stack.enter_context(kafka.brokers(tmp_path))
        topic = run(*kafka.reader(brokers), stdout=subprocess.PIPE)
        begin(follow_topic, topic.stdout, logs["Kafka"])
        programs = {
            "Kafka": [f"kafka://{brokers}/quell", "--state", tmp_path / "kafka.place"],
            "webhook": [f"http://127.0.0.1:{hook}/", "--state", tmp_path / "hook.place",
                        "--secret", f"@{tmp_path}/secret"],
            "Redis stream": [f"redis://127.0.0.1:{stream}/quell"],
            "NATS": [f"nats://127.0.0.1:{broker}/quell", "--state", tmp_path / "nats.place"]}
        running |= {name: forward(*words) for name, words in programs.items()}
        people = [f"follow{n}@people.example" for n in range(count)]
        tokens = []
        for at in range(0, count, 10_000):
            part = people[at:at + 10_000]
            tokens += [link["token"] for link in api.ok("POST", "/v1/links", {
                "stream": "marketing", "addresses": part,
                "refs": [str(at + n) for n in range(len(part))]})["links"]]
        # Only who has a place can be killed before the first change.
        api.suppress("second@people.example")
        eventually(lambda: all((tmp_path / f"{name}.place").exists() for name in (
            "sse", "x", "hook", "nats", "kafka")), "everybody has a place")
        with redis.Redis(port=stream) as server:
            eventually(lambda: server.exists("quell:place"), "the Redis forwarder's cursor")

        done = tmp_path / "durable.log"
        writer = start.Process(
            target=opt_out, args=([node.http for node in cluster.nodes], tokens, done), daemon=True)
        writer.start()
        stack.callback(writer.kill)
        kills, end = 0, time.monotonic() + 3 * SECONDS + 60
        while writer.is_alive():
            assert time.monotonic() < end, "the opt-outs are not answered"
            time.sleep(random.uniform(0.5, 2))
            name = random.choice(list(running))
            victim = running[name]
            os.kill(victim.pid, signal.SIGKILL)
            victim.join() if name in readers else victim.wait()
            running[name] = begin(*readers[name]) if name in readers else forward(*programs[name])
            kills += 1
        assert writer.exitcode == 0
        durable = times(done)
        assert len(durable) == count
        took = max(durable.values()) - min(durable.values())
        print(f"\n{len(durable)} opt-outs in {took:.1f} s, {len(durable) / took:.0f} a second, "
              f"{kills} readers killed")
        missed = {}
        for name, log in logs.items():
            with contextlib.suppress(AssertionError):
                eventually(lambda log=log: len(times(log)) >= len(durable), name, DEADLINE, every=1)
            heard = times(log)
            missed[name] = len(durable.keys() - heard.keys())
            waits = [max(heard[ref] - at, 0) for ref, at in durable.items() if ref in heard]
            print(f"{name}: missed {missed[name]}, p50 {quantile(waits, 0.5):.1f} ms, "
                  f"p99 {quantile(waits, 0.99):.0f} ms")
        assert not any(missed.values()), missed

