"""Row idle: what nodes without traffic cost."""

import time

import people
from cluster import anonymous_bytes
from processes import processor_seconds, settle
from session import Row, Session

SECONDS = 60
"""The default `repair_interval`, so that the time includes one scheduled repair."""


def idle_rows(session: Session) -> list[Row]:
    """idle: CPU time and memory of a voter and a cache node, empty and with records."""
    rows = []
    with session.nodes(3, caches=1) as nodes:
        for count in (0, session.marks):
            if count:
                people.load(nodes[0], session.csv(count), people.suppressed(count))
            for voter in nodes[:3]:
                settle(voter, 1_200)
            measured = {"voter": nodes[1], "cache node": nodes[3]}
            before = {role: processor_seconds(node.pid) for role, node in measured.items()}
            time.sleep(SECONDS)
            for role, node in measured.items():
                percent = 100 * (processor_seconds(node.pid) - before[role]) / SECONDS
                rows.append(Row(
                    "idle", f"{role} without traffic, {count:,} records",
                    f"{percent:.1f}% of a core, {anonymous_bytes(node.pid) / 1e6:,.0f} MB",
                    samples=[percent], unit="%"))
    return rows
