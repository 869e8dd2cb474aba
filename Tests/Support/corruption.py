"""Finds the live rows in a node's state.mdb and flips single bits, as a failing disk would.

The file is read without LMDB, so that it also works while the node runs.
"""

import os
import struct
from dataclasses import dataclass

PAGE = 4096
BRANCH = 1


@dataclass
class Row:
    """A key in a branch or leaf page, and the offsets of its bytes in the file."""

    key: bytes
    key_at: range
    value_at: range


def _nodes(file, number):
    """Whether a page is a branch, and its rows, each with the page that it leads to."""
    start = number * PAGE
    flags, lower = struct.unpack_from("<HH", file, start + 10)
    nodes = []
    for offset in struct.unpack_from(f"<{(lower - 16) // 2}H", file, start + 16):
        low, high, top, key_size = struct.unpack_from("<4H", file, start + offset)
        key = start + offset + 8
        size = 0 if flags & BRANCH else low | high << 16
        row = Row(file[key:key + key_size], range(key, key + key_size),
                  range(key + key_size, key + key_size + size))
        nodes.append((row, low | high << 16 | top << 32))
    return bool(flags & BRANCH), nodes


def _tree(file, root):
    """The rows of the branch pages, and those of the leaves."""
    is_branch, nodes = _nodes(file, root)
    if not is_branch:
        return [], [row for row, _ in nodes]
    branches, leaves = [row for row, _ in nodes[1:]], []
    for _, child in nodes:
        below = _tree(file, child)
        branches += below[0]
        leaves += below[1]
    return branches, leaves


def rows(node, table=b"marks"):
    """The branch rows and the leaf rows of a table, as of the last commit."""
    file = (node.data / "state.mdb").read_bytes()
    meta = max((16, PAGE + 16), key=lambda at: struct.unpack_from("<Q", file, at + 128))
    _, tables = _tree(file, struct.unpack_from("<Q", file, meta + 112)[0])
    entry = next(row for row in tables if row.key == table)
    return _tree(file, struct.unpack_from("<Q", file, entry.value_at[40])[0])


def row_of(node, recipient):
    """The one suppression record of a recipient, given as a hexadecimal hash."""
    (row,) = [row for row in rows(node)[1] if row.key[8:24].hex() == recipient]
    return row


def flip_bit(node, offset, bit=0):
    """Inverts one bit of state.mdb in place."""
    with open(node.data / "state.mdb", "r+b") as file:
        (byte,) = os.pread(file.fileno(), 1, offset)
        os.pwrite(file.fileno(), bytes([byte ^ 1 << bit]), offset)
