"""Runs a node as an earlier release."""

import os
import re
from pathlib import Path

import pytest

from cluster import RELEASE, ROOT, quell

NEWEST = int(re.search(r"disk (\d+)", quell("--version").stdout).group(1))
RELEASED = Path(os.environ.get(
    "QUELL_RELEASED_BINARY", ROOT / ".build-released" / ".build" / "release" / "quell"))
needs_released = pytest.mark.skipif(
    not RELEASED.exists(), reason="the released commit is not built: Scripts/released.sh")


def become(node, release=None):
    """Starts a stopped node as this release, or as what it is."""
    node.run(env={RELEASE: str(release)} if release else {}, wait=False)
    node.cluster.node_pids.add(node.pid)
