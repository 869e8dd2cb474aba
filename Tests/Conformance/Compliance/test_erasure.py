"""Erasure: nothing stays of a person but the keyed digest and its marks (Docs/compliance/gdpr.md).

No file ever has an address, a reference or evidence in the clear. So the search is for the sealed
bytes, as the tables had them before.
"""

import shutil

import lmdb

from api import Api, one_click
from backups import backed_up, restored
from cluster import address, quell
from dark import alive
from personal_data import PLAIN, files_with, known, report, rows
from planted import repair, sealed
from rekeying import verb
from statements import public_key, verify


def test_nothing_is_left(fresh, tmp_path):
    """On no node, not one that was off; in no file after a scrub; and no list brings it back."""
    three = fresh(nodes=3).finalize()
    api, away = Api(three.node), three.nodes[2]
    reader, other = address(), address()
    digest, others = known(three, reader), known(three, other)
    access = quell("report", reader, "--cluster", three.file).stdout
    assert all(word in access for word in PLAIN), access
    link = api.ok("POST", "/v1/links", {
        "stream": "marketing", "topic": "offers", "addresses": [reader], "refs": [PLAIN[0]]})
    away.stop()
    before = rows(away.data, digest)
    assert len(before) == 3, "a reference, a consent, and the opt-out that it lifted"
    # Two parts of each, since a sector of the log may end inside one.
    needles = [part for value in before if len(value) > 50
               for part in (value[13:25], value[-24:-8])]
    assert {"state.mdb", "log"} <= {
        name.split("/")[1].lstrip("0123456789.") for name in files_with(needles, away.data)}

    done = quell("erase", reader, "--out", tmp_path / "certificate", "--cluster", three.file)
    assert done.returncode == 2 and "not yet certified by n3" in done.stderr, done
    assert "Erased on n1, n2." in done.stdout
    since = api.check(reader)["since"]
    assert one_click(three.node, link["links"][0]["token"]).status == 200, "a link has the ref"
    away.run()
    done = quell("erase", reader, "--out", tmp_path / "certificate", "--cluster", three.file)
    assert done.returncode == 0 and api.check(reader)["since"] == since, done
    checked = verify((tmp_path / "certificate").read_text(), public_key(three))
    assert checked.returncode == 0 and "Erased on n1, n2, n3." in checked.stdout, checked
    assert not any(word in checked.stdout for word in PLAIN)
    for word, whom in (("erase", reader), ("erase", other), ("report", other)):
        again = quell(word, whom, "--out", tmp_path / "certificate", "--cluster", three.file)
        assert (again.returncode, again.stdout) == (78, ""), "a whole one is never replaced"
    three.settle()
    assert repair(three)[0] == 0
    (tmp_path / "certificate").unlink()

    refused = quell("scrub", "--data", three.node.data)
    assert refused.returncode == 78 and str(three.node.pid) in refused.stderr, refused
    for node in three.nodes:
        node.stop()
        assert rows(node.data, digest) == [] and len(rows(node.data, others)) == 3
        assert files_with(needles, node.data), "or there were no need to scrub"
        assert quell("scrub", "--data", node.data).returncode == 0
        assert files_with(needles, node.data) == []
        node.run()
        assert node.role() == "voter", "its files count as its own"
    backed_up(three, tmp_path / "backups")
    plain = [text.encode() for text in (reader, *PLAIN)]
    assert files_with(needles + plain, tmp_path) == []

    done = quell("import", "-", "--stream", "marketing", "--topic", "news", "--ref-column", "id",
                 "--cluster", three.file, stdin=f"address,id\n{reader},{PLAIN[0]}\n")
    assert done.returncode == 0, done
    for node in three.nodes:
        assert Api(node).check(reader, "transactional", "receipts")["reason"] == "erasure"
        assert report(node, reader)["erased"] and not report(node, other)["erased"]
        assert Api(node).marks(other)[0]["ref"] == PLAIN[0]


