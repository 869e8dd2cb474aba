"""Differences between nodes, planted in stopped ones with a tool that is not ours, and repaired."""

import json

import lmdb

from cluster import call, eventually, quell


def repair(cluster, *flags):
    """Exit code and answer of `quell repair --json`."""
    done = quell("repair", "--cluster", str(cluster.file), "--json", *flags)
    return done.returncode, json.loads(done.stdout) if done.stdout else done.stderr


def repair_at(cluster, node, *flags):
    """The same, asked of one node."""
    host = {"QUELL_ADMIN_URL": f"http://{node.admin}", "QUELL_ADMIN_KEY": cluster.admin_key}
    done = quell("repair", "--json", *flags, env=host)
    return done.returncode, json.loads(done.stdout) if done.stdout else done.stderr


def fill(cluster, count, tmp_path):
    """Imports a list and waits until all nodes are equal; returns the addresses."""
    readers = [f"list.{n}@people.example" for n in range(count)]
    file = tmp_path / "list.csv"
    file.write_text("address\n" + "\n".join(readers))
    patience = max(600, count // 5_000)
    done = quell("import", str(file), "--cluster", str(cluster.file),
                 "--stream", "marketing", "--topic", "news", timeout=patience)
    assert done.returncode == 0, done.stderr
    eventually(
        lambda: len(cluster.digests()) == 1 and all(
            node.status()["marks"]["count"] == count for node in cluster.nodes),
        "equal nodes", seconds=patience, every=0.1)
    return readers


def delete(node, every=1, count=None, shuffled=None):
    """Deletes marks of a stopped node with a foreign tool; returns how many.

    `shuffled` is a random.Random: then `count` of all keys, anywhere.
    """
    return delete_in(node.data, every, count, shuffled)


def marks_in(directory):
    """How many marks a node's state has, by its data directory."""
    with lmdb.open(str(directory / "state.mdb"), subdir=False, max_dbs=64, readonly=True) as state:
        with state.begin() as reading:
            return reading.stat(state.open_db(b"marks", reading, create=False))["entries"]


def delete_in(directory, every=1, count=None, shuffled=None):
    """The same, by the data directory."""
    path = str(directory / "state.mdb")
    with lmdb.open(path, subdir=False, max_dbs=64, map_size=1 << 36) as state:
        marks = state.open_db(b"marks", create=False)
        with state.begin(db=marks, write=True) as writing:
            keys = [bytes(key) for key in writing.cursor().iternext(values=False)]
            if shuffled:
                shuffled.shuffle(keys)
            chosen = keys[::every][:count]
            for key in chosen:
                assert writing.delete(key)
    return len(chosen)


def marks_of(node):
    """All marks of a stopped node as they are on disk: values by key."""
    with lmdb.open(str(node.data / "state.mdb"), subdir=False, max_dbs=64, readonly=True) as state:
        with state.begin(db=state.open_db(b"marks", create=False)) as reading:
            return {bytes(key): bytes(value) for key, value in reading.cursor()}


def put(node, values):
    """Writes such values of other times or places over the marks of a stopped node."""
    path = str(node.data / "state.mdb")
    with lmdb.open(path, subdir=False, max_dbs=64, map_size=1 << 36) as state:
        with state.begin(db=state.open_db(b"marks", create=False), write=True) as writing:
            for key, value in values.items():
                assert writing.put(key, value)


def flip(node, count):
    """Changes a byte of marks of a stopped node; returns of how many."""
    path = str(node.data / "state.mdb")
    with lmdb.open(path, subdir=False, max_dbs=64, map_size=1 << 36) as state:
        marks = state.open_db(b"marks", create=False)
        with state.begin(db=marks, write=True) as writing:
            rows = [(bytes(key), bytearray(value)) for key, value in writing.cursor()][:count]
            for key, value in rows:
                value[40] ^= 1
                assert writing.put(key, bytes(value))
    return len(rows)


def settings(node):
    """The registers of a stopped node as they are on disk: values by name, checksums included."""
    with lmdb.open(str(node.data / "state.mdb"), subdir=False, max_dbs=64, readonly=True) as state:
        with state.begin(db=state.open_db(b"registers", create=False)) as reading:
            return {bytes(key): bytes(value) for key, value in reading.cursor()}


def plant_settings(node, values, origin=None):
    """Writes registers to a stopped node; with an origin, as its writes too, for others to pull."""
    path = str(node.data / "state.mdb")
    with lmdb.open(path, subdir=False, max_dbs=64, map_size=1 << 36) as state:
        tables = {name: state.open_db(name, create=False)
                  for name in (b"registers", b"index", b"held", b"meta")}
        with state.begin(write=True) as writing:
            for name, value in values.items():
                assert writing.put(name, value, db=tables[b"registers"])
            # A forger would also make the sum of the checksums fit.
            writing.delete(b"settings_sum", db=tables[b"meta"])
            if origin is None:
                return
            life = origin.to_bytes(8, "big") + (1 << 32).to_bytes(8, "big")
            for sequence, name in enumerate(values, 1):
                dot = life + sequence.to_bytes(8, "big")
                assert writing.put(dot, sealed(dot, b"\x02" + name), db=tables[b"index"])
            all_of_it = (1).to_bytes(8, "big") + len(values).to_bytes(8, "big")
            assert writing.put(life, sealed(life, all_of_it), db=tables[b"held"])


def sealed(key, value):
    """A value with the checksum that covers its key (Docs/internals/formats.md): SipHash-2-4."""
    word, data = (1 << 64) - 1, key + value
    keys = 0x68632D6C6C657571, 0x312D6D75736B6365
    v0, v1 = keys[0] ^ 0x736F6D6570736575, keys[1] ^ 0x646F72616E646F6D
    v2, v3 = keys[0] ^ 0x6C7967656E657261, keys[1] ^ 0x7465646279746573

    def turned(number, bits):
        return (number << bits | number >> (64 - bits)) & word

    def rounds(count, v0, v1, v2, v3):
        for _ in range(count):
            v0 = (v0 + v1) & word
            v1 = turned(v1, 13) ^ v0
            v0 = turned(v0, 32)
            v2 = (v2 + v3) & word
            v3 = turned(v3, 16) ^ v2
            v0 = (v0 + v3) & word
            v3 = turned(v3, 21) ^ v0
            v2 = (v2 + v1) & word
            v1 = turned(v1, 17) ^ v2
            v2 = turned(v2, 32)
        return v0, v1, v2, v3

    whole = len(data) // 8 * 8
    last = data[whole:].ljust(7, b"\0") + bytes([len(data) % 256])
    for at in range(0, whole + 8, 8):
        block = int.from_bytes((data[:whole] + last)[at:at + 8], "little")
        v0, v1, v2, v3 = rounds(2, v0, v1, v2, v3 ^ block)
        v0 ^= block
    v0, v1, v2, v3 = rounds(4, v0, v1, v2 ^ 0xFF, v3)
    return value + (v0 ^ v1 ^ v2 ^ v3).to_bytes(8, "big")


def linked(*nodes):
    """Waits until these nodes run and reach all others."""
    for node in nodes:
        eventually(lambda node=node: is_linked(node), f"{node.name} and its links")


def is_linked(node):
    """True once a node answers and has a link to every peer.

    That it believes them alive is less: after a start it has that from its disk.
    """
    try:
        if call(node.http, "GET", "/livez").status != 200:
            return False
        peers = node.status()["peers"]
        return ({peer["state"] for peer in peers} == {"alive"}
                and node.metric("quell_peer_linked_nodes") == len(peers))
    except OSError:
        return False
