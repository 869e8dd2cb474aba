"""`quell forward` to real brokers that refuse, require TLS, move a key or fail over."""

import base64
import contextlib
import json
import select
import socket
import socketserver
import ssl
import subprocess
import threading

import pytest
import redis

from cluster import DEADLINE, address, eventually, free_block
from forwarders import nonblocking, program, reachable, server

pytestmark = pytest.mark.integration


@pytest.fixture(name="stack")
def _stack():
    """Stops what a test has started."""
    with contextlib.ExitStack() as stack:
        yield stack


@pytest.fixture(name="certificate")
def _certificate(tmp_path):
    """A certificate for 127.0.0.1 and its key."""
    files = tmp_path / "nats.crt", tmp_path / "nats.key"
    subprocess.run(
        ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
         "-nodes", "-days", "2", "-subj", "/CN=nats", "-addext", "subjectAltName=IP:127.0.0.1",
         "-out", files[0], "-keyout", files[1]], check=True, capture_output=True, timeout=DEADLINE)
    return files


class JetStream:
    """A nats-server with the token `s3cret`, and a stream for the subject `q`."""

    def __init__(self, stack, folder, certificate=(), **limits):
        self.port = free_block()
        tls = certificate and ["--tls", "--tlscert", certificate[0], "--tlskey", certificate[1]]
        server(stack, "nats-server", "-a", "127.0.0.1", "-p", str(self.port), "-js", "-sd",
               folder / "store", "--auth", "s3cret", *tls)
        eventually(lambda: reachable(self.port), "the server answers")
        self.link = stack.enter_context(
            socket.create_connection(("127.0.0.1", self.port), DEADLINE))
        with self.link.makefile("rb") as plain:
            plain.readline()
        if certificate:
            self.link = stack.enter_context(ssl.create_default_context(
                cafile=certificate[0]).wrap_socket(self.link, server_hostname="127.0.0.1"))
        self.lines = stack.enter_context(self.link.makefile("rb"))
        self.link.sendall(b'CONNECT {"verbose":false,"auth_token":"s3cret"}\r\nSUB answer 1\r\n')
        self.configure("CREATE", **limits)

    def ask(self, subject, **body):
        """One call of JetStream's API."""
        text = json.dumps(body)
        self.link.sendall(f"PUB $JS.API.{subject} answer {len(text)}\r\n{text}\r\n".encode())
        while not (line := self.lines.readline()).startswith(b"MSG"):
            assert line, "the server has closed the connection"
        return json.loads(self.lines.readline())

    def configure(self, verb, **limits):
        """Creates or updates the stream, which refuses messages when it is full."""
        assert "error" not in self.ask(
            f"STREAM.{verb}.Q", name="Q", subjects=["q"], storage="memory", discard="new", **limits)

    def people(self):
        """The recipient hash of each stored message."""
        count = self.ask("STREAM.INFO.Q")["state"]["messages"]
        bodies = [self.ask("STREAM.MSG.GET.Q", seq=n + 1)["message"]["data"] for n in range(count)]
        return [json.loads(base64.b64decode(body))["person"] for body in bodies]


def started(cluster, stack, folder, url):
    """A forwarder that knows its position in the feed."""
    (folder / "secret").write_text("s3cret")
    running = program(cluster, stack, "--to", url, "--secret", f"@{folder}/secret", "--from-now",
                      "--state", folder / "place", "--metrics", folder / "forward.prom")
    eventually((folder / "place").exists, "its cursor")
    return running


def opt_outs(api, count=1):
    """Suppresses new recipients and returns their hashes."""
    people = [address() for _ in range(count)]
    for one in people:
        api.suppress(one)
    return api.ok("POST", "/v1/people", {"addresses": people})["people"]


