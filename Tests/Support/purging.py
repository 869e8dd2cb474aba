"""Purges tenants, and finds what a node's files still have of one."""

import hashlib
import subprocess

import lmdb

from cluster import Cluster, Node, eventually, quell

KEPT = {b"history": bytes(33), b"registers": b"action/", b"feed": bytes(8)}
"""Keys that begin so may keep the tenant's ID: the audit log, and positions in the common feed."""


def tenant_id(name: str) -> bytes:
    """The bytes with which the keys of a tenant's rows begin."""
    return hashlib.sha256(name.encode()).digest()[:8]


def purge(cluster: Cluster, name: str, *flags: str) -> subprocess.CompletedProcess[str]:
    """Runs `quell tenant purge` as a script does."""
    return quell("tenant", "purge", name, "--now", "--yes", *flags, "--cluster", cluster.file)


def purge_everywhere(cluster: Cluster, name: str) -> None:
    """Repeats the command until every member has finished."""
    def is_finished() -> bool:
        done = purge(cluster, name)
        assert done.returncode in (0, 2), done
        return done.returncode == 0
    eventually(is_finished, f"every member has purged {name}")


def stored_rows(node: Node, name: str) -> dict[str, int]:
    """For each table of state.mdb, how many rows have the tenant's ID in their key or value.

    The audit log, the feed's index and the order itself remain after a purge, and are not counted.
    """
    raw, counts = tenant_id(name), {}
    text = raw.hex().encode()

    def is_tenants(key: bytes, value: bytes) -> bool:
        row = (key + value).replace(b"purged/" + text, b"")
        return raw in row or text in row

    path = str(node.data / "state.mdb")
    with lmdb.open(path, subdir=False, max_dbs=64, readonly=True) as state:
        with state.begin() as reading:
            for table in list(reading.cursor().iternext(values=False)):
                rows = reading.cursor(state.open_db(table, reading, create=False))
                counts[table.decode()] = sum(
                    is_tenants(key, value) for key, value in rows
                    if not (table in KEPT and key.startswith(KEPT[table])))
    return {table: count for table, count in counts.items() if count}
