"""Row exports: the CPU time and memory of the commands that move a whole tenant."""

import contextlib
import threading
from collections.abc import Callable, Iterator
from pathlib import Path

from cluster import Node
from processes import Failed, processor_seconds, settle
from rounds import alternate
from session import Row, Session, paired
from usage import Usage, measured

RATIO_GOAL = 3
MEMORY_GOAL_BYTES = 150_000_000
PATIENCE_SECONDS = 1_800
PLACE = ["--stream", "marketing", "--topic", "news"]


def command(session: Session, node: Node, *words: object, key: str = "") -> Usage:
    """Runs a command; its seconds include the node's, until the node is at rest."""
    env = {"TMPDIR": str(session.dir), "QUELL_URL": f"http://{node.http}",
           "QUELL_API_KEY": key or node.cluster.api_key, "QUELL_ADMIN_URL": f"http://{node.admin}",
           "QUELL_ADMIN_KEY": node.cluster.admin_key}
    before = processor_seconds(node.pid)
    used = measured(list(words), session.dir / "output", env, PATIENCE_SECONDS)
    settle(node, PATIENCE_SECONDS)
    return used._replace(seconds=used.seconds + processor_seconds(node.pid) - before)


def exported(session: Session, node: Node, lines: int, *words: object) -> Usage:
    """The same for an export, which must have so many lines."""
    used = command(session, node, *words)
    with open(session.dir / "output", "rb") as file:
        count = sum(block.count(b"\n") for block in iter(lambda: file.read(1 << 20), b""))
    if count != lines:
        raise Failed(f"{words} wrote {count:,} lines instead of {lines:,}")
    return used


@contextlib.contextmanager
def watched(node: Node) -> Iterator[list[int]]:
    """Samples the node's anonymous memory, which leaves out the cached pages of its database."""
    def sample() -> int:
        status = Path(f"/proc/{node.pid}/status").read_text(encoding="ascii")
        return int(status.partition("RssAnon:")[2].split()[0]) * 1_024

    def watch() -> None:
        while not ended.wait(0.05):
            samples.append(sample())

    samples, ended = [sample()], threading.Event()
    watcher = threading.Thread(target=watch)
    watcher.start()
    try:
        yield samples
    finally:
        ended.set()
        watcher.join()


def memory_row(session: Session, node: Node, count: int) -> Row:
    """The list names every suppressed recipient."""
    with watched(node) as samples:
        used = exported(session, node, count + 1, "export", "--addresses", session.csv(count))
    growth = max(samples) - samples[0]
    total = used.peak_bytes + growth
    return Row(
        "exports", f"peak memory of `export --addresses` with {count:,} records: the command's "
        f"{used.peak_bytes / 1e6:.0f} MB, and {growth / 1e6:.0f} MB more in the node",
        f"{total / 1e6:.0f} MB", goal=f"<= {MEMORY_GOAL_BYTES / 1e6:.0f} MB",
        is_met=total <= MEMORY_GOAL_BYTES, figures={"command": used.peak_bytes, "node": growth})


def ratio_row(session: Session, name: str, count: int, reference: Callable[[], float],
              ours: Callable[[], float]) -> Row:
    """Both sides return the CPU seconds for `count` records."""
    return paired(
        "exports", f"CPU time per record in command and node, of {count:,}: {name}",
        alternate(reference, ours, session.rounds, session.say), "us", f"<= {RATIO_GOAL}",
        lambda ratio: ratio <= RATIO_GOAL, scale=1e6 / count)


def cost_rows(session: Session, node: Node, count: int) -> list[Row]:
    """Each import goes to a new cluster, so the export has the stored addresses."""
    def export(*words: object, header: int = 0) -> Callable[[], float]:
        return lambda: exported(session, node, count + header, *words).seconds

    def imported(*words: object) -> float:
        with session.node("--worker-threads", "1") as empty:
            seconds = command(session, empty, "import", *words).seconds
            if empty.status()["marks"]["count"] != count:
                raise Failed(f"{empty.status()['marks']} after importing {count:,} rows")
        return seconds

    listed, saved = session.csv(count), session.dir / "export.ndjson"
    rows = [ratio_row(session, "`export --addresses` | `export`", count, export("export"),
                      export("export", "--addresses", listed, header=1)),
            ratio_row(session, "`tenant export` | `export`", count, export("export"),
                      export("tenant", "export", "demo"))]
    command(session, node, "addresses", "on", "--tenant", "demo")
    key = node.cluster.add_key("addresses", "export", "import")
    command(session, node, "addresses", "fill", listed, key=key)
    command(session, node, "export", "--include", "addresses", key=key)
    (session.dir / "output").rename(saved)
    return [*rows, ratio_row(session, "`import` of an export | of a list", count,
                             lambda: imported(listed, *PLACE), lambda: imported(saved))]


def export_rows(session: Session, counts: list[int]) -> list[Row]:
    """exports: peak memory at each size, and CPU time beside the plain commands at the smallest."""
    rows = []
    for count in counts:
        with session.node("--worker-threads", "1") as node:
            command(session, node, "import", session.csv(count), *PLACE)
            rows.append(memory_row(session, node, count))
            if count == min(counts):
                rows += cost_rows(session, node, count)
    return rows
