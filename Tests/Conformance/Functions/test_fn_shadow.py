"""What a node compares: a shadow's outcomes, and two stored versions in /v1/functions/plan."""

import json

import pytest

from api import Api
from cluster import address, eventually
from fn import activation, admin, edit
from scripts import deploy, needs_engine, project, run

pytestmark = needs_engine
HOOK = """export default { async fetch(request, env, ctx) {
  for (const e of await request.json()) { %s }
  return new Response("ok");
} };"""
STORE = 'ctx.suppress({ address: e.email, reason: "unsubscribe", stream: "marketing" });'
LIMITS = ("capabilities: {stage: [suppress]}\nroutes: [{path: /f/hook/*, methods: [POST]}]\n"
          "limits: {deadline_ms: 50, staged_effects: 4, request_bytes: 131072, memory_pages: 64}\n")


def hook(parent, code=STORE, manifest=""):
    """A webhook that runs `code` for each event."""
    folder = project(parent, "hook", HOOK % code, LIMITS + manifest, "src/index.js")
    (folder / "fixtures" / "smoke.http").write_text('POST /f/hook/\n\n[{"email": "a@b.example"}]')
    return folder


def rule(parent, verdict, manifest=""):
    """A rule whose decision is an expression."""
    source = f"export default {{ check: (m) => {verdict} }};"
    limits = "limits: {deadline_ms: 50}\n"
    return project(parent, "check", source, limits + manifest, "src/index.js")


def shadow(cluster, folder):
    """Starts a shadow; returns its digest."""
    return deploy(cluster, folder, "--shadow", "100")["shadow"]


def promote(cluster):
    """The status of a promotion without `force`."""
    return admin(cluster, cluster.node, "POST", "/v1/functions/promote", {"name": "hook"}).status


def post(cluster, **event):
    """Sends one event, and waits until the shadow's result is counted."""
    assert Api(cluster.node).send("POST", "/f/hook/", [event]).status == 200
    eventually(lambda: any(one["compared"] for one in activation(cluster, "hook")["reports"]),
               "the compared call")


def comparison(cluster, name):
    """The shadow's counts, once it has some."""
    eventually(lambda: activation(cluster, name)["comparison"]["calls"], "the counts")
    return activation(cluster, name)["comparison"]


def inspection(cluster, folder):
    """What the plan says about a version."""
    body = {"name": folder.name, "digest": shadow(cluster, folder), "compare": True}
    return admin(cluster, cluster.node, "POST", "/v1/functions/plan", body).json()["inspection"]


def test_promote_sees_large_bodies_and_ignores_spelling(cluster, tmp_path):
    deploy(cluster, hook(tmp_path))
    shadow(cluster, hook(tmp_path, "if (!e.padding) " + STORE))
    post(cluster, email=address(), padding="x" * 30_000)
    assert promote(cluster) == 409
    shadow(cluster, hook(tmp_path, STORE.replace("e.email", 'e.email.toLowerCase(), tag: "a"')))
    post(cluster, email=f"Ada <{address().upper()}>")
    assert comparison(cluster, "hook")["differences"] == []
    assert promote(cluster) == 200


def test_an_unknown_stream_is_a_refusal_and_leaves_no_trace(cluster, tmp_path):
    deploy(cluster, hook(tmp_path))
    other, reader = address(), address()
    shadow(cluster, hook(tmp_path, STORE.replace("marketing", "marketting")
                         + STORE.replace("e.email", json.dumps(other))))
    post(cluster, email=reader)
    counts = comparison(cluster, "hook")
    assert {one["kind"]: one["count"] for one in counts["differences"]} == {
        "adds_unsubscribe": 2, "loses_unsubscribe": 1, "refuses": 1}
    example = counts["differences"][1]["example"]
    assert (example["node"], example["new_status"], example["field"]) == ("n1", 404, "stream")
    assert counts["differences"][2]["example"]["field"] == "stream"
    assert reader not in json.dumps(counts)
    assert Api(cluster.node).decision(other) == "allow"
    assert 'outcome="widened"} 1' not in admin(cluster, cluster.node, path="/metrics").text


