"""Runs a command as on a machine with the package, without touching this machine's /etc."""

import os
import subprocess
from pathlib import Path

import pytest

from cluster import CACHE, DEADLINE

SCRIPT = 'mount -t tmpfs none /etc && ln -s "$0" /etc/quell && exec "$@"'


def run_installed(folder: Path, *command: str | Path) -> subprocess.CompletedProcess[str]:
    """Runs the command with `folder` as /etc/quell, and without variables that name a cluster."""
    def run(*words: str | Path) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            ["unshare", "--mount", "sh", "-c", SCRIPT, folder, *words], cwd="/",
            env={"PATH": os.environ["PATH"], **CACHE}, capture_output=True, text=True,
            timeout=DEADLINE, check=False)
    if run("true").returncode != 0:
        pytest.skip("a private /etc needs root and mount namespaces")
    return run(*command)
