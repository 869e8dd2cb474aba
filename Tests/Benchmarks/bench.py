#!/usr/bin/python3
"""`make bench`: each row of DESIGN section 13 that is built, beside its reference.

README.md in this folder says what each row measures and how to read the table. Exit status: 0 when
every row was measured, whether or not it met its goal; 1 when one could not be; 64 for a wrong
call; 130 when it was ended early.
"""

import argparse
import dataclasses
import functools
import json
import os
import platform
import signal
import subprocess
import sys
import time
import traceback
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE), str(HERE.parent / "Support"), str(HERE.parent / "Live")]

ROWS = ("a", "b", "f", "e", "c", "d", "g", "h", "i", "k", "n", "s", "u", "w", "x", "y", "js",
        "rules", "tls", "arrow", "scan", "addresses", "rule-batch", "tables",
        "paced", "topics", "admin", "cache-miss", "cache-start", "newsletter")
"""In this order: the first four share one full node, `e` restarts it, the others make their own."""

BY_NAME = ("valkey", "sending-day", "prepare", "opt-out", "fairness", "mailers", "spark", "join",
           "tenants", "years", "seal", "etcd", "busy-wait", "uncached", "beyond-memory", "platform",
           "rotations", "idle", "idle-fleet", "thin-line", "catch-up", "join-clicks",
           "slow-lines", "compare", "runtimes", "clients", "exports", "t", "z")
"""Only when asked for: they take minutes, or need Valkey, mailers, Spark, perf or much disk."""

BESIDE = ("a", "b", "f", "e", "c", "d", "g", "h", "i", "k", "n", "u", "w", "x", "y", "js", "scan",
          "paced")
"""The default with `--beside`. It includes each of ROWS that the previous release judges."""

LETTERS = {
    "resp": "a", "http": "b", "click": "c", "import": "d", "start": "e", "memory": "f",
    "latency": "g", "quorum": "h", "gossip": "i", "caps": "k", "cache": "n", "features": "s",
    "sketch": "u", "calls": "w", "wasm": "x", "versions": "y", "click-steps": "t", "large": "z"}
"""The rows that also have a letter, which `--rows` accepts and the JSON output uses."""

HOURS_LIMIT = 2
"""The whole run; the full size takes about half of it."""


def sizes(text: str) -> list[int]:
    """Counts that are separated by commas."""
    counts = [int(part) for part in text.split(",")]
    if min(counts) < 1:
        raise ValueError(text)
    return counts


