"""A record and a node that have seen thousands of node runs (Docs/operating/sizing.md)."""

import struct

import lmdb

from aged import add_runs, table
from api import Api, problem
from cluster import address, eventually
from increments import backed_up
from joining import joiner
from planted import sealed

CONSENT_IDS = 512


def aged_record(cluster, runs):
    """A recipient who opted out here, and in so many runs of other nodes; address and key."""
    reader = address()
    Api(cluster.node).suppress(reader)
    (key,) = eventually(lambda: table(cluster.node, b"marks"), "the record in the state")
    add_runs(cluster.node, key, range(1, runs + 1))
    count = struct.pack(">H", runs + 1)
    eventually(lambda: table(cluster.node, b"marks")[key][1:3] == count, "every run in the state")
    return reader, key


def test_thousands_of_runs_join_back_up_and_resubscribe(fresh, tmp_path):
    """More runs than a record of 0.2.0 could name, and than the head of a backup has room for."""
    one = fresh()
    api, (reader, key) = Api(one.node), aged_record(one, 1_600)
    full, _, _ = backed_up(one, "--to", tmp_path / "full.qbk")
    api.suppress(address())
    assert backed_up(one, "--to", tmp_path / "more.qbk", "--after", full)[2] == "1 marks changed"

    other = joiner(one, "n2", "z2", one.node.entry["peer"])
    ids = Api(other).ids(reader)
    assert len(ids) == 1_601 and Api(other).decision(address()) == "allow"
    for first in range(0, len(ids), CONSENT_IDS):
        assert api.decision(reader) == "deny"
        assert api.consent(reader, ids[first:first + CONSENT_IDS]).status == 200
    eventually(lambda: Api(other).decision(reader) == "allow", "resubscribed at the new node")

    add_runs(one.node, key, range(1_601, 4_097))
    eventually(lambda: len(Api(other).ids(reader)) == 1, "past the limit, one suppression for good")
    eventually(lambda: len(api.ids(reader)) == 1, "the same at the first node")
    problem(api.consent(reader, api.ids(reader)), 422)
    assert api.decision(reader) == "deny"


def test_writes_that_an_earlier_release_set_aside_are_merged(fresh):
    """Release 0.2.0 left a record of 513 runs as it was, and kept later writes in `aside`."""
    one = fresh()
    node, (reader, key) = one.node, aged_record(one, 512)
    node.stop()
    later = struct.pack(">BHHBQQQHQBQQ", 1, 1, 0, 1, 9, 1 << 32, 1, 25, 1 << 56, 1, 0, 0)
    with lmdb.open(str(node.data / "state.mdb"), subdir=False, max_dbs=64) as state:
        with state.begin(db=state.open_db(b"aside", create=False), write=True) as writing:
            writing.put(key, sealed(key, later))
    node.run()
    assert len(Api(node).ids(reader)) == 514 and not table(node, b"aside")
    assert Api(node).decision(address()) == "allow"
