"""Docs/sending/clients.md, "Client-side cache": each row of its table, for Python and Swift.

The programs of the page reach a real node by RESP, and by HTTP only a server that knows nobody. So
each `send` is the cache's word. They ask about two people: the first serves as the proof, and the
second is never asked about again unless the node has taken it back.
"""

import asyncio
import contextlib
import functools
import os
import random
import shutil
import signal
import socket
import subprocess
import time

import pytest
import redis

from api import Api
from cluster import ROOT, Cluster, address, eventually, quell, split
from guide import Program, compiled, lack
from pretender import Pretender, reply, results
from quell_client import AsyncClient, Cache, Client, QuellError
from quell_client.tracking import MessageReader
from relay import Wire

NEWS = {"stream": "marketing", "topic": "news"}
# What the page promises.
BOUND = 1.0
# Seconds for which the programs wait for a RESP reply: the default `hedge_after`.
PATIENCE = 0.25
# A `check` that allows only somebody who is asked about alone.
LONELY = """
static unsigned char in[17408], out[16384];
static unsigned place[8];
__attribute__((export_name("quell_abi"))) int abi(void) { return 1 << 16; }
__attribute__((export_name("quell_io"))) int io(void) {
    place[0] = (unsigned)in, place[1] = sizeof in, place[2] = (unsigned)out, place[3] = sizeof out;
    return (int)place;
}
__attribute__((export_name("quell_handle"))) int handle(int kind, int length) {
    int count = (length - 64) / 32;
    out[0] = count == 1;
    return count;
}
"""


@pytest.fixture(scope="module")
def one(tmp_path_factory):
    """A node whose one loop answers HTTP and RESP alike."""
    with Cluster(tmp_path_factory.mktemp("cache") / "dev", "--worker-threads", "1") as made:
        yield made


@pytest.fixture(scope="module")
def ignorant():
    """The address of a server that knows nobody."""
    with Pretender(lambda asked: reply(results(asked, decision="unknown"))) as made:
        yield made.url


class Relay(Wire):
    """Before a node's RESP port; its connections can be ended, and more be said on them."""

    def __init__(self, node):
        self.near = []
        super().__init__(node)
        self.target = split(node.resp)

    def join(self, near):
        """Keeps the client's end."""
        near.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.near.append(near)
        super().join(near)

    def close(self):
        """Lets go of all that is held."""
        self.held.clear()
        self.listener.close()


class Worker:
    """A program, and two people whose allows it keeps."""

    def __init__(self, program, relay, node):
        self.program, self.relay, self.node = program, relay, node
        self.people = [address("proof"), address("kept")]

    def ask(self):
        """Its word about the second."""
        return self.program.ask(*self.people)[1]

    def ask_for_the_bound(self):
        """Its first word but `send`, or that of the first question behind the bound."""
        end = time.monotonic() + BOUND
        while time.monotonic() < end and self.ask() == "send":
            time.sleep(0.02)
        return self.ask()

    def keep(self):
        """Asks until both are allowed without a command to the node."""
        with redis.Redis(*split(self.node.resp), password=self.node.cluster.api_key) as counter:
            def is_kept():
                before = counter.info()["total_commands_processed"]
                return (self.program.ask(*self.people) == ["send"] * 2
                        and counter.info()["total_commands_processed"] == before + 1)
            eventually(is_kept, "both are kept")

    def until_the_node_says(self, decision):
        """The loop that answers a later question has sent what it had to take back."""
        for _ in range(2):
            eventually(lambda: Api(self.node).decision(self.people[1]) == decision, decision)


@pytest.fixture
def launch(ignorant, tmp_path):
    """Starts a worker of a node; without a relay nothing is slower than the node's next answer."""
    with contextlib.ExitStack() as stack:
        def launched(language, node, key=None, is_relayed=False, others=()):
            if lack(language):
                pytest.skip(lack(language))
            relay = stack.enter_context(contextlib.closing(Relay(node))) if is_relayed else None
            program = stack.enter_context(Program(
                compiled(language, tmp_path), [ignorant], key or node.cluster.api_key,
                [relay.address if relay else node.resp, *others]))
            worker = Worker(program, relay, node)
            worker.keep()
            return worker
        yield launched


@pytest.fixture(params=["python", "swift"])
def start(request, launch):
    """The same, once in each language."""
    return functools.partial(launch, request.param)


def test_an_opt_out(start, one):
    """The very next question knows of it, and the other person stays allowed."""
    worker = start(one.node)
    Api(one.node).suppress(worker.people[1])
    worker.until_the_node_says("deny")
    began = time.monotonic()
    words = worker.program.ask(*worker.people)
    if words == ["unknown"] * 2 and time.monotonic() - began >= PATIENCE:
        # The reply came too late, so the client has dropped its connection and its cache.
        eventually(lambda: worker.program.ask(*worker.people) == ["send", "unknown"], "a reconnect")
    else:
        assert words == ["send", "unknown"]


