"""The release check resumes after an interruption, and repeats whatever a change can affect."""

import os
import shutil
import subprocess

import pytest

from cluster import DEADLINE, ROOT
from mailers import write

# Each test logs its name. It fails, edits a source or interrupts the check if a file says so.
TEST = """
import os, pathlib, signal
def test_it():
    name, folder = pathlib.Path(__file__).stem, pathlib.Path(".build")
    with open(folder / "ran", "a") as log:
        print(name, file=log)
    if (folder / f"interrupt-{name}").exists():
        os.kill(int(os.environ["CHECK_PID"]), signal.SIGTERM)
        signal.pause()
    if (folder / f"edit-{name}").exists():
        pathlib.Path("Sources/a.swift").write_text("edited")
    assert not (folder / f"fail-{name}").exists()
"""


@pytest.fixture
def check(tmp_path):
    """Runs two parts in a repository without a program; returns the table and what has run."""
    shutil.copytree(ROOT / "Scripts", tmp_path / "Scripts")
    write(tmp_path, {
        "Scripts/setup.sh": "", "Scripts/build.sh": "", "Sources/a.swift": "", ".build/ran": "",
        "Scripts/released.sh": f'#!/bin/sh\n[ $1 != --name ] || "{ROOT}/Scripts/released.sh" $1',
        ".gitignore": ".build\n__pycache__\n", "pytest.ini": "[pytest]\n",
        "Tests/Released/resumed.py": (ROOT / "Tests/Released/resumed.py").read_text(),
        **{f"Tests/Live/test_{name}.py": TEST for name in ("kubernetes", "container", "debian")}})
    subprocess.run(["git", "init", "--quiet"], cwd=tmp_path, check=True)

    def run():
        (tmp_path / ".build/ran").write_text("")
        done = subprocess.run(
            ["bash", "-c", 'trap "" INT; '  # As in a script's background job.
             'CHECK_PID=$$ exec Scripts/test.sh release-check "kubernetes packages"'],
            cwd=tmp_path, env={"PATH": os.environ["PATH"], "TMPDIR": str(tmp_path / ".build")},
            capture_output=True, text=True, timeout=DEADLINE, check=False, start_new_session=True)
        assert done.returncode != 0, "the other parts are missing"
        rows = [line.split() for line in done.stdout.partition("\nPART ")[2].splitlines()[1:]]
        ran = (tmp_path / ".build/ran").read_text().replace("test_", "").split()
        return {row[0]: row[1] for row in rows}, ran
    return run


@pytest.mark.slow
def test_resuming(check, tmp_path):
    order = tmp_path / ".build" / "interrupt-test_container"
    order.touch()
    assert check() == ({}, ["kubernetes", "debian", "container"])
    order = order.rename(order.with_name("fail-test_container"))
    table, ran = check()
    assert (table["kubernetes"], table["packages"], ran) == ("passed", "FAILED", ["container"])
    assert {table[name] for name in ("core", "engine", "0.9.0")} == {"MISSING"}
    assert list(table)[-1] == "pins"
    order.unlink()
    write(tmp_path, {"Tests/Live/test_debian.py": TEST + "\n"})
    table, ran = check()
    assert (table["packages"], ran) == ("passed", ["debian", "container"])
    write(tmp_path, {"Tests/WireTests/a.swift": ""})
    assert check()[1] == []
    write(tmp_path, {"Sources/a.swift": "changed"})
    assert check()[1] == ["kubernetes", "debian", "container"]


def test_no_part_tests_an_outdated_program(check, tmp_path):
    (tmp_path / ".build" / "edit-test_kubernetes").touch()
    assert check() == ({}, ["kubernetes"])
