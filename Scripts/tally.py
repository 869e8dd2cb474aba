"""Sums test runners into one line that cannot be green by accident.

Each argument is `name:exit status:file[,file...]`; the first file that exists is read as JUnit XML.
A runner whose file is missing or empty, or that failed without a failed test in its file (it
crashed), counts as one failure. Skipped tests are printed with their reason: a skip that nobody
reads is a test that nobody has. Failures come last, each with the first lines of its message: the
end of the output is what a long log keeps. With `--no-skips`, a skipped test fails the run.
"""

import argparse
import os
import sys
import xml.etree.ElementTree as ElementTree

MESSAGE_LINES, MESSAGE_COLUMNS = 4, 400


def message_of(failure):
    """The first lines of what a failed test said, indented."""
    lines = (failure.get("message") or failure.text or "").strip().splitlines()
    return "".join(f"\n    {line[:MESSAGE_COLUMNS]}" for line in lines[:MESSAGE_LINES])


def count(name, status, files):
    """Returns (passed, failed, skipped, notes) of one runner."""
    present = [file for file in files if os.path.exists(file)]
    try:
        cases = list(ElementTree.parse(present[0]).iter("testcase")) if present else []
    except ElementTree.ParseError:
        cases = []
    passed, failed, skipped, notes = 0, 0, 0, []
    for case in cases:
        title = f"{case.get('classname')}: {case.get('name')}"
        skip = case.find("skipped")
        failures = case.findall("failure") + case.findall("error")
        if failures:
            failed += 1
            notes.append(f"FAILED {name} {title}{message_of(failures[0])}")
        elif skip is not None:
            skipped += 1
            reason = skip.get("message") or (skip.text or "").strip() or "no reason given"
            notes.append(f"SKIPPED {name} {title}: {reason}")
        else:
            passed += 1
    if not cases:
        failed += 1
        notes.append(f"FAILED {name}: the runner reported no test (exit status {status})")
    elif status != 0 and failed == 0:
        failed += 1
        notes.append(f"FAILED {name}: the runner ended with exit status {status} (a crash?)")
    return passed, failed, skipped, notes


def main(arguments):
    """Prints the notes, then the one line; answers the exit status."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--no-skips", action="store_true")
    parser.add_argument("runners", nargs="*")
    options = parser.parse_args(arguments)
    totals, all_notes = [0, 0, 0], []
    allows_skips = not options.no_skips
    for argument in options.runners:
        name, status, files = argument.split(":", 2)
        *sums, notes = count(name, int(status), files.split(","))
        totals = [total + part for total, part in zip(totals, sums)]
        all_notes += notes
    for note in sorted(all_notes, key=lambda note: note.startswith("FAILED")):
        print(note)
    print("{} passed, {} failed, {} skipped".format(*totals))
    return 0 if totals[1] == 0 and totals[0] > 0 and (allows_skips or totals[2] == 0) else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
