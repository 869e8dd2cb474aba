"""Row sending-day: batches of /v1/prepare beside opt-outs, for a tenant that uses every feature."""

import contextlib
import functools
import http.client
import itertools
import json
import random
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import cluster
import people
import rounds
from certificates import Authority
from cluster import Node, eventually
from deployed import deploy, new_rule
from processes import Failed, Server, processor_seconds, settle, tool
from references import Valkey
from rounds import Paired, alternate, percentile, warm_up
from session import Row, Session, paired
from subscribed import use_everything

BATCH, OPT_OUTS_PER_SECOND, WRITERS = 500, 500, 10
DAY_MESSAGES_PER_SECOND, DAY_OPT_OUTS_PER_SECOND = 10_000, 120
SUPPRESSED_SHARE = 0.05
DURABLE = ("--appendonly", "yes", "--appendfsync", "always", "--repl-diskless-sync-delay", "0")
PUBLIC_URL = ("--public-url", "https://u.example.com")
MAIL = {"stream": "marketing", "topic": "news", "tag": "spring-sale"}


class NodeService(Server):
    """node_prepare.js."""

    def __init__(self, folder, port, valkey_port, issued, *mode):
        folder.mkdir()
        super().__init__("node", [
            "env", "NODE_PATH=/usr/share/nodejs", tool("node"),
            Path(__file__).with_name("node_prepare.js"), port, valkey_port, issued.cert,
            issued.key, *mode], port, folder / "log")


def batches(records, size=BATCH, count=400):
    """The bodies of requests. Domains have a long tail, as in a consumer list."""
    rng = random.Random(1)

    def recipient():
        if rng.random() < SUPPRESSED_SHARE:
            return people.address(2 * rng.randrange(records)).decode()
        return f"reader{rng.randrange(10**9)}@mail{int(rng.paretovariate(0.5))}.example"
    ruled = ["info@example.com", "ada@blocked.example"]
    return [json.dumps(MAIL | {"addresses": ruled + [recipient() for _ in range(size - 2)]})
            for _ in range(count)]


