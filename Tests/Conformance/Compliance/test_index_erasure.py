"""After an erasure, the index tells no more about a recipient than their records do."""

import struct

import lmdb
import pytest
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from aged import table
from api import Api
from cluster import address, eventually, outlast
from imports import post
from joining import joiner
from member import Member, field
from planted import sealed
from samples import in_place, running
from statements import said

LISTED_MILLIS = 1_580_702_706_000
"""2020-02-03T04:05:06Z"""


def test_past_writes_and_imported_dates_leave_the_index(fresh):
    """A new node still gets the same records, and the other rows of the list are untouched."""
    one, gone, other = fresh(), address(), address()
    node, api = one.node, Api(one.node)
    post(node, ["address,id,created_at", f"{gone},g,2020-02-03T04:05:06Z", f"{other},o,2021-01-01"],
         "stream=marketing&topic=news&ref=id")
    assert api.consent(gone, api.ids(gone, reason="import"), reason="import").status == 200
    for _ in range(3):
        api.suppress(gone)
    digest = bytes.fromhex(said(api.ok("GET", f"/v1/report?address={gone}")["statement"])["person"])

    def entries():
        return [value for value in table(node, b"index").values() if digest in value]
    eventually(lambda: len(entries()) == 6, "external ID, list, consent and three opt-outs")
    assert any(struct.pack(">Q", LISTED_MILLIS) in value for value in entries())
    api.suppress(gone, stream="*", topic="*", reason="erasure")
    eventually(lambda: len(entries()) == 2, "only the last opt-out and the erasure")
    assert not any(struct.pack(">Q", LISTED_MILLIS) in value
                   for value in table(node, b"index").values())

    new = joiner(one, "n2", "z2", node.entry["peer"])
    eventually(lambda: table(new, b"marks") == table(node, b"marks"), "equal records")
    assert Api(new).marks(other)[0]["ref"] == "o" and Api(new).decision(gone) == "deny"


@pytest.mark.parametrize(("erasures_since", "left"), [(None, 1), (0, 3), (1, 1)])
def test_an_interrupted_sweep_goes_on(tmp_path, erasures_since, left):
    """A sweep that is past a recipient's writes reads them again only for a later erasure.

    Format 3 had no sweep, so the sample's index still holds all three opt-outs.
    """
    told = in_place("unfinalized/format3", tmp_path)
    key = bytes.fromhex(told["erased_record"])
    with lmdb.open(str(tmp_path / "n1/state.mdb"), subdir=False, max_dbs=64) as state:
        meta, index = (state.open_db(name, create=False) for name in (b"meta", b"index"))
        with state.begin(db=meta, write=True) as writing:
            erasures = writing.get(b"erasures")[:8]
            if erasures_since is not None:
                position = struct.pack(">Q", int.from_bytes(erasures, "big") - erasures_since)
                position += max(writing.cursor(index).iternext(values=False))
                writing.put(b"erasures_sweep", sealed(b"erasures_sweep", position))
    with running(tmp_path, told) as one:
        eventually(lambda: table(one.node, b"meta").get(b"erasures_swept", b"")[:8] == erasures,
                   "the sweep's end")
        assert sum(key in value for value in table(one.node, b"index").values()) == left
        assert b"erasures_sweep" not in table(one.node, b"meta")


def test_an_untrusted_order_erases_no_tenant(fresh):
    """It is signed by a key that is no admin's, so the node stores it and does not follow it."""
    one, reader, signer = fresh(), address(), Ed25519PrivateKey.generate()
    node, api = one.node, Api(one.node)
    api.suppress(reader)
    assert api.consent(reader, api.ids(reader)).status == 200
    evidence = eventually(lambda: table(node, b"evidence"), "the evidence in the state")
    tenant = next(iter(evidence))[:8]
    name = b"erased/" + tenant.hex().encode()
    order = field(name) + struct.pack(">QBI", 1, 1, 8) + tenant + field(
        signer.public_key().public_bytes(Encoding.Raw, PublicFormat.Raw))
    order += field(signer.sign(b"quell-register-1\0" + order))
    change = struct.pack(">BBQQQQB", 1, 3, 7, 1 << 32, 1, 1 << 56, 0) + order
    member = Member(bytes.fromhex((one.dir / "keys/cluster.key").read_text().split()[-1]))
    member.link(node.entry["peer"]).say(struct.pack(">BBII", 1, 1, 1, len(change)) + change)
    member.close()
    eventually(lambda: any(key.endswith(name) for key in table(node, b"registers")), "stored")
    outlast(1.5)  # A node looks for erased tenants once a second.
    assert table(node, b"evidence") == evidence
