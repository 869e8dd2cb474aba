"""Row t: where the time of one click goes, by the kernel's timestamps at each hand-over.

perf notes when the node's threads enter and leave system calls, which costs about 1 us each;
strace would double what it times. A click is a fixed chain of such calls, from the read of its
last byte to the write of its answer. The parts are means, so they add up to the whole.
"""

import dataclasses
import http.client
import random
import re
import subprocess
import time
from collections.abc import Iterable, Iterator
from pathlib import Path
from statistics import fmean, median
from typing import NamedTuple

import cluster
from api import FORM, ONE_CLICK, Api
from processes import Failed, run
from session import Row, Session
from writing import Clicks

# Numbers of x86-64.
READ, WRITE, POLL, PWRITE, WRITEV, YIELD, EPOLL = 0, 1, 7, 18, 20, 24, 232
BELL_BYTES = 8
SEGMENT_BYTES = 4_096
LINE = re.compile(r"\s*(\S+)\s+(\d+)\s+([\d.]+):\s+raw_syscalls:sys_(\w+): NR (\d+) (.*)")


class Call(NamedTuple):
    """A thread enters or leaves a system call; `size` is its third argument, or its result."""

    thread: str
    micros: float
    leaves: bool
    number: int
    size: int


CHAIN: list[tuple[str, str, bool, tuple[int, ...]]] = [
    ("serving loop: parse, open the link, make the page", "serving", False, (WRITE,)),
    ("wake the node loop", "node", True, (EPOLL,)),
    ("node loop: mint the write", "node", False, (WRITE,)),
    ("wake the log writer", "storage", True, (POLL,)),
    ("log writer: encode and seal", "storage", False, (PWRITE,)),
    ("the disk: write and flush", "storage", True, (PWRITE,)),
    ("log writer: report", "storage", False, (WRITE,)),
    ("wake the node loop", "node", True, (EPOLL,)),
    ("node loop: show and acknowledge", "node", False, (WRITE,)),
    ("wake the serving loop", "serving", True, (EPOLL,)),
    ("serving loop: answer", "serving", False, (WRITE, WRITEV)),
]
"""Each part, and what ends it: thread, whether it leaves the call, and which."""


def calls(lines: Iterable[str], pid: int) -> Iterator[Call]:
    """What `perf script` printed, without the writes of the checkpointer."""
    for line in lines:
        if not (found := LINE.match(line)):
            continue
        name, thread, seconds, way, number, rest = found.groups()
        kind = "node" if int(thread) == pid else name.partition("-")[0]
        size = int(rest[2:]) if way == "exit" else int(rest.split(", ")[2], 16)
        yield Call(
            kind if kind in ("node", "serving") else f"storage {thread}", float(seconds) * 1e6,
            way == "exit", int(number), size)


def clicks(seen: list[Call]) -> Iterator[list[float]]:
    """The parts of each click that went the usual way, in microseconds."""
    writes = [call.thread for call in seen if call.number == PWRITE and call.size == SEGMENT_BYTES]
    writer = max(set(writes), key=writes.count)
    ends: list[float] = []
    for call in seen:
        if call.thread == "serving" and call.leaves and call.number == READ:
            if call.size > BELL_BYTES:
                ends = [call.micros]
        elif ends:
            _, thread, leaves, numbers = CHAIN[len(ends) - 1]
            who = "storage" if call.thread == writer else call.thread
            if (who, call.leaves) == (thread, leaves) and call.number in numbers:
                ends.append(call.micros)
            if len(ends) > len(CHAIN):
                yield [later - earlier for earlier, later in zip(ends, ends[1:], strict=False)]
                ends = []


def processor_share(node: cluster.Node, rate: int, seconds: int) -> float:
    """Cores that a node uses while clicks come at random moments, so many a second."""
    def spent() -> int:
        return sum(int((task / "schedstat").read_text().split()[0])
                   for task in Path(f"/proc/{node.pid}/task").iterdir())

    links = Api(node).links([cluster.address() for _ in range(rate * seconds)])
    connection, dice = http.client.HTTPConnection(*cluster.split(node.http)), random.Random(1)
    before, begun = spent(), time.monotonic()
    due = begun
    for link in links:
        due += dice.expovariate(rate)
        time.sleep(max(0, due - time.monotonic()))
        answer = cluster.exchange(
            connection, "POST", "/u/" + link["token"], ONE_CLICK, {"Content-Type": FORM})
        assert answer.status == 200, answer
    connection.close()
    return (spent() - before) / 1e9 / (time.monotonic() - begun)


def handover_rows(session: Session) -> list[Row]:
    """t: the parts of a click over one connection, on one node: asleep between them, and awake."""
    return [dataclasses.replace(row, name=f"{how}: {row.name}")
            for how, flags in (("asleep", ["--busy-wait-us", "0"]), ("awake", []))
            for row in part_rows(session, flags)]


def part_rows(session: Session, flags: list[str]) -> list[Row]:
    """The parts on a node with these flags, and what clicks cost it."""
    trace = session.dir / "clicks.perf"
    with session.node("--worker-threads", "1", *flags) as node:
        costs = [Row("t", f"processor at {rate:,} clicks a second",
                     f"{processor_share(node, rate, 4):.2f} cores") for rate in (100, 1_000)]
        driver = Clicks(session, node)
        untraced = driver.run(1).mean
        perf = subprocess.Popen([
            "perf", "record", "-q", "-m", "4096", "-o", trace, "-p", str(node.pid),
            # Without the looks of a thread that stays awake, which find nothing.
            "-e", "raw_syscalls:sys_enter", "--filter", f"id != {YIELD} && id != {POLL}",
            "-e", "raw_syscalls:sys_exit",
            "--filter", f"id != {YIELD} && (id != {POLL} || ret > 0)"])
        try:
            traced = driver.run(1).mean
        finally:
            perf.terminate()
            perf.wait(timeout=60)
        said = run(["perf", "script", "-i", trace, "-F", "comm,tid,time,event,trace"], 300)
        found = list(clicks(list(calls(said.splitlines(), node.pid))))
    if not found:
        raise Failed("perf saw no click; it needs root, and this row x86-64")
    parts = [(name, [click[at] for click in found]) for at, (name, *_) in enumerate(CHAIN)]
    parts.append((f"all of that, in {len(found):,} clicks", [sum(click) for click in found]))
    rows = [
        Row("t", name, f"mean {fmean(micros):.0f} us, median {median(micros):.0f}",
            figures={"mean": fmean(micros), "median": median(micros)})
        for name, micros in parts]
    whole = f"mean {traced * 1e3:.0f} us; {untraced * 1e3:.0f} without perf"
    return [*rows, Row("t", "as the client sees it, with loopback and its own work", whole), *costs]
