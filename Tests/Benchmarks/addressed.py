"""Row addresses: what storing addresses costs per record, per check and per click."""

import aged
import cluster
import people
from processes import Failed, settle
from rounds import alternate
from session import Row, Session, paired
from subscribed import click_rate, http_rate, resp_rate


def address_rows(session: Session) -> list[Row]:
    """addresses: a tenant that stores addresses, beside one that does not."""
    with session.node("--worker-threads", "1") as plain, \
            session.node("--worker-threads", "1") as storing:
        done = cluster.quell("addresses", "on", "--cluster", storing.cluster.file)
        if done.returncode:
            raise Failed(done.stderr)
        sizes = []
        for node in (plain, storing):
            people.load(node, session.csv(session.marks), people.suppressed(session.marks))
            settle(node, 1_200)
            sizes.append(sum(aged.table_bytes(node).values()) / session.marks)
        rows = [Row("addresses", "disk per imported record, with addresses | without",
                    f"{sizes[1]:.0f} B", f"{sizes[0]:.0f} B", f"{sizes[1] / sizes[0]:.2f}")]
        for name, rate in (("RESP SISMEMBER", resp_rate), ("HTTP GET check", http_rate),
                           ("one-click POST, 64 connections", click_rate)):
            sides = rate(session, plain, None), rate(session, storing, None)
            for warm_up in sides:
                warm_up()
            measured = alternate(*sides, session.rounds, session.say)
            rows.append(paired("addresses", f"{name}, with addresses | without", measured, "k/s",
                               "", lambda ratio: None, scale=1e-3))
    return rows
