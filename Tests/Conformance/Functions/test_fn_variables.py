"""`quell fn deploy --var`: one artifact with other values in each cluster."""

import pytest

from api import Api
from cluster import Cluster, address, eventually
from fn import activation, edit, fn, get, shipped
from releases import NEWEST
from scripts import deploy, needs_engine, project, run

pytestmark = needs_engine
ECHO = "export default { fetch: (_, env) => new Response(`${env.BRAND}|${env.TONE}`) };"
RULE = """export default { check: ({ address }, { env }) =>
  address.domain === env.BLOCKED ? "deny" : "allow" };"""
RULE_MANIFEST = "classes: [marketing]\nsees: [address]\nvariables: {BLOCKED: test.example}"


@pytest.fixture(scope="module")
def one(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("variables") / "dev", "--worker-threads", "1") as cluster:
        yield cluster


def expect(folder, text):
    edit(folder, "function.yaml", "smoke.http}", "smoke.http, expect: fixtures/smoke.txt}")
    (folder / "fixtures" / "smoke.txt").write_text(text)


def refused(cluster, *words, code=64):
    return run(*words, "--cluster", cluster.file, code=code)


def test_a_deploy_never_falls_back_to_a_test_value(one, tmp_path):
    folder = project(tmp_path, "shop", ECHO, "variables: {BRAND: Test, TONE: calm}")
    expect(folder, "200 text/plain; charset=utf-8\n\nTest|calm")
    run("build", folder)
    built = folder / ".build" / "shop.qfn"
    deploy(one, built, "--var", "BRAND=Bücher, a=b")
    assert get(one.node, "/f/shop/").text == "Bücher, a=b|calm"
    assert "--var BRAND=Bücher, a=b" in run("status", "shop", "--cluster", one.file)
    for flags in ((), ("--dry-run",), ("--force",), ("--shadow", "5"), ("--var", "TONE=loud")):
        assert "--var BRAND=VALUE" in refused(one, "deploy", built, *flags)
    for word, cause in (("BRNAD=x", "does not list"), ("BRAND", "NAME=VALUE"),
                        ("BRAND=" + "x" * 4096, "4096 bytes")):
        assert cause in refused(one, "deploy", built, "--var", word, code=78)
    run("shadow", "shop", folder, "--var", "BRAND=Other", "--cluster", one.file)
    assert get(one.node, "/f/shop/").text == "Bücher, a=b|calm"
    run("rm", "shop", "--cluster", one.file)
    assert "--var BRAND=VALUE" in refused(one, "deploy", built)
    deploy(one, project(tmp_path / "next", "shop", ECHO, "variables: {TONE: calm}"))
    assert get(one.node, "/f/shop/").text == "undefined|calm"


def test_a_manifest_can_require_a_value(one, tmp_path):
    folder = project(tmp_path, "first", ECHO, "variables: {BRAND: x}\nrequired_variables: [BRAND]")
    for verb in ("deploy", "publish"):
        assert "--var BRAND=VALUE" in refused(one, verb, folder)
    deploy(one, folder, "--var", "BRAND=")
    assert get(one.node, "/f/first/").text == "|undefined"
    edit(folder, "function.yaml", "[BRAND]", "[OTHER]")
    assert "give OTHER a value" in run("test", folder, code=78)


def test_a_rule_and_its_shadow_read_the_deployed_values(one, tmp_path):
    """The batch needs several calls, and each has the variables."""
    folder = project(tmp_path, "check", RULE, RULE_MANIFEST)
    (folder / "fixtures" / "smoke.http").write_text(
        "GET /v1/check?stream=marketing&address=ada@test.example\n")
    expect(folder, "deny\n")
    deploy(one, folder, "--var", "BLOCKED=real.example")
    people = [f"{address().split('@')[0]}@{name}.example" for name in ("test", "real")] * 400
    assert [row["decision"] for row in Api(one.node).check_many(people)] == ["allow", "deny"] * 400
    deploy(one, folder, "--var", "BLOCKED=other.example", "--shadow", "100")
    Api(one.node).check_many([*people[:2], "ada@other.example", "bo@other.example"])
    eventually(lambda: activation(one, "check")["comparison"]["calls"], "the shadow's counts")
    differences = activation(one, "check")["comparison"]["differences"]
    assert {row["kind"]: row["count"] for row in differences} == {
        "allow_to_deny": 2, "deny_to_allow": 1}
    run("rm", "check", "--cluster", one.file)


@pytest.mark.slow
def test_a_rule_in_swift_reads_them(one, tmp_path):
    folder = shipped("check", tmp_path)
    edit(folder, "Sources/Entry.swift", "Check.decide(item, nowMillis: now)", """
        var mode: [UInt8] = []
        return Door.variable("MODE", into: &mode) && mode.first == 0x79 ? .deny : .allow""")
    edit(folder, "function.yaml", "limits:", "variables: {A: b, MODE: n}\nlimits:")
    for mode, decision in (("y", "deny"), ("n", "allow")):
        fn(one, "deploy", folder, "--var", f"MODE={mode}", "--no-compare")
        assert Api(one.node).decision(address()) == decision
    fn(one, "rm", "check")


def test_they_wait_for_finalize(fresh, tmp_path):
    """The previous release could not load such a version."""
    cluster = fresh(release=NEWEST - 1)
    cluster.node.stop()
    cluster.node.run()
    shop = project(tmp_path, "shop", ECHO, "variables: {BRAND: Test}")
    deploy(cluster, shop)
    for words in ((shop, "--var", "BRAND=x"), (project(tmp_path, "check", RULE, RULE_MANIFEST),)):
        assert "finalize" in refused(cluster, "deploy", *words)
    deploy(cluster.finalize(), shop, "--var", "BRAND=x")
