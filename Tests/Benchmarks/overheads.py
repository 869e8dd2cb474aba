"""Rows paced, topics, admin, cache-miss and cache-start: costs that a peak rate does not show."""

import contextlib
import itertools
import json
import shutil
import socket
import time

import cluster
import people
from api import FORM, ONE_CLICK, Api
from cached import Asked, checks
from cluster import Node
from deployed import deploy, new_rule
from drivers import pgbench, wrk
from processes import Failed, processor_seconds, run, settle
from references import Postgres
from rounds import alternate, repeated
from scripted import DENIED
from session import Row, Session, middle, paired
from standing import first_verdict
from tolerances import DISK_BOUND
from writing import TABLE

PACES = ((1, 1_000), (3, 500))
"""Voters, and opt-outs per second."""

MISSES_PER_SECOND = 150_000
"""Recipients to prepare for each second of a round; more than a cache node can look up."""


def sampled(key: str, name: str, samples: list[float], unit: str) -> Row:
    """A row without a reference."""
    return Row(key, name, f"{middle(samples):.3g} {unit} ({min(samples):.3g}..{max(samples):.3g})",
               samples=samples, unit=unit)


def paced_clicks(session: Session, nodes: list[Node], rate: int) -> tuple[float, float]:
    """Evenly spaced opt-outs: CPU time of all nodes for each one, and mean latency, in ms."""
    links = [link for _ in range(session.seconds)
             for link in Api(nodes[0]).links([cluster.address() for _ in range(rate)])]
    requests = [
        f"POST /u/{link['token']} HTTP/1.1\r\nHost: quell\r\nContent-Type: {FORM}\r\n"
        f"Content-Length: {len(ONE_CLICK)}\r\n\r\n{ONE_CLICK}".encode() for link in links]
    # http.client would take as long to parse a response as the node takes to store the opt-out.
    with socket.create_connection(cluster.split(nodes[0].http), cluster.DEADLINE) as connection, \
            connection.makefile("rb") as responses:
        used = sum(processor_seconds(node.pid) for node in nodes)
        waited, begun = 0.0, time.monotonic()
        for number, request in enumerate(requests):
            time.sleep(max(0, begun + number / rate - time.monotonic()))
            sent = time.monotonic()
            connection.sendall(request)
            status = responses.readline()
            waited += time.monotonic() - sent
            if not status.startswith(b"HTTP/1.1 200"):
                raise Failed(f"an opt-out got {status!r}")
            head = b"\n".join(iter(lambda: responses.readline().strip(), b"")).lower()
            responses.read(int(head.partition(b"content-length:")[2].split()[0]))
        used = sum(processor_seconds(node.pid) for node in nodes) - used
        session.say(f"{len(requests) / (time.monotonic() - begun):.0f} opt-outs per second")
    for node in nodes:
        settle(node)
    return 1e3 * used / len(requests), 1e3 * waited / len(requests)


def pace_rows(session: Session, voters: int, rate: int) -> list[Row]:
    """One pace; PostgreSQL has a synchronous standby if there are several voters."""
    costs = []
    with session.nodes(voters, "--worker-threads", "1") as nodes, contextlib.ExitStack() as servers:
        postgres = servers.enter_context(session.server(Postgres))
        if voters > 1:
            servers.enter_context(session.server(Postgres, postgres))
            postgres.wait_for_standby()
        postgres.sql(TABLE)

        def latency() -> float:
            cost, mean = paced_clicks(session, nodes, rate)
            costs.append(cost)
            return mean
        measured = alternate(
            lambda: pgbench(postgres, 1, session.seconds, rate).mean, latency, session.rounds,
            session.say)
    name = f"{rate:,} opt-outs per second, voters: {voters}"
    return [sampled("paced", f"{name}, CPU time per opt-out", costs, "ms"),
            paired("paced", f"{name}, mean latency | PostgreSQL", measured, "ms",
                   tolerance=DISK_BOUND)]


def paced_rows(session: Session) -> list[Row]:
    """paced: CPU time and latency of opt-outs that arrive at a fixed rate."""
    return [row for voters, rate in PACES for row in pace_rows(session, voters, rate)]


