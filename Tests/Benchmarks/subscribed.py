"""Row s: rows a, b and c for a tenant with domain rules, exceptions, titles and tags."""

import cluster
import people
from api import Api
from drivers import redis_benchmark, write_requests, wrk
from processes import Failed, settle
from reading import URLS, decisions, half_hit
from rounds import alternate
from session import paired
from writing import Clicks

EXCEPTIONS = 1_000
"""Suppressed people who also left the whole stream, and then took another topic back."""


def use_everything(node, marks):
    """Titles, a domain rule, a rule for soft bounces, and some exceptions."""
    tenant = node.cluster.description["tenant"]
    for words in (("tenant", "domain-rules", tenant, "on"),
                  ("tenant", "soft-bounces", tenant, "--count", "3", "--window", "60d"),
                  ("suppress", "--domain", "blocked.example", "--stream", "*"),
                  ("topic", "set", "news", "--stream", "marketing", "--title", "News")):
        done = cluster.quell(*words, "--cluster", node.cluster.file)
        if done.returncode:
            raise Failed(done.stderr)
    api = Api(node)
    for number in people.suppressed(min(marks, EXCEPTIONS)):
        reader = people.address(number).decode()
        api.suppress(reader, topic="*")
        state = api.ok("GET", f"/v1/preferences?stream=marketing&address={reader}")
        api.ok("PUT", "/v1/preferences", {
            "address": reader, "stream": "marketing", "version": state["version"],
            "topics": {"offers": True}, "evidence": {"method": "benchmark"}})


def resp_rate(session, node, _tag):
    """Times SISMEMBER, which cannot carry a tag."""
    rate = 200_000

    def timed():
        nonlocal rate
        rate = redis_benchmark(
            cluster.split(node.resp)[1], session.marks, int(rate * session.seconds),
            session.seconds, people.login(node))
        return rate
    return timed


def http_rate(session, node, tag):
    """Times GET /v1/check."""
    start = "/v1/check?stream=marketing&topic=news" + (f"&tag={tag}" if tag else "")
    requests = write_requests(
        session.dir / f"checks-{node.pid}-{tag}.txt",
        [f"{start}&address={one.decode()}" for one in people.sample(session.marks, URLS)],
        header=f"Authorization: Bearer {node.cluster.api_key}")

    def timed():
        before = decisions(node)
        rate = wrk(cluster.split(node.http)[1], requests, 50, session.seconds).rate
        half_hit(node, before)
        return rate
    return timed


def click_rate(session, node, tag):
    """Times one-click opt-outs of recipients who have no record yet."""
    clicks = Clicks(session, node, tag=tag)
    clicks.used = 2 * session.marks
    return lambda: clicks.run(64).rate


def subscription_rows(session):
    """s: a tenant that uses all of it, beside one that uses none."""
    rows = []
    with session.node("--worker-threads", "1") as plain, \
            session.node("--worker-threads", "1") as full:
        for node in (plain, full):
            people.load(node, session.csv(session.marks), people.suppressed(session.marks))
        use_everything(full, session.marks)
        for node in (plain, full):
            settle(node, 1_200)
        for name, rate in (("RESP SISMEMBER", resp_rate), ("HTTP GET check, tagged", http_rate),
                           ("one-click POST, tagged, 64 connections", click_rate)):
            sides = rate(session, plain, None), rate(session, full, "spring-sale")
            for warm_up in sides:
                warm_up()
            measured = alternate(*sides, session.rounds, session.say)
            rows.append(paired(
                "s", f"{name}, with domain rules and exceptions | a tenant without any", measured,
                "k/s", ">= 0.9", lambda ratio: ratio >= 0.9, scale=1e-3))
    return rows