def arguments():
    """The call."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rows", help="resp,http,... (default: all)")
    parser.add_argument("--rounds", type=int, default=7, help="alternating rounds (default: 7)")
    parser.add_argument("--seconds", type=int, default=2, help="of a round (default: 2)")
    parser.add_argument("--marks", type=int, default=1_000_000, help="of rows a, b, e, f")
    parser.add_argument(
        "--import-marks", type=int, default=1_000_000, help="of rows d, g (default: 1 M)")
    parser.add_argument("--many", type=int, default=100_000_000, help="marks of row z")
    parser.add_argument("--join-records", type=sizes, default="1000000,10000000", metavar="N,N")
    parser.add_argument("--clicks", type=sizes, default="1000000", metavar="N,N")
    parser.add_argument("--tenants", type=sizes, default="1000,10000", metavar="N,N")
    parser.add_argument("--people", type=int, default=100_000, help="rows of a nightly import")
    parser.add_argument("--nights", type=int, default=30, help="imports of row years")
    parser.add_argument("--runs", type=int, default=3_650, help="node runs of row years")
    parser.add_argument("--seal-records", type=sizes, default="1000000,10000000", metavar="N,N")
    parser.add_argument(
        "--uncached-records", type=int, default=2_000_000, help="of rows uncached, beyond-memory")
    parser.add_argument("--json", type=Path, help="write all figures here")
    parser.add_argument("--binary", type=Path, help="default: .build/release/quell")
    parser.add_argument(
        "--beside", type=Path, metavar="BINARY", help="compare with this build, in turns")
    parser.add_argument("--base-port", type=int, default=23_000, help="first port to try")
    parser.add_argument("--dir", type=Path, help="parent of the temporary folder; a real disk")
    called = parser.parse_args()
    called.rows = called.rows.split(",") if called.rows else BESIDE if called.beside else ROWS
    called.rows = [LETTERS.get(name, name) for name in called.rows]
    if called.beside and not os.access(called.beside, os.X_OK):
        parser.exit(64, f"bench: {called.beside} is not a program\n")
    unknown = [key for key in called.rows if key not in ROWS + BY_NAME]
    if unknown or min(called.rounds, called.seconds, called.marks, called.import_marks) < 1:
        parser.exit(64, f"bench: no such row {unknown} or a count below 1\n")
    return called


def machine():
    """What the figures were taken on."""
    model = next((
        line.partition(":")[2].strip()
        for line in Path("/proc/cpuinfo").read_text(encoding="utf-8").splitlines()
        if line.startswith("model name")), platform.machine())
    return {
        "processor": model, "cores": os.cpu_count(), "kernel": platform.release(),
        "load": os.getloadavg()[0]}


def table(rows):
    """The rows as text, columns as wide as they must be."""
    if not rows:
        return "no row was measured"
    cells = [("row", "ours", "reference", "ratio (min..max)", "goal", "")]
    cells += [(row.ours, row.reference, row.ratio, row.goal, row.verdict) for row in rows]
    widths = [max((len(line[i]) for line in cells[1:]), default=0) for i in range(5)]
    widths = [max(width, len(cells[0][i + 1])) for i, width in enumerate(widths)]
    lines = ["    " + "  ".join(word.ljust(width) for word, width in zip(cells[0][1:], widths))]
    names = {letter: name for name, letter in LETTERS.items()}
    for row, line in zip(rows, cells[1:]):
        lines.append(f"{names.get(row.key, row.key)}   {row.name}")
        lines.append(
            "    " + "  ".join(word.ljust(width) for word, width in zip(line, widths)).rstrip())
    return "\n".join(lines)


def measure(session, keys, counts, begin=lambda position: None):
    """Runs the rows in the order of ROWS; returns what was measured and what was not."""
    from addressed import address_rows
    from ageing import seal_rows, years_rows
    from audiences import arrow_rows, spark_rows
    from busy_waiting import busy_wait_rows
    from cached import cache_rows
    from calling import call_rows
    from catching_up import catch_up_rows, clicked_join_rows
    from client_costs import client_rows
    from clustered import majority_rows
    from comparing import compare_rows
    from customers import platform_rows
    from deployed import deployed_rows, version_rows
    from edge_fleet import idle_fleet_rows, thin_line_rows
    from etcd_writes import etcd_rows
    from exporting import export_rows
    from fairness import fairness_rows
    from growing import join_rows, tenant_rows
    from handovers import handover_rows
    from idling import idle_rows
    from lookups import table_rows
    from multitude import multitude_rows
    from newsletter import mailer_rows, newsletter_rows
    from opting_out import opt_out_rows
    from overheads import admin_rows, cache_start_rows, miss_rows, paced_rows, topic_rows
    from owned_rules import rule_rows
    from preparing import prepare_rows
    from reading import http_rows, resp_rows, valkey_rows
    from rotating import rotation_rows
    from runtimes import runtime_rows
    from scanning import scan_rows
    from scripted import batch_rows, script_rows
    from secured import tls_rows
    from sending_day import sending_day_rows
    from slow_lines import slow_line_rows
    from spreading import visible_rows
    from standing import counting_rows, latency_rows, memory_rows, start_rows, upkeep_rows
    from subscribed import subscription_rows
    from uncached import beyond_memory_rows, uncached_rows
    from writing import click_rows, import_rows
    work = {"a": resp_rows, "b": http_rows, "c": click_rows, "d": import_rows,
            "e": start_rows, "f": memory_rows, "g": latency_rows,
            "h": majority_rows, "i": visible_rows, "k": counting_rows, "n": cache_rows,
            "u": upkeep_rows, "w": call_rows, "x": deployed_rows, "y": version_rows,
            "s": subscription_rows, "scan": scan_rows, "addresses": address_rows,
            "valkey": valkey_rows, "sending-day": sending_day_rows, "rule-batch": batch_rows,
            "prepare": prepare_rows, "opt-out": opt_out_rows, "fairness": fairness_rows,
            "newsletter": newsletter_rows, "mailers": mailer_rows, "compare": compare_rows,
            "arrow": arrow_rows, "spark": spark_rows, "tables": table_rows,
            "paced": paced_rows, "topics": topic_rows, "admin": admin_rows,
            "cache-miss": miss_rows, "cache-start": cache_start_rows,
            "join": join_rows, "tenants": tenant_rows, "platform": platform_rows,
            "years": years_rows, "seal": seal_rows, "rules": rule_rows, "rotations": rotation_rows,
            "catch-up": catch_up_rows, "join-clicks": clicked_join_rows,
            "etcd": etcd_rows, "busy-wait": busy_wait_rows, "idle": idle_rows,
            "idle-fleet": idle_fleet_rows, "thin-line": thin_line_rows,
            "slow-lines": slow_line_rows, "runtimes": runtime_rows, "exports": export_rows,
            "clients": client_rows, "uncached": uncached_rows, "beyond-memory": beyond_memory_rows,
            "js": script_rows, "tls": tls_rows, "t": handover_rows, "z": multitude_rows}
    rows, failures = [], []
    for position, key in enumerate(key for key in ROWS + BY_NAME if key in keys):
        begin(position)
        print(f"{key}: {work[key].__doc__.partition(':')[2].strip()}", flush=True)
        begun = time.monotonic()
        try:
            rows += work[key](session, counts[key]) if key in counts else work[key](session)
        except Exception as error:
            traceback.print_exc()
            failures.append(f"{key}: {error}")
        session.say(f"{time.monotonic() - begun:.0f} s")
    return rows, failures


def stop(number, _frame):
    """SIGTERM, SIGHUP and the time limit end the run as Ctrl-C does."""
    raise KeyboardInterrupt(signal.Signals(number).name)


def measure_all(called, ports_offset=0, begin=lambda position: None):
    """Measures the binary that the environment names, and stops whatever that has started."""
    from session import Session
    session = Session(
        called.marks, called.import_marks, called.rounds, called.seconds,
        called.base_port + ports_offset, called.dir)
    try:
        counts = {"z": called.many, "join": called.join_records, "tenants": called.tenants}
        counts |= {"years": (called.people, called.nights, called.runs),
                   "seal": called.seal_records, "exports": called.join_records}
        counts |= dict.fromkeys(("uncached", "beyond-memory"), called.uncached_records)
        counts |= dict.fromkeys(("catch-up", "join-clicks"), called.clicks)
        return measure(session, called.rows, counts, begin)
    finally:
        signal.alarm(0)
        session.close()


def compare_builds(called):
    """Runs the rows with both builds; returns the comparisons and what is missing."""
    import beside
    own = called.binary or HERE.parents[1] / ".build" / "release" / "quell"
    (ours, our_failures), (theirs, their_failures) = beside.run_both(
        (own, called.beside), functools.partial(measure_all, called))
    compared, unpaired = beside.compare(ours, theirs)
    return compared, our_failures + [f"beside, {one}" for one in their_failures] + unpaired


def main():
    """One run."""
    called = arguments()
    if called.binary:
        os.environ["QUELL_TEST_BINARY"] = str(called.binary.resolve())
    # The harness fixes its program when it is imported, so only a build's own process imports it.
    from rounds import ROUNDS_LEAST
    own = os.environ.get("QUELL_TEST_BINARY", HERE.parents[1] / ".build" / "release" / "quell")
    for program in filter(None, (own, called.beside)):
        if "quick build" in subprocess.check_output([Path(program).resolve(), "--version"],
                                                    text=True):
            sys.exit(f"bench: {program} is a quick build; measure the program of `make build`")
    for number in (signal.SIGTERM, signal.SIGHUP, signal.SIGALRM):
        signal.signal(number, stop)
    signal.alarm(HOURS_LIMIT * 3_600)
    before = machine()
    try:
        rows, failures = compare_builds(called) if called.beside else measure_all(called)
    except KeyboardInterrupt as ended:
        print(f"\nbench: ended early {ended}; stopped what was started", flush=True)
        return 130
    after = os.getloadavg()[0]
    print(f"\n{before['processor']}, {before['cores']} cores, Linux {before['kernel']}; "
          f"load {before['load']:.1f} before, {after:.1f} after")
    if called.rounds < ROUNDS_LEAST:
        print(f"fewer than {ROUNDS_LEAST} rounds: not a figure to quote")
    if called.beside:
        print(f"this build, {called.beside}, speed of this build (min..max)", *rows, sep="\n")
        print(f"slower beyond its spread: {sum(row.verdict == 'SLOWER' for row in rows)}")
    else:
        print(table(rows))
    results = [row.judgement if called.beside else row.verdict for row in rows]
    print("goals:", ", ".join(f"{sum(result.startswith(word) for result in results)} {word}"
                              for word in ("pass", "MISS", "not judged")))
    for failure in failures:
        print(f"NOT MEASURED  {failure}")
    if called.json:
        called.json.write_text(json.dumps({
            "machine": {**before, "load_after": after}, "marks": called.marks,
            "import_marks": called.import_marks, "rounds": called.rounds,
            "seconds": called.seconds, "failures": failures,
            "rows": [{**dataclasses.asdict(row), "result": result}
                     for row, result in zip(rows, results, strict=True)]}, indent=1) + "\n")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