@pytest.mark.parametrize("limit, room", [("max_msgs", 2), ("max_msg_size", 50)])
def test_nats_refusal_is_retried(cluster, api, stack, tmp_path, limit, room):
    """A refusal has `"seq":0`. It is logged and not counted, and the message is sent again."""
    nats = JetStream(stack, tmp_path, **{limit: room})
    running = started(cluster, stack, tmp_path, f"nats://127.0.0.1:{nats.port}/q")
    people = opt_outs(api, 5)
    eventually(lambda: "the stream refuses a message" in nonblocking(running), "the refusal")
    assert "delivered_total 5" not in (tmp_path / "forward.prom").read_text()
    nats.configure("UPDATE", **{limit: 10_000})
    eventually(lambda: sorted(nats.people()) == sorted(people), "each once", every=0.1)


@pytest.mark.parametrize("scheme", ["nats", "tls"])
def test_nats_over_tls(cluster, api, stack, tmp_path, certificate, monkeypatch, scheme):
    """Either scheme starts TLS when the server requires it, and verifies the certificate."""
    nats = JetStream(stack, tmp_path, certificate)
    url = f"{scheme}://127.0.0.1:{nats.port}/q"
    running = started(cluster, stack, tmp_path, url)
    people = opt_outs(api)
    eventually(lambda: "certificate is refused" in nonblocking(running), "an unknown issuer")
    running.kill()
    monkeypatch.setenv("SSL_CERT_FILE", str(certificate[0]))
    started(cluster, stack, tmp_path, url)
    eventually(lambda: nats.people() == people, "the message", every=0.1)


def listen(stack, serve):
    """Calls `serve` with each connection to the port that it returns."""
    class Connection(socketserver.BaseRequestHandler):
        def handle(self):
            with contextlib.suppress(OSError):
                serve(self.request)

    listener = stack.enter_context(socketserver.ThreadingTCPServer(("127.0.0.1", 0), Connection))
    listener.daemon_threads = True
    stack.callback(listener.shutdown)
    threading.Thread(target=listener.serve_forever, args=(0.01,), daemon=True).start()
    return listener.server_address[1]


def test_nats_with_tls_first(cluster, api, stack, tmp_path, certificate, monkeypatch):
    """As with `handshake_first`, INFO comes only after the handshake."""
    nats, context = JetStream(stack, tmp_path), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*certificate)

    def relay(plain):
        with context.wrap_socket(plain, server_side=True) as near, \
                socket.create_connection(("127.0.0.1", nats.port)) as far:
            while data := (link := select.select([near, far], [], [])[0][0]).recv(1 << 16):
                (far if link is near else near).sendall(data)

    monkeypatch.setenv("SSL_CERT_FILE", str(certificate[0]))
    started(cluster, stack, tmp_path, f"tls://127.0.0.1:{listen(stack, relay)}/q")
    people = opt_outs(api)
    eventually(lambda: nats.people() == people, "the message", every=0.1)


@pytest.mark.parametrize("scheme, greeting", [("nats", {"tls_required": True}), ("tls", {})])
def test_nats_secret_is_never_plain(cluster, api, stack, tmp_path, scheme, greeting):
    """If either side requires TLS, the server receives a handshake or nothing."""
    received = []

    def record(link):
        link.sendall(f"INFO {json.dumps(greeting)}\r\n".encode())
        received.append(link.recv(1 << 16))

    started(cluster, stack, tmp_path, f"{scheme}://127.0.0.1:{listen(stack, record)}/q")
    opt_outs(api)
    eventually(lambda: received, "a connection")
    assert received[0][:1] == (b"\x16" if greeting else b"") and b"s3cret" not in received[0]


def redis_server(stack, folder, port, *flags):
    """A server with the password `s3cret`, and its client."""
    folder.mkdir()
    process = server(
        stack, "redis-server", "--port", str(port), "--bind", "127.0.0.1", "--save", "", "--dir",
        folder, "--requirepass", "s3cret", "--masterauth", "s3cret", *flags)
    eventually(lambda: reachable(port), "the server answers")
    return process, redis.Redis("127.0.0.1", port, password="s3cret", decode_responses=True)


