"""A deleted tenant's data can be erased: one recipient, or all with `quell tenant rm --erase`."""

import json

from api import Api, one_click
from cluster import address, eventually, quell
from fn import admin
from ledgers import seal
from personal_data import PLAIN, known, rows


def run(cluster, *words):
    """What a command that succeeds prints."""
    done = quell(*words, "--cluster", cluster.file)
    assert done.returncode == 0, done
    return done.stdout


def is_erased(node):
    """What a node says of the tenant `demo`."""
    tenants = admin(node.cluster, node, path="/v1/tenants").json()["tenants"]
    return next(row["erased"] for row in tenants if row["name"] == "demo")


def test_a_whole_tenant(fresh, tmp_path):
    """On every node, also one that was offline; other tenants and the ledger are not affected."""
    three, reader = fresh(nodes=3).finalize(), address()
    away, digest = three.nodes[2], known(three, reader)
    link = Api(three.node).ok("POST", "/v1/links", {
        "stream": "marketing", "topic": "offers", "addresses": [reader], "refs": [PLAIN[0]]})
    run(three, "tenant", "add", "stays")
    run(three, "stream", "add", "marketing", "--tenant", "stays")
    other = Api(three.node, json.loads(run(
        three, "key", "add", "k", "--tenant", "stays", "--scopes", "suppress", "--json"))["key"])
    other.ok("POST", "/v1/suppressions", {"address": reader, "stream": "marketing", "ref": "kept"})
    three.settle()
    seal(three, tmp_path / "ledger")
    run(three, "tenant", "rm", "demo")
    away.stop()
    assert len(rows(away.data, digest)) == 3 and not is_erased(three.node), "nothing is erased yet"
    assert admin(three, three.node, "DELETE", "/v1/tenants?tenant=demo&erase=yes").status == 400

    run(three, "tenant", "rm", "demo", "--erase")
    for _ in range(2):
        assert one_click(three.node, link["links"][0]["token"]).status == 200
    away.run()
    three.settle()
    for node in three.nodes:
        eventually(lambda node=node: is_erased(node), node.name, every=0.1)
    assert "\tdeleted\terased" in run(three, "tenant", "list")
    assert "erasure of tenant demo" in run(three, "trail")
    assert "No tampering found" in seal(three, tmp_path / "ledger")
    assert other.marks(reader)[0]["ref"] == "kept"
    for node in three.nodes:
        node.stop()
        assert rows(node.data, digest) == []


def test_one_recipient_of_a_deleted_tenant(fresh):
    """An admin can read and erase the recipient's data, and write nothing else."""
    one, reader, other = fresh(), address(), address()
    digest, others = known(one, reader), known(one, other)
    run(one, "tenant", "rm", "demo")
    path, mark = "/v1/suppressions?tenant=demo", {"address": reader, "stream": "*"}
    assert PLAIN[0] in admin(one, one.node, path=f"{path}&address={reader}").text
    assert admin(one, one.node, "POST", path, {**mark, "reason": "manual"}).status == 404
    assert admin(one, one.node, "POST", path, {**mark, "reason": "erasure"}).status == 200
    one.settle()
    one.node.stop()
    assert rows(one.node.data, digest) == [] and len(rows(one.node.data, others)) == 3
