"""Sums test runners into one line that cannot be green by accident.

Each argument is `name:exit status:file[,file...]`; the first file that exists is read as JUnit XML.
A runner whose file is missing or empty, or that failed without a failed test in its file (it
crashed), counts as one failure. Skipped tests are printed with their reason: a skip that nobody
reads is a test that nobody has. Failures come last, each with the first lines of its message: the
end of the output is what a long log keeps. With `--no-skips`, a skipped test fails the run.

`--expected-failures` names a list of tests that must fail in the runners named by `--expected-in`.
Tests/Released/expected-failures.tsv describes its format.
"""

import argparse
import os
import sys
import xml.etree.ElementTree as ElementTree

MESSAGE_LINES, MESSAGE_COLUMNS = 4, 400
REASON_KINDS = ("corrected", "wording", "internals")
MAY_PASS = "Depends on timing: "


def read_expected(path: str) -> dict[str, str]:
    """The reason for each expected failure, by the test's title."""
    expected = {}
    with open(path, encoding="utf-8") as lines:
        for number, line in enumerate(lines, 1):
            if line.startswith("#") or not line.strip():
                continue
            fields = line.strip().split("\t")
            if len(fields) != 3 or fields[1] not in REASON_KINDS:
                sys.exit(f"{path}:{number}: write the test, one of {', '.join(REASON_KINDS)}, "
                         "and the reason, separated by tabs")
            expected[fields[0]] = ": ".join(fields[1:])
    return expected


def message_of(failure):
    """The first lines of what a failed test said, indented."""
    lines = (failure.get("message") or failure.text or "").strip().splitlines()
    return "".join(f"\n    {line[:MESSAGE_COLUMNS]}" for line in lines[:MESSAGE_LINES])


def count(name, status, files, expected):
    """Returns (passed, failed, skipped, notes, the expected failures seen) of one runner."""
    present = [file for file in files if os.path.exists(file)]
    try:
        cases = list(ElementTree.parse(present[0]).iter("testcase")) if present else []
    except ElementTree.ParseError:
        cases = []
    passed, failed, skipped, notes, seen = 0, 0, 0, [], set()
    for case in cases:
        title = f"{case.get('classname')}: {case.get('name')}"
        skip = case.find("skipped")
        failures = case.findall("failure") + case.findall("error")
        if failures and title in expected:
            seen.add(title)
        elif failures:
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
    elif status != (1 if seen else 0) and failed == 0:
        failed += 1
        notes.append(f"FAILED {name}: the runner ended with exit status {status} (a crash?)")
    return passed, failed, skipped, notes, seen


def main(arguments):
    """Prints the notes, then the one line; answers the exit status."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--no-skips", action="store_true")
    parser.add_argument("--expected-failures", type=read_expected, default={})
    parser.add_argument("--expected-in", action="append", default=[])
    parser.add_argument("runners", nargs="*")
    options = parser.parse_args(arguments)
    totals, all_notes, all_seen = [0, 0, 0], [], set()
    allows_skips = not options.no_skips
    for argument in options.runners:
        name, status, files = argument.split(":", 2)
        expected = options.expected_failures if name in options.expected_in else {}
        *sums, notes, seen = count(name, int(status), files.split(","), expected)
        totals = [total + part for total, part in zip(totals, sums)]
        all_notes += notes
        all_seen |= seen
    for title, reason in options.expected_failures.items():
        if title in all_seen:
            all_notes.append(f"EXPECTED {title} ({reason})")
        elif not reason.partition(": ")[2].startswith(MAY_PASS):
            totals[1] += 1
            all_notes.append(f"FAILED {title}: listed as an expected failure, but did not fail")
    for note in sorted(all_notes, key=lambda note: note.startswith("FAILED")):
        print(note)
    print("{} passed, {} failed, {} skipped".format(*totals))
    return 0 if totals[1] == 0 and totals[0] > 0 and (allows_skips or totals[2] == 0) else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
