"""A row of quorum: one click at a time, with an emulated disk for each process.

Quell flushes on all voters at once, and PostgreSQL on the primary and then on the standby. One
shared disk hides that difference, so here the data is in memory and each flush takes a fixed time.
"""

import contextlib
import os
from pathlib import Path
from unittest import mock

from drivers import pgbench
from processes import Failed, run, tool
from references import Postgres
from rounds import alternate, warm_up
from session import Row, Session, paired
from writing import TABLE, Clicks

FLUSH_MILLIS, MOST_RATIO = 1, 0.7


def own_disks_row(session: Session) -> Row:
    """The mean latency of a click on three voters, beside an insert with a synchronous standby."""
    library = session.dir / "slow_flush.so"
    run([tool("clang"), "-O2", "-shared", "-fPIC", f"-DFLUSH_MICROS={FLUSH_MILLIS * 1_000}",
         Path(__file__).with_name("slow_flush.c"), "-o", library], 120)
    preload = {"LD_PRELOAD": str(library)}
    with contextlib.ExitStack() as stack:
        in_memory = stack.enter_context(contextlib.closing(Session(
            session.marks, session.import_marks, session.rounds, session.seconds,
            session.next_port, "/dev/shm")))
        nodes = stack.enter_context(in_memory.nodes(3, "--worker-threads", "1"))
        # `quell dev` does not pass LD_PRELOAD to its nodes.
        for node in nodes:
            node.stop()
            node.run(env=preload)
        with mock.patch.dict(os.environ, preload):
            primary = stack.enter_context(in_memory.server(Postgres))
            standby = stack.enter_context(in_memory.server(Postgres, primary))
        for process in (*nodes, primary, standby):
            if str(library) not in Path(f"/proc/{process.pid}/maps").read_text():
                raise Failed(f"{process.name} has not loaded {library}")
        primary.wait_for_standby()
        primary.sql(TABLE)
        clicks = Clicks(in_memory, nodes[0], nodes[1:])
        clicks.run(1)
        warm_up(lambda: pgbench(primary, 1, session.seconds))
        measured = alternate(
            lambda: pgbench(primary, 1, session.seconds).mean, lambda: clicks.run(1).mean,
            session.rounds, session.say)
    if any(millis < FLUSH_MILLIS for millis in measured.ours + measured.reference):
        raise Failed(f"a write took less than one flush: {measured}")
    return paired(
        "h", f"one-click POST, 1 connection, mean latency, three voters, emulated disks with "
        f"{FLUSH_MILLIS} ms per flush | PostgreSQL with a synchronous standby", measured, "ms",
        f"<= {MOST_RATIO}", lambda ratio: ratio <= MOST_RATIO)
