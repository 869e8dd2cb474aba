"""Rows thin-line and idle-fleet: what many cache nodes cost a site's line and the voters."""

import concurrent.futures
import contextlib
import os
import time

from api import Api
from cluster import Node, address, eventually, outlast
from deployed import deploy, fn
from fn import function
from joining import joiner
from lookups import WITH, rule
from processes import Failed, processor_seconds
from rounds import repeated
from session import Row, Session, middle
from site_line import SiteLine

FLAGS = ("--worker-threads", "1", "--busy-wait-us", "0")
CACHES = int(os.environ.get("QUELL_BENCH_CACHES", "0"))
"""Replaces the number of cache nodes of both rows. The line has 1 Mbit/s for each."""
KEYS = 500_000
CHECKS_PER_SECOND = 10
IDLE_SECONDS = 10


def start_caches(voter: Node, peers: list[str], count: int) -> list[Node]:
    """Cache nodes with one configuration that run the active rule; they stop with the cluster."""
    caches = [joiner(voter.cluster, f"c{number}", "edge", *peers,
                     flags=(("--storage-mode", "cache"),)) for number in range(count)]
    for node in caches:
        eventually(lambda node=node: len(node.status()["peers"]) == 2, "two upstream nodes")
    outlast(5)  # for the last node to finish choosing its upstream nodes
    return caches


def thin_line_rows(session: Session) -> list[Row]:
    """thin-line: checks at cache nodes behind one slow line, while a 5 MB rule reaches them."""
    count = CACHES or 20
    large = rule(session.dir / "thin-large", WITH, KEYS)
    fn(session, "build", str(large))
    with session.nodes(3, *FLAGS) as voters, \
            contextlib.closing(SiteLine(voters, 80, count)) as line, \
            concurrent.futures.ThreadPoolExecutor(32) as pool:
        deploy(session, voters[0], rule(session.dir / "thin-small", WITH, 10))
        old = function(voters[0], "check")["digest"]
        caches = start_caches(voters[0], line.addresses, count)
        began, checks, waiting = time.monotonic(), [], list(caches)
        deployed = pool.submit(deploy, session, voters[0], large / ".build" / "check.qfn")
        while waiting and len(checks) < 300 * CHECKS_PER_SECOND:
            checks.append(pool.submit(Api(caches[len(checks) % count]).decision, address()))
            while waiting and function(waiting[-1], "check")["digest"] != old:
                waiting.pop()
            outlast(len(checks) / CHECKS_PER_SECOND, began)
        seconds = time.monotonic() - began
        deployed.result()
        if waiting:
            raise Failed(f"{waiting[-1].name} does not run the new version")
        failed = sum(check.result() != "allow" for check in checks)
    site, figure = f"{count} cache nodes on {count} Mbit/s and 80 ms", f"{failed} of {len(checks)}"
    session.say(f"{figure} checks failed; {sum(line.carried('down')) / 1e6:.0f} MB on the line")
    return [
        Row("thin-line", f"checks that fail during a 5 MB deploy to {site}", figure,
            goal="<= 2%", is_met=failed <= 0.02 * len(checks)),
        Row("thin-line", f"time until all {site} run it", f"{seconds:.0f} s", goal="<= 60 s",
            is_met=seconds <= 60, samples=[seconds], unit="s")]


def idle_fleet_rows(session: Session) -> list[Row]:
    """idle-fleet: CPU time of three voters whose cache nodes run a rule and get no traffic."""
    count = CACHES or 50
    with session.nodes(3, *FLAGS) as voters:
        deploy(session, voters[0], rule(session.dir / "idle-rule", WITH, 10))
        start_caches(voters[0], [voter.entry["peer"] for voter in voters], count)

        def percent() -> float:
            before = sum(processor_seconds(voter.pid) for voter in voters)
            outlast(IDLE_SECONDS)
            used = sum(processor_seconds(voter.pid) for voter in voters) - before
            return 100 * used / IDLE_SECONDS
        # With --beside, the other build starts its nodes only after this build's first round.
        samples = repeated(percent, session.rounds + 1)[1:]
    return [Row("idle-fleet", f"three idle voters together, with {count} cache nodes",
                f"{middle(samples):.1f}% of a core", samples=samples, unit="%",
                least_speed=1 / 1.25)]