class Side:
    """The senders of one system, and the processes that serve them."""

    def __init__(self, port, pids, tls, key):
        self.port, self.pids, self.tls = port, pids, tls
        self.headers = {"Authorization": f"Bearer {key}", "Content-Type": "application/json"}
        self.leavers, self.latencies, self.opt_out_rates = itertools.count(), [], []
        self.message_rates: list[float] = []

    def connect(self):
        link = http.client.HTTPSConnection(
            "127.0.0.1", self.port, context=self.tls, timeout=cluster.DEADLINE)
        link.connect()
        return contextlib.closing(link)

    def post(self, link, path, body):
        answer = cluster.exchange(link, "POST", path, body.encode(), self.headers)
        if answer.status != 200:
            raise Failed(f"{path}: {answer}")
        return answer

    def results(self, body):
        with self.connect() as link:
            return self.post(link, "/v1/prepare", body).json()["results"]

    def decisions(self, body):
        return [(result["decision"], bool(result.get("url"))) for result in self.results(body)]

    def prepare(self, link, body, size=BATCH):
        """Sends one batch, and returns the seconds until its response had arrived."""
        begun = time.monotonic()
        answer = self.post(link, "/v1/prepare", body)
        seconds = time.monotonic() - begun
        if answer.body.count(b'"allow"') < 0.8 * size:
            raise Failed("a batch was not allowed")
        return seconds

    def suppress(self, link: http.client.HTTPSConnection) -> None:
        """Stores the opt-out of a new recipient."""
        address = f"leaver{next(self.leavers)}@example.net"
        self.post(link, "/v1/suppressions", json.dumps(MAIL | {"address": address}))

    def opt_out(self, link, due, end):
        """Sends one writer's share, evenly spaced; returns how many."""
        for count in itertools.count():
            if max(due, time.monotonic()) >= end:
                return count
            time.sleep(max(due - time.monotonic(), 0))
            self.suppress(link)
            due += WRITERS / OPT_OUTS_PER_SECOND

    def start_writers(self, pool, links, start, seconds):
        """Starts `opt_out` on each connection, and returns the futures."""
        return [pool.submit(self.opt_out, link, start + at / OPT_OUTS_PER_SECOND, start + seconds)
                for at, link in enumerate(links)]

    def run(self, bodies: list[str], seconds: int) -> float:
        """Messages per CPU second of all serving processes, with batches sent back to back."""
        with self.connect() as link:
            used, start, count = sum(map(processor_seconds, self.pids)), time.monotonic(), 0
            while time.monotonic() < start + seconds:
                self.prepare(link, bodies[count % len(bodies)])
                count += 1
            return count * BATCH / (sum(map(processor_seconds, self.pids)) - used)

    def run_day(self, bodies: Iterator[str], seconds: int) -> float:
        """Messages per CPU second of all serving processes, at the sending day's fixed rates.

        A late request is still sent, so a slow machine gets the same mix as a fast one.
        """
        def pace(send: Callable[[], None], per_second: float, phase: float) -> None:
            for turn in range(round(per_second * seconds)):
                time.sleep(max(start + (turn + phase) / per_second - time.monotonic(), 0))
                send()

        with contextlib.ExitStack() as stack, ThreadPoolExecutor(WRITERS) as pool:
            link, *others = (stack.enter_context(self.connect()) for _ in range(WRITERS + 1))
            used, start = sum(map(processor_seconds, self.pids)), time.monotonic()
            writers = [pool.submit(pace, functools.partial(self.suppress, other),
                                   DAY_OPT_OUTS_PER_SECOND / WRITERS, at / WRITERS)
                       for at, other in enumerate(others)]
            pace(lambda: self.latencies.append(self.prepare(link, next(bodies))),
                 DAY_MESSAGES_PER_SECOND / BATCH, 0)
            for writer in writers:
                writer.result()
            time.sleep(max(start + seconds - time.monotonic(), 0))
            used = sum(map(processor_seconds, self.pids)) - used
            messages = DAY_MESSAGES_PER_SECOND * seconds
            self.message_rates.append(messages / (time.monotonic() - start))
            return messages / used

    def summary(self):
        memory = sum(map(cluster.anonymous_bytes, self.pids))
        return (f"{percentile(self.latencies, 0.99) * 1e3:.1f} ms; {memory / 1e6:.0f} MB; "
                f"{min(self.message_rates):,.0f}/s")


class Https:
    """One certificate for the nodes and references of a row."""

    def __init__(self, session: Session) -> None:
        folder = session.folder("certificates")
        folder.mkdir()
        authority = Authority(folder)
        self.issued, self.context = authority.issue("node"), authority.context()
        self.ca_file = authority.file

    def serve(self, nodes: list[Node], **environment: str) -> Side:
        """Restarts the first node with TLS, and returns its senders."""
        node = nodes[0]
        node.kill()
        node.run(env={"QUELL_TLS_CERT": str(self.issued.cert), "QUELL_TLS_LISTENERS": "http",
                      "QUELL_TLS_KEY": str(self.issued.key), **environment})
        return Side(cluster.split(node.http)[1], [one.pid for one in nodes], self.context,
                    node.cluster.api_key)

    @contextlib.contextmanager
    def reference(self, session: Session, valkeys: list[Valkey], *mode: str) -> Iterator[Side]:
        """The senders of a Node service that uses the first Valkey."""
        with session.server(NodeService, valkeys[0].port, self.issued, *mode) as service:
            yield Side(service.port, [one.pid for one in (service, *valkeys)], self.context, "-")