def test_each_message_of_a_rule_counts(cluster, tmp_path):
    sees = "sees: [address]\n"
    deploy(cluster, rule(tmp_path, 'm.address.domain === "a.example" ? "deny" : "allow"', sees),
           "--no-compare")
    shadow(cluster, rule(tmp_path, 'm.address.domain === "b.example" ? "deny" : "allow"', sees))
    Api(cluster.node).check_many(["x@a.example", "x@b.example", "y@b.example", "x@c.example"])
    counts = comparison(cluster, "check")
    assert [counts[key] for key in ("outcomes", "changed", "acting_calls")] == [4, 3, 3]
    assert [(one["kind"], one["direction"], one["count"]) for one in counts["differences"]] == [
        ("allow_to_deny", "more", 2), ("deny_to_allow", "less", 1)]


def test_a_fixture_that_lacks_an_input_is_skipped(cluster, tmp_path):
    deploy(cluster, rule(tmp_path, '"allow"'), "--no-compare")
    folder = rule(tmp_path, 'm.address.domain === "example.com" ? "deny" : "allow"',
                  "sees: [address]\n")
    (folder / "fixtures" / "deny.txt").write_text("deny\n")
    edit(folder, "function.yaml", "smoke.http}", "smoke.http, expect: fixtures/deny.txt}")
    found = inspection(cluster, folder)
    assert [one["kind"] for one in found["findings"]] == found["shown"] == ["allow_to_deny"]
    assert len(found["skipped"]) == 1 and "`sees`" in found["skipped"][0]["detail"]
    assert found["has_acted"] and not found["tables_only"]


@pytest.mark.parametrize(("old", "new", "key"), [
    ("staged_effects: 4", "staged_effects: 3", "`staged_effects`"),
    ("headers: [user-agent]", "headers: [referer]", "`headers`"),
    ("headers: [user-agent]", "headers: [referer, user-agent]\nvariables: {A: b}", None)])
def test_the_manifest_is_compared(cluster, tmp_path, old, new, key):
    folder = hook(tmp_path, manifest="headers: [user-agent]")
    deploy(cluster, folder, "--no-compare")
    edit(folder, "function.yaml", old, new)
    findings = inspection(cluster, folder)["findings"]
    assert [(one["kind"], one["detail"].split()[0]) for one in findings] == (
        [("manifest", key)] if key else [])


def test_a_route_below_another_one_is_a_finding(cluster, tmp_path):
    """It changes the path that the handler reads, which a shadow does not show."""
    run("prefix", "add", "/hooks", "--cluster", cluster.file)
    folder = hook(tmp_path)

    def add(path):
        edit(folder, "function.yaml", "routes: [", f"routes: [{{path: {path}, methods: [POST]}}, ")
        return folder
    deploy(cluster, add("/hooks/mail/*"), "--no-compare")
    assert inspection(cluster, add("/hooks/other/*"))["findings"] == []
    findings = inspection(cluster, add("/hooks/mail/ses/*"))["findings"]
    assert [one["kind"] for one in findings] == ["manifest"]


def test_a_tenants_first_page_is_compared_with_the_one_that_it_replaces(cluster, tmp_path):
    run("new", "unsubscribe", "--language", "ts", cwd=tmp_path)
    folder = tmp_path / "unsubscribe"
    deploy(cluster, folder)
    flags = ("--tenant", "demo", "--compare", "1s")
    edit(folder, "src/index.ts", 'method="post"', 'method="get"')
    assert "--accept form@" in run("deploy", folder, *flags, "--cluster", cluster.file, code=1)
    edit(folder, "src/index.ts", 'method="get"', 'method="post" class="wide"')
    assert "first page" in deploy(cluster, folder, *flags)["reason"]


def test_rollback_needs_a_target_after_the_voters_ended_a_canary(cluster, tmp_path):
    older = deploy(cluster, rule(tmp_path, '"allow"'), "--no-compare")["digest"]
    good = deploy(cluster, rule(tmp_path, '"deny"'), "--no-compare")["digest"]
    crashing = rule(tmp_path, 'm.topic ? m.no.such : "deny"', "sees: [names]")
    deploy(cluster, crashing, "--canary", "100", "--no-compare")
    api = Api(cluster.node)
    eventually(lambda: api.check(address()) and "reverted" in activation(cluster, "check"),
               "the end of the canary")
    assert "--to" in run("rollback", "check", "--cluster", cluster.file, code=64)
    assert activation(cluster, "check")["digest"] == good
    run("rollback", "check", "--to", older, "--cluster", cluster.file)
    assert activation(cluster, "check")["digest"] == older
