"""Rows of fairness: one tenant's provider delivers its backlog in batches of 1,000 opt-outs."""

import time
from concurrent.futures import Future, ThreadPoolExecutor

import rounds
from api import Api, one_click
from cluster import Node, address, call, outlast
from fn import deploy_shipped
from overheads import sampled
from processes import settle
from rules import new_tenant
from session import Row, Session
from webhook_batches import PATH, unsubscribes

EVENTS, LONE_CONNECTIONS, STORM_CONNECTIONS = 1_000, 4, 64


def deliver(node: Node, key: str, until: float) -> int:
    """Posts batches one after the other; the events that were acknowledged."""
    count = 0
    while time.monotonic() < until:
        answer = call(node.http, "POST", PATH, unsubscribes(EVENTS),
                      {"Authorization": f"Bearer {key}"})
        count += EVENTS * (answer.status == 200)
    return count


def providers(pool: ThreadPoolExecutor, count: int, node: Node, key: str,
              seconds: int) -> list[Future[int]]:
    until = time.monotonic() + seconds
    return [pool.submit(deliver, node, key, until) for _ in range(count)]


def lone_rate(node: Node, key: str, seconds: int) -> float:
    """Thousands of stored events per second."""
    begun = time.monotonic()
    with ThreadPoolExecutor(LONE_CONNECTIONS) as pool:
        stored = sum(one.result() for one in providers(pool, LONE_CONNECTIONS, node, key, seconds))
    return stored / (time.monotonic() - begun) / 1e3


def lost_clicks(node: Node, key: str) -> int:
    """How many of another tenant's 100 clicks are not in effect afterwards."""
    api, people = Api(node), [address() for _ in range(100)]
    tokens = [link["token"] for link in api.links(people)]
    with ThreadPoolExecutor(STORM_CONNECTIONS + len(people)) as pool:
        running = providers(pool, STORM_CONNECTIONS, node, key, 10)
        for token in tokens:
            pool.submit(one_click, node, token)
            outlast(0.1)
        for one in running:
            one.result()
    return sum(result["decision"] != "deny" for result in api.check_many(people))


def backlog_rows(session: Session) -> list[Row]:
    with session.nodes(3, "--worker-threads", "2") as nodes:
        node = nodes[0]
        deploy_shipped(node.cluster, "webhook")
        _, key = new_tenant(node.cluster)

        def one_round() -> float:
            rate = lone_rate(node, key, session.seconds)
            # Checkpoints that are still running would slow the other build's turn.
            for one in nodes:
                settle(one)
            return rate
        rates = rounds.repeated(one_round, session.rounds)
        lone = sampled("fairness", f"webhook events stored from {LONE_CONNECTIONS} connections",
                       list(rates), "k/s")
        lone.least_speed = 0.9
        if rounds.is_beside:
            return [lone]
        lost = lost_clicks(node, key)
    return [lone, Row("fairness", f"clicks lost beside webhook batches on {STORM_CONNECTIONS} "
                      "connections", f"{lost} of 100", goal="0", is_met=not lost)]
