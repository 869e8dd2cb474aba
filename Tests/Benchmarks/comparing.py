"""Row compare: what a shadow on all traffic costs one worker thread, and how much it skips."""

import contextlib
import itertools
import json
import multiprocessing
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPConnection

import cluster
import rounds
from cluster import Node
from deployed import deploy, fn, new_rule
from fairness import CHECK_CONNECTIONS, check_while
from fn import activation
from overheads import sampled
from processes import Failed
from rounds import alternate, percentile
from sending_day import Https, Side, batches
from session import Row, Session, paired

SIZE, CONNECTIONS, LEAST_RATIO = 100, 8, 0.5
WEBHOOK_BYTES, EVENTS = 4_000_000, 1_000


@contextlib.contextmanager
def shadowed(session: Session, node: Node, name: str, skipped: list[float]) -> Iterator[None]:
    """Runs the same code as a shadow, and appends the percentage of calls that it skipped."""
    target = ("--cluster", str(node.cluster.file))
    fn(session, "deploy", name, "--shadow", "100", "--message", "shadow", *target)
    yield
    seen: list[tuple[int, int]] = []

    def has_settled() -> bool:
        counts = activation(node.cluster, name)["comparison"]
        if counts["differences"]:
            raise Failed(f"the same code differs: {counts['differences']}")
        seen.append((counts["skipped"], counts["calls"]))
        return seen[-2:] == [seen[-1]] * 2
    cluster.eventually(has_settled, "the end of the queue", every=1.5)
    skipped.append(100 * seen[-1][0] / sum(seen[-1]))
    fn(session, "shadow", name, "--percent", "0", *target)


def prepared(side: Side, seconds: int, pace: float | None = None) -> float:
    """Messages per second, as fast as possible or at a given rate; any failure ends the row."""
    bodies, start = batches(1, SIZE, 20), time.monotonic()

    def send(place: int) -> int:
        with side.connect() as link:
            for count in itertools.count():
                due = start + (count * CONNECTIONS + place) * SIZE / pace if pace else start
                time.sleep(max(due - time.monotonic(), 0))
                if time.monotonic() >= start + seconds:
                    break
                side.prepare(link, bodies[count % len(bodies)], SIZE)
        return count * SIZE
    with ThreadPoolExecutor(CONNECTIONS) as pool:
        return sum(pool.map(send, range(CONNECTIONS))) / (time.monotonic() - start)


def p99_beside_webhooks(side: Side, seconds: int) -> float:
    """The p99 of single checks in ms, while SendGrid posts one large batch each second."""
    body = json.dumps([
        {"event": "delivered" if at % 100 else "unsubscribe", "email": f"r{at}@example.net",
         "timestamp": 1_700_000_000, "response": "x" * (WEBHOOK_BYTES // EVENTS - 150)}
        for at in range(EVENTS)])

    def post() -> None:
        with side.connect() as link:
            for _ in range(seconds):
                due = time.monotonic() + 1
                side.post(link, "/f/webhook/sendgrid", body)
                time.sleep(max(due - time.monotonic(), 0))
    with contextlib.ExitStack() as stack:
        links: list[HTTPConnection] = [
            stack.enter_context(side.connect()) for _ in range(CHECK_CONNECTIONS)]
        child = multiprocessing.get_context("fork").Process(target=post)
        child.start()
        pool = stack.enter_context(ThreadPoolExecutor(len(links)))
        stack.callback(child.kill)
        waits = pool.map(lambda link: check_while(side, link, child.is_alive), links)
        latencies = [one for of_link in waits for one in of_link]
        child.join()
    if child.exitcode:
        raise Failed("a webhook failed")
    return percentile(latencies, 0.99)


def compare_rows(session: Session) -> list[Row]:
    """compare: `prepare` with a TypeScript rule, and checks beside large webhooks, with TLS."""
    new_rule(session, "check")
    fn(session, "new", "webhook", "--like", "webhook")
    full: list[float] = []
    quarter: list[float] = []
    large: list[float] = []
    with session.node("--worker-threads", "1") as node:
        for name in ("check", "webhook"):
            deploy(session, node, session.dir / name)
        side, seconds = Https(session).serve([node]), session.seconds

        def rate(skipped: list[float], pace: float | None = None) -> float:
            with shadowed(session, node, "check", skipped):
                return prepared(side, seconds, pace)

        def latency() -> float:
            with shadowed(session, node, "webhook", large):
                return p99_beside_webhooks(side, seconds)
        rates = alternate(
            lambda: prepared(side, seconds), lambda: rate(full), session.rounds, session.say)
        for with_shadow in [] if rounds.is_beside else rates.ours:
            rate(quarter, with_shadow / rates.ratio / 4)
        waits = alternate(
            lambda: p99_beside_webhooks(side, seconds), latency, session.rounds, session.say)
    rows = [
        paired("compare", "prepare with a TypeScript rule and its shadow, beside no shadow", rates,
               "k/s", f">= {LEAST_RATIO}", lambda ratio: ratio >= LEAST_RATIO, scale=1e-3),
        paired("compare", "p99 of a check beside 4 MB webhooks and their shadow, beside no shadow",
               waits, "ms")]
    # These shares are usually 0, so two builds have no ratio.
    return rows if rounds.is_beside else rows + [
        sampled("compare", "messages skipped at full load", full, "%"),
        sampled("compare", "messages skipped at a quarter of the load", quarter, "%"),
        sampled("compare", "4 MB webhooks skipped", large, "%")]
