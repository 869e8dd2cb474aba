"""Rows catch-up and join-clicks: how fast a node fetches records from clicks, and at what cost."""

import contextlib
import itertools
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import clicked
import cluster
import dial
import people
from cluster import Node, anonymous_bytes
from growing import PATIENCE_SECONDS, join
from joining import joiner
from processes import Failed, metrics, processor_seconds, settle
from rounds import percentile
from session import Row, Session

CLICKS_PER_SECOND = 200
CLIENTS_COUNT = 20
POLL_SECONDS = 0.05

LINKS_COUNT = 40_000
"""Unused links for one measurement. If it lasts over 200 s, the same people click again."""


@contextlib.contextmanager
def clicking(voters: list[Node], tokens: list[str]) -> Iterator[list[float]]:
    """Clicks on a fixed schedule, and collects the latency of each acknowledged click.

    A latency counts from when the click was due, so a stall counts for every click that it delays.
    """
    latencies: list[float] = []
    is_over = threading.Event()
    begun = time.monotonic()

    def client(first: int) -> None:
        voter = voters[first % len(voters)]
        with dial.connect(*cluster.split(voter.http), cluster.DEADLINE) as connection:
            for number in itertools.count(first, CLIENTS_COUNT):
                due = begun + number / CLICKS_PER_SECOND
                if is_over.wait(due - time.monotonic()):
                    return
                shed = clicked.click([connection], [tokens[number % len(tokens)]])
                if not shed:
                    latencies.append(time.monotonic() - due)

    with ThreadPoolExecutor(CLIENTS_COUNT) as pool:
        clients = [pool.submit(client, first) for first in range(CLIENTS_COUNT)]
        try:
            yield latencies
        finally:
            is_over.set()
    for one in clients:
        one.result()


def wait_until_equal(nodes: list[Node]) -> int:
    """Waits until the nodes are at rest with the same records, and returns their number."""
    for node in nodes:
        settle(node)
    cluster.eventually(lambda: len({node.status()["marks"]["digest"] for node in nodes}) == 1,
                       "the same records on all nodes")
    return int(nodes[0].status()["marks"]["count"])


def catch_up(session: Session, name: str, node: Node, voters: list[Node]) -> list[Row]:
    """Runs a node that lacks all records until it is ready, while people click on the voters."""
    count = wait_until_equal(voters)
    tokens = clicked.tokens(voters[0], range(2 * count, 2 * (count + LINKS_COUNT), 2))
    memory = []

    def is_ready() -> bool:
        if not cluster.is_running(node.pid):
            raise Failed(f"{node.name} exited: {node.log_end()}")
        memory.append(anonymous_bytes(node.pid))
        return bool(node.is_ready())

    with clicking(voters, tokens) as latencies:
        begun = time.monotonic()
        node.run(wait=False)
        cluster.eventually(is_ready, f"{node.name} is ready", PATIENCE_SECONDS, POLL_SECONDS)
        seconds = time.monotonic() - begun
    found = metrics(node)
    if found["quell_log_records_total"] < count:
        raise Failed(f"{node.name} was ready before it had {count:,} records")
    session.say(f"{name}: {seconds:.1f} s, {processor_seconds(node.pid):.1f} CPU s; "
                f"{found['quell_state_checkpoint_seconds_count']:.0f} checkpoints took "
                f"{found['quell_state_checkpoint_seconds_sum']:.1f} s")
    wait_until_equal([*voters, node])
    node.stop()
    return [
        Row("catch-up", f"{name}: {figure}", f"{value:,.1f} {unit}", samples=[value], unit=unit,
            least_speed=goal)
        for figure, value, unit, goal in (
            ("time until ready", seconds, "s", None),
            # The goal is on the rate, because a slow return leaves more clicks for the join.
            ("records fetched", count / seconds / 1e3, "k/s", 2.5),
            ("clicks acknowledged by the other voters", len(latencies) / seconds, "/s", 0.9),
            ("median latency of those clicks", percentile(latencies, 0.5) * 1e3, "ms", None),
            ("p99 of those clicks", percentile(latencies, 0.99) * 1e3, "ms", 1 / 1.5),
            ("most anonymous memory", max(memory) / 1e6, "MB", 1 / 1.5))]


def catch_up_rows(session: Session, counts: list[int]) -> list[Row]:
    """catch-up: a voter returns after missing all clicks, and then a new node joins instead."""
    rows = []
    for count in counts:
        with session.nodes(3, "--worker-threads", "1") as (*voters, absent):
            absent.stop()
            session.say(f"{count:,} people click")
            clicked.fill(voters[0], people.suppressed(count))
            rows += catch_up(session, f"return after {count:,} clicks", absent, voters)
            new = joiner(absent.cluster, "n4", "z3", voters[0].entry["peer"], run=False)
            rows += catch_up(session, f"join after {count:,} clicks", new, voters)
    return rows


def clicked_join_rows(session: Session, counts: list[int]) -> list[Row]:
    """join-clicks: a new node copies records from clicks from one idle node."""
    rows = []
    for count in counts:
        with session.node("--worker-threads", "1") as donor:
            session.say(f"{count:,} people click")
            clicked.fill(donor, people.suppressed(count))
            node, found = join(donor)
            if wait_until_equal([donor, node]) != count:
                raise Failed(f"the nodes do not have {count:,} records")
        rows.append(Row(
            "join-clicks", f"join after {count:,} clicks", f"{found['join']:.1f} s",
            figures=found, samples=[found["join"]], unit="s"))
    return rows
