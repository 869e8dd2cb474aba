"""The CPU time and the peak memory of one `quell` command."""

import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

import cluster

LAUNCHER = """
import os, sys
with open(sys.argv[1], "wb") as output:
    pid = os.posix_spawn(sys.argv[2], sys.argv[2:], os.environ,
                         file_actions=[(os.POSIX_SPAWN_DUP2, output.fileno(), 1)])
_, status, used = os.wait4(pid, 0)
print(used.ru_utime + used.ru_stime, used.ru_maxrss * 1024)
sys.exit(status != 0)
"""
"""A child's peak is never below its parent's memory, so a small process starts the command."""


class Usage(NamedTuple):
    """What a command took, and what it wrote to standard error."""

    seconds: float
    peak_bytes: int
    said: str


def measured(words: list[object], output: Path, env: dict[str, str],
             seconds: float = cluster.DEADLINE) -> Usage:
    """Runs a command, which must succeed, with its standard output in a file."""
    done = subprocess.run(
        [sys.executable, "-IS", "-c", LAUNCHER, output, cluster.BINARY, *map(str, words)],
        env=env, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=seconds,
        check=False)
    assert done.returncode == 0, done.stderr[-2_000:]
    cpu, peak = done.stdout.split()
    return Usage(float(cpu), int(peak), done.stderr)
