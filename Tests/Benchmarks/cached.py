"""Row n: checks at a cache node, beside those at the node that it asks."""

import dataclasses
import functools
import itertools
import os
import random
import time
import urllib.parse

import cluster
import people
import rounds
from api import Api
from drivers import redis_benchmark, write_requests, wrk
from processes import Failed, metrics
from reading import decisions
from rounds import alternate, percentile, repeated
from session import Row, middle, paired
from tolerances import CPU_BOUND

FEW = 500
"""Marks among the people whom everybody asks about: twice as many people, always in memory."""

MANY = 100_000
"""Questions about as many people: two seconds are over before one comes again."""

CROWD = 100_000
"""People who are asked for by Zipf's law: the second half as often as the first, and so on."""

OPT_OUTS = 200


@dataclasses.dataclass(frozen=True)
class Case:
    """Checks of twice as many people as `marks`, and whether the cache holds them all."""

    name: str
    marks: int
    is_cached: bool = False


HITS = Case("hits", FEW, is_cached=True)


class Asked:
    """A cache node and its holder: what one stretch of questions came to."""

    def __init__(self, cache, holder):
        self.cache, self.holder = cache, holder
        self.before = self.now()

    def now(self):
        """Hits, misses, unknown answers at the cache node; the holder's processor time."""
        found = metrics(self.cache)
        with open(f"/proc/{self.holder.pid}/stat", encoding="ascii", errors="replace") as stat:
            ticks = sum(map(int, stat.read().rpartition(")")[2].split()[11:13]))
        return {
            "hits": found["quell_cache_hits_total"], "misses": found["quell_cache_misses_total"],
            "unknown": decisions(self.cache)["unknown"],
            "seconds": ticks / os.sysconf("SC_CLK_TCK")}

    def since(self):
        """The same since the beginning, and the share of hits; nobody may be unknown."""
        now = self.now()
        spent = {name: now[name] - self.before[name] for name in now}
        if spent["unknown"]:
            raise Failed(f"unknown answers: {spent}")
        spent["share"] = spent["hits"] / max(spent["hits"] + spent["misses"], 1)
        return spent


def checks(session, node, name, persons):
    """A file of checks for wrk."""
    def path(person):
        return "/v1/check?" + urllib.parse.urlencode({
            "stream": "marketing", "topic": "news", "address": person.decode()}, safe="@")
    return write_requests(
        session.dir / f"{name}.txt", map(path, persons),
        header=f"Authorization: Bearer {node.cluster.api_key}")


def zipf(count, asked, seed=7):
    """So many questions about so many people, the n-th of them 1/n as often as the first."""
    weights = list(itertools.accumulate(1 / n for n in range(1, count + 1)))
    numbers = random.Random(seed).choices(range(count), cum_weights=weights, k=asked)
    return map(people.address, numbers)


def resp_rows(session, holder, cache, cases):
    """SISMEMBER at depth 64: people in memory, and people who are not."""
    rates, rows = {}, []

    def timed(node, marks):
        requests = int(rates.get((node, marks), 100_000) * session.seconds)
        port, login = cluster.split(node.resp)[1], people.login(node)
        rates[node, marks] = redis_benchmark(port, marks, requests, session.seconds, login)
        return rates[node, marks]
    for name, marks, is_cached in map(dataclasses.astuple, cases):
        timed(holder, marks)
        timed(cache, marks)
        asked = Asked(cache, holder)
        measured = alternate(
            lambda marks=marks: timed(holder, marks), lambda marks=marks: timed(cache, marks),
            session.rounds, session.say)
        spent = asked.since()
        rows.append(paired(
            "n", f"RESP SISMEMBER, depth 64, {spent['share']:.1%} hits, cache node | its holder",
            measured, "M/s", scale=1e-6, tolerance=CPU_BOUND if is_cached else None, **spent))
        session.say(f"{name}: {rows[-1].ratio}")
    return rows


def http_rows(session, holder, cache, cases, times_one_connection=True):
    """GET check: the same two, with 50 connections by rate and with one by latency."""
    rows = []
    for name, marks, is_cached in map(dataclasses.astuple, cases):
        persons = map(people.address, range(2 * FEW)) if is_cached else people.sample(marks, MANY)
        requests = checks(session, cache, name, persons)

        def runs(node, connections, requests=requests):
            return wrk(cluster.split(node.http)[1], requests, connections, session.seconds)
        runs(holder, 50)
        runs(cache, 50)
        asked = Asked(cache, holder)
        measured = alternate(
            lambda: runs(holder, 50).rate, lambda: runs(cache, 50).rate, session.rounds,
            session.say)
        rows.append(paired(
            "n", f"HTTP GET check, 50 connections, {asked.since()['share']:.1%} hits, cache node | "
            "its holder", measured, "k/s", scale=1e-3, tolerance=CPU_BOUND if is_cached else None))
        if not times_one_connection:
            continue
        counts = {holder: 1 if rounds.is_beside else session.rounds, cache: session.rounds}
        alone = {node: repeated(lambda node=node: runs(node, 1), counts[node]) for node in counts}
        said = [
            f"p50 {middle([one.p50 for one in alone[node]]):.3f} "
            f"p99 {middle([one.p99 for one in alone[node]]):.3f} ms" for node in (cache, holder)]
        rows.append(Row("n", f"HTTP GET check, 1 connection, {name}", *said,
                        samples=[one.mean for one in alone[cache]], unit="ms"))
    return rows


