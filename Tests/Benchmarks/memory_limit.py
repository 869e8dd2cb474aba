"""A control group that limits the memory of one node, including its page cache."""

import contextlib
import os
import tempfile
from collections.abc import Iterator
from pathlib import Path

LIMIT_FILES = ("memory.limit_in_bytes", "memory.max")
"""In versions 1 and 2 of control groups."""


def parent_group() -> Path:
    """The group that QUELL_BENCH_CGROUP names, or the memory group of this process."""
    if named := os.environ.get("QUELL_BENCH_CGROUP"):
        return Path(named)
    lines = Path("/proc/self/cgroup").read_text(encoding="utf-8").splitlines()
    groups = dict(line.split(":", 2)[1:] for line in lines)
    if "memory" in groups:
        return Path("/sys/fs/cgroup/memory" + groups["memory"])
    return Path("/sys/fs/cgroup" + groups.get("", "/"))


@contextlib.contextmanager
def memory_limit(byte_count: int) -> Iterator[list[str]]:
    """Yields the words that run a command under the limit; raises OSError if there can be none.

    The command must have exited before the block ends.
    """
    group = Path(tempfile.mkdtemp(prefix="quell-bench-", dir=parent_group()))
    try:
        limit = next((group / name for name in LIMIT_FILES if (group / name).exists()), None)
        if limit is None:
            raise OSError(f"the groups in {group.parent} have no memory controller")
        limit.write_text(str(byte_count), encoding="ascii")
        yield ["/bin/sh", "-c", 'echo $$ > "$0" && exec "$@"', str(group / "cgroup.procs")]
    finally:
        group.rmdir()
