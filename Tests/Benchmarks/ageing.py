"""Rows years and seal: what nightly imports and daily restarts add, and the memory of a seal."""

import json
import os
import subprocess
import time
from pathlib import Path

import cluster
from aged import add_runs, table, table_bytes
from api import Api
from cluster import Node
from joining import joiner
from processes import Failed, run, settle
from session import Row, Session, middle

GROWTH_GOAL = 0.10
SEAL_GOAL_BYTES = 256_000_000
PATIENCE_SECONDS = 1_800
OPT_OUTS = 300


def load(session: Session, node: Node, count: int) -> float:
    """Imports so many people with `quell import`, until the state has them; returns the seconds."""
    begun = time.monotonic()
    run([cluster.BINARY, "import", session.csv(count), "--cluster", node.cluster.file, "--stream",
         "marketing", "--topic", "news"], PATIENCE_SECONDS, env={"TMPDIR": str(session.dir)})
    seconds = time.monotonic() - begun
    settle(node)
    return seconds


def nightly_row(session: Session, count: int, nights: int) -> Row:
    """The same list every night, with a restart before each but the first."""
    with session.node("--worker-threads", "1") as node:
        seconds = [load(session, node, count)]
        first = sum(table_bytes(node).values()) / count
        for _ in range(nights - 1):
            node.stop()
            node.run()
            seconds.append(load(session, node, count))
        last = sum(table_bytes(node).values()) / count
        if node.status()["marks"]["count"] != count:
            raise Failed(f"{node.status()['marks']} after importing {count:,} people")
    return Row(
        "years", f"bytes per person in all tables after {nights} nightly imports of {count:,} rows "
        f"with restarts, {middle(seconds):.2f} s each | after the first, {seconds[0]:.2f} s",
        f"{last:.1f} B", f"{first:.1f} B", f"{last / first:.3f}", f"< {1 + GROWTH_GOAL}",
        last / first < 1 + GROWTH_GOAL, {"first": first, "last": last, "seconds": seconds})


def opt_out_millis(node: Node) -> float:
    """The median time of an opt-out of a new recipient."""
    api, seconds = Api(node), []
    for _ in range(OPT_OUTS):
        begun = time.monotonic()
        api.suppress(cluster.address())
        seconds.append(time.monotonic() - begun)
    return 1_000 * middle(seconds)


def runs_rows(session: Session, runs: int) -> list[Row]:
    """One recipient opts out in each of so many runs of three nodes, which a peer plays."""
    with session.node("--worker-threads", "1") as node:
        api, reader, target = Api(node), cluster.address(), ["--cluster", node.cluster.file]
        api.suppress(reader)
        (key,) = cluster.eventually(lambda: table(node, b"marks"), "the record in the state")
        young = opt_out_millis(node)
        add_runs(node, key, range(1, runs))
        cluster.eventually(lambda: len(table(node, b"held")) >= runs, "every run in the state")
        node.stop()
        node.run()
        folder = node.cluster.dir / "backups"
        folder.mkdir()
        run([cluster.BINARY, "backup", "--to", folder, *target], PATIENCE_SECONDS)
        old = opt_out_millis(node)
        said = run([cluster.BINARY, "backup", "--to", folder, "--increment", *target], 600)
        run([cluster.BINARY, "backup", "--check", folder], PATIENCE_SECONDS)
        begun = time.monotonic()
        other = joiner(node.cluster, "n2", "z2", node.entry["peer"])
        joined = time.monotonic() - begun
        works = {
            "decodes": len(api.ids(reader)) == runs,
            "joins": len(Api(other).ids(reader)) == runs
            and Api(other).decision(cluster.address()) == "allow",
            "backs up incrementally": f"{OPT_OUTS} marks changed" in said}
        held = sum(len(row) + len(value) - 4 for row, value in table(node, b"held").items())
        record = len(table(node, b"marks")[key])
    failed = [name for name, is_working in works.items() if not is_working]
    return [
        Row("years", f"after {runs:,} node runs that each wrote one record: " + ", ".join(works),
            "not: " + ", ".join(failed) if failed else f"yes; joined in {joined:.1f} s",
            goal="all", is_met=not failed, figures={**works, "join": joined}),
        Row("years", "then the held set in a peer message of 1,049 kB at most; that record",
            f"{held / 1e3:.0f} kB; {record / 1e3:.0f} kB",
            figures={"held": held, "record": record}),
        Row("years", "then an opt-out, one at a time | before those runs", f"{old:.2f} ms",
            f"{young:.2f} ms", f"{old / young:.2f}", figures={"old": old, "young": young})]


def years_rows(session: Session, sizes: tuple[int, int, int]) -> list[Row]:
    """years: nightly imports with restarts, and thousands of node runs."""
    count, nights, runs = sizes
    return [nightly_row(session, count, nights), *runs_rows(session, runs)]


def sealed(session: Session, node: Node, ledger: Path, *flags: str) -> dict[str, float]:
    """Runs `quell seal`; its counts, its seconds and its peak of resident memory."""
    begun = time.monotonic()
    command = [cluster.BINARY, "seal", ledger, "--json", "--cluster", node.cluster.file, *flags]
    env = {"TMPDIR": str(session.dir)}
    with subprocess.Popen(command, stdout=subprocess.PIPE, env=env) as child:
        output = child.stdout.read() if child.stdout else b""
        _, status, usage = os.wait4(child.pid, 0)
    if status:
        raise Failed(f"quell seal ended with status {status}: {output[:2_000]!r}")
    result = json.loads(output)
    return {"facts": result["facts"], "new": result["new"], "seconds": time.monotonic() - begun,
            "peak": usage.ru_maxrss * 1_024}


def seal_rows(session: Session, counts: list[int]) -> list[Row]:
    """seal: peak memory of the first `quell seal`, and of a comparison with that ledger."""
    rows = []
    for count in counts:
        with session.node("--worker-threads", "1") as node:
            session.say(f"{count:,} records, imported in {load(session, node, count):.0f} s")
            first = sealed(session, node, node.cluster.dir / "ledger")
            second = sealed(session, node, node.cluster.dir / "ledger", "--check")
            # The ledger's own entries in the audit log are new.
            if first["new"] < count or second["facts"] < count or second["new"] > 2:
                raise Failed(f"{first} and then {second} for {count:,} records")
        peak = max(first["peak"], second["peak"])
        rows.append(Row(
            "seal", f"peak memory of `quell seal` with {count:,} records: {first['seconds']:.0f} s "
            f"for the first, {second['seconds']:.0f} s to compare with it", f"{peak / 1e6:.0f} MB",
            goal=f"<= {SEAL_GOAL_BYTES / 1e6:.0f} MB", is_met=peak <= SEAL_GOAL_BYTES,
            figures={"first": first, "second": second}))
    return rows