def test_a_list(start, one):
    """Its people reach the node's checks by another way than opt-outs do."""
    worker = start(one.node)
    Api(one.node).ok("POST", "/v1/import?stream=marketing", worker.people[1],
                     media_type="text/plain")
    worker.until_the_node_says("deny")
    assert worker.ask_for_the_bound() == "unknown"


def test_a_revoked_key(start, one):
    """What it was told ends with it."""
    name = f"brief-{random.getrandbits(32)}"
    key = quell("key", "add", name, "--scopes", "check", "--cluster", one.file).stdout.strip()
    worker = start(one.node, key)
    done = quell("key", "rm", name, "--cluster", one.file)
    assert done.returncode == 0, done
    for _ in range(2):
        eventually(lambda: Api(one.node, key).send("POST", "/v1/check", {}).status == 401, "401")
    assert worker.ask() == "unknown"


def test_a_deployed_check(start, fresh, tmp_path):
    """It ends what was kept, and its own allows are not kept."""
    cluster, folder = fresh("--worker-threads", "1"), tmp_path / "check"
    worker = start(cluster.node)
    shutil.copytree(ROOT / "Functions" / "check" / "fixtures", folder / "fixtures")
    manifest = (ROOT / "Functions" / "check" / "function.yaml").read_text()
    (folder / "function.yaml").write_text(
        manifest.replace("sources: Sources", "wasm: check.wasm").replace("1.0.0", "2.0.0")
        .replace("deadline_ms: 2", "deadline_ms: 20"))
    subprocess.run(
        ["clang", "--target=wasm32", "-Os", "-nostdlib", "-xc", "-", "-o", folder / "check.wasm",
         "-Wl,--no-entry,--strip-all,-z,stack-size=8192,--initial-memory=65536,--max-memory=65536"],
        input=LONELY, text=True, check=True)
    done = quell("fn", "deploy", folder, "--cluster", cluster.file)
    assert done.returncode == 0, done
    for _ in range(2):
        eventually(lambda: Api(cluster.node).check_many(worker.people)[1]["decision"] == "deny",
                   "it serves")
    assert worker.ask() == "unknown"
    for who in worker.people:
        eventually(lambda who=who: worker.program.ask(who) == ["send"], "alone, one is allowed")
    assert worker.ask() == "unknown"


def test_a_lost_connection(start, one):
    """Nothing outlives it, so what happens before the next one is not missed."""
    worker = start(one.node, is_relayed=True)
    worker.relay.held.add("down")
    Api(one.node).suppress(worker.people[1])
    worker.relay.near[-1].shutdown(socket.SHUT_RDWR)
    assert worker.ask() == "unknown"
    worker.relay.held.clear()
    eventually(lambda: worker.program.ask(worker.people[0]) == ["send"], "another connection")
    assert worker.ask() == "unknown"


def test_words_that_no_node_says(start, one):
    """A push that is not understood takes back all, and other bytes end the connection."""
    worker = start(one.node, is_relayed=True)
    for noise in (b">1\r\n$3\r\nodd\r\n", b"*2\r\n$1\r\n1\r\n$1\r\n1\r\n"):
        worker.keep()
        worker.relay.held.add("down")
        worker.relay.near[-1].sendall(noise)
        assert worker.ask() == "unknown", noise
        worker.relay.held.clear()


def test_a_network_that_drops_packets(start, one):
    """Asked all the time, it allows for a second and no longer."""
    worker = start(one.node, is_relayed=True)
    worker.relay.held.add("down")
    assert worker.ask_for_the_bound() == "unknown"


@pytest.mark.alone
def test_a_node_that_stands_still_and_a_lease_that_ends(launch, fresh):
    """The next node takes over; once it has lost the others, it allows nobody."""
    first, second, third = fresh("--worker-threads", "1", "--staleness-bound", "5s", nodes=3).nodes
    workers = [launch(language, first, others=[second.resp])
               for language in ("python", "swift") if not lack(language)]
    try:
        first.pause()
        for worker in workers:
            assert worker.ask_for_the_bound() == "unknown"
        for worker in workers:
            worker.node = second
            worker.keep()
        third.kill()
        # Asking keeps the proofs young until the node itself allows no more.
        eventually(lambda: [worker.ask() for worker in workers]
                   and Api(second).decision(address()) == "unknown", "the lease ends", every=0.05)
        for worker in workers:
            assert worker.ask_for_the_bound() == "unknown"
    finally:
        first.signal(signal.SIGCONT)


