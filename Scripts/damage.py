"""Deletes suppression records from a stopped node of `quell dev`, to demonstrate repair.

    python3 Scripts/damage.py .quell/dev/n3 20

It calls the LMDB library that Quell is built with, so it needs no Python package.
"""

import fcntl
import os
import signal
import sys
from ctypes import CDLL, byref, c_char_p, c_size_t, c_uint, c_void_p
from pathlib import Path

MDB_NOSUBDIR, MDB_FIRST, MDB_NOTFOUND = 0x4000, 0, -30798


def delete(database: Path, count: int) -> int:
    """Deletes up to `count` records, and returns how many."""
    lmdb = CDLL("liblmdb.so.0")
    lmdb.mdb_strerror.restype = c_char_p

    def check(status: int) -> None:
        if status != 0:
            sys.exit(f"{database}: {lmdb.mdb_strerror(status).decode()}")

    store, transaction, cursor, table = c_void_p(), c_void_p(), c_void_p(), c_uint()
    check(lmdb.mdb_env_create(byref(store)))
    check(lmdb.mdb_env_set_maxdbs(store, 1))
    check(lmdb.mdb_env_open(store, os.fsencode(database), MDB_NOSUBDIR, 0o600))
    check(lmdb.mdb_txn_begin(store, None, 0, byref(transaction)))
    check(lmdb.mdb_dbi_open(transaction, b"marks", 0, byref(table)))
    check(lmdb.mdb_cursor_open(transaction, table, byref(cursor)))
    key, value, deleted = (c_size_t * 2)(), (c_size_t * 2)(), 0
    while deleted < count:
        status = lmdb.mdb_cursor_get(cursor, key, value, MDB_FIRST)
        if status == MDB_NOTFOUND:
            break
        check(status)
        check(lmdb.mdb_cursor_del(cursor, 0))
        deleted += 1
    check(lmdb.mdb_txn_commit(transaction))
    return deleted


def main() -> None:
    if len(sys.argv) != 3 or not sys.argv[2].isdecimal():
        sys.exit("usage: damage.py DATA_DIRECTORY COUNT")
    node = Path(sys.argv[1]).resolve()
    if not (node / "state.mdb").exists() or not (node.parent / "cluster.json").exists():
        sys.exit(f"{node} is not the data directory of a node of `quell dev`")
    with open(node / "owner.lock", "rb") as lock:
        # A node that was just killed may hold its lock for another moment.
        signal.signal(signal.SIGALRM, lambda *_: sys.exit(f"{node}: stop the node first"))
        signal.alarm(5)
        fcntl.flock(lock, fcntl.LOCK_EX)
        signal.alarm(0)
        print(delete(node / "state.mdb", int(sys.argv[2])), "records deleted")


if __name__ == "__main__":
    main()
