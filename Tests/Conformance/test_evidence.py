"""Why somebody gets mail again: kept sealed, and shown to whoever may write consents."""

import json

from api import Api, problem
from cluster import address, eventually, quell


def proofs(api, reader, count=1):
    """The consents of a person's one mark, once the state has them."""
    def found():
        [mark] = api.marks(reader)
        return mark if len(mark.get("consents", ())) == count else None
    return eventually(found, "the consents in the state")["consents"]


def test_evidence_is_shown(api, cluster):
    """`show` tells when and why; a key without the scope `consent` sees none of it."""
    reader = address()
    api.suppress(reader)
    assert "consents" not in api.marks(reader)[0]
    evidence = {"method": "double-opt-in", "form": {"id": 17, "page": "/news"}, "ok": True}
    api.ok("POST", "/v1/consents", {
        "address": reader, "stream": "marketing", "topic": "news", "reason": "unsubscribe",
        "observed": api.ids(reader), "evidence": evidence})
    [proof] = proofs(api, reader)
    assert proof["evidence"] == evidence and proof["at"].endswith("Z")
    assert "consents" not in Api(api.node, cluster.add_key("suppress")).marks(reader)[0]
    shown = quell("show", reader, "--cluster", cluster.file).stdout
    assert f"consent {proof['at']} {{\"form\":" in shown, shown
    api.suppress(reader)
    assert api.consent(reader, api.ids(reader), method="phone").status == 200
    assert [one["evidence"]["method"] for one in proofs(api, reader, 2)] == [
        "double-opt-in", "phone"]


def test_evidence_of_the_largest_size(api):
    """4 KiB of text are taken whatever is in it, and come back as they were."""
    for sign in ("x", "é", "漢", "\U0001f600"):
        reader = address()
        api.suppress(reader)
        room = 4_096 - len('{"method":""}')
        text = sign * (room // len(sign.encode()))
        assert api.consent(reader, api.ids(reader), method=text).status == 200
        assert proofs(api, reader)[0]["evidence"] == {"method": text}
        api.suppress(reader)
        longer = text + "y" * (room - len(text.encode()) + 1)
        problem(api.consent(reader, api.ids(reader), method=longer), 413)


def test_evidence_on_other_nodes(fresh):
    """It goes to the others sealed, and opens there; the disk and the log say nothing of it."""
    cluster = fresh(nodes=3)
    reader, told = address(), "signed by the neighbour, Mrs Wintergreen"
    api = Api(cluster.node)
    api.suppress(reader)
    assert api.consent(reader, api.ids(reader), method=told).status == 200
    for node in cluster.nodes:
        mine = Api(node)
        eventually(lambda mine=mine: mine.marks(reader), "the mark")
        assert proofs(mine, reader)[0]["evidence"] == {"method": told}
        for name in ("1.log", "state.mdb"):
            assert b"Wintergreen" not in (node.data / name).read_bytes()
            assert b"Wintergreen" not in json.dumps(node.status()).encode()
