"""Rows join and tenants: how the cost of a new node grows with the records and with the tenants."""

import contextlib
import http.client
import shutil
import threading
import time
from collections.abc import Iterator
from pathlib import Path

import clicked
import cluster
import people
import rounds
from api import Api
from cluster import Node, anonymous_bytes
from joining import joiner
from processes import Failed, blocks_bytes, run, settle
from session import Row, Session, middle
from standing import first_verdict
from tenancy import Admin, add_tenants

GROWTH_GOAL = 1.2
"""A cost may grow this much faster than the size: 12-fold for ten times as much."""

STALL_GOAL_SECONDS = 0.25
KEY_GOAL_SECONDS = 0.05
PROBE_SECONDS = 0.02
PATIENCE_SECONDS = 1_800

Figures = dict[str, float]


@contextlib.contextmanager
def probed(*nodes: Node, in_cpu_time: bool = False) -> Iterator[list[float]]:
    """The response times of /livez on the main loop and the one worker thread of each node.

    `in_cpu_time` counts only that thread's CPU time, which a busy machine raises far less.
    """
    seconds: list[float] = []
    is_over = threading.Event()

    def probe(node: Node, listener: str) -> None:
        def now() -> float:
            if not in_cpu_time:
                return time.monotonic()
            return loop_seconds(node) if listener == node.admin else worker_seconds(node)
        host, port = cluster.split(listener)
        with contextlib.closing(cluster.Dialed(host, port, timeout=PATIENCE_SECONDS)) as link:
            while not is_over.wait(PROBE_SECONDS):
                begun = now()
                try:
                    cluster.exchange(link, "GET", "/livez")
                except (OSError, http.client.HTTPException):
                    link.close()  # The node does not listen yet.
                seconds.append(now() - begun)

    threads = [threading.Thread(target=probe, args=(node, listener), daemon=True)
               for node in nodes for listener in (node.admin, node.http)]
    for thread in threads:
        thread.start()
    try:
        yield seconds
    finally:
        is_over.set()
        for thread in threads:
            thread.join(timeout=cluster.DEADLINE)


def loop_seconds(node: Node) -> float:
    """CPU time of the main loop, which is the process's first thread."""
    return int(Path(f"/proc/{node.pid}/schedstat").read_text(encoding="ascii").split()[0]) / 1e9


def worker_seconds(node: Node) -> float:
    """CPU time of the first worker thread."""
    task = next(task for task in Path(f"/proc/{node.pid}/task").iterdir()
                if (task / "comm").read_text(encoding="ascii") == "serving-0\n")
    return int((task / "schedstat").read_text(encoding="ascii").split()[0]) / 1e9


def join(donor: Node, name: str = "n2") -> tuple[Node, Figures]:
    """Starts an empty node, and measures it until it is ready."""
    node = joiner(donor.cluster, name, "z2", donor.entry["peer"], run=False)
    memory = []

    def is_ready() -> bool:
        if not cluster.is_running(node.pid):
            raise Failed(f"the new node exited: {node.log_end()}")
        memory.append(anonymous_bytes(node.pid))
        return bool(node.is_ready())

    with probed(donor, node) as responses:
        begun = time.monotonic()
        node.run(wait=False)
        cluster.eventually(is_ready, "the new node is ready", PATIENCE_SECONDS, PROBE_SECONDS)
        seconds = time.monotonic() - begun
    return node, {"join": seconds, "stall": max(responses), "peak": max(memory)}


def restart(node: Node) -> Figures:
    """The time from the command to the first `allow`, and the memory then."""
    node.stop()
    seconds = first_verdict(node)
    node.wait_ready()
    return {"start": seconds, "memory": anonymous_bytes(node.pid)}


def fill(session: Session, node: Node, count: int, source: str, has_external_ids: bool) -> None:
    """Stores records from "an import" or from "clicks"."""
    numbers = people.suppressed(count)
    if source == "clicks":
        clicked.fill(node, numbers, has_external_ids)
    else:
        path, options = session.csv(count), []
        if has_external_ids:
            path, options = session.dir / "customers.csv", ["--ref-column", "customer"]
            with path.open("w", encoding="ascii") as file:
                file.write("address,customer\n")
                file.writelines(f"{people.address(number).decode()},{people.external_id(number)}\n"
                                for number in numbers)
        run([cluster.BINARY, "import", path, "--cluster", node.cluster.file, "--stream",
             "marketing", "--topic", "news", *options], PATIENCE_SECONDS,
            env={"TMPDIR": str(session.dir)})
    settle(node)
    found = Api(node).ok("GET", f"/v1/suppressions?address={people.address(0).decode()}")
    if has_external_ids and people.external_id(0) not in str(found):
        raise Failed(f"the node stored no external ID: {found}")


