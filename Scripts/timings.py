"""Prints where a run of Scripts/test.sh spent its time.

    Scripts/timings.py RESULTS

The folder RESULTS holds each runner's JUnit XML, and the file `phases`. That file has one line for
the start of each phase: its name, the seconds so far and the first line of /proc/stat.
"""

import sys
import xml.etree.ElementTree as ElementTree
from collections import defaultdict
from collections.abc import Iterable, Iterator
from pathlib import Path

SLOWEST_FILES = 20


def phases(path: Path) -> Iterator[tuple[str, float]]:
    """Each phase with the share of the machine's CPU time that was used, and its seconds."""
    rows = [line.split("\t") for line in path.read_text().splitlines()]
    for (name, start, before), (_, end, after) in zip(rows, rows[1:]):
        ticks = [int(new) - int(old) for old, new in zip(before.split()[1:], after.split()[1:])]
        idle, waiting_for_disk = ticks[3:5]
        busy = 1 - (idle + waiting_for_disk) / max(sum(ticks), 1)
        yield f"{name} (CPU {busy:.0%} busy)", int(end) - int(start)


def show(title: str, rows: Iterable[tuple[str, float]]) -> None:
    """Prints a list of names with their minutes and seconds."""
    print(title)
    for name, seconds in rows:
        minutes, rest = divmod(round(seconds), 60)
        print(f"{minutes:5}:{rest:02}  {name}")


def main(results: Path) -> None:
    """Prints the phases, the runners and the slowest files."""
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
    show("Phases", phases(results / "phases"))
    show("Runners", runners.items())
    show("Slowest files", sorted(files.items(), key=lambda row: -row[1])[:SLOWEST_FILES])


if __name__ == "__main__":
    main(Path(sys.argv[1]))