def test_an_older_source_brings_nothing_back(fresh, tmp_path):
    """A backup from before has what it had; restored with one from after, the person is erased."""
    one = fresh()
    reader, other = address(), address()
    digest, others = known(one, reader), known(one, other)
    older = backed_up(one, tmp_path / "older")
    assert quell("erase", reader, "--cluster", one.file).returncode == 0
    newer = backed_up(one, tmp_path / "newer")
    one.node.stop()
    for name, sources, count in (("a", [newer], 0), ("b", [older], 3), ("c", [older, newer], 0)):
        shutil.rmtree(one.node.data)
        restored(one, one.node, sources[0], tmp_path / name, *sources[1:])
        assert len(rows(one.node.data, digest)) == count, name
        assert len(rows(one.node.data, others)) == 3


def test_an_erasure_that_has_ended_holds_in_a_restore(fresh, tmp_path):
    """What it took stays away, and what came after it stays; the trail has the restore."""
    one, folder, reader = fresh(), tmp_path / "backups", address()
    api, digest = Api(one.node), known(one, reader)
    backed_up(one, folder)
    assert quell("erase", reader, "--cluster", one.file).returncode == 0
    ids = api.ids(reader, "*", "erasure")
    assert api.consent(reader, ids, "*", "*", "erasure", "sign-up").status == 200
    assert not report(one.node, reader)["erased"]
    api.ok("POST", "/v1/suppressions", {
        "address": reader, "stream": "marketing", "topic": "offers", "ref": "anew"})
    assert len(report(one.node, reader)["history"]) == 3
    assert quell("backup", "--to", folder, "--increment", "--cluster", one.file).returncode == 0
    one.node.stop()
    kept = rows(one.node.data, digest)
    shutil.rmtree(one.node.data)
    restored(one, one.node, folder, tmp_path / "keys")
    assert rows(one.node.data, digest) == kept and len(kept) == 3
    alive(one.node)
    assert "restored from a copy that is whole until 20" in verb(one.node, "trail")


def test_an_erasure_of_the_release_before(fresh):
    """Its mark lies beside the evidence: a start deletes nothing, and `quell erase` does."""
    one, reader = fresh(), address()
    assert quell("erase", reader, "--cluster", one.file).returncode == 0
    digest = bytes.fromhex(report(one.node, reader)["person"])
    one.node.stop()
    with lmdb.open(str(one.node.data / "state.mdb"), subdir=False, max_dbs=64,
                   map_size=1 << 36) as state:
        marks, evidence = (state.open_db(name, create=False) for name in (b"marks", b"evidence"))
        with state.begin(write=True) as writing:
            told = b'{"method":"phone","record":"case 0815"}'
            key = next(iter(writing.cursor(marks)))[0] + (1).to_bytes(8, "big") * 3
            writing.put(key, sealed(key, bytes(8) + told), db=evidence)
    one.node.run()
    text = quell("report", reader, "--cluster", one.file).stdout
    assert PLAIN[1] in text and "not complete on every node. Run `quell erase`" in text
    done = quell("erase", reader, "--cluster", one.file)
    assert done.returncode == 0 and "Erased on n1." in done.stdout, done
    one.node.stop()
    assert rows(one.node.data, digest) == []


def test_who_comes_back_is_kept_again(api, node, cluster):
    """A consent ends an erasure, and its evidence stays; of the time before, nothing is claimed."""
    def audit(sent):
        return quell("audit", "--sent", "-", "--stream", "marketing", "--cluster", cluster.file,
                     stdin=f"address,sent\n{reader},{sent}\n")

    reader = address()
    assert quell("erase", reader, "--cluster", cluster.file).returncode == 0
    assert report(node, reader)["whole_since"] is None
    assert audit("2020-01-01T00:00:00Z").returncode == 2
    ids = api.ids(reader, "*", "erasure")
    assert api.consent(reader, ids, "*", "*", "erasure", "sign-up").status == 200
    told = report(node, reader)
    assert not told["erased"] and told["history"][-1]["evidence"] == {"method": "sign-up"}
    assert told["whole_since"] == told["history"][-1]["at"]
    done = audit("2020-01-01T00:00:00Z")
    assert done.returncode == 2 and "1 could not be judged" in done.stdout, done
    assert audit(told["whole_since"]).returncode == 0
    text = quell("report", reader, "--cluster", cluster.file).stdout
    assert "The first opt-out that is still known" in text and "may be gone" in text
