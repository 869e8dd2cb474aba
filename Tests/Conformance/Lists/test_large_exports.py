"""Exports that are joined with a list through temporary files, in memory that does not grow."""

import csv
import json
import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest

from cluster import BINARY, Cluster
from nameless import temporary_bytes
from subscriber import run
from usage import measured

DOMAIN = ".".join(["d" * 58] * 3) + ".example"
"""Long rows fill the buffers of 4 MiB with few records."""


def person(number: int) -> str:
    return f"{number:060d}@{DOMAIN}"


def ref(address: str) -> str:
    return "c" + address[:60]


def suppress(one: Cluster, numbers: range) -> None:
    rows = "".join(f"{address},{ref(address)}\n" for address in map(person, numbers))
    run(one, "import", "-", "--stream", "marketing", "--ref-column", "id",
        stdin="email,id\n" + rows)


def temporary_files(words: list[object], folder: Path) -> bytes:
    """What the nameless files of a command hold once its output begins."""
    with subprocess.Popen([BINARY, *map(str, words)], stdout=subprocess.PIPE,
                          env={"TMPDIR": str(folder)}) as child:
        assert child.stdout and child.stdout.readline() and child.stdout.readline()
        content = temporary_bytes(child.pid, folder)
        child.kill()
    return content


@pytest.mark.slow
def test_results_and_memory(fresh: Callable[..., Cluster], tmp_path: Path) -> None:
    one, listed, output = fresh(), tmp_path / "list.csv", tmp_path / "output"
    joined = ["--addresses", listed, "--cluster", one.file]
    env, peaks = {"TMPDIR": str(tmp_path)}, []
    for start, end in ((0, 22_000), (22_000, 66_000)):
        suppress(one, range(start, end))
        # The list lacks recipient 0, has 100 subscribers, and ends with a repeat and a respelling.
        named = [person(number) for number in range(1, end)]
        people = [*named, *map(person, range(end, end + 100)), named[0], named[1].upper()]
        listed.write_text("\n".join(["email", *people]))
        used = measured(["export", *joined], output, env)
        assert f"{end} rows written; {end - 1} of {end} suppressed recipients matched" in used.said
        with output.open() as file:
            assert [(row["email"], row["ref"]) for row in csv.DictReader(file)] == [
                (address, ref(address)) for address in (*named, named[1].upper())]
        peaks.append(used.peak_bytes)
        if start == 0:
            content = temporary_files(["export", *joined], tmp_path)
            assert len(content) > 4_000_000 and content.count(b".example") == 0
    # The addresses of the 44,000 further recipients alone are 11 MB, and their rows 16 MB.
    assert peaks[1] - peaks[0] < 10_000_000, peaks

    expected = output.read_bytes()
    used = measured(["export", *joined], output, {"TMPDIR": str(tmp_path / "missing")})
    assert "set TMPDIR" in used.said and output.read_bytes() == expected

    used = measured(["tenant", "export", "demo", *joined], output, env)
    assert "exported 66000 recipients; 65999 found" in used.said
    assert "does not name 1 suppressed recipient" in used.said
    with output.open() as file:
        assert {line["records"][0]["ref"]: line.get("address") for line in map(json.loads, file)} \
            == {ref(person(0)): None} | {ref(address): address for address in named}


def test_repeats_at_a_blocked_domain(fresh: Callable[..., Cluster]) -> None:
    """Each spelling gets its own rows and then its domain's, once, in the order of the list."""
    one = fresh()
    run(one, "tenant", "domain-rules", "demo", "on")
    run(one, "suppress", "--domain", "blocked.example", "--stream", "*", "--reason", "legal")
    run(one, "suppress", "bo@blocked.example", "--stream", "marketing")
    done = run(one, "export", "--addresses", "-", stdin="\n".join(
        f"{name}@blocked.example" for name in ("cy", "bo", "cy", "Bo", "bo", "al")))
    assert [(row["email"][:2], row["reason"]) for row in csv.DictReader(done.stdout.split())] == [
        ("cy", "legal"), ("bo", "unsubscribe"), ("bo", "legal"), ("Bo", "unsubscribe"),
        ("Bo", "legal"), ("al", "legal")]
