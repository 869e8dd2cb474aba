"""Runs a node as an earlier release."""

import os
import re
from pathlib import Path

import pytest

from cluster import RELEASE, quell

NEWEST = int(re.search(r"disk (\d+)", quell("--version").stdout).group(1))
RELEASED = Path(os.environ.get("QUELL_RELEASED_BINARY", "/nonexistent"))


def needs_released(test):
    """Marks a test that `make release-check` runs with the previous release's program."""
    reason = "needs the program of the previous release; run `make release-check`"
    return pytest.mark.released(pytest.mark.skipif(not RELEASED.exists(), reason=reason)(test))


def released_format():
    """The newest format that the released program writes."""
    return int(re.search(r"disk (\d+)", quell("--version", program=RELEASED).stdout).group(1))


def become(node, release=None):
    """Starts a stopped node as this release, or as what it is."""
    node.run(env={RELEASE: str(release)} if release else {}, wait=False)
    node.cluster.node_pids.add(node.pid)
