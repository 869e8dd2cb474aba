"""Row scan: a campaign that checks each recipient once, through a cache node and directly."""

import contextlib
import http.client
import math
import time
from collections.abc import Callable, Iterator

import cluster
import people
from cached import HITS, http_rows, resp_rows
from drivers import redis_benchmark
from processes import Failed, metrics, processor_seconds, settle
from reading import decisions
from rounds import Paired, alternate
from session import Row, Session, paired

BATCH = 10_000
"""Recipients of one request."""

STOPPED = 20
"""Every twentieth recipient of the campaign has opted out."""

FIRST = 1_000_000
"""The number of its first recipient; those of the hits are below."""

PATH = "/v1/check?stream=marketing&topic=news"


class Campaign:
    """The requests of a campaign, prepared so that the client costs little."""

    def __init__(self, count: int) -> None:
        self.count = count
        batches = [[people.address(n) for n in range(first, first + BATCH)]
                   for first in range(FIRST, FIRST + count, BATCH)]
        self.bodies = [b"\n".join(batch) for batch in batches]
        words = [b"SMISMEMBER", people.SET.encode()]
        self.commands = [
            b"*%d\r\n" % (BATCH + 2) + b"".join(b"$%d\r\n%s\r\n" % (len(w), w) for w in words + one)
            for one in batches]

    def by_smismember(self, node: cluster.Node) -> None:
        """One connection; every reply must be right."""
        expected = (b":1\r\n" + b":0\r\n" * (STOPPED - 1)) * (BATCH // STOPPED)
        with contextlib.closing(people.resp(node)) as connection:
            for command in self.commands:
                connection.link.sendall(command)
                head = connection.read()
                if head != b"*%d" % BATCH or connection.replies.read(len(expected)) != expected:
                    raise Failed(f"a wrong reply of {node.name}: {head!r}")

    def by_pipeline(self, node: cluster.Node) -> None:
        """As many random recipients among a thousand million, on 50 connections."""
        port = cluster.split(node.resp)[1]
        redis_benchmark(port, 500_000_000, self.count, 2, people.login(node))

    def by_json(self, node: cluster.Node) -> None:
        """One connection; parsing each response would measure the client, so it is counted."""
        for body in self.responses(node, "application/json"):
            if body.count(b'"deny"') != BATCH // STOPPED:
                raise Failed(f"a wrong response of {node.name}: {body[:200]!r}")

    def by_compact(self, node: cluster.Node) -> None:
        """One connection; every byte must be right."""
        expected = (b"\x10" + b"\x01" * (STOPPED - 1)) * (BATCH // STOPPED)
        for body in self.responses(node, "application/octet-stream"):
            if body != expected:
                raise Failed(f"a wrong response of {node.name}: {body[:200]!r}")

    def responses(self, node: cluster.Node, accept: str) -> Iterator[bytes]:
        """The body of each batch's response."""
        headers = {"Authorization": f"Bearer {node.cluster.api_key}", "Accept": accept,
                   "Content-Type": "text/plain"}
        with contextlib.closing(http.client.HTTPConnection(node.http, timeout=60)) as connection:
            for body in self.bodies:
                connection.request("POST", PATH, body, headers)
                yield connection.getresponse().read()


def compared(session: Session, nodes: list[cluster.Node], count: int, name: str,
             scan: Callable[[cluster.Node], None]) -> list[Row]:
    """The rate and the upstream node's processor time of one way to ask."""
    upstream, cache = nodes
    nanos: dict[cluster.Node, list[float]] = {upstream: [], cache: []}

    def timed(node: cluster.Node) -> float:
        used, begun = processor_seconds(upstream.pid), time.perf_counter()
        scan(node)
        taken = time.perf_counter() - begun
        nanos[node].append((processor_seconds(upstream.pid) - used) / count * 1e9)
        return count / taken
    session.say(name)
    rates = alternate(lambda: timed(upstream), lambda: timed(cache), session.rounds, session.say)
    what = f"{count:,} new recipients by {name}"
    direct = nanos[upstream] or [math.nan] * session.rounds  # --beside runs no reference
    return [
        paired("scan", f"{what}: rate, cache node | its upstream node", rates, "M/s", ">= 0.4",
               lambda ratio: ratio >= 0.4, scale=1e-6),
        paired("scan", f"{what}: upstream CPU per recipient, through the cache node | directly",
               Paired(direct, nanos[cache]), "ns", "<= 0.5", lambda ratio: ratio <= 0.5)]


def scan_rows(session: Session) -> list[Row]:
    """scan: 2 million new recipients through a cache node of one loop, and then its hits."""
    count = max(2 * session.marks // BATCH, 1) * BATCH
    campaign = Campaign(count)
    stopped = [*people.suppressed(HITS.marks), *range(FIRST, FIRST + count, STOPPED)]
    people.write_csv(session.dir / "stopped.csv", stopped)
    rows = []
    with session.nodes(1, "--worker-threads", "1", caches=1) as nodes:
        upstream, cache = nodes
        people.load(upstream, session.dir / "stopped.csv", stopped)
        settle(upstream)
        for name, scan in (
                ("SMISMEMBER", campaign.by_smismember),
                ("SISMEMBER at depth 64", campaign.by_pipeline),
                ("POST /v1/check", campaign.by_json),
                ("POST /v1/check with the compact response", campaign.by_compact)):
            rows += compared(session, nodes, count, name, scan)
        unknown, scanned = decisions(cache)["unknown"], metrics(cache)["quell_cache_scanned_total"]
        rows.append(Row(
            "scan", f"unknown among {scanned:,.0f} scanned recipients", f"{unknown:,.0f}", goal="0",
            is_met=unknown == 0, figures={"unknown": unknown, "scanned": scanned}))
        hits = [*resp_rows(session, upstream, cache, [HITS]),
                *http_rows(session, upstream, cache, [HITS], times_one_connection=False)]
    for row in hits:
        row.key = "scan"
    return rows + hits
