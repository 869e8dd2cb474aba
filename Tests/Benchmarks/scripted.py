"""Row js: the role-accounts example in TypeScript, alone and over HTTP beside Node with Redis."""

import os
import time
import urllib.parse
from pathlib import Path

import cluster
import people
import rounds
from calling import LIBRARY
from deployed import KNOWN, at_rest, deploy, fn, new_rule
from drivers import write_requests, wrk
from processes import Failed, Server, processor_seconds, run, settle, tool
from reading import half_hit
from references import Redis
from rounds import alternate, repeated
from session import Row, middle, paired
from tolerances import CPU_BOUND

# Isolation, and the calls of one round.
COSTS = (("reset", 20_000), ("warm", 100_000))
DENIED = [b"info+x@example.com", b"ada@eu.disposable.example"]


class NodeService(Server):
    """node_redis.js."""

    def __init__(self, folder, port, redis_port):
        folder.mkdir()
        super().__init__("node", [
            "env", "NODE_PATH=/usr/share/nodejs", tool("node"),
            Path(__file__).with_name("node_redis.js"), port, redis_port], port, folder / "log")


def pin(pid, cores):
    """Keeps every thread of a process on these cores."""
    for thread in os.listdir(f"/proc/{pid}/task"):
        os.sched_setaffinity(int(thread), cores)


def cost_rows(session, folder):
    """One call through the host, `reset` and `warm` in turn."""
    fn(session, "build", str(folder))
    taken = {isolation: [] for isolation, _ in COSTS}
    for _ in range(session.rounds):
        for isolation, calls in COSTS:
            said = run([
                cluster.BINARY, "function-child", "script-cost", LIBRARY, "wide",
                folder / ".build" / "check.qfn", session.dir / "cache" / "quell" / "code",
                isolation, calls], 120)
            taken[isolation].append(float(said.split()[0]) / 1e3)
        rounds.end_turn()
    return [
        Row("js", f"host cost of the role-accounts check, {isolation}",
            f"{middle(micros):.2f} us ({min(micros):.2f}..{max(micros):.2f})",
            figures={"micros": micros}, samples=micros, unit="us", tolerance=CPU_BOUND)
        for isolation, micros in taken.items()]


def path(person):
    """The check of one address."""
    return "/v1/check?" + urllib.parse.urlencode(
        {"stream": "marketing", "topic": "news", "address": person.decode()}, safe="@")


def script_rows(session):
    """js: a TypeScript check: its cost in the host, and HTTP checks beside Node with Redis."""
    new_rule(session, "rules")
    rows = cost_rows(session, session.dir / "rules")
    asked = people.sample(KNOWN, 20_000)
    cores = os.sched_getaffinity(0)
    shared = {max(cores)}
    with session.node("--worker-threads", "1") as node, session.server(Redis) as redis, \
            session.server(NodeService, redis.port) as service:
        for connection in (people.resp(node), people.Resp(redis.port)):
            people.add(connection, people.suppressed(KNOWN))
        settle(node)
        deploy(session, node, session.dir / "rules")
        port, key = cluster.split(node.http)[1], f"Bearer {node.cluster.api_key}"
        ours, theirs = ([
            cluster.call(f"127.0.0.1:{at}", "GET", path(person), headers={"Authorization": key})
            .json()["results"][0]["decision"] for person in DENIED + asked[:100]]
            for at in (port, service.port))
        if ours != theirs or ours[:2] != ["deny", "deny"]:
            raise Failed("Quell and Node answer differently; nothing is timed")
        requests = write_requests(
            session.dir / "scripted.txt", map(path, asked), header=f"Authorization: {key}")
        for pid in (node.pid, redis.pid, service.pid):
            pin(pid, shared)
        # wrk inherits the other cores.
        os.sched_setaffinity(0, cores - shared or shared)
        try:
            sides = [lambda at=at: wrk(at, requests, 50, session.seconds).rate
                     for at in (service.port, port)]
            for side in sides:
                side()
            before, calls = at_rest(node)
            measured = alternate(*sides, session.rounds, session.say)
        finally:
            os.sched_setaffinity(0, cores)
        # Half of the addresses are suppressed. Each of the others must have reached the function.
        called, total = at_rest(node)[1] - calls, half_hit(node, before)
        if called < 0.45 * total:
            raise Failed(f"{called} calls for {total} checks")
    return rows + [paired(
        "js", "HTTP GET check through the TypeScript rule, reset, one core | the same rule on "
        "Node with Redis, one core", measured, "k/s", scale=1e-3, tolerance=CPU_BOUND)]


def batch_rows(session):
    """rule-batch: compact batches of 10,000 through the TypeScript rule."""
    new_rule(session, "batched")
    body = b"\n".join(DENIED + people.sample(KNOWN, 9_998))
    with session.node("--worker-threads", "1") as node:
        deploy(session, node, session.dir / "batched")
        headers = {"Authorization": f"Bearer {node.cluster.api_key}", "Content-Type": "text/plain",
                   "Accept": "application/octet-stream"}

        def rate():
            used, end, count = processor_seconds(node.pid), time.monotonic() + session.seconds, 0
            while time.monotonic() < end:
                verdicts = cluster.call(
                    node.http, "POST", "/v1/check?stream=marketing&topic=news", body, headers).body
                if verdicts != b"\3" * 2 + b"\1" * 9_998:
                    raise Failed(f"wrong verdicts: {set(verdicts)}")
                count += len(verdicts)
            return count / (processor_seconds(node.pid) - used) / 1e3
        rates = repeated(rate, session.rounds)
    return [Row("rule-batch", "messages through role-accounts per CPU second",
                f"{middle(rates):.0f} k/s ({min(rates):.0f}..{max(rates):.0f})",
                samples=rates, unit="k/s")]
