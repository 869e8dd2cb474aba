"""Row sending-day: batches of /v1/prepare beside opt-outs, for a tenant that uses every feature."""

import contextlib
import http.client
import itertools
import json
import random
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import cluster
import people
from certificates import Authority
from cluster import Node
from deployed import deploy, fn
from processes import Failed, Server, processor_seconds, settle, tool
from references import Valkey
from rounds import alternate, percentile
from session import Row, Session, paired
from subscribed import use_everything

BATCH, OPT_OUTS_PER_SECOND, WRITERS = 500, 500, 10
SUPPRESSED_SHARE = 0.05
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

    def opt_out(self, link, due, end):
        """Sends one writer's share, evenly spaced; returns how many."""
        for count in itertools.count():
            if max(due, time.monotonic()) >= end:
                return count
            time.sleep(max(due - time.monotonic(), 0))
            address = f"leaver{next(self.leavers)}@example.net"
            self.post(link, "/v1/suppressions", json.dumps(MAIL | {"address": address}))
            due += WRITERS / OPT_OUTS_PER_SECOND

    def start_writers(self, pool, links, start, seconds):
        """Starts `opt_out` on each connection, and returns the futures."""
        return [pool.submit(self.opt_out, link, start + at / OPT_OUTS_PER_SECOND, start + seconds)
                for at, link in enumerate(links)]

    def run(self, bodies, seconds, has_opt_outs=True):
        """Messages per CPU second of all serving processes."""
        with contextlib.ExitStack() as stack, ThreadPoolExecutor(WRITERS) as pool:
            link, *others = (stack.enter_context(self.connect())
                             for _ in range(WRITERS + 1 if has_opt_outs else 1))
            used, start, count = sum(map(processor_seconds, self.pids)), time.monotonic(), 0
            writers = self.start_writers(pool, others, start, seconds)
            while time.monotonic() < start + seconds:
                self.latencies.append(self.prepare(link, bodies[count % len(bodies)]))
                count += 1
            self.opt_out_rates.append(sum(writer.result() for writer in writers) / seconds)
            return count * BATCH / (sum(map(processor_seconds, self.pids)) - used)

    def summary(self):
        memory = sum(map(cluster.anonymous_bytes, self.pids))
        return (f"{percentile(self.latencies, 0.99) * 1e3:.1f} ms; {memory / 1e6:.0f} MB; "
                f"{min(self.opt_out_rates):.0f}/s")


class Https:
    """One certificate for the nodes and references of a row."""

    def __init__(self, session: Session) -> None:
        folder = session.folder("certificates")
        folder.mkdir()
        authority = Authority(folder)
        self.issued, self.context = authority.issue("node"), authority.context()

    def serve(self, nodes: list[Node]) -> Side:
        """Restarts the first node with TLS, and returns its senders."""
        node = nodes[0]
        node.kill()
        node.run(env={"QUELL_TLS_CERT": str(self.issued.cert), "QUELL_TLS_LISTENERS": "http",
                      "QUELL_TLS_KEY": str(self.issued.key)})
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
        fn(session, "new", "daily", "--like", "role-accounts")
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


def sending_day_rows(session):
    """sending-day: three voters with TLS and a rule, beside Node with one volatile Valkey."""
    https, bodies = Https(session), batches(session.marks)
    with session.nodes(3, "--loops", "1") as nodes, session.server(Valkey) as valkey, \
            https.reference(session, [valkey]) as theirs:
        fill_valkey(session, valkey)
        fill_nodes(session, nodes)
        ours = https.serve(nodes)
        require_same_decisions(ours, theirs, bodies[:20])
        measured = alternate(
            lambda: theirs.run(bodies, session.seconds), lambda: ours.run(bodies, session.seconds),
            session.rounds, session.say)
        return [
            paired("sending-day", f"messages per CPU second, {session.marks:,} records | Node "
                   "with Valkey", measured, "k/s", "-", lambda _: None, 1e-3),
            Row("sending-day", "p99 of a batch; memory; opt-outs in the slowest round",
                ours.summary(), theirs.summary() if theirs.latencies else "-")]
