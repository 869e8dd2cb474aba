"""Makes a node look years old, and weighs its tables.

Thousands of real restarts would take many minutes. A member that says what a test wants hands the
node the writes of that many runs instead, which it stores as it stores any peer's.
"""

import struct
import time

import lmdb

from cluster import Node
from member import Member

SUPPRESS, ONE_CLICK = 1, 1
RUNS_PER_MESSAGE = 1_000


def table(node: Node, name: bytes) -> dict[bytes, bytes]:
    """The rows of one table of a node's state, which may be running."""
    path = str(node.data / "state.mdb")
    with lmdb.open(path, subdir=False, max_dbs=64, readonly=True) as state:
        with state.begin() as reading:
            rows = reading.cursor(state.open_db(name, reading, create=False))
            return {bytes(key): bytes(value) for key, value in rows}


def table_bytes(node: Node) -> dict[str, int]:
    """The bytes of the pages of each table of a node's state."""
    sizes = {}
    path = str(node.data / "state.mdb")
    with lmdb.open(path, subdir=False, max_dbs=64, readonly=True) as state:
        with state.begin() as reading:
            for name in list(reading.cursor().iternext(values=False)):
                stat = reading.stat(state.open_db(name, reading, create=False))
                pages = stat["branch_pages"] + stat["leaf_pages"] + stat["overflow_pages"]
                sizes[name.decode()] = pages * stat["psize"]
    return sizes


def opt_out(key: bytes, run: int, node: int = 7) -> bytes:
    """The first write of a node's run, as a change: an opt-out under a record's key."""
    dot = struct.pack(">QIIQ", node, run, run * 2_654_435_761 % 2**32, 1)
    head = bytes([1, SUPPRESS]) + dot + struct.pack(">QB", int(time.time() * 1_000) << 16, 0)
    return head + key + struct.pack(">BQQ", ONE_CLICK, 0, 0)


def add_runs(node: Node, key: bytes, runs: range) -> None:
    """Gives a node one opt-out under the key from each of these runs of three other nodes."""
    secret = (node.cluster.dir / "keys/cluster.key").read_text().split()[-1]
    member = Member(bytes.fromhex(secret)).link(node.entry["peer"])
    try:
        for first in range(0, len(runs), RUNS_PER_MESSAGE):
            part = runs[first:first + RUNS_PER_MESSAGE]
            changes = [opt_out(key, run, node=7 + run % 3) for run in part]
            member.say(struct.pack(">BBI", 1, 1, len(changes)) + b"".join(
                struct.pack(">I", len(change)) + change for change in changes))
    finally:
        member.close()
