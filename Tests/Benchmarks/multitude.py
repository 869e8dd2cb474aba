"""Row z: a hundred million people through `quell import`, and the starts behind that."""

import math
import os
import subprocess
import time

import cluster
import people
from cluster import anonymous_bytes
from drivers import redis_benchmark
from processes import Failed, blocks_bytes, metrics, settle
from session import Row, Session
from standing import first_verdict

STEPS = (0.01, 0.1, 0.5, 1.0)
"""Parts of the list at which the rate so far is noted."""

GOAL_ROWS = 150_000
PROVED = "all suppression records were verified"


def checks(node: cluster.Node, marks: int) -> str:
    """The rate of a short burst of checks, half of them hits."""
    rate = redis_benchmark(cluster.split(node.resp)[1], marks, 500_000, 5, people.login(node))
    return f"{rate / 1e6:.2f} M/s"


def import_rows(session: Session, node: cluster.Node, marks: int) -> list[Row]:
    """Rows count once the tree has them, and the time of sorting counts too."""
    path = session.csv(marks)
    begun = time.monotonic()
    child = subprocess.Popen(
        [cluster.BINARY, "import", path, "--cluster", node.cluster.file, "--stream", "marketing",
         "--topic", "news"], env={**os.environ, "TMPDIR": str(session.dir)})
    rows, most, lowest = [], 0, (math.inf, 0.0)
    try:
        for step in STEPS:
            while (count := metrics(node)["quell_state_marks_count"]) < step * marks:
                if child.poll():
                    raise Failed(f"the import ended {child.returncode}")
                most = max(most, anonymous_bytes(node.pid))
                if rows:
                    lowest = min(lowest, (count / (time.monotonic() - begun), count))
                time.sleep(0.2)
            seconds = time.monotonic() - begun
            rows.append(Row(
                "z", f"import, until {count:,.0f} marks are in the tree",
                f"{count / seconds:,.0f} rows/s, {seconds:.0f} s", goal=f">= {GOAL_ROWS:,}",
                is_met=count / seconds >= GOAL_ROWS))
            session.say(f"{rows[-1].name}: {rows[-1].ours}")
            if step == 0.5:
                rows.append(Row("z", "SISMEMBER beside the import", checks(node, marks)))
        child.wait(timeout=60)
    finally:
        child.kill()
        path.unlink()
    settle(node)
    taken = blocks_bytes(node.data / "state.mdb")
    rows.append(Row(
        "z", "the lowest rate so far at any moment between these",
        f"{lowest[0]:,.0f} rows/s, at {lowest[1]:,.0f}"))
    return [*rows, Row(
        "z", "anonymous memory at most, and at rest; state.mdb",
        f"{most / 1e6:,.0f} MB, {anonymous_bytes(node.pid) / 1e6:,.0f} MB; {taken / 1e9:.1f} GB")]


def start_rows(node: cluster.Node, marks: int) -> list[Row]:
    """After a stop and after `kill -9`; then the reading of all marks behind the last start."""
    rows = []
    for name, end in (("a stop", node.stop), ("kill -9", node.kill)):
        end()
        before = node.log.read_text(encoding="utf-8").count(PROVED)
        begun = time.monotonic()
        seconds = first_verdict(node)
        rows.append(Row(
            "z", f"start after {name} to the first fresh verdict", f"{seconds:.2f} s",
            goal="<= 3 s", is_met=seconds <= 3))
    if "verifying suppression records" not in node.log.read_text(encoding="utf-8"):
        return rows
    rows.append(Row("z", "SISMEMBER while every mark is read", checks(node, marks)))
    cluster.eventually(
        lambda: node.log.read_text(encoding="utf-8").count(PROVED) > before, PROVED, 900, 0.2)
    return [*rows, Row(
        "z", "start until every mark was read; anonymous memory then",
        f"{time.monotonic() - begun:.0f} s; {anonymous_bytes(node.pid) / 1e6:,.0f} MB")]


def multitude_rows(session: Session, marks: int) -> list[Row]:
    """z: the import of very many people into one node, and its starts."""
    with session.node("--worker-threads", "1") as node:
        return import_rows(session, node, marks) + start_rows(node, marks)
