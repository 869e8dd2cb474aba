"""A `webhook` key cannot erase, and a `resubscribe` key cannot remove a legal block."""

import pytest

from api import Api, problem
from cluster import Cluster, address
from scripts import deploy, needs_engine, project
from subscriber import manage_path, put, run, save


@pytest.fixture(scope="module", name="one")
def _one(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("scopes") / "dev", "--worker-threads", "1") as made:
        yield made


def test_a_webhook_key_only_calls_functions(one):
    run(one, "fn", "deploy", "--shipped", "webhook")
    for scope in ("suppress", "webhook"):
        hook, reader = Api(one.node, one.add_key(scope)), address()
        answer = hook.send("POST", "/f/webhook", [{"event": "spamreport", "email": reader}])
        assert answer.status == 200 and Api(one.node).decision(reader) == "deny", answer
    erasure = {"address": reader, "stream": "*", "reason": "erasure"}
    problem(hook.send("POST", "/v1/suppressions", erasure), 403)
    problem(Api(one.node, one.add_key("check")).send("POST", "/f/webhook", []), 403)


@needs_engine
def test_a_function_cannot_erase_for_a_webhook_key(one, tmp_path):
    deploy(one, project(tmp_path, "shop", """
        export default { async fetch(request, env, ctx) {
          const address = await request.text();
          for (const reason of address ? ["erasure", "complaint"] : []) {
            ctx.suppress({ address, reason });
          }
          return new Response("stored");
        } };""", "capabilities: {stage: [suppress]}\nlimits: {staged_effects: 2}\n"
                 "routes: [{path: /f/shop/*, methods: [POST]}]"))
    for scope, status, reasons in [("webhook", 403, {"complaint", "unsubscribe"}),
                                   ("suppress", 200, {"complaint", "erasure"})]:
        hook, reader = Api(one.node, one.add_key(scope)), address()
        assert hook.send("POST", "/f/shop/", reader, media_type="text/plain").status == status
        assert {mark["reason"] for mark in Api(one.node).marks(reader)} == reasons


@pytest.mark.parametrize("reason, status", [
    ("unsubscribe", 200), ("complaint", 200), ("hard_bounce", 200), ("legal", 403),
    ("erasure", 403)])
def test_what_a_resubscribe_key_removes(one, reason, status):
    api, narrow, reader = Api(one.node), Api(one.node, one.add_key("resubscribe")), address()
    api.suppress(reader, stream="*", topic="*", reason=reason)
    ids = narrow.ids(reader, "*", reason)
    assert narrow.consent(reader, ids, "*", "*", reason).status == status
    assert api.decision(reader) == ("allow" if status == 200 else "deny")
    wide = Api(one.node, one.add_key("consent"))
    assert wide.consent(reader, ids, "*", "*", reason).status == 200
    assert api.decision(reader) == "allow"


def test_a_resubscribe_key_leaves_domain_rules(one):
    run(one, "tenant", "domain-rules", "demo", "on")
    rule = {"domain": "corp.example", "stream": "*", "reason": "manual"}
    Api(one.node).ok("POST", "/v1/suppressions", rule)
    narrow = Api(one.node, one.add_key("resubscribe"))
    [mark] = narrow.ok("GET", "/v1/suppressions?domain=corp.example")["marks"]
    consent = {**rule, "observed": mark["ids"], "evidence": {"method": "phone"}}
    problem(narrow.send("POST", "/v1/consents", consent), 403)


def test_a_resubscribe_key_changes_preferences(one):
    api, narrow, reader = Api(one.node), Api(one.node, one.add_key("resubscribe")), address()
    api.suppress(reader, topic="*")
    assert put(narrow, reader, {"news": True}).status == 200
    assert save(one.node, manage_path(narrow, reader), also=["offers"]).status == 200
    assert [api.decision(reader, topic=topic) for topic in ("news", "offers")] == ["allow"] * 2
