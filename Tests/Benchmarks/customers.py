"""Row platform: costs that should not grow with the number of branded tenants."""

import contextlib
import os
import shutil
import statistics
from pathlib import Path

import cluster
from api import Api
from backups import ROOT_KEY
from cluster import Node
from growing import PATIENCE_SECONDS, Figures, probed
from increments import backed_up
from processes import Failed, blocks_bytes, processor_seconds, run, settle
from rekeying import verb
from session import Row, Session
from tenancy import Admin

COUNTS = [int(count) for count in os.environ.get("QUELL_BENCH_TENANTS", "500,5000").split(",")]
GROWTH_GOAL = 1.5
TIMED_SIGN_UPS = 100
ROUNDS = 3
"""The median leaves out a round that the periodic repair falls into."""
REVIEW_SECONDS = 10
"""After a retirement, a node reviews the settings of about 700 tenants per second."""

COSTS = (("sign-up", "CPU time per sign-up on all nodes", 1e3, "ms"),
         ("increment", "increment after one opt-out", 1e-3, "kB"),
         ("stall", "longest CPU stall of a loop while an admin key is retired", 1e3, "ms"))
"""Each figure's key, title, scale and unit."""


def sign_up_seconds(nodes: list[Node], numbers: range) -> float:
    """Adds these tenants, and returns the CPU time of all nodes for each."""
    before = sum(processor_seconds(node.pid) for node in nodes)
    with contextlib.closing(Admin(nodes[0])) as admin:
        for number in numbers:
            admin.sign_up(f"customer-{number}")
    settle(nodes[0])
    return float(sum(processor_seconds(node.pid) for node in nodes) - before) / max(len(numbers), 1)


def backup_bytes(node: Node) -> Figures:
    """The sizes of a full backup, and of an increment that adds one opt-out to it."""
    folder = node.cluster.dir / "backups"
    folder.mkdir()
    run([cluster.BINARY, "backup", "--to", folder, "--cluster", node.cluster.file],
        PATIENCE_SECONDS)
    full = sum(file.stat().st_size for file in folder.iterdir())
    Api(node).suppress(cluster.address())
    file, _, records = backed_up(node.cluster, "--to", folder, "--increment")
    if records != "1 marks changed":
        raise Failed(f"the increment has {records}")
    return {"backup": full, "increment": file.stat().st_size}


def start_seconds(cache: Node) -> float:
    """The CPU time of an empty cache node until it is ready."""
    cache.stop()
    shutil.rmtree(cache.data, ignore_errors=True)
    cache.run()
    # Unlike `processor_seconds`, this includes the thread that verified the settings and exited.
    fields = Path(f"/proc/{cache.pid}/stat").read_text(encoding="utf-8").rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def retirement_stall(nodes: list[Node]) -> float:
    """The most CPU time that a loop uses before it responds, while the first key is retired."""
    made = nodes[0].cluster
    old = {"Authorization": f"Bearer {made.admin_key}"}
    made.admin_key = verb(nodes[0], "admin-key", "add", "next", *ROOT_KEY)

    def status(listener: str) -> int:
        return int(cluster.call(listener, "GET", "/v1/status", None, old).status)
    with probed(*nodes, in_cpu_time=True) as responses:
        run([cluster.BINARY, "admin-key", "rm", "first", "--yes", "--recovery-key",
             made.dir / ROOT_KEY[1]], PATIENCE_SECONDS,
            env={"QUELL_ADMIN_URL": f"http://{nodes[0].admin}", "QUELL_ADMIN_KEY": made.admin_key})
        for node in nodes:
            cluster.eventually(lambda at=node.admin: status(at) == 401, "the retirement")
        cluster.outlast(REVIEW_SECONDS)
    return max(responses)


def measure(session: Session, count: int) -> Figures:
    """Measures three voters and a cache node with so many tenants."""
    with session.nodes(3, "--worker-threads", "1", "--busy-wait-us", "0", caches=1) as nodes:
        empty = cluster.anonymous_bytes(nodes[0].pid)
        untimed = max(count - ROUNDS * TIMED_SIGN_UPS, 0)
        sign_up_seconds(nodes, range(untimed))
        rounds = [sign_up_seconds(nodes, range(first, min(first + TIMED_SIGN_UPS, count)))
                  for first in range(untimed, count, TIMED_SIGN_UPS)]
        return {"sign-up": statistics.median(rounds),
                "memory": cluster.anonymous_bytes(nodes[0].pid) - empty,
                "disk": blocks_bytes(nodes[0].data / "state.mdb"), **backup_bytes(nodes[0]),
                "start": start_seconds(nodes[-1]), "stall": retirement_stall(nodes)}


def platform_rows(session: Session) -> list[Row]:
    """platform: sign-ups, an increment, an admin key's retirement and a cache node's start."""
    sizes = {count: measure(session, count) for count in COUNTS}
    small, large = sizes[min(sizes)], sizes[max(sizes)]
    rows = [
        Row("platform", f"{title}, with {min(sizes):,} and {max(sizes):,} tenants",
            f"{small[key] * scale:,.1f} {unit}, {large[key] * scale:,.1f} {unit}",
            ratio=f"{large[key] / small[key]:.2f}", goal=f"<= {GROWTH_GOAL}",
            is_met=large[key] <= GROWTH_GOAL * small[key])
        for key, title, scale, unit in COSTS]
    rows += [
        Row("platform", f"{title} per tenant, with {max(sizes):,} tenants",
            f"{large[key] / max(sizes) / 1e3:.1f} kB")
        for key, title in (("memory", "a voter's memory"), ("disk", "a voter's disk space"),
                           ("backup", "size of a full backup"))]
    return rows + [
        Row("platform", f"CPU time of a cache node's start with {count:,} tenants",
            f"{found['start']:.2f} s", figures=found, samples=[found["start"]], unit="s")
        for count, found in sizes.items()]
