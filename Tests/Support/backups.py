"""Takes and restores full backups."""

from api import Api
from cluster import quell, replaced

RECOVERY = "keys/recovery.key"
ROOT_KEY = ("--recovery-key", "keys/recovery.key")


def backed_up(cluster, place):
    """Makes a backup in a directory and returns its file."""
    place.mkdir(exist_ok=True)
    before = set(place.iterdir())
    done = quell("backup", "--to", place, "--cluster", cluster.file)
    assert done.returncode == 0, done
    made = set(place.iterdir()) - before
    assert len(made) == 1, made
    return made.pop()


def restored(cluster, node, backup, keys, *directories):
    """Puts a backup, and what other disks have, into a node's empty directory."""
    done = quell("restore", backup, *directories, "--data", node.data, "--keys", keys,
                 "--recovery-key", cluster.dir / RECOVERY, "--name", node.name, "--zone", "z1",
                 "--old-cluster-key", cluster.dir / "keys/cluster.key")
    assert done.returncode == 0, done
    assert "may be missing" in done.stdout and "recover accept" in done.stdout
    for every in cluster.nodes:
        every.command = replaced(every.command, "--cluster-key", keys / "cluster.key")
    cluster.admin_key = (keys / "admin.key").read_text().strip()


def told(node, reader, count):
    """What happened to somebody, by id and time; None until there are so many lines."""
    lines = Api(node).ok("GET", f"/v1/history?address={reader}")["history"]
    return len(lines) == count and [(line["id"], line["at"], line["event"]) for line in lines]
