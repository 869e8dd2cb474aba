"""Rows uncached and beyond-memory: a node whose data file is four times its memory limit.

The file is evicted from the page cache before each round. Where this machine allows no limit, that
eviction is all, and the rows' names say so.
"""

import contextlib
import dataclasses
import itertools
import json
import random
import shutil
import time
from collections.abc import Callable, Iterator

import cluster
import people
import rounds
from api import Api
from cluster import Node
from growing import PATIENCE_SECONDS, join
from memory_limit import memory_limit
from overheads import sampled
from page_cache import disk_bytes, evict, major_faults
from processes import Failed, blocks_bytes, run, settle
from session import Row, Session, middle
from standing import first_verdict
from tolerances import DISK_BOUND

DENIALS, DENIAL_GOAL_KIB = 50, 16
PAUSE_SECONDS, IDLE_SECONDS, IDLE_GOAL_MB = 10, 40, 8
"""Verification begins after a pause, and the idle time covers two of its bursts."""
BATCH, DENIED_IN_BATCH = 500, 25
WALK_SPEED_GOAL = 1 / 1.1
BACKUP_BYTES = 160 << 20
"""Added to the limit for backups; release 0.5.0 needs it to verify one."""

Result = tuple[float, int, int]
"""A round's figure, the bytes that the node read from disk, and its major faults."""


