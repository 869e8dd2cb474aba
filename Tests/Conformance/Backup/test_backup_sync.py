"""An old backup is deleted only after the new one's directory entry is on disk."""

from pathlib import Path

from cluster import eventually, quell
from preloaded import compiled
from rekeying import verb


def test_no_backup_is_deleted_if_the_directory_cannot_be_synced(fresh, tmp_path):
    cluster, folder = fresh(), tmp_path / "backups"
    folder.mkdir()
    backup = ("backup", "--to", folder, "--cluster", cluster.file)
    assert [quell(*backup).returncode for _ in range(2)] == [0, 0]
    old = set(folder.iterdir())
    library = compiled(Path(__file__).with_name("unsynced.c"), tmp_path)
    failing = {"LD_PRELOAD": str(library), "UNSYNCED": str(folder)}
    assert quell(*backup, "--keep", "1", env=failing).returncode == 78

    node = cluster.node
    node.stop()
    node.run(env={**failing, "QUELL_BACKUP": str(folder), "QUELL_BACKUP_KEEP": "1"})
    # A revocation makes the schedule write a backup at once.
    verb(node, "key", "add", "brief", "--scopes", "check", "--tenant", "demo")
    verb(node, "key", "rm", "brief", "--tenant", "demo")
    eventually(lambda: "Input/output error" in node.log.read_text() or old - set(folder.iterdir()),
               "the scheduled backup has ended")
    assert old < set(folder.iterdir())
