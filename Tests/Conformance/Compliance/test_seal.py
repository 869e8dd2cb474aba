"""`quell seal` finds what was changed in the history, and `quell trail` tells what admins did."""

import hashlib
import json
import shutil

import lmdb
import pytest

from api import Api
from cluster import Cluster, address, call, eventually, quell
from ledgers import edit, flipped, seal, stated
from planted import sealed
from statements import public_key, said, verify


@pytest.fixture(scope="module")
def three(tmp_path_factory):
    """Three voters. No scheduled repair restores what a test has deleted."""
    with Cluster(tmp_path_factory.mktemp("seal") / "dev", "--worker-threads", "1",
                 "--repair-interval", "0", nodes=3) as made:
        yield made


def lifted(cluster):
    """Somebody who opted out and agreed again, as every node knows; address and digest."""
    api, reader = Api(cluster.node), address()
    api.suppress(reader)
    assert api.consent(reader, api.ids(reader)).status == 200
    for node in cluster.nodes:
        eventually(lambda node=node: len(stated(node, reader)["history"]) == 2, node.name)
    return reader, stated(cluster.node, reader)["person"]


def test_one_changed_byte_is_found(three, tmp_path):
    """On one node, by somebody who can work out checksums; and so is what is gone or backdated."""
    ledger, victim = tmp_path / "ledger", three.nodes[2]
    digests = [lifted(three)[1] for _ in range(5)]
    assert "Added checkpoint 1 to" in seal(three, ledger)
    victim.stop()
    assert "not read: n3" in seal(three, ledger, "--check", code=2)
    edit(victim, b"history", digests[0], flipped(3))    # when they opted out
    edit(victim, b"history", digests[1], flipped(29))   # when that was lifted
    edit(victim, b"evidence", digests[2], flipped(30))  # how they agreed
    edit(victim, b"evidence", digests[3], lambda key, value: [])
    edit(victim, b"evidence", digests[4], lambda key, value: [
        (key, value), (key[:-2] + b"\xff\xff", (1_600_000_000_000).to_bytes(8, "big") + value[8:])])
    victim.run()
    text = seal(three, ledger, code=1)
    found = {tuple(line.split("\t")[:3]) for line in text.splitlines() if "\t" in line}
    assert found == {(kind, "on n3", f"person {digest}") for kind, digest in zip(
        ["changed"] * 3 + ["missing", "backdated"], digests, strict=True)}, text
    assert [file.name for file in ledger.iterdir()] == ["00000001.seal"]
    seal(three, ledger, "--accept")
    assert "findings that were accepted before: 7" in seal(three, ledger)


def test_what_may_go_is_no_finding(fresh, tmp_path):
    """Lifts, repeats beyond what a mark keeps, lists that come again, an erasure."""
    one, ledger = fresh(), tmp_path / "ledger"
    api, (erased, _) = Api(one.node), lifted(one)
    often, listed, back = address(), address(), address()
    api.suppress(back)
    for step in range(3):
        for _ in range(20):
            api.suppress(often)
        done = quell("import", "-", "--stream", "marketing", "--cluster", one.file,
                     stdin=f"address,unsubscribed_at\n{listed},2020-01-0{step + 1}T00:00:00Z\n")
        assert done.returncode == 0, done
        if step == 2:
            assert api.consent(back, api.ids(back)).status == 200
            assert quell("erase", erased, "--cluster", one.file).returncode == 0
        assert stated(one.node, often)["history"]
        text = seal(one, ledger)
    assert "since the last checkpoint: 4." in text and "No tampering found" in text
    assert api.consent(often, api.ids(often)).status == 200
    assert len(stated(one.node, often)["history"]) == 34
    text = seal(one, ledger)
    assert "since the last checkpoint: 0." in text and "No tampering found" in text
    assert len(stated(one.node, listed)["history"]) == 3