@dataclasses.dataclass
class Limited:
    """A filled node; `prefix` runs a command under its memory limit."""

    node: Node
    records: int
    prefix: list[str]
    name: str

    @classmethod
    def of(cls, session: Session, node: Node, records: int, more_bytes: int = 0) -> "Limited":
        """Limits a node to a quarter of its data file, if this machine allows that."""
        size = blocks_bytes(node.data / "state.mdb")
        try:
            prefix = session.opened.enter_context(memory_limit(size // 4 + more_bytes))
            limit = f"memory limit {(size // 4 + more_bytes) / 1e6:,.0f} MB"
        except OSError as error:
            session.say(f"no memory limit: {error}")
            prefix, limit = [], "evicted, NO MEMORY LIMIT"
        return cls(node, records, prefix, f"{size / 1e6:,.0f} MB of data, {limit}")

    def start(self) -> float:
        """Starts the stopped node with an uncached file; returns the seconds to its first allow."""
        evict(self.node)
        command, self.node.command = self.node.command, self.prefix + self.node.command
        try:
            return first_verdict(self.node)
        finally:
            self.node.command = command

    @contextlib.contextmanager
    def running(self) -> Iterator[Node]:
        """The node, once it has finished the work of its start."""
        try:
            self.start()
            self.node.wait_ready()
            cluster.eventually(lambda: cluster.thread_states(self.node.pid) == {"S"},
                               "all threads of the node asleep", PATIENCE_SECONDS)
            yield self.node
        finally:
            self.node.kill()

    def suppressed(self, dice: random.Random, count: int) -> list[str]:
        """Random recipients who have a record."""
        return [people.address(number).decode()
                for number in dice.sample(people.suppressed(self.records), count)]


def limited_node(session: Session, records: int) -> Limited:
    """The stopped node that both rows share."""
    if "limited" not in session.kept:
        node = session.opened.enter_context(session.node("--worker-threads", "1"))
        people.load(node, session.csv(records), people.suppressed(records))
        settle(node, PATIENCE_SECONDS)
        node.stop()
        session.kept["limited"] = Limited.of(session, node, records)
        rounds.end_turn()
    return session.kept["limited"]


def capped(name: str, samples: list[float], unit: str, goal: float) -> Row:
    """A row whose median must not exceed a goal."""
    return dataclasses.replace(
        sampled("uncached", name, samples, unit), goal=f"<= {goal}", is_met=middle(samples) <= goal)


def uncached_rows(session: Session, records: int) -> list[Row]:
    """uncached: what a node reads from disk for a denial, and to verify its data while idle."""
    limited, dice = limited_node(session, records), random.Random(1)
    with limited.running() as node:
        # The window is the same for both builds, which are idle together.
        evict(node)
        begun, before = time.monotonic(), disk_bytes(node)
        rounds.end_turn()
        cluster.outlast(PAUSE_SECONDS + IDLE_SECONDS, begun)
        idle = (disk_bytes(node) - before) / 1e6 / (time.monotonic() - begun - PAUSE_SECONDS)
        rounds.end_turn()

        def denial() -> float:
            evict(node)
            before = disk_bytes(node, "serving")
            if {Api(node).decision(one) for one in limited.suppressed(dice, DENIALS)} != {"deny"}:
                raise Failed("a suppressed recipient was not denied")
            return (disk_bytes(node, "serving") - before) / DENIALS / 1_024
        denials = rounds.repeated(denial, session.rounds)
    if not idle or not all(denials):
        raise Failed("the node read nothing; name a folder on a disk with --dir")
    return [capped(f"read per uncached denial | {limited.name}", denials, "KiB", DENIAL_GOAL_KIB),
            capped(f"read per second of idle verification | {limited.name}", [idle], "MB",
                   IDLE_GOAL_MB)]


def check_rate(session: Session, limited: Limited, dice: random.Random) -> float:
    """Thousands of checks per second of waiting, in batches of which 5% are denied."""
    node, waited, count = limited.node, 0.0, 0
    headers = {"Authorization": f"Bearer {node.cluster.api_key}",
               "Content-Type": "application/json"}
    allowed = [people.address(2 * number + 1).decode() for number in range(BATCH - DENIED_IN_BATCH)]
    link = cluster.Dialed(*cluster.split(node.http), timeout=cluster.DEADLINE)
    with contextlib.closing(link):
        while waited < session.seconds:
            addresses = allowed + limited.suppressed(dice, DENIED_IN_BATCH)
            dice.shuffle(addresses)
            body = json.dumps({"stream": "marketing", "topic": "news", "addresses": addresses})
            begun = time.monotonic()
            answer = cluster.exchange(link, "POST", "/v1/check", body, headers)
            waited, count = waited + time.monotonic() - begun, count + BATCH
            if [answer.body.count(word) for word in (b'"deny"', b'"allow"')] != [
                    DENIED_IN_BATCH, len(allowed)]:
                raise Failed(f"wrong decisions: {answer}")
    return count / waited / 1e3


def command_seconds(node: Node, *words: object) -> float:
    """Runs a command of the program against the node."""
    begun = time.monotonic()
    run([cluster.BINARY, *words, "--cluster", node.cluster.file], PATIENCE_SECONDS)
    return time.monotonic() - begun


def backup_seconds(node: Node) -> float:
    """A full backup with its verification."""
    folder = node.cluster.dir / "backups"
    folder.mkdir()
    seconds = command_seconds(node, "backup", "--to", folder)
    shutil.rmtree(folder)
    return seconds


def join_seconds(limited: Limited, name: str) -> float:
    """A new node without a memory limit copies all records."""
    node, figures = join(limited.node, name)
    settle(node)
    if node.status()["marks"]["count"] != limited.records:
        raise Failed("the new node lacks some of the records")
    node.kill()
    shutil.rmtree(node.data)
    return figures["join"]


def cold_start(limited: Limited) -> Result:
    """From the command to the first allow."""
    try:
        return limited.start(), disk_bytes(limited.node), major_faults(limited.node)
    finally:
        limited.node.kill()


def cold(work: Callable[[], float]) -> Callable[[Limited], Result]:
    """Each round gets a new process, because an idle one would verify in the other build's turn."""
    def measure(limited: Limited) -> Result:
        with limited.running() as node:
            evict(node)
            read, faults = disk_bytes(node), major_faults(node)
            return work(), disk_bytes(node) - read, major_faults(node) - faults
    return measure


def beyond_memory_rows(session: Session, records: int) -> list[Row]:
    """beyond-memory: checks, start, backup, deep repair and join with little page cache."""
    limited, dice, numbers = limited_node(session, records), random.Random(1), itertools.count(2)
    node = limited.node

    def row(name: str, measure: Callable[[Limited], Result], under: Limited = limited,
            unit: str = "s") -> Row:
        results = rounds.repeated(lambda: measure(under), session.rounds)
        samples, read, faults = map(list, zip(*results, strict=True))
        costs = f"{middle(read) / 1e6:,.0f} MB read, {middle(faults):,} major faults"
        session.say(f"{cluster.BINARY}: {name}: {under.name}; {costs}")
        made = sampled("beyond-memory", f"{name} | {under.name}; {costs}", samples, unit)
        if unit == "s":
            return dataclasses.replace(made, least_speed=WALK_SPEED_GOAL)
        return dataclasses.replace(made, tolerance=DISK_BOUND)
    # Joins come last, because a repair would wait for the nodes that they leave behind.
    return [
        row("checks with 5% denied", cold(lambda: check_rate(session, limited, dice)), unit="k/s"),
        row("cold start", cold_start),
        row("backup", cold(lambda: backup_seconds(node)),
            Limited.of(session, node, records, BACKUP_BYTES)),
        row("deep repair", cold(lambda: command_seconds(node, "repair", "--deep"))),
        row("join", cold(lambda: join_seconds(limited, f"n{next(numbers)}")))]