def apply_topics(session: Session, count: int, voters: int = 1) -> float:
    """Seconds that a new cluster takes for a settings file with this many topics in one stream."""
    path = session.dir / "topics.json"
    stream = {"topics": {f"t{number}": {} for number in range(count)}}
    path.write_text(json.dumps({"tenants": {"shop": {"streams": {"news": stream}}}}))
    with session.nodes(voters, "--worker-threads", "1") as (node, *_):
        command = [cluster.BINARY, "settings", "apply", path, "--cluster", node.cluster.file]
        begun = time.monotonic()
        run(command, 300)
        seconds = time.monotonic() - begun
        if "no changes" not in run(command, 300):
            raise Failed("the node lacks some of the topics")
    return seconds


def topic_rows(session: Session) -> list[Row]:
    """topics: `quell settings apply` with 1,000 topics beside 100."""
    measured = alternate(
        lambda: apply_topics(session, 100), lambda: apply_topics(session, 1_000), session.rounds,
        session.say)
    return [paired("topics", "applying 1,000 topics | 100 topics", measured, "s", "<= 12",
                   lambda ratio: ratio <= 12)]


def admin_rows(session: Session) -> list[Row]:
    """admin: changes of settings on three voters, each of which waits for a lease."""
    applied = repeated(lambda: apply_topics(session, 1_000, voters=3), session.rounds)
    numbers = itertools.count()
    with session.nodes(3, "--worker-threads", "1") as (node, *_):
        def add_keys(count: int = 20) -> float:
            begun = time.monotonic()
            for number in itertools.islice(numbers, count):
                run([cluster.BINARY, "key", "add", f"k{number}", "--scopes", "check",
                     "--cluster", node.cluster.file], 300)
            return (time.monotonic() - begun) * 1e3 / count
        added = repeated(add_keys, session.rounds)
    return [sampled("admin", "settings apply, 1,000 changes, three voters", applied, "s"),
            sampled("admin", "key add, three voters", added, "ms")]


def miss_rows(session: Session) -> list[Row]:
    """cache-miss: single HTTP checks of recipients that a cache node has never seen."""
    recipients = map(people.address, itertools.count())
    with session.nodes(1, "--worker-threads", "1", caches=1) as (upstream, cache):
        def rates() -> tuple[float, float]:
            unseen = itertools.islice(recipients, MISSES_PER_SECOND * session.seconds)
            requests = checks(session, cache, "misses", unseen)
            asked, used = Asked(cache, upstream), processor_seconds(cache.pid)
            result = wrk(cluster.split(cache.http)[1], requests, 50, session.seconds)
            used = processor_seconds(cache.pid) - used
            if asked.since()["share"] > 0.01:
                raise Failed("the new recipients ran out; raise MISSES_PER_SECOND")
            return result.rate / 1e3, result.requests / used / 1e3
        by_clock, by_cpu = zip(*repeated(rates, session.rounds), strict=True)
    return [sampled("cache-miss", "HTTP misses, 50 connections", list(by_clock), "k/s"),
            sampled("cache-miss", "the same per CPU second of the cache node", list(by_cpu), "k/s")]


def empty_start(cache: Node, role_account: str) -> float:
    """Seconds from a start with only the cluster key to the first `allow`."""
    cache.stop()
    for path in cache.data.iterdir():
        if path.is_dir():
            shutil.rmtree(path)
        elif path.name != "cluster.key":
            path.unlink()
    seconds = float(first_verdict(cache))
    if Api(cache).decision(DENIED[0].decode()) != role_account:
        raise Failed(f"the verdict for a role account is not {role_account}")
    return seconds


def cache_start_rows(session: Session) -> list[Row]:
    """cache-start: the start of an empty cache node with a JavaScript rule, and without one."""
    new_rule(session, "starting")
    with session.nodes(1, "--worker-threads", "1", caches=1) as (_, plain), \
            session.nodes(1, "--worker-threads", "1", caches=1) as (upstream, scripted):
        deploy(session, upstream, session.dir / "starting")
        measured = alternate(
            lambda: empty_start(plain, "allow"), lambda: empty_start(scripted, "deny"),
            session.rounds, session.say)
    return [paired("cache-start", "start of an empty cache node with a JavaScript rule | without",
                   measured, "s", "<= 3", lambda ratio: ratio <= 3)]
