"""Reads the deleted files that a process still has open."""

from contextlib import suppress
from pathlib import Path


def temporary_bytes(pid: int, folder: Path) -> bytes:
    """What the temporary files of a command with this TMPDIR hold."""
    content = b""
    for link in Path(f"/proc/{pid}/fd").iterdir():
        with suppress(FileNotFoundError):  # The process has just closed it.
            if str(link.readlink()).startswith(str(folder / "quell-")):
                content += link.read_bytes()
    return content
