"""A pytest plugin that lets an interrupted release check continue where it stopped.

When all selected tests of a file have passed, the plugin notes that in the folder QUELL_PASSED. A
later run reports these tests as passed without running them, unless the file has changed.
Scripts/release_check.sh chooses another folder when any other input changes. With
QUELL_RESUME_EACH_TEST, each test is noted by itself.
"""

import hashlib
import os
from collections import defaultdict
from pathlib import Path

import pytest

# Tests that start pytest themselves must not inherit the plugin.
os.environ.pop("PYTEST_PLUGINS", None)

# The note of each test, and for each note the tests that have yet to pass.
notes: dict[str, Path] = {}
outstanding: dict[Path, set[str]] = {}
unsuccessful: set[str] = set()


def pytest_collection_finish(session: pytest.Session) -> None:
    """Names each note after the file's content and its selected tests."""
    groups: dict[tuple[Path, str], list[str]] = defaultdict(list)
    for item in session.items:
        groups[item.path, item.nodeid if "QUELL_RESUME_EACH_TEST" in os.environ else ""].append(
            item.nodeid)
    for (path, _), tests in groups.items():
        digest = hashlib.sha256(path.read_bytes() + repr(tests).encode()).hexdigest()
        note = Path(os.environ["QUELL_PASSED"]) / f"{path.stem}-{digest[:16]}"
        notes.update(dict.fromkeys(tests, note))
        outstanding[note] = set(tests)


def pytest_runtest_protocol(item: pytest.Item) -> bool | None:
    """Reports an earlier pass. Tests/Support/dealt.py has already given this run the file."""
    if not notes[item.nodeid].exists():
        return None
    item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
    for phase in ("setup", "call", "teardown"):
        item.ihook.pytest_runtest_logreport(
            report=pytest.TestReport(item.nodeid, item.location, {}, "passed", None, phase))
    item.ihook.pytest_runtest_logfinish(nodeid=item.nodeid, location=item.location)
    return True


def pytest_runtest_logreport(report: pytest.TestReport) -> None:
    """Writes the note after the teardown of the last test."""
    if not report.passed:
        unsuccessful.add(report.nodeid)
    elif report.when == "teardown" and report.nodeid not in unsuccessful:
        note = notes[report.nodeid]
        outstanding[note].discard(report.nodeid)
        if not outstanding[note]:
            note.touch()