def test_no_opt_out_ends_unseen(fresh, tmp_path):
    """Lifted without a consent; or deleted where a list came twice, or an erasure stands."""
    one, ledger = fresh(), tmp_path / "ledger"
    api, node = Api(one.node), one.node
    readers = plain, listed, erased = address(), address(), address()
    api.suppress(plain)
    api.suppress(erased)
    assert quell("erase", erased, "--cluster", one.file).returncode == 0
    for day in (1, 2):
        done = quell("import", "-", "--stream", "marketing", "--cluster", one.file,
                     stdin=f"address,unsubscribed_at\n{listed},2020-01-0{day}T00:00:00Z\n")
        assert done.returncode == 0, done
    digests = [stated(node, reader)["person"] for reader in readers]
    seal(one, ledger)
    node.stop()
    with lmdb.open(str(node.data / "state.mdb"), subdir=False, max_dbs=64,
                   map_size=1 << 36) as state:
        marks, history = (state.open_db(name, create=False) for name in (b"marks", b"history"))
        with state.begin(write=True) as writing:
            for key, value in list(writing.cursor(marks)):
                dot, said_then = value[6:30], value[32:57]
                if key[8:24].hex() == digests[0]:
                    writing.put(key, sealed(key, b"\1\0\0\0\1" + dot), db=marks)
                    writing.put(key + dot, sealed(key + dot, said_then + bytes(8)), db=history)
                elif any(key[24:32]):  # not the erasure, which has no stream
                    writing.delete(key, db=marks)
    node.run(wait=False)
    eventually(lambda: quell("trail", "--cluster", one.file).returncode == 0, "it answers")
    text = seal(one, ledger, code=1)
    found = {(line.split("\t")[0], line.split("\t")[2]) for line in text.splitlines()
             if "\t" in line}
    assert found == {(kind, f"person {digests[nth]}") for kind, nth in (
        ("lifted", 0), ("lifted", 1), ("missing", 1), ("missing", 2))}, text
    seal(one, ledger, "--accept")
    assert "no new mismatch" in seal(one, ledger, "--check")


def test_the_head_is_told(fresh, tmp_path):
    """Every node knows it and each receipt names it, so a ledger cannot be changed or made anew."""
    two, ledger = fresh(nodes=3), tmp_path / "ledger"
    key = public_key(two)
    lifted(two)
    seal(two, ledger)
    seal(two, ledger)
    first, last = sorted(ledger.iterdir())
    head = hashlib.sha256(last.read_bytes()).hexdigest()
    for node in two.nodes:
        eventually(lambda node=node: said(call(node.http, "GET", "/v1/proof").json()["statement"])[
            "ledger"]["head"] == head, f"the head at {node.name}")
    kept = quell("suppress", address(), "--stream", "marketing", "--receipt",
                 "--cluster", two.file).stdout
    assert verify(kept, key, "--ledger", ledger).returncode == 0

    for file in (first, last):
        whole = file.read_bytes()
        file.write_bytes(whole[:-1] + bytes([whole[-1] ^ 1]))
        seal(two, ledger, code=1)
        assert verify(kept, key, "--ledger", ledger).returncode == 1
        file.write_bytes(whole)
    last.rename(f"{last}.next")  # as after a run that broke off
    seal(two, ledger, "--check")

    shutil.rmtree(ledger)
    assert "the nodes know seal 2" in seal(two, ledger, code=1)
    seal(two, ledger, "--accept")
    seal(two, ledger)
    assert verify(kept, key, "--ledger", ledger).returncode == 1, "its holder sees it"


def test_the_trail(three):
    """Who added a key and who ended it, in order, also while a node was off; never a secret."""
    def verb(*words, **named):
        done = quell(*words, "--cluster", three.file, **named)
        assert done.returncode == 0, done
        return done.stdout

    def acts():
        return [json.loads(line) for line in verb("trail", "--json").splitlines()]

    three.nodes[1].stop()
    verb("key", "add", "worker", "--scopes", "check")
    verb("key", "rm", "worker")
    # As a peer may write it: nobody checks the signature of a kind that is not known.
    key, forged = bytes(33) + b"\1" * 24, b"x\n2020\tadmin first"
    with lmdb.open(str(three.nodes[1].data / "state.mdb"), subdir=False, max_dbs=64,
                   map_size=1 << 36) as state:
        with state.begin(db=state.open_db(b"history", create=False), write=True) as writing:
            writing.put(key, sealed(key, bytes(8) + b"\0\4undo" + (1).to_bytes(8, "big") + b"\0"
                                    + len(forged).to_bytes(4, "big") + forged
                                    + b"\0\x20" + b"\7" * 32 + b"\0\0"))
    three.nodes[1].run()
    found = eventually(lambda: (ours := [act for act in acts() if "worker" in act["setting"]])
                       and len(ours) == 2 and all(act["at"] for act in ours) and ours, "both")
    assert [(act["by"], act["ended"], act["what"]) for act in found] == [
        ("admin first", ended, "key worker of demo: check") for ended in (False, True)]
    text = verb("trail")
    assert "voters n1,n2,n3" in text and "\tcluster/secret\t\n" in text
    assert "\t-\tset\tundo\tx\\u{a}2020\\u{9}admin first\n" in text
    assert "\tlink key " in text
