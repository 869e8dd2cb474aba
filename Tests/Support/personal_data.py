"""Finds what a node stores about a recipient."""

import lmdb

from api import Api
from cluster import eventually
from statements import said

PLAIN = ("customer-4711", "case 0815")


def rows(directory, digest):
    """The values that `evidence` and `history` have of a person, without time and checksum."""
    with lmdb.open(str(directory / "state.mdb"), subdir=False, max_dbs=64, readonly=True) as state:
        tables = [state.open_db(name, create=False) for name in (b"evidence", b"history")]
        with state.begin() as reading:
            return [bytes(value) for table in tables
                    for key, value in reading.cursor(table) if key[8:24] == digest]


def files_with(needles, *folders):
    """Names of the files that have one of these anywhere."""
    found = []
    for file in (file for folder in folders for file in folder.rglob("*") if file.is_file()):
        content = file.read_bytes()
        if any(needle in content for needle in needles):
            found.append(f"{file.parent.name}/{file.name}")
    return found


def known(cluster, reader):
    """Gives somebody a reference, a lifted opt-out and evidence, on every node; their digest."""
    api = Api(cluster.node)
    place = {"address": reader, "stream": "marketing", "topic": "news", "reason": "unsubscribe"}
    api.ok("POST", "/v1/suppressions", {**place, "ref": PLAIN[0]})
    api.ok("POST", "/v1/consents", {
        **place, "observed": api.ids(reader), "evidence": {"method": "phone", "record": PLAIN[1]}})
    for node in cluster.nodes:
        eventually(lambda node=node: len(report(node, reader)["history"]) == 2, node.name)
    return bytes.fromhex(report(cluster.node, reader)["person"])


def report(node, reader):
    """What one node states."""
    return said(Api(node).ok("GET", f"/v1/report?address={reader}")["statement"])


def history(api, reader):
    """The lines of one node."""
    return api.ok("GET", f"/v1/history?address={reader}")["history"]
