"""Runs a node as an earlier release."""

import os
import re
from pathlib import Path

import lmdb
import pytest

from cluster import RELEASE, is_running, quell

NEWEST = int(re.search(r"disk (\d+)", quell("--version").stdout).group(1))
RELEASED = Path(os.environ.get("QUELL_RELEASED_BINARY", "/nonexistent"))
RELEASED_MARKS = [pytest.mark.released, pytest.mark.skipif(
    not RELEASED.exists(),
    reason="needs the program of the previous release; run `make release-check`")]


def needs_released(test):
    """Marks a test that `make release-check` runs with the previous release's program."""
    return RELEASED_MARKS[0](RELEASED_MARKS[1](test))


def released_format():
    """The newest format that the released program writes."""
    return int(re.search(r"disk (\d+)", quell("--version", program=RELEASED).stdout).group(1))


def become(node, release=None):
    """Starts a stopped node as this release, or as what it is."""
    node.run(env={RELEASE: str(release)} if release else {}, wait=False)
    node.cluster.node_pids.add(node.pid)


def run_as(node, program, wait=True):
    """Starts a node, stopped before if it runs, with another program and its own command."""
    if is_running(node.pid):
        node.stop()
    node.command = [str(program), *node.command[1:]]
    node.run(wait=wait)
    node.cluster.node_pids.add(node.pid)


def formats(node):
    """What the two files of a stopped node say they are written in."""
    found = []
    for name in ("state.mdb", "log.mdb"):
        with lmdb.open(str(node.data / name), subdir=False, max_dbs=64, readonly=True) as file:
            with file.begin(db=file.open_db(b"meta", create=False)) as reading:
                found.append(int.from_bytes(reading.get(b"format")[:8], "big"))
    return found
