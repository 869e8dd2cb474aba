"""Prints where a run of Scripts/test.sh spent its time.

    Scripts/timings.py RESULTS [TABLE]

The folder RESULTS holds each runner's JUnit XML, and the file `phases`. That file has one line for
the start of each phase: its name, the seconds so far and the first line of /proc/stat.
The file TABLE receives the seconds of every test file, longest first.
"""

import os
import sys
import xml.etree.ElementTree as ElementTree
from collections import defaultdict
from collections.abc import Iterable, Iterator
from pathlib import Path

SLOWEST_FILES = 20


def usage(name: str, first: list[str], last: list[str]) -> tuple[str, float]:
    """The name with the CPU time between two lines of `phases`, and the seconds between them.

    It counts the whole machine, because detached nodes are not children of the test run.
    """
    ticks = [int(new) - int(old) for old, new in zip(first[2].split()[1:9], last[2].split()[1:9])]
    # The other columns count idle time, waits for a disk, and time that the hypervisor withheld.
    used = sum(ticks[:3] + ticks[5:7])
    minutes, share = used / os.sysconf("SC_CLK_TCK") / 60, used / max(sum(ticks), 1)
    return f"{name} ({minutes:.1f} CPU minutes, {share:.0%} busy)", int(last[1]) - int(first[1])


def phases(path: Path) -> Iterator[tuple[str, float]]:
    """The usage of each phase, then of the whole run."""
    rows = [line.split("\t") for line in path.read_text().splitlines()]
    for first, last in zip(rows, rows[1:]):
        yield usage(first[0], first, last)
    yield usage("total", rows[0], rows[-1])


def show(title: str, rows: Iterable[tuple[str, float]]) -> None:
    """Prints a list of names with their minutes and seconds."""
    print(title)
    for name, seconds in rows:
        minutes, rest = divmod(round(seconds), 60)
        print(f"{minutes:5}:{rest:02}  {name}")


def main(results: Path, table: Path | None = None) -> None:
    """Prints the runners, the slowest files and the phases."""
    runners: dict[str, float] = defaultdict(float)
    files: dict[str, float] = defaultdict(float)
    for path in sorted(results.glob("*.xml")):
        try:
            suites = ElementTree.parse(path).iter("testsuite")
        except ElementTree.ParseError:
            continue  # Scripts/tally.py reports this runner as failed.
        for suite in suites:
            runners[path.stem] += float(suite.get("time", 0))
            # Swift's tests all start at once, so their times include the wait for a thread.
            if suite.get("name") == "pytest":
                for case in suite.iter("testcase"):
                    files[f"{case.get('classname')} ({path.stem})"] += float(case.get("time", 0))
    show("Runners", runners.items())
    longest = sorted(files.items(), key=lambda row: -row[1])
    show("Slowest files", longest[:SLOWEST_FILES])
    if table:
        table.parent.mkdir(parents=True, exist_ok=True)
        table.write_text("".join(f"{seconds:.1f}\t{name}\n" for name, seconds in longest))
    show("Phases", phases(results / "phases"))


if __name__ == "__main__":
    main(*map(Path, sys.argv[1:]))
