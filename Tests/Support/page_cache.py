"""Takes one node's data file out of the page cache, and counts what the node reads from disk."""

import ctypes
import os
import re
from pathlib import Path

from cluster import Node, is_running

PROCESS_MADVISE, MADV_PAGEOUT = 440, 21


def evict(node: Node) -> None:
    """Drops the cached pages of `state.mdb`.

    The kernel keeps pages that a running node has mapped, so these are unmapped first. That needs
    Linux 5.10 and CAP_SYS_NICE, and raises OSError without them.
    """
    path = node.data / "state.mdb"
    if is_running(node.pid):
        maps = Path(f"/proc/{node.pid}/maps").read_text(encoding="utf-8").splitlines()
        start = next(int(line.split("-")[0], 16) for line in maps if line.endswith("/state.mdb"))
        span, process = (ctypes.c_size_t * 2)(start, path.stat().st_size), os.pidfd_open(node.pid)
        try:
            if ctypes.CDLL(None, use_errno=True).syscall(
                    PROCESS_MADVISE, process, span, ctypes.c_size_t(1), MADV_PAGEOUT, 0) < 0:
                raise OSError(ctypes.get_errno(), "process_madvise cannot unmap the node's pages")
        finally:
            os.close(process)
    with open(path, "rb") as file:
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def disk_bytes(node: Node, thread: str = "") -> int:
    """The bytes that a node has read from disk, or only its threads whose names begin so."""
    process = Path(f"/proc/{node.pid}")
    tasks = [process] if not thread else [
        task for task in process.glob("task/*")
        if (task / "comm").read_text(encoding="utf-8").startswith(thread)]
    counts = "".join((task / "io").read_text(encoding="ascii") for task in tasks)
    return sum(map(int, re.findall(r"^read_bytes: (\d+)", counts, re.M)))


def major_faults(node: Node) -> int:
    """How often a thread of the node has waited for a mapped page."""
    status = Path(f"/proc/{node.pid}/stat").read_text(encoding="utf-8")
    return int(status.rpartition(")")[2].split()[9])
