"""Row busy-wait: the latency and CPU time of a click with busy waiting, beside the same without.

Paced clicks are too far apart for the waits between writes, so they show the wait for a commit or
an acknowledgment alone. Clicks that follow each other back to back add the other waits.
"""

from collections.abc import Callable

import rounds
from cluster import Node
from overheads import paced_clicks
from processes import processor_seconds
from rounds import Paired, alternate
from session import Row, Session, middle, paired
from writing import Clicks

PACE = 500
"""Clicks per second."""

Round = Callable[[], tuple[float, float]]
"""Returns the CPU time of all nodes for each click, and the mean latency, in ms."""


def paced(session: Session, nodes: list[Node]) -> Round:
    """Evenly spaced clicks."""
    return lambda: paced_clicks(session, nodes, PACE)


def back_to_back(session: Session, nodes: list[Node]) -> Round:
    """One client that clicks again as soon as it has a response."""
    clicks = Clicks(session, nodes[0], nodes[1:])

    def run() -> tuple[float, float]:
        before = sum(processor_seconds(node.pid) for node in nodes)
        result = clicks.run(1)
        used = sum(processor_seconds(node.pid) for node in nodes) - before
        return 1e3 * used / result.requests, result.mean
    return run


def compared(session: Session, name: str, asleep: Round, awake: Round) -> list[Row]:
    """Busy waiting meets its goal if it shortens the click in every round."""
    costs = Paired([], [])

    def latency(run: Round, into: list[float]) -> float:
        cost, mean = run()
        into.append(cost)
        return mean
    measured = alternate(lambda: latency(asleep, costs.reference),
                         lambda: latency(awake, costs.ours), session.rounds, session.say)
    saved = middle([1e3 * (without - with_it) for without, with_it
                    in zip(measured.reference, measured.ours, strict=True)])
    rows = [paired("busy-wait", f"{name}, mean latency | busy_wait_us 0; {saved:.0f} us saved",
                   measured, "ms", "< 1 in each round", lambda _: measured.spread[1] < 1)]
    if rounds.is_beside:
        return rows
    return rows + [paired("busy-wait", f"{name}, CPU time per click | busy_wait_us 0", costs, "ms",
                          "-", lambda _: None)]


def busy_wait_rows(session: Session) -> list[Row]:
    """busy-wait: clicks with busy waiting beside clicks without, on one voter and on three."""
    rows = []
    for voters in (1, 3):
        with session.nodes(voters, "--worker-threads", "1", "--busy-wait-us", "0") as asleep, \
                session.nodes(voters, "--worker-threads", "1", "--busy-wait-us", "1000") as awake:
            for name, clicks in ((f"{PACE} clicks per second", paced),
                                 ("clicks back to back", back_to_back)):
                rows += compared(session, f"{name}, voters: {voters}", clicks(session, asleep),
                                 clicks(session, awake))
    return rows
