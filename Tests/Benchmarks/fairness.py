"""Row fairness: one tenant's single checks during another tenant's batches of /v1/prepare."""

import contextlib
import multiprocessing
import random
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPConnection

import cluster
import rounds
from overheads import sampled
from preparing import set_mail_domain
from processes import Failed
from rounds import percentile, repeated
from rules import new_tenant
from sending_day import Https, Side, batches
from session import Row, Session
from webhook_backlog import backlog_rows
from webhook_storm import webhook_rows

SIZES = (100, 10_000)
BATCH_CONNECTIONS = 24
CHECK_CONNECTIONS, MEAN_PAUSE = 16, 0.08
"""About 200 checks per second. With one connection, a long stall would delay only one of them."""
CHECK = "/v1/check?stream=marketing&topic=news&address=ann@example.com"


def check_while(side: Side, link: HTTPConnection, is_loaded: Callable[[], bool]) -> list[float]:
    """The latencies in ms of checks at random times."""
    latencies = []
    while True:
        time.sleep(random.uniform(0, 2 * MEAN_PAUSE))
        if not is_loaded():
            return latencies
        begun = time.monotonic()
        answer = cluster.exchange(link, "GET", CHECK, None, side.headers)
        latencies.append(1e3 * (time.monotonic() - begun))
        if b'"allow"' not in answer.body:
            raise Failed(f"a check got {answer}")


def one_round(bulk: Side, single: Side, size: int, seconds: int) -> tuple[float, float]:
    """The checks' p99 in ms, and thousands of prepared messages per second.

    The round lasts until each batch has its response, because a batch's last turn can be its
    longest. The batches have their own process, so that no check waits for Python's global lock.
    """
    body, context = batches(1, size, 1)[0], multiprocessing.get_context("fork")
    rate = context.Value("d")
    with contextlib.ExitStack() as stack:
        senders = [stack.enter_context(bulk.connect()) for _ in range(BATCH_CONNECTIONS)]
        checkers = [stack.enter_context(single.connect()) for _ in range(CHECK_CONNECTIONS)]
        start = time.monotonic()

        def send(link: HTTPConnection) -> int:
            count = 0
            while time.monotonic() < start + seconds:
                bulk.prepare(link, body, size)
                count += size
            return count

        def send_all() -> None:
            with ThreadPoolExecutor(len(senders)) as pool:
                rate.value = sum(pool.map(send, senders)) / (time.monotonic() - start)
        child = context.Process(target=send_all)
        child.start()
        pool = stack.enter_context(ThreadPoolExecutor(len(checkers)))
        stack.callback(child.kill)
        waits = pool.map(lambda link: check_while(single, link, child.is_alive), checkers)
        latencies = [one for of_link in waits for one in of_link]
        child.join()
    if child.exitcode:
        raise Failed("a batch failed")
    return percentile(latencies, 0.99), rate.value / 1e3


def fairness_rows(session: Session) -> list[Row]:
    """fairness: a single check during another tenant's batches, on one worker thread with TLS."""
    https, rows = Https(session), []
    with session.node("--worker-threads", "1") as node:
        set_mail_domain(node)
        _, key = new_tenant(node.cluster)
        bulk = https.serve([node])
        single = Side(bulk.port, bulk.pids, https.context, key)
        for size in SIZES:
            p99s, rates = zip(*repeated(
                lambda size=size: one_round(bulk, single, size, session.seconds), session.rounds),
                strict=True)
            load = f"{BATCH_CONNECTIONS} connections with batches of {size:,}"
            rows += [sampled("fairness", f"p99 of a check during {load}", list(p99s), "ms"),
                     sampled("fairness", f"messages prepared by {load}", list(rates), "k/s")]
    # The storms have fixed goals, which a comparison of two builds leaves out.
    return rows + backlog_rows(session) + ([] if rounds.is_beside else webhook_rows(session))