@pytest.mark.parametrize("size", [20, 1_000])
def test_with_and_without_it_answers_are_the_same(one, size):
    """Also for odd addresses and names, for more than it holds, and with a message's name."""
    stopped = address()
    Api(one.node).suppress(stopped)
    odd = [stopped, stopped.upper(), f" {stopped}", f"{stopped}\r\n", f"<{stopped}>", "nobody", "",
           f"news:{stopped}", "a b@example.org", "é@example.org", "\ud800@example.org", "@",
           "x" * 500 + "@example.org", *(address() for _ in range(30))]
    with Client([one.node.http], one.api_key, deadline=30) as plain, Client(
            [one.node.http], one.api_key, deadline=30, hedge_after=10,
            cache=Cache([one.node.resp], size=size)) as keeping:
        for asked in ({"stream": "nowhere"}, {"stream": "marketing:news", "topic": "news"}):
            with pytest.raises(QuellError, match="Unknown stream"):
                keeping.check_many(odd, **asked)
        for asked in (NEWS, {"stream": "marketing"}, NEWS | {"message": "m"}):
            before = keeping.cache_hits
            for _ in range(3):
                assert [(said.may_send, said.reason) for said in keeping.check_many(odd, **asked)
                        ] == [(said.may_send, said.reason)
                              for said in plain.check_many(odd, **asked)], asked
            hits = keeping.cache_hits - before
            if asked not in (NEWS, {"stream": "marketing"}):
                assert hits == 0, asked
            else:
                assert hits > 50 if size > len(odd) else hits <= 2 * size, asked


def test_a_machine_that_has_slept(one, ignorant, monkeypatch):
    """Only the clock that goes on meanwhile says so."""
    who, real = address(), time.clock_gettime
    with contextlib.closing(Relay(one.node)) as relay, Client(
            [ignorant], one.api_key, cache=Cache([relay.address])) as client:
        eventually(lambda: client.check(who, **NEWS).may_send and client.cache_hits, "it is kept")
        relay.held.add("down")
        monkeypatch.setattr(time, "clock_gettime", lambda clock: real(clock) + (
            BOUND if clock == time.CLOCK_BOOTTIME else 0))
        assert client.check(who, **NEWS).is_unknown


def test_its_own_opt_out(one):
    """The client knows of it before the node's word arrives."""
    who = address()
    with contextlib.closing(Relay(one.node)) as relay, Client(
            [f"http://{one.node.http}"], one.api_key, cache=Cache([relay.address])) as client:
        eventually(lambda: client.check(who, **NEWS).may_send and client.cache_hits, "it is kept")
        relay.held.add("down")
        client.suppress(who, **NEWS)
        assert not client.check(who, **NEWS).may_send


@pytest.mark.filterwarnings("ignore:.*fork")
def test_a_fork(one, ignorant):
    """A child that reads on the same connection takes what was meant for its parent."""
    people, loop = [address(), address()], asyncio.new_event_loop()
    client = AsyncClient([ignorant], one.api_key, hedge_after=5, cache=Cache([one.node.resp]))

    def allowed():
        return loop.run_until_complete(client.check_many(people, **NEWS))[1].may_send
    with contextlib.closing(loop):
        eventually(lambda: allowed() and client.cache_hits, "it is kept")
        Api(one.node).suppress(people[1])
        for _ in range(2):
            assert Api(one.node).decision(people[1]) == "deny"
        if not (child := os.fork()):
            try:
                loop.run_until_complete(asyncio.sleep(0.01))
            finally:
                os._exit(0)
        os.waitpid(child, 0)
        assert not allowed()
        loop.run_until_complete(client.close())


def test_bytes_in_any_pieces():
    """However bytes are cut they say the same, and broken ones raise `ValueError` alone."""
    whole = (b"%1\r\n$1\r\na\r\n*0\r\n+OK\r\n*2\r\n$1\r\n1\r\n_\r\n"
             b">2\r\n$10\r\ninvalidate\r\n*1\r\n$3\r\na@b\r\n-STALE\r\n")

    def read(pieces):
        reader = MessageReader()
        try:
            return [message for piece in pieces for message in reader.take(piece)]
        except ValueError:
            return None
    assert read([whole])[2:4] == [(False, [b"1", None]), (True, [b"invalidate", [b"a@b"]])]
    chance = random.Random(1)
    for _ in range(2_000):
        text = bytearray(whole)
        for _ in range(chance.randrange(3)):
            text[chance.randrange(len(text))] = chance.choice(b"\r\n$*>%_-+019x")
        cuts = sorted(chance.sample(range(len(text)), 5))
        pieces = [bytes(text[a:b]) for a, b in zip([0, *cuts], [*cuts, None])]
        assert read(pieces) == read([bytes(text)]), text
