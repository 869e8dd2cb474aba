"""Rows of several processes: opt-outs that a majority of voters has."""

from drivers import pgbench
from own_disks import own_disks_row
from references import Postgres
from rounds import alternate, warm_up
from session import paired
from tolerances import DISK_BOUND
from writing import TABLE, Clicks


def majority_rows(session):
    """h: one-click POST to one of three voters beside an insert with a synchronous standby."""
    rows = []
    with session.nodes(3, "--worker-threads", "1") as nodes, session.server(Postgres) as primary, \
            session.server(Postgres, primary):
        primary.wait_for_standby()
        primary.sql(TABLE)
        clicks = Clicks(session, nodes[0], nodes[1:])
        beside = "three voters | PostgreSQL with a synchronous standby"
        clicks.run(64)
        warm_up(lambda: pgbench(primary, 64, session.seconds))
        measured = alternate(
            lambda: pgbench(primary, 64, session.seconds).rate, lambda: clicks.run(64).rate,
            session.rounds, session.say)
        rows.append(paired(
            "h", f"one-click POST, 64 connections, {beside}", measured, "k/s", scale=1e-3,
            tolerance=DISK_BOUND))
        clicks.run(1)
        measured = alternate(
            lambda: pgbench(primary, 1, session.seconds).mean, lambda: clicks.run(1).mean,
            session.rounds, session.say)
        rows.append(paired(
            "h", f"one-click POST, 1 connection, mean latency, {beside}", measured, "ms",
            tolerance=DISK_BOUND))
    return [*rows, own_disks_row(session)]