def streamed(client, key="quell"):
    """The recipient hashes in a stream; none while the server does not serve it."""
    with contextlib.suppress(redis.RedisError):
        return [entry["person"] for _, entry in client.xrange(key)]
    return []


def to_redis(cluster, stack, folder, url):
    """A forwarder to Redis."""
    (folder / "secret").write_text("s3cret")
    return program(cluster, stack, "--to", url, "--secret", f"@{folder}/secret", "--from-now")


def test_redis_cluster(cluster, api, stack, tmp_path):
    """Follows MOVED and ASK, and finds the new primary when the only given node has failed."""
    base = free_block()
    (_, first), (doomed, second), (_, replica) = (
        redis_server(stack, tmp_path / str(n), base + n, "--cluster-enabled", "yes",
                     "--cluster-port", str(base + 5 + n), "--repl-diskless-sync-delay", "0",
                     "--cluster-allow-replica-migration", "no")
        for n in range(3))

    def ask(client, *words):
        return client.execute_command("cluster", *words)

    def is_up(client):
        return all(line in str(ask(client, "info")) for line in ("state:ok", "known_nodes:3"))

    for client in (first, second, replica):
        client.response_callbacks.clear()
    # With equal epochs, Redis may give the moved slot back when it settles their order.
    for epoch, client in enumerate((first, second, replica), 1):
        ask(client, "set-config-epoch", epoch)
    ask(first, "addslotsrange", 0, 16_383)
    for client in (second, replica):
        for n in range(2):
            ask(client, "meet", "127.0.0.1", base + n, base + 5 + n)
    eventually(lambda: all(map(is_up, (first, second, replica))), "a cluster", every=0.1)
    ids, slot = [ask(one, "myid") for one in (first, second)], ask(first, "keyslot", "quell")
    eventually(lambda: ids[1] in ask(replica, "nodes") and ids[1] in ask(first, "nodes"), "known")
    ask(replica, "replicate", ids[1])
    readers = [redis.Redis("127.0.0.1", base + n, password="s3cret", decode_responses=True)
               for n in range(3)]

    to_redis(cluster, stack, tmp_path, f"redis://127.0.0.1:{base + 1}/quell")
    eventually(lambda: first.get("{quell}:place"), "its cursor, in the slot of the stream")
    people = opt_outs(api, 3)
    eventually(lambda: streamed(readers[0]) == people, "after MOVED")

    ask(second, "setslot", slot, "importing", ids[0])
    ask(first, "setslot", slot, "migrating", ids[1])
    first.migrate("127.0.0.1", base + 1, ["quell", "{quell}:place"], 0, 30_000, auth="s3cret")
    people += opt_outs(api)

    def imported():
        with second.pipeline(transaction=False) as both:
            return both.execute_command("asking").xlen("quell").execute()[1]

    eventually(lambda: imported() == len(people), "after ASK")
    for client in (second, first):
        ask(client, "setslot", slot, "node", ids[1])
    eventually(lambda: f" {slot}\n" in ask(replica, "nodes") and replica.dbsize() == 2, "a copy")

    doomed.kill()
    ask(replica, "failover", "takeover")
    people += opt_outs(api, 2)
    eventually(lambda: streamed(readers[2]) == people, "after the failover", every=0.1)


def test_redis_loses_entries(cluster, api, stack, tmp_path):
    """A replica that takes over may lack the last entries: the forwarder writes them again."""
    port = free_block()
    _, client = redis_server(stack, tmp_path / "redis", port)
    to_redis(cluster, stack, tmp_path, f"redis://127.0.0.1:{port}/quell")
    eventually(lambda: client.get("quell:place"), "its cursor")
    people = opt_outs(api)
    eventually(lambda: streamed(client) == people, "the first")
    older = client.get("quell:place")
    people += opt_outs(api)
    eventually(lambda: streamed(client) == people, "the second")
    lost, _ = client.xrange("quell")[1]
    client.pipeline().xdel("quell", lost).set("quell:place", older).execute()
    people += opt_outs(api)
    eventually(lambda: streamed(client) == people, "all three, each once")
