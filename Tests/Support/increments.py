"""Takes and uploads incremental backups."""

import uuid
from pathlib import Path

from cluster import Cluster, eventually, quell

AGE, PENDING = "quell_backup_age_seconds", "quell_backup_upload_pending_files"
NONE = float("inf")


def uploading(one: Cluster, folder: Path, command: str, **more: str) -> None:
    """Restarts the node with an upload command."""
    one.node.stop()
    one.node.run(env={
        "PATH": "/usr/bin:/bin", "QUELL_BACKUP": str(folder), "QUELL_BACKUP_INCREMENT_EVERY": "1m",
        "QUELL_BACKUP_UPLOAD_COMMAND": command, **more})


def increment(one: Cluster, folder: Path) -> Path:
    """Revokes a new key, which starts an increment at once; returns that file."""
    before, key = set(folder.glob("*.qbk")), f"key-{uuid.uuid4().hex[:8]}"
    for words in (("add", key, "--scopes", "check"), ("rm", key)):
        assert quell("key", *words, "--cluster", one.file).returncode == 0
    return eventually(lambda: set(folder.glob("*.qbk")) - before, "an increment").pop()


def backed_up(cluster, *flags):
    """Makes one: its file, the moment that it names, and what it says of its marks."""
    done = quell("backup", *flags, "--cluster", cluster.file)
    assert done.returncode == 0, done
    path, whole, marks = done.stdout.splitlines()[0].split("\t")
    return cluster.dir / path, whole.removeprefix("whole until "), marks
