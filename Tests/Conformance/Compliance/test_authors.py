"""The history, the report and the audit log name the key or admin behind each action."""

import json

import pytest

from api import Api
from cluster import Cluster, address, call, eventually, quell


@pytest.fixture(scope="module")
def four(tmp_path_factory):
    """Three voters and a non-voting replica."""
    with Cluster(tmp_path_factory.mktemp("authors") / "dev", "--worker-threads", "1",
                 nodes=4) as made:
        yield made


def run(cluster, *words):
    done = quell(*words, "--cluster", cluster.file)
    assert done.returncode == 0, done
    return done.stdout


def add_admin(cluster, name):
    """Adds an admin key; returns a function that sends requests with it."""
    root = cluster.dir / "keys/recovery.key"
    key = run(cluster, "admin-key", "add", name, "--recovery-key", root).split()[0]

    def send(method, path, body=None):
        headers = {"Authorization": f"Bearer {key}", "Content-Type": "application/json"}
        answer = call(cluster.node.admin, method, path, body and json.dumps(body), headers)
        assert answer.status == 200, answer
    return send


def entries(cluster, words, count=1):
    """The entries of the audit log whose `what` has these words, once there are so many."""
    def found():
        lines = quell("trail", "--json", "--cluster", cluster.file).stdout.splitlines()
        acts = [act for act in map(json.loads, lines) if words in (act["what"] or "")]
        return len(acts) >= count and acts
    return eventually(found, f"{words} in the audit log", every=0.2)


def test_resubscriptions_and_erasures(four):
    """By an admin, by an API key that is revoked later, and by an import."""
    api, carol = Api(four.node), add_admin(four, "carol")
    scopes = "consent,suppress,import"
    desk = Api(four.node, run(four, "key", "add", "helpdesk", "--scopes", scopes).strip())
    readers = [address() for _ in range(5)]
    for reader in readers[:2]:
        api.suppress(reader)
    carol("POST", "/v1/consents?tenant=demo", {
        "address": readers[0], "stream": "marketing", "topic": "news", "reason": "unsubscribe",
        "observed": api.ids(readers[0]), "evidence": {"method": "phone"}})
    carol("POST", "/v1/suppressions?tenant=demo",
          {"address": readers[2], "stream": "*", "reason": "erasure"})
    assert desk.consent(readers[1], api.ids(readers[1])).status == 200
    desk.suppress(readers[3], stream="*", topic="*", reason="erasure")
    desk.ok("POST", "/v1/import?stream=*&reason=erasure", readers[4], media_type="text/csv")
    run(four, "key", "rm", "helpdesk")
    four.settle()

    authors = ["admin carol", "key helpdesk", "admin carol", "key helpdesk", "key helpdesk"]
    settings = ["resubscribe"] * 2 + ["erase"] * 3
    for reader, author, setting in zip(readers, authors, settings):
        kind, name = author.split()
        event = Api(four.nodes[1]).ok("GET", f"/v1/history?address={reader}")["history"][-1]
        assert event[kind] == name
        assert author in run(four, "report", reader)
        [act] = entries(four, f"write {event['id']}")
        assert (act["by"], act["setting"], act["tenant"]) == (author, setting, "demo")
    assert api.marks(readers[0])[0]["consents"][0]["evidence"] == {"method": "phone"}


def test_tenants_evictions_and_a_retired_admin(four):
    """What a retired admin did stays hers, although another admin signs it again."""
    dora = add_admin(four, "dora")
    dora("POST", "/v1/tenants", {"name": "bigclient"})
    run(four, "stream", "add", "offers", "--tenant", "bigclient", "--class", "marketing")
    dora("DELETE", "/v1/tenants?tenant=bigclient")
    four.nodes[3].kill()
    dora("POST", "/v1/evict", {"name": "n4"})
    assert [act["by"] for act in entries(four, "evicted node n4")] == ["admin dora"]
    assert entries(four, "stream offers of bigclient")[0]["tenant"] == "bigclient"

    [id] = [line.split()[0] for line in run(four, "admin-key", "list").splitlines()
            if "dora" in line]
    run(four, "admin-key", "rm", id, "--recovery-key", four.dir / "keys/recovery.key")
    # The tenant and its deletion are signed again at the same moment, so their order varies.
    expected = [("admin dora", False, None), ("admin dora", True, None),
                ("admin first", False, True), ("admin first", True, True)]
    assert sorted((act["by"], act["ended"], act.get("signed_again"))
                  for act in entries(four, "tenant bigclient", 4)) == expected
    text = quell("trail", "--cluster", four.file).stdout
    assert "admin first\tsigned again\ttenant/" in text and "admin first\tended\tten" not in text

    def own_page():
        acts = call(four.node.admin, "GET", "/v1/trail", headers={
            "Authorization": f"Bearer {four.admin_key}"}).json()["acts"]
        return sorted((act["by"], act["ended"], act.get("signed_again"))
                      for act in acts if act["what"] == "tenant bigclient")
    eventually(lambda: own_page() == expected, "the same over HTTP")


def test_the_audit_log_has_an_action_once_it_is_acknowledged(tmp_path):
    with Cluster(tmp_path / "dev", "--worker-threads", "1") as one:
        headers = {"Authorization": f"Bearer {one.admin_key}", "Content-Type": "application/json"}
        for name in (f"shop{number}" for number in range(20)):
            added = call(one.node.admin, "POST", "/v1/tenants", json.dumps({"name": name}), headers)
            assert added.status in (200, 201), added
            acts = call(one.node.admin, "GET", "/v1/trail", headers=headers).json()["acts"]
            assert f"tenant {name}" in [act["what"] for act in acts]
