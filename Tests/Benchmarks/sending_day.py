"""Row sending-day: batches of /v1/prepare beside opt-outs, for a tenant that uses every feature."""

import contextlib
import http.client
import itertools
import json
import random
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import cluster
import people
from certificates import Authority
from deployed import deploy, fn
from processes import Failed, Server, processor_seconds, settle, tool
from references import Valkey
from rounds import alternate, percentile
from session import Row, paired
from subscribed import use_everything

BATCH, OPT_OUTS_PER_SECOND, WRITERS = 500, 500, 10
SUPPRESSED_SHARE = 0.05
MAIL = {"stream": "marketing", "topic": "news", "tag": "spring-sale"}


class NodeService(Server):
    """node_prepare.js."""

    def __init__(self, folder, port, valkey_port, issued):
        folder.mkdir()
        super().__init__("node", [
            "env", "NODE_PATH=/usr/share/nodejs", tool("node"),
            Path(__file__).with_name("node_prepare.js"), port, valkey_port, issued.cert,
            issued.key], port, folder / "log")


def batches(records):
    """The bodies of 400 requests. Domains have a long tail, as in a consumer list."""
    rng = random.Random(1)

    def recipient():
        if rng.random() < SUPPRESSED_SHARE:
            return people.address(2 * rng.randrange(records)).decode()
        return f"reader{rng.randrange(10**9)}@mail{int(rng.paretovariate(0.5))}.example"
    ruled = ["info@example.com", "ada@blocked.example"]
    return [json.dumps(MAIL | {"addresses": ruled + [recipient() for _ in range(BATCH - 2)]})
            for _ in range(400)]


class Side:
    """The senders of one system, and the processes that serve them."""

    def __init__(self, port, pids, tls, key):
        self.port, self.pids, self.tls = port, pids, tls
        self.headers = {"Authorization": f"Bearer {key}", "Content-Type": "application/json"}
        self.leavers, self.latencies, self.opt_out_rates = itertools.count(), [], []

    def connect(self):
        link = http.client.HTTPSConnection("127.0.0.1", self.port, context=self.tls, timeout=30)
        link.connect()
        return contextlib.closing(link)

    def post(self, link, path, body):
        answer = cluster.exchange(link, "POST", path, body.encode(), self.headers)
        if answer.status != 200:
            raise Failed(f"{path}: {answer}")
        return answer

    def decisions(self, body):
        with self.connect() as link:
            return [(result["decision"], bool(result.get("url")))
                    for result in self.post(link, "/v1/prepare", body).json()["results"]]

    def opt_out(self, link, due, end):
        """Sends one writer's share, evenly spaced; returns how many."""
        for count in itertools.count():
            if max(due, time.monotonic()) >= end:
                return count
            time.sleep(max(due - time.monotonic(), 0))
            address = f"leaver{next(self.leavers)}@example.net"
            self.post(link, "/v1/suppressions", json.dumps(MAIL | {"address": address}))
            due += WRITERS / OPT_OUTS_PER_SECOND

    def run(self, bodies, seconds):
        """Messages per CPU second of all serving processes."""
        with contextlib.ExitStack() as stack, ThreadPoolExecutor(WRITERS) as pool:
            link, *others = (stack.enter_context(self.connect()) for _ in range(WRITERS + 1))
            used, start, count = sum(map(processor_seconds, self.pids)), time.monotonic(), 0
            writers = [
                pool.submit(self.opt_out, other, start + at / OPT_OUTS_PER_SECOND, start + seconds)
                for at, other in enumerate(others)]
            while (begun := time.monotonic()) < start + seconds:
                answer = self.post(link, "/v1/prepare", bodies[count % len(bodies)])
                self.latencies.append(time.monotonic() - begun)
                if answer.body.count(b'"allow"') < 0.8 * BATCH:
                    raise Failed("a batch was not allowed")
                count += 1
            self.opt_out_rates.append(sum(writer.result() for writer in writers) / seconds)
            return count * BATCH / (sum(map(processor_seconds, self.pids)) - used)

    def summary(self):
        memory = sum(map(cluster.anonymous_bytes, self.pids))
        return (f"{percentile(self.latencies, 0.99) * 1e3:.1f} ms; {memory / 1e6:.0f} MB; "
                f"{min(self.opt_out_rates):.0f}/s")


def sending_day_rows(session):
    """sending-day: three voters with TLS and a rule, beside Node with one volatile Valkey."""
    folder = session.folder("certificates")
    folder.mkdir()
    authority = Authority(folder)
    issued, bodies = authority.issue("node"), batches(session.marks)
    fn(session, "new", "daily", "--like", "role-accounts")
    with session.nodes(3, "--loops", "1") as nodes, session.server(Valkey) as valkey, \
            session.server(NodeService, valkey.port, issued) as service:
        node, filling = nodes[0], people.Resp(valkey.port)
        people.load(node, session.csv(session.marks), people.suppressed(session.marks))
        people.add(filling, people.suppressed(session.marks))
        filling.send([b"SADD", b"domains", b"blocked.example"])
        filling.read()
        for one in nodes:
            settle(one, 1_200)
        use_everything(node, session.marks)
        deploy(session, node, session.dir / "daily")
        node.kill()
        node.run(env={"QUELL_TLS_CERT": str(issued.cert), "QUELL_TLS_KEY": str(issued.key),
                      "QUELL_TLS_LISTENERS": "http"})
        access = authority.context(), node.cluster.api_key
        theirs = Side(service.port, [service.pid, valkey.pid], *access)
        ours = Side(cluster.split(node.http)[1], [one.pid for one in nodes], *access)
        if any(ours.decisions(body) != theirs.decisions(body) for body in bodies[:20]):
            raise Failed("Quell and Node answer differently; nothing is timed")
        measured = alternate(
            lambda: theirs.run(bodies, session.seconds), lambda: ours.run(bodies, session.seconds),
            session.rounds, session.say)
        return [
            paired("sending-day", f"messages per CPU second, {session.marks:,} records | Node "
                   "with Valkey", measured, "k/s", ">= 3", lambda ratio: ratio >= 3, 1e-3),
            Row("sending-day", "p99 of a batch; memory; opt-outs in the slowest round",
                ours.summary(), theirs.summary() if theirs.latencies else "-")]