def fill_nodes(session: Session, nodes: list[Node]) -> None:
    """Gives the tenant its records, every feature and the rule role-accounts."""
    if not (session.dir / "daily").exists():
        new_rule(session, "daily")
    people.load(nodes[0], session.csv(session.marks), people.suppressed(session.marks))
    for node in nodes:
        settle(node, 1_200)
    use_everything(nodes[0], session.marks)
    deploy(session, nodes[0], session.dir / "daily")


def fill_valkey(session: Session, valkey: Valkey) -> None:
    """Stores the same records and the same blocked domain."""
    with contextlib.closing(people.Resp(valkey.port)) as filling:
        people.add(filling, people.suppressed(session.marks))
        filling.send([b"SADD", b"domains", b"blocked.example"])
        filling.read()


def require_same_decisions(ours: Side, theirs: Side, bodies: list[str]) -> None:
    """Fails unless both systems allow the same recipients, and give each of them a link."""
    if any(ours.decisions(body) != theirs.decisions(body) for body in bodies):
        raise Failed("Quell and Node answer differently; nothing is timed")


@contextlib.contextmanager
def durable_valkeys(session: Session) -> Iterator[list[Valkey]]:
    """A primary and then its two replicas, which all flush each write."""
    with contextlib.ExitStack() as stack:
        primary = stack.enter_context(session.server(Valkey, *DURABLE))
        options = (*DURABLE, "--replicaof", "127.0.0.1", primary.port)
        replicas = [stack.enter_context(session.server(Valkey, *options)) for _ in range(2)]
        wait_for_replicas(primary)
        yield [primary, *replicas]


def wait_for_replicas(primary: Valkey) -> None:
    """Waits until both replicas have flushed what the primary has written."""
    with contextlib.closing(people.Resp(primary.port)) as link:
        def is_flushed() -> bool:
            # A replica may report its flush only a second later.
            link.send([b"INCR", b"probe"], [b"WAITAOF", b"1", b"2", b"3000"])
            return [link.read() for _ in range(4)][2:] == [b":1", b":2"]
        eventually(is_flushed, "two replicas of Valkey", 60)


def sending_day_rows(session: Session) -> list[Row]:
    """sending-day: three voters with TLS and a rule, beside Node with one or three Valkeys."""
    https, bodies = Https(session), batches(session.marks)
    with session.nodes(3, "--worker-threads", "1", *PUBLIC_URL) as nodes, \
            session.server(Valkey) as valkey, durable_valkeys(session) as valkeys, \
            https.reference(session, [valkey]) as volatile, \
            https.reference(session, valkeys, "links", "durable") as durable:
        fill_valkey(session, valkey)
        fill_valkey(session, valkeys[0])
        wait_for_replicas(valkeys[0])
        fill_nodes(session, nodes)
        ours = https.serve(nodes)
        for theirs in (volatile, durable):
            require_same_decisions(ours, theirs, bodies[:20])
        turns = {side: itertools.cycle(bodies) for side in (ours, volatile, durable)}
        volatile_rates: list[float] = []

        def rate(side: Side) -> float:
            return side.run_day(turns[side], session.seconds)

        def references() -> float:
            volatile_rates.append(rate(volatile))
            return rate(durable)
        warm_up(references)
        rate(ours)
        for warmed in (volatile_rates, *(side.latencies for side in turns),
                       *(side.message_rates for side in turns)):
            warmed.clear()
        measured = alternate(references, lambda: rate(ours), session.rounds, session.say)
        compared = [("Node with three durable Valkeys, the same links", durable, measured)]
        if not rounds.is_beside:
            compared.append(("Node with one volatile Valkey, signed links", volatile,
                             Paired(volatile_rates, measured.ours)))
        return [row for name, theirs, rates in compared for row in (
            paired("sending-day", f"messages per CPU second, {session.marks:,} records | {name}",
                   rates, "k/s", "-", lambda _: None, 1e-3),
            Row("sending-day", "p99 of a batch; memory; messages in the slowest round",
                ours.summary(), theirs.summary() if theirs.latencies else "-"))]