def crowd_row(session, holder, cache):
    """What a cache node asks its holder when some people are asked for far more than others."""
    requests = checks(session, cache, "zipf", zipf(CROWD, MANY))
    port, length = cluster.split(cache.http)[1], session.rounds * session.seconds
    wrk(port, requests, 50, session.seconds)
    asked = Asked(cache, holder)
    if rounds.is_beside:
        rates = repeated(lambda: wrk(port, requests, 50, session.seconds).rate, session.rounds)
    else:
        rates = [wrk(port, requests, 50, length).rate]
    rate = middle(rates)
    spent = asked.since()
    return Row(
        "n", f"HTTP GET check, {CROWD:,} people by Zipf's law",
        f"{rate / 1e3:,.1f} k/s, {spent['share']:.1%} hits",
        f"{spent['misses'] / length:,.0f} people/s, {spent['seconds'] / length:.1%} of a core",
        figures={"rate": rate, **spent}, samples=[one / 1e3 for one in rates], unit="k/s")


def denial_row(holder, cache):
    """From an acknowledged opt-out until the cache node denies a recipient it has just allowed."""
    writer, reader, taken = Api(holder), Api(cache), []
    each = OPT_OUTS // 5
    for count in range(1, OPT_OUTS + 1):
        person = cluster.address()
        cluster.eventually(lambda: reader.decision(person) == "allow", "an allow")
        writer.suppress(person)
        began = time.perf_counter()
        cluster.eventually(lambda: reader.decision(person) == "deny", "a denial", every=0)
        taken.append((time.perf_counter() - began) * 1e3)
        if count % each == 0:
            rounds.end_turn()
    p50, p99 = percentile(taken, 0.5), percentile(taken, 0.99)
    return Row(
        "n", f"opt-out until a cache node denies ({OPT_OUTS} opt-outs)",
        f"p50 {p50:.2f} p99 {p99:.2f} ms", goal="p50 < 100 ms", is_met=p50 < 100,
        figures={"p50": p50, "p99": p99}, unit="ms",
        samples=[percentile(taken[at:at + each], 0.5) for at in range(0, OPT_OUTS, each)])


def site_rows(session, site, cache, cases):
    """The same checks at a node with a site key, beside a cache node with the cluster key."""
    rates, rows = {}, []

    def resp(node, case, _):
        count = int(rates.get((node, case), 100_000) * session.seconds)
        port, login = cluster.split(node.resp)[1], people.login(node)
        rates[node, case] = redis_benchmark(port, case.marks, count, session.seconds, login)
        return rates[node, case]

    def http(node, _, requests):
        return wrk(cluster.split(node.http)[1], requests, 50, session.seconds).rate

    for case in cases:
        persons = (map(people.address, range(2 * FEW)) if case.is_cached
                   else people.sample(case.marks, MANY))
        requests = checks(session, cache, f"site-{case.name}", persons)
        for name, run in ("RESP SISMEMBER", resp), ("HTTP GET check", http):
            sides = [functools.partial(run, node, case, requests) for node in (cache, site)]
            for side in sides:
                side()
            asked = Asked(site, site.cluster.node)
            measured = alternate(*sides, session.rounds, session.say)
            rows.append(paired(
                "n", f"{name}, {asked.since()['share']:.1%} hits, site | cache node", measured,
                "k/s", ">= 0.95", lambda ratio: ratio >= 0.95, scale=1e-3))
    return rows


def cache_rows(session):
    """n: checks at a cache node of one loop beside its holder: hits, misses, Zipf's law."""
    flags = [] if rounds.is_beside else ["--site"]  # the other release may have no sites
    with session.nodes(1, "--worker-threads", "1", *flags, caches=1) as (holder, cache):
        people.load(holder, session.csv(session.marks), people.suppressed(session.marks))
        cases = [HITS, Case("misses", session.marks)]
        site = holder.cluster.site
        return [
            *resp_rows(session, holder, cache, cases), *http_rows(session, holder, cache, cases),
            crowd_row(session, holder, cache), denial_row(holder, cache),
            *(site_rows(session, site, cache, cases) if site else [])]