def measure_records(session: Session, count: int, source: str, has_external_ids: bool) -> Figures:
    """Gives one node so many records; the node is then joined, backed up and restarted."""
    with session.node("--worker-threads", "1") as donor:
        target = ["--cluster", donor.cluster.file]
        fill(session, donor, count, source, has_external_ids)
        node, figures = join(donor)
        figures["first disk"] = blocks_bytes(donor.data / "state.mdb")
        settle(node)
        if (marks := node.status()["marks"]) != donor.status()["marks"] or marks["count"] != count:
            raise Failed(f"the new node has {marks} of {count:,} records")
        with contextlib.closing(people.resp(node)) as connection:
            asked = [people.address(number) for number in (0, 1, 2 * count - 2, 2 * count - 1)]
            if people.members(connection, asked) != [b":1", b":0", b":1", b":0"]:
                raise Failed("the new node gives wrong verdicts")
        figures["disk"] = blocks_bytes(node.data / "state.mdb")
        node.stop()
        shutil.rmtree(node.data)

        folder = donor.cluster.dir / "backups"
        folder.mkdir()
        begun = time.monotonic()
        run([cluster.BINARY, "backup", "--to", folder, *target], PATIENCE_SECONDS)
        figures["backup"] = time.monotonic() - begun
        figures["file"] = sum(file.stat().st_size for file in folder.iterdir())
        return figures | restart(donor)


def measure_tenants(session: Session, count: int) -> Figures:
    """Gives one node so many more tenants, joins it, and adds API keys."""
    with session.node("--worker-threads", "1") as donor:
        begun = time.monotonic()
        keys = add_tenants(donor, count)
        created = time.monotonic() - begun
        settle(donor)
        node, figures = join(donor)
        for key in list(keys.values())[::max(1, count // 100)]:
            answer = cluster.call(node.http, "GET", "/v1/check?stream=*&address=a@example.com",
                                  headers={"Authorization": f"Bearer {key}"})
            if answer.status != 200:
                raise Failed(f"the new node lacks a tenant: {answer}")
        costs = []
        with contextlib.closing(Admin(donor)) as admin:
            for number in range(20):
                before = loop_seconds(donor)
                admin.add_key("t0", f"extra{number}")
                cluster.exchange(admin.connection, "GET", "/livez")  # The turn is over.
                costs.append(loop_seconds(donor) - before)
        node.stop()
        return figures | restart(donor) | {
            "created": created, "key": middle(costs), "slowest key": max(costs)}


def growth_row(key: str, name: str, sizes: dict[int, Figures], figure: str) -> list[Row]:
    """The figure at the largest size against that at the smallest."""
    small, large = min(sizes), max(sizes)
    if small == large:
        return []
    ratio, goal = sizes[large][figure] / sizes[small][figure], GROWTH_GOAL * large / small
    return [Row(key, f"growth of {name} from {small:,} to {large:,}", f"{ratio:.1f}-fold",
                goal=f"<= {goal:g}-fold", is_met=ratio <= goal)]


def join_rows(session: Session, counts: list[int]) -> list[Row]:
    """join: join, memory, disk, start and backup, with imports, external IDs and clicks."""
    cases = [(count, "an import", False) for count in counts]
    # The other kinds have only the smallest size, because each million clicks takes minutes.
    small = min(counts)
    cases += [(small, "an import", True), (small, "clicks", False), (small, "clicks", True)]
    sizes, rows = {}, []
    for count, source, has_external_ids in cases:
        kind = f"records from {source}" + (" with external IDs" if has_external_ids else "")
        session.say(f"{count:,} {kind}")
        found = measure_records(session, count, source, has_external_ids)
        rounds.end_turn()
        if source == "an import" and not has_external_ids:
            sizes[count] = found
        for figure, name, scale, unit in (
                ("join", "join at the default pull_rate", 1, "s"),
                ("peak", "most anonymous memory while joining", 1e-6, "MB"),
                ("memory", "anonymous memory after a start", 1e-6, "MB"),
                ("first disk", "state.mdb of the first node", 1e-6, "MB"),
                ("disk", "state.mdb of the new node", 1e-6, "MB"),
                ("start", "start to the first fresh verdict", 1, "s"),
                ("backup", "full backup with its verification", 1, "s"),
                ("file", "size of that backup", 1e-6, "MB")):
            value = found[figure] * scale
            rows.append(Row(
                "join", f"{count:,} {kind}: {name}",
                f"{value:,.2f} {unit}; {value * 1e6 / count:,.2f} per million",
                samples=[value], unit=unit))
        rows.append(Row(
            "join", f"{count:,} {kind}: longest stall of any loop of both nodes",
            f"{found['stall'] * 1e3:,.0f} ms", goal="< 250 ms",
            is_met=found["stall"] < STALL_GOAL_SECONDS, figures=found))
    return rows + growth_row("join", "the join time", sizes, "join")


def tenant_rows(session: Session, counts: list[int]) -> list[Row]:
    """tenants: a new node copies tenants that have one API key each, and one more key is added."""
    sizes, rows = {}, []
    for count in counts:
        session.say(f"{count:,} tenants")
        found = sizes[count] = measure_tenants(session, count)
        rows += [
            Row("tenants", f"{count:,} tenants: creating them; start to the first fresh verdict",
                f"{found['created']:.1f} s; {found['start']:.2f} s"),
            Row("tenants", f"{count:,} tenants: join; most anonymous memory; longest stall",
                f"{found['join']:.2f} s; {found['peak'] / 1e6:,.0f} MB; "
                f"{found['stall'] * 1e3:,.0f} ms"),
            Row("tenants", f"{count:,} tenants: main loop time to add a key, median and most",
                f"{found['key'] * 1e3:.1f} ms, {found['slowest key'] * 1e3:.1f} ms",
                goal="< 50 ms", is_met=found["slowest key"] < KEY_GOAL_SECONDS, figures=found)]
    return (rows + growth_row("tenants", "the join time", sizes, "join")
            + growth_row("tenants", "the memory", sizes, "peak"))
