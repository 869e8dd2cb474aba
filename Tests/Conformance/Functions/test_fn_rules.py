"""Several rules at once: their owners, attributes, reasons, caps and previews."""

import itertools
import json
import os
import pickle
import signal
import subprocess
import time
import urllib.parse
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from threading import Event

import pytest
import redis
from quell_client import Client

from api import Api, problem, visit
from cluster import Cluster, Node, address, call, eventually, outlast, quell, split
from fn import CACHE, activation, admin, edit, fn, has_noted, printed
from milter import MailServer, port_of
from postfix_policy import ask as ask_postfix
from rules import activate_for, deploy_country_rule, new_tenant
from scripts import FIXTURES, needs_engine, project, run
from scripts import deploy as deploy_folder

pytestmark = needs_engine
FULL = os.environ.get("QUELL_LIVE") == "full"
LATE, LATER = 4_000_000_000_000, 4_100_000_000_000
SUPPRESSES = "capabilities: {stage: [suppress]}\nlimits: {staged_effects: 1}\n"
COUNTRY = """export default {
  check({ tenant, tag, attributes }) {
    if (tag === "own-name") return { deny: tenant === attributes.plan ? "same" : "other" };
    if (attributes.country === "XX") return { deny: "unlisted" };
    return attributes.country === "DE" ? { deny: "no_consent", notBefore: 4e12 } : "allow";
  },
};"""
COUNTRY_SWIFT = """
import FunctionKit

@_expose(wasm, "quell_handle")
@_cdecl("quell_handle")
public func handle(_ kind: Int32, _ length: Int32) -> Int32 {
    Door.rule(kind, length) { _, _, context, _ in
        if context.tag.equals("own-name") {
            let isSame = context.attributes["plan"]?.elementsEqual(context.tenant) == true
            return isSame ? .deny(because: "same") : .deny(because: "other")
        }
        if context.attributes["country"]?.equals("XX") == true { return .deny(because: "unlisted") }
        let isGerman = context.attributes["country"]?.equals("DE") == true
        return isGerman ? .deny(because: "no_consent") : .allow
    }
}
"""
TERMS = "sees: [tenant, tag]\nrequires: [country]\nreasons: [no_consent, same, other]"
FAULTY = """export default {
  check({ address: { local } }) {
    if (local.includes("throw")) throw new Error("no");
    if (local.includes("loop")) for (;;) {}
    if (local.includes("memory")) for (const all = [];;) all.push(new Uint8Array(500000));
    return local.startsWith("blocked") ? "deny" : "allow";
  },
};"""


@pytest.fixture(scope="module")
def four(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """Three voters and a cache node, each with one worker thread and a milter."""
    flags = ("--worker-threads", "1", "--milter-listen", "127.0.0.1",
             "--public-url", "https://u.example")
    with Cluster(tmp_path_factory.mktemp("rules") / "dev", *flags, nodes=3, caches=1) as cluster:
        yield cluster


def rule(parent: Path, name: str, source: str, manifest: str = "", query: str = "") -> Path:
    """The folder of a rule in JavaScript."""
    folder = project(parent / f"v{len(list(parent.iterdir()))}", name, source, manifest)
    if name != "check":
        edit(folder, "function.yaml", "kind: http",
             "kind: check\nclasses: [marketing, transactional]")
    (folder / "fixtures" / "smoke.http").write_text(FIXTURES["check"].strip() + query + "\n")
    return folder


def by_word(**verdicts: str) -> str:
    """A rule with a verdict for each word in an address's local part."""
    lines = [f'if (m.address.local.includes("{word}")) return {verdict};'
             for word, verdict in verdicts.items()]
    return f'export default {{ check(m) {{ {" ".join(lines)} return "allow"; }} }};'


def deploy(cluster: Cluster, folder: Path, *flags: str) -> dict:
    """Deploys, and waits until the cache nodes' worker threads run the version too."""
    done = deploy_folder(cluster, folder, *flags)
    asked = {"name": done["name"], "digest": done.get("canary", done["digest"])}
    for node in cluster.caches:
        eventually(lambda node=node: admin(cluster, node, "POST", "/v1/functions/probe", asked)
                   .json()["digest"] == asked["digest"], "the cache node", every=0.05)
    return done


def ask(node: Node, key: str, recipients: list[str], **more: object) -> list[tuple]:
    """For each recipient: allow, deny or later, the rule, and its reason."""
    body = {"stream": "marketing", "topic": "news", "addresses": recipients, **more}
    found: list[dict] = []

    def is_known() -> bool:
        found[:] = Api(node, key).ok("POST", "/v1/check", body)["results"]
        return all(one["decision"] != "unknown" for one in found)
    eventually(is_known, "a lease")
    return [("later" if "not_before" in one else one["decision"], one.get("rule"),
             one.get("rule_reason")) for one in found]


ALLOW = ("allow", None, None)


def pipeline(cluster: Cluster, tenant: str, functions: str, *flags: str) -> dict[str, str]:
    """The environment of a tenant's deploy key."""
    made = quell("key", "add", address("ci").partition("@")[0], "--tenant", tenant, "--scopes",
                 "deploy", "--functions", functions, *flags, "--json", "--cluster", cluster.file)
    assert made.returncode == 0, made
    return {"QUELL_ADMIN_URL": cluster.node.admin,
            "QUELL_ADMIN_KEY": json.loads(made.stdout)["key"],
            "QUELL_DEPLOYER_KEY": str(cluster.dir / "keys" / "deployer.key")}


def test_the_strictest_result_wins(four: Cluster, tmp_path: Path) -> None:
    """Two tenants' rules beside a shared one, over HTTP and RESP, also on the cache node."""
    (acme, acme_key), (shop, shop_key) = new_tenant(four), new_tenant(four)
    sees = "sees: [address]\nreasons: [listed]\n"
    deploy(four, rule(tmp_path, "blocklist", by_word(
        spam='{ deny: "listed" }', night=f"{{ notBefore: {LATE} }}"), sees))
    deploy(four, rule(tmp_path, "check", by_word(
        rival='"deny"', winter=f"{{ notBefore: {LATER} }}"), sees + f"tenant: {acme}"))
    deploy(four, rule(tmp_path, "check", by_word(winter='"deny"'), sees), "--tenant", shop)
    words = ("reader", "spam", "rival", "night", "night-rival", "night-winter", "spam-winter")
    recipients = [address(word) for word in words]
    listed, night = ("deny", "blocklist", "listed"), ("later", "blocklist", None)
    own = f"{acme}/check"
    for node in four.nodes + four.caches:
        assert ask(node, acme_key, recipients) == [
            ALLOW, listed, ("deny", own, None), night, ("deny", own, None), ("later", own, None),
            listed]
        assert ask(node, shop_key, recipients) == [
            ALLOW, listed, ALLOW, night, night, ("deny", f"{shop}/check", None), listed]
        assert ask(node, four.api_key, recipients) == [
            ALLOW, listed, ALLOW, night, night, night, listed]
        assert Api(node, acme_key).check(recipients[2])["rule"] == own
        assert Api(node, acme_key).check(recipients[5])["not_before"].startswith("2099")
        with redis.Redis(*split(node.resp), password=acme_key) as client:
            found = client.mget([f"allow:marketing:news:{one}" for one in recipients])
        assert found == [b"1"] + [None] * 6
    Api(four.node, acme_key).suppress(recipients[1])
    assert ask(four.node, acme_key, recipients[1:2]) == [("deny", None, None)]
    assert "another kind" in run(
        "deploy", project(tmp_path, "blocklist", "export default { fetch: () => new Response() };"),
        "--cluster", four.file, code=64)
    run("rm", "blocklist", "--cluster", four.file)
    assert ask(four.node, shop_key, recipients[1:2]) == [ALLOW]


def test_a_shadow_leaves_the_check_at_delivery_on(four: Cluster, tmp_path: Path) -> None:
    """That check has no tag, so it skips a version that sees one, but not the active version."""
    acme, _ = new_tenant(four)

    def recheck(word: str) -> bytes:
        label = f"{acme}@marketing/news {word}@example.org".encode().hex()
        request = f"@recheck quell-recheck.{label}."
        return ask_postfix(four.node.entry["socketmap"], f"{len(request)}:{request},".encode())

    source = by_word(spam='"deny"')
    deploy(four, rule(tmp_path, "check", source, "sees: [address]"), "--tenant", acme)
    before = [recheck("spam"), recheck("reader")]
    assert before[0] != before[1]
    deploy_folder(four, rule(tmp_path, "check", source, "sees: [address, tag]"),
                  "--tenant", acme, "--shadow", "100")
    assert [recheck("spam"), recheck("reader")] == before


def test_status_suggests_the_owner(four: Cluster, tmp_path: Path) -> None:
    """A tenant's function is named TENANT/NAME."""
    acme, _ = new_tenant(four)
    deploy(four, rule(tmp_path, "owned", 'export default { check: () => "allow" };'),
           "--tenant", acme)
    assert f"did you mean `{acme}/owned`?" in fn(four, "status", "owned", code=1)


def test_a_deploy_key_stays_in_its_tenant(four: Cluster, tmp_path: Path) -> None:
    """It changes neither another tenant's rule nor a shared one, and cannot see the former."""
    (acme, acme_key), (shop, shop_key) = new_tenant(four), new_tenant(four)
    denies = rule(tmp_path, "check", 'export default { check: () => "deny" };')
    allows = rule(tmp_path, "check", 'export default { check: () => "allow" };')
    env = pipeline(four, acme, "check,extra,unsubscribe")
    deploy(four, denies, "--tenant", shop)
    extra = rule(tmp_path, "extra", 'export default { check: () => "deny" };')
    for words in (("deploy", allows), ("deploy", extra), ("rollback", "check"),
                  ("rollback", "unsubscribe")):
        assert "--all-tenants" in run(*words, env=env, code=77)
    for words in (("deploy", allows, "--tenant", shop), ("rollback", f"{shop}/check")):
        assert f"belongs to the tenant {acme}" in run(*words, env=env, code=77)
    run("deploy", denies, "--tenant", acme, env=env)
    assert ask(four.node, acme_key, [address()]) == [("deny", f"{acme}/check", None)]
    run("deploy", allows, "--tenant", acme, "--no-compare", env=env)
    for node in four.nodes:
        eventually(lambda node=node: ask(node, acme_key, [address()]) == [ALLOW], "the new rule")
        assert ask(node, shop_key, [address()]) == [("deny", f"{shop}/check", None)]
    listing = run("list", "--json", env=env)
    assert f"{acme}/check" in listing and shop not in listing
    viewer = quell("key", "add", "viewer", "--tenant", acme, "--scopes", "view",
                   "--no-tenant-only", "--cluster", four.file).stdout.split()[0]
    status = call(four.node.admin, "GET", "/v1/status", None, {"Authorization": f"Bearer {viewer}"})
    assert f"{acme}/check" in status.text and shop not in status.text
    refused = quell("key", "add", "other", "--tenant", acme, "--scopes", "deploy", "--functions",
                    f"{shop}/check", "--cluster", four.file)
    assert refused.returncode != 0 and "another tenant" in refused.stderr
    run("deploy", allows, env=pipeline(four, acme, "check", "--all-tenants"))
    assert "Unknown tenant" in run(
        "deploy", allows, "--tenant", "nobody", "--cluster", four.file, code=64)


@pytest.mark.slow
@pytest.mark.parametrize("name, manifest", [
    ("suppresses", SUPPRESSES), ("secret", "secrets: [TOKEN]"),
    ("verifies", SUPPRESSES + "callers: [{proof: function, tenant: demo}]")],
    ids=["suppresses", "secret", "verifies"])
def test_a_deploy_key_cannot_reach_other_tenants_over_http(
        four: Cluster, tmp_path: Path, name: str, manifest: str) -> None:
    """The key keeps a plain function, and loses it once a version handles others' data."""
    env = pipeline(four, new_tenant(four)[0], name)
    source = 'export default { fetch() { console.log("private"); return new Response("ok"); } };'
    route = f"routes: [{{path: /f/{name}/*, methods: [POST]}}]\n"
    plain, reaching = (project(tmp_path / folder, name, source, route + more)
                       for folder, more in (("plain", ""), ("reaching", manifest)))
    for folder in (plain, reaching):
        (folder / "fixtures" / "smoke.http").write_text("POST ok\n\n{}")
    run("deploy", plain, env=env)
    run("deploy", reaching, "--no-compare", env=env, code=77)
    deploy_folder(four, reaching, "--no-compare")
    assert Api(four.node).send("POST", f"/f/{name}/", {}).status == 200
    for words in (("deploy", plain), ("rollback", name), ("logs", name)):
        run(*words, env=env, code=77)
    # The replaced version keeps its log.
    run("rollback", name, "--cluster", four.file)
    assert "private" in run("logs", name, "--cluster", four.file)
    for path in ("/v1/functions", f"/v1/functions/logs?name={name}"):
        key = {"Authorization": f"Bearer {env['QUELL_ADMIN_KEY']}"}
        assert "private" not in call(four.node.admin, "GET", path, None, key).text


def test_pages_and_forwarders_belong_to_a_tenant(four: Cluster, tmp_path: Path) -> None:
    """Other tenants keep the shared page, and cannot download the forwarder."""
    (acme, acme_key), (_, shop_key) = new_tenant(four), new_tenant(four)
    for name in ("unsubscribe", "preferences"):
        source = f'export default {{ fetch: () => new Response("own {name}") }};'
        deploy(four, project(tmp_path, name, source, f"tenant: {acme}"), "--no-compare")
    run("new", "crm", "--like", "crm", cwd=tmp_path)
    deploy(four, tmp_path / "crm", "--tenant", acme)
    for node, key in itertools.product([four.node, *four.caches], (acme_key, shop_key)):
        token = Api(four.node, key).token(address())
        for query, name in (("", "unsubscribe"), ("?preferences", "preferences")):
            page = visit(node, "GET", token + query)
            assert (page.status, page.text == f"own {name}") == (200, key == acme_key)
    for name, key in itertools.product(("crm", f"{acme}/crm"), (acme_key, shop_key)):
        answer = Api(four.node, key).send("GET", f"/v1/changes/function?name={name}")
        assert answer.status == (200 if key == acme_key else 404), answer


@pytest.mark.slow
@pytest.mark.parametrize("language", ["js", "swift"])
def test_attributes_and_reasons(four: Cluster, tmp_path: Path, language: str) -> None:
    """In each form of a request, in the metrics, the command, the client and the milter."""
    acme, key = new_tenant(four)
    folder = rule(tmp_path, "law", COUNTRY, TERMS, "&attributes.country=DE")
    (folder / "fixtures" / "smoke.txt").write_text("deny no_consent\n")
    if language == "swift":
        edit(folder, "function.yaml", "entry: src/index.ts", "sources: Sources")
        (folder / "Sources").mkdir()
        (folder / "Sources" / "Entry.swift").write_text(COUNTRY_SWIFT)
        fn(None, "build", str(folder))
        folder = folder / ".build" / "law.qfn"
    digest = deploy(four, folder, "--tenant", acme)["digest"]
    name = f"{acme}/law"
    german, missing = ("deny", name, "no_consent"), ("later", name, "missing_attribute:country")
    each = [{"country": "FR"}, {"country": "DE"}, {"country": "DE", "plan": "x" * 128},
            {"country": ""}, None, {"country": "XX"}] * 400
    recipients = [address() for _ in each]
    for node in (four.node, *four.caches):
        assert ask(node, key, recipients, attributes=each) == [
            ALLOW, german, german, missing, missing, ("deny", name, None)] * 400
        shared = {"country": "FR", "plan": acme}
        for tag in ("tag", "uncounted_tag"):
            assert ask(node, key, recipients[:600], attributes=shared, **{tag: "own-name"}) == [
                ("deny", name, "same")] * 600
    label = f'quell_function_denied_total{{function="{name}",version="{digest[:12]}",reason='
    assert four.node.metric(label + '"no_consent"}') >= 800
    assert four.node.metric(label + '"missing_attribute:country"}') >= 800
    assert four.node.metric(label + '"rule_failed"}') == four.node.metric(label + '"other"}') == 0
    assert "not listed under `reasons`" in run("logs", name, "--cluster", four.file)
    api, one = Api(four.node, key), address()
    assert api.check(one)["rule_reason"] == "missing_attribute:country"
    assert api.compact([one], "&attributes.country=FR") + api.compact([one]) == [1, 4]
    assert api.prepare([one], attributes={"country": "DE"})[0]["rule_reason"] == "no_consent"
    done = quell("check", one, "--stream", "marketing", "--attribute", "country=DE",
                 env={"QUELL_URL": four.node.http, "QUELL_API_KEY": key})
    assert (done.returncode, done.stdout) == (1, f"deny\t{one}\trule {name}: no_consent\n"), done
    with Client([f"http://{four.node.http}"], key) as client:
        assert client.prepare(one, stream="marketing", attributes={"country": "FR"}).may_send
        answers = client.check_many(recipients, stream="marketing", attributes=iter(each))
        assert [answer.may_send for answer in answers] == ([True] + [False] * 5) * 400
        copy = pickle.loads(pickle.dumps(answers[1]))
        assert (copy.reason, copy.rule, copy.rule_reason) == ("function", name, "no_consent")
    with MailServer(port_of(four.node)) as server:
        head = f"X-Quell-Stream: {acme}@marketing/news\r\n"
        found = [server.send(f"{head}{line}\r\nHello\r\n".encode(), one) for line in (
            "X-Quell-Attributes: plan=a; country = FR\r\n", "X-Quell-Attributes: country=DE\r\n",
            "")]
    assert found[0][0] == "accept" and b"X-Quell-Attributes" not in found[0][2]
    assert len({result[0] for result in found}) == 3, found
    assert found[1][0] == "discard" and found[2][0].startswith("451 4.3.0 Quell: not before 2")
    lacks = f"(rule {name}: missing_attribute:country)"
    assert found[2][0].endswith(lacks)
    for node in (four.node, *four.caches):
        with MailServer(port_of(node)) as server:
            denied = server.send(f"{head}X-Quell-Attributes: country=DE\r\n\r\nHello\r\n".encode(),
                                 one, bounce_rules="yes")
        assert denied[0] == f"550 5.7.1 Quell: not allowed (rule {name}: no_consent)"
        question = f"request=smtpd_access_policy\npolicy_context={acme}@marketing\nrecipient={one}"
        reply = ask_postfix(node.entry["policy"], f"{question}\n\n".encode()).decode()
        assert reply.startswith("action=DEFER_IF_PERMIT 4.3.0 ") and reply.endswith(lacks + "\n\n")
    assert "lack the attribute country" in run("logs", name, "--cluster", four.file)


def test_check_file_takes_attributes_from_columns(four: Cluster, tmp_path: Path) -> None:
    """CSV and JSON give the same results, and ask-again.txt can be checked as it is."""
    acme, key = new_tenant(four)
    law = deploy_country_rule(four, tmp_path, "--tenant", acme)
    rows = [("ann@example.com", "FR", 30), ("=uwe@example.com", "DE", 30),
            ("kid@example.com", "Köln, Süd", 7), ("who@example.com", "", 30)] * 300
    (tmp_path / "list.csv").write_bytes(("Land;Email;years\r\n" + "".join(
        f'"{land}";{email};{age}\r\n' for email, land, age in rows)).encode("cp1252"))
    (tmp_path / "list.json").write_text(json.dumps(
        [{"email": email, "land": land or None, "years": age} for email, land, age in rows]))
    columns = ("--attribute-column", "country=land", "--attribute-column", "age=years")

    def check(file: str, *flags: str) -> subprocess.CompletedProcess:
        return quell("check", "--file", tmp_path / file, "--stream", "marketing", *flags,
                     env={"QUELL_URL": four.node.http, "QUELL_API_KEY": key})
    out = tmp_path / "out"
    for file in ("list.csv", "list.json"):
        done = check(file, *columns, "--into", out)
        assert done.returncode == 2 and done.stdout.startswith("300 allowed, 600 denied"), done
        assert f"300 postponed by the rule {law}: missing_attribute:country" in done.stderr
        assert (out / "may-send.txt").read_text() == "ann@example.com\n" * 300
        assert (out / "must-not.txt").read_text() == "=uwe@example.com\nkid@example.com\n" * 300
        assert [line.split(",")[:4] for line in (out / "by-rule.csv").read_text().splitlines()] == [
            ["email", "decision", "rule", "rule_reason"]] + [
            ["<=uwe@example.com>", "deny", law, "no_consent"],
            ["kid@example.com", "deny", law, "too_young"],
            ["who@example.com", "later", law, "missing_attribute:country"]] * 300
        assert check(file, "--attribute-column", "country=lnad").returncode == 64
    again = check("out/ask-again.txt", "--attribute-column", "age=years", "--attribute",
                  "country=FR", "--into", out)
    assert again.returncode == 0 and not (out / "by-rule.csv").exists(), again
    (tmp_path / "twice.csv").write_text(
        "email,country\nann@example.com,FR\nbo@example.com,FR\nAnn@example.com,DE\u00a0\n")
    done = check("twice.csv", "--attribute-column", "country", "--into", out)
    assert (out / "may-send.txt").read_text() == "bo@example.com\n"
    assert "left out of may-send.txt: 1" in done.stderr
    (tmp_path / "bad.csv").write_text(
        f"email,town,country\na@example.com,Ulm,DE\nb@example.com,Ulm, Donau,DE\n"
        f"c@example.com,Ulm,{'x' * 129}\n")
    done = check("bad.csv", "--attribute-column", "country")
    assert (done.returncode, done.stdout) == (65, f"deny\ta@example.com\trule {law}: no_consent\n")
    assert "bad.csv:3: more fields" in done.stderr and "bad.csv:4: an attribute" in done.stderr


def said(cluster: Cluster, *words: object, code: int = 0, **more: object) -> str:
    """The standard error of `quell fn`, as an admin unless `env` is given."""
    target = () if "env" in more else ("--cluster", cluster.file)
    done = quell("fn", *words, *target, **{**more, "env": {**CACHE, **more.get("env", {})}})
    assert done.returncode == code, done
    return done.stderr


def findings(cluster: Cluster, name: str) -> list[tuple[str, str]]:
    """The kinds and causes of what `quell doctor` finds about a function."""
    found = json.loads(quell("doctor", "--json", "--cluster", cluster.file).stdout)["findings"]
    return [(one["kind"], one["cause"]) for one in found if name in one["text"]]


@pytest.mark.slow
def test_a_deploy_says_what_it_does_to_rules(four: Cluster, tmp_path: Path) -> None:
    """A shipped cap replaces no other rule unasked; listeners and cache nodes get a note."""
    own = ("--tenant", new_tenant(four)[0])
    folder = rule(tmp_path, "check", COUNTRY, TERMS, "&attributes.country=DE")
    first = said(four, "deploy", folder, *own, "--message", "Law\x1b[2J")
    assert "replaces" not in first and "requires country, which RESP and Postfix" in first
    for flags in ((), ("--dry-run",), ("--canary", "10")):
        refusal = said(four, "deploy", "--shipped", "cap", *own, "--name", "check", *flags,
                       code=64)
        assert f"of {own[1]}/check (1.0.0, Law\\u001b[2J); pass --name" in refusal
    for node in four.nodes:
        env = {"QUELL_ADMIN_URL": node.admin, "QUELL_ADMIN_KEY": four.admin_key,
               "QUELL_DEPLOYER_KEY": str(four.dir / "keys" / "deployer.key")}
        eventually(lambda env=env: "cache nodes cannot count" in said(
            four, "deploy", "--shipped", "cap", *own, "--name", "cap", "--dry-run", env=env),
            "every voter knows of the cache node")
    assert "replaces" not in said(four, "deploy", "--shipped", "cap", *own, "--name", "cap")
    assert "replaces" in said(
        four, "deploy", "--shipped", "cap", *own, "--name", "cap", "--message", "Again")
    unmet = admin(four, four.node, "GET", "/v1/doctor").json()["unmet_preconditions"]
    assert [(one["kind"], one["cause"]) for one in unmet if own[1] in one["problem"]] == [
        ("note", "cap_on_cache_nodes"), ("note", "attribute_not_passed")]
    assert ("note", "cap_on_cache_nodes") in findings(four, "frequency cap")
    assert "replaces" in said(four, "deploy", "--shipped", "cap", *own, "--name", "check",
                              "--force", "--no-compare")
    assert "cannot be named preferences" in said(
        four, "deploy", folder, "--name", "preferences", code=78)


@pytest.mark.slow
def test_a_missing_secret_replaces_no_working_version(four: Cluster, tmp_path: Path) -> None:
    """Not by a deploy or a promotion. A rollback and the released routes are not refused."""
    acme = new_tenant(four)[0]
    source = 'export default { fetch: () => new Response("ok") };'

    def version(secrets: str) -> Path:
        more = f"{SUPPRESSES}callers: [{{proof: function, tenant: {acme}}}]\nsecrets: [{secrets}]"
        folder = project(tmp_path / secrets, "old", source, more)
        (folder / "fixtures" / "smoke.http").write_text("POST ok\n")
        return folder

    def status() -> int:
        return call(four.node.http, "POST", "/f/old/", b"").status
    said(four, "secret", "set", "FIRST", "--tenant", acme, stdin="one")
    said(four, "secret", "set", "NEXT", "--tenant", "demo", stdin="of another tenant")
    assert said(four, "deploy", version("FIRST")) == ""
    for flags in ((), ("--dry-run",), ("--canary", "50")):
        text = said(four, "deploy", version("NEXT"), *flags, code=64)
        assert ("replaces version" in text) == ("--canary" not in flags)
        assert f"secret set NEXT --tenant {acme}" in text
    assert "NEXT is not set" in said(four, "deploy", version("NEXT"), "--shadow", "1")
    assert "NEXT is not set" in said(four, "promote", "old", code=1)
    assert status() == 200
    said(four, "deploy", version("NEXT"), "--force", "--no-compare")
    assert status() == 503 and findings(four, "NEXT") == [("warning", "secret_unset")]
    said(four, "secret", "set", "NEXT", "--tenant", acme, stdin="two")
    assert said(four, "secret", "rm", "FIRST", "--tenant", acme) == ""
    working = activation(four, "old")["digest"]
    assert "warning: the secret FIRST is not set" in said(four, "rollback", "old")
    broken = {"name": "old", "digest": activation(four, "old")["digest"]}
    for route, (more, expected) in itertools.product(("activate", "promote"), (
            ({}, 409), ({"force": True, "require_secrets": True}, 409), ({"force": "true"}, 400),
            ({"force": True}, 200), ({"require_secrets": False}, 200))):
        assert said(four, "rollback", "old", "--to", working) == ""
        if route == "promote":
            shadow = admin(four, four.node, "POST", "/v1/functions/shadow",
                           {**broken, "percent": 1})
            assert shadow.status == 200, shadow
        named = {"name": "old"} if route == "promote" else broken
        answer = admin(four, four.node, "POST", f"/v1/functions/{route}", {**named, **more})
        assert answer.status == expected, answer
        assert (expected == 409) == ("FIRST is not set" in answer.text), answer
    said(four, "rollback", "old", "--to", working)
    assert said(four, "secret", "rm", "NEXT", "--tenant", "demo") == ""
    assert "NEXT is in use by old" in said(four, "secret", "rm", "NEXT", "--tenant", acme, code=64)
    assert said(four, "secret", "rm", "NEXT", "--tenant", acme, "--force") == ""
    said(four, "rm", "old")
    said(four, "secret", "set", "HOOK", "--tenant", acme, stdin="three")
    posts = "routes: [{path: /f/hook/*, methods: [POST]}]\n"
    for secret, code in (("HOOK", 0), ("TYPO", 64)):
        signed = f"callers: [{{proof: hmac, header: X-Signature, secret: {secret}}}]"
        folder = project(tmp_path / secret, "hook", source, SUPPRESSES + posts + signed)
        (folder / "fixtures" / "smoke.http").write_text("POST ok\n")
        text = said(four, "deploy", folder, code=code)
    assert "would refuse every signed call" in text
    said(four, "rm", "hook")
    said(four, "deploy", project(tmp_path, "optional", source))
    assert "note: the secret MAYBE is not set" in said(
        four, "deploy", project(tmp_path, "optional", source, "secrets: [MAYBE]"))
    assert findings(four, "MAYBE") == [("note", "secret_unset")]
    said(four, "rm", "optional")


def test_a_plan_reveals_nothing_about_other_tenants(four: Cluster, tmp_path: Path) -> None:
    """Neither their secrets, nor their rules, nor that they exist."""
    acme, shop = new_tenant(four)[0], new_tenant(four)[0]
    env = pipeline(four, acme, "probe,check")
    source = 'export default { fetch: () => new Response("ok") };'

    def preview(manifest: str) -> str:
        folder = project(tmp_path / str(hash(manifest)), "probe", source, manifest)
        if "proof" in manifest:
            (folder / "fixtures" / "smoke.http").write_text("POST ok\n")
        return said(four, "deploy", folder, "--dry-run", env=env)
    verifies = SUPPRESSES + "callers: [{proof: function, tenant: %s}]\nsecrets: [THEIRS]"
    manifests = ["secrets: [THEIRS]", verifies % shop, verifies % "nobody"]
    before = [preview(one) for one in manifests]
    said(four, "secret", "set", "THEIRS", "--tenant", shop, stdin="private")
    assert [preview(one) for one in manifests] == before and before[1:] == ["", ""]
    assert f"not set for the tenant {acme}" in before[0]
    said(four, "deploy", "--shipped", "cap", "--tenant", shop, "--message", "private")
    text = said(four, "deploy", "--shipped", "cap", "--tenant", shop, "--dry-run", env=env)
    assert "not compared" in text and "private" not in text


@pytest.mark.parametrize("more, cause", [
    ({"attributes": "DE"}, "must be an object"), ({"attributes": [{}, {}]}, "2 entries for 1"),
    ({"attributes": {"Country": "DE"}}, "a-z"), ({"attributes": {"age": 3}}, "a string"),
    ({"attributes": {"a": "x" * 129}}, "128 bytes"), ({"attributes": {"a": "\n"}}, "control"),
    ({"attributes": {f"a{n}": "x" for n in range(17)}}, "16 attributes"),
    ({"attributes": {f"a{n}": "x" * 128 for n in range(8)}}, "1024 bytes"),
    ({"preview": "maybe"}, "true or false"), ({"preview": 2}, "true or false")])
def test_bad_input_is_refused(four: Cluster, more: dict, cause: str) -> None:
    """The error names the cause."""
    body = {"stream": "marketing", "topic": "news", "addresses": [address()], **more}
    status = 400 if cause in ("must be an object", "true or false") else 422
    assert cause in problem(Api(four.node).send("POST", "/v1/check", body), status)["detail"]


@pytest.mark.parametrize("source, manifest, cause", [
    ("m.tag", "", "add `tag` to `sees`"),
    ('({ deny: "x" })', "reasons: [y]", "not listed under `reasons`"),
    ('"allow"', "requires: [country]", "add `&attributes.country=VALUE`"),
    ('"allow"', "reasons: [frequency_cap]", "Quell itself reports"),
    ('"allow"', "requires: [Country]", "a-z 0-9 _"),
    ('"allow"', "tenant: A/b", "a tenant's name"),
    ('"allow"', "tenant: " + "a" * 59, "64 characters")])
def test_fn_test_names_a_mistake(
        tmp_path: Path, source: str, manifest: str, cause: str) -> None:
    """Before the rule reaches a node."""
    folder = rule(tmp_path, "check", f"export default {{ check: (m) => {source} }};", manifest)
    done = quell("fn", "test", folder, env=CACHE)
    assert done.returncode != 0 and cause in done.stdout + done.stderr, done


def test_an_older_bundle_reads_an_undefined_tag(four: Cluster, tmp_path: Path) -> None:
    """Release 0.3.0 built the same bundle without the marker."""
    acme, key = new_tenant(four)
    source = 'export default { check: (m) => m.tag === undefined ? "deny" : "allow" };'
    folder = rule(tmp_path, "check", source)
    assert quell("fn", "build", folder, env=CACHE).returncode == 0
    built = folder / ".build" / "check.qfn"
    built.write_bytes(built.read_bytes().replace(b"//# strictMessage", b" " * 17))
    activate_for(four, built, acme)
    eventually(lambda: ask(four.node, key, [address()])[0][0] == "deny", "the rule")


def test_caps_and_previews(four: Cluster, tmp_path: Path) -> None:
    """Neither a preview, nor a message that another rule or cap refuses, spends a cap."""
    acme, key = new_tenant(four)
    state = "sees: [tag]\nstate: {lifetime: 24h}"
    for name, body in (("all", "({ atMost: 3 })"),
                       ("offers", '({ sale: { atMost: 1 }, no: "deny" })[m.tag] ?? "allow"')):
        deploy(four, rule(tmp_path, name, f"export default {{ check: (m) => {body} }};", state),
               "--tenant", acme)
    eventually(lambda: ask(four.node, key, [address()], tag="sale") == [ALLOW], "counting")
    audience = [address() for _ in range(2_500)]
    for _ in range(4):
        assert set(ask(four.node, key, audience, preview=True, tag="sale")) == {ALLOW}
    one = audience[:1]
    for _ in range(4):
        done = quell("check", *one, "--stream", "marketing", "--preview",
                     env={"QUELL_URL": four.node.http, "QUELL_API_KEY": key})
        assert done.returncode == 0, done
    spent = [("deny", f"{acme}/{name}", "frequency_cap") for name in ("offers", "all")]
    found = [ask(four.node, key, one, tag=tag)[0] for tag in ("no", "sale", "sale", "a", "b", "c")]
    assert found == [("deny", f"{acme}/offers", None), ALLOW, spent[0], ALLOW, ALLOW, spent[1]]
    assert ask(four.node, key, audience[:2], preview=True) == [spent[1], ALLOW]
    body = {"stream": "marketing", "addresses": one, "preview": True}
    for path, status in (("/v1/prepare", 400), ("/v1/check?signed", 422)):
        assert "preview" in problem(Api(four.node, key).send("POST", path, body), status)["detail"]


SLOW = """export default {
  check({ address: { local }, attributes }) {
    for (let step = 0; step < 12000; step++);
    if (local.startsWith("spam") || attributes.country === "DE") return { deny: "listed" };
    if (local.startsWith("night")) return { notBefore: 4e12 };
    return local.startsWith("capped") ? { atMost: 1 } : "allow";
  },
};"""
SLOW_TERMS = """sees: [address, attributes]
reasons: [listed]
state: {lifetime: 24h}
limits: {deadline_ms: 50}"""


@pytest.mark.slow
@pytest.mark.parametrize("is_cache", [False, True])
def test_a_slow_rule_is_asked_in_pieces(four: Cluster, tmp_path: Path, is_cache: bool) -> None:
    """Another tenant is served between the pieces, and each result belongs to its recipient."""
    (acme, key), node = new_tenant(four), four.caches[0] if is_cache else four.node
    deploy(four, rule(tmp_path, "check", SLOW, SLOW_TERMS), "--tenant", acme)
    eventually(lambda: ask(four.node, key, [address("capped")]) == [ALLOW], "counting")
    left, other = address(), Api(node)
    Api(node, key).suppress(left)
    ask(node, key, [address() for _ in range(8)])  # The node learns that the rule is slow.

    def beside_checks(batch: Callable[[], list]) -> list:
        """Repeats a batch if a check waited for half of it, which a busy machine can cause."""
        for _ in range(10):
            with ThreadPoolExecutor(1) as pool:
                times, running = [time.monotonic()], pool.submit(batch)
                while not running.done():
                    other.check(left)
                    times.append(time.monotonic())
            if max(b - a for a, b in itertools.pairwise(times)) < (times[-1] - times[0]) / 2:
                return running.result()
        pytest.fail("another tenant's check waited for the batch")

    def audience(size: int) -> list[str]:
        """Ends with a recipient whose cap the batch itself has spent."""
        words = itertools.cycle(("reader", "spam", "night", "capped", "reader"))
        people = [address(word) for word in itertools.islice(words, size - 3)]
        return [*people, "malformed", left, people[-1]]

    def expected(size: int) -> list[str]:
        capped = "unknown" if is_cache else "allow"
        usual = ["allow", "deny", "later", capped, "allow"] * size
        return [*usual[:size - 3], "deny", "deny", "unknown" if is_cache else "deny"]

    def over_http(path: str, size: int) -> list[str]:
        attributes = [{"country": "DE" if at == size - 7 else "FR"} for at in range(size)]
        body = {"stream": "marketing", "topic": "news", "attributes": attributes}
        results = beside_checks(lambda: Api(node, key).ok(
            "POST", path, body | {"addresses": audience(size)})["results"])
        assert results[-7]["rule_reason"] == results[-11]["rule_reason"] == "listed"
        assert path == "/v1/check" or all(
            ("url" in one) == (one["decision"] == "allow") for one in results)
        results[-7] = {"decision": "allow"}
        return ["later" if "not_before" in one else one["decision"] for one in results]

    for path, size in (("/v1/check", 307), ("/v1/prepare", 127), ("/v1/prepare", 307)):
        assert over_http(path, size) == expected(size)
    with redis.Redis(*split(node.resp), password=key) as client:
        found = beside_checks(
            lambda: client.mget([f"after:marketing:news:{one}" for one in audience(307)]))
    assert found == [{"allow": b"0", "later": b"4000000000"}.get(one) for one in expected(307)]


@pytest.mark.slow
def test_a_new_version_sees_the_addresses_of_a_running_batch(four: Cluster, tmp_path: Path) -> None:
    """The old version sees no addresses, and is so slow that the batches outlast the deploy."""
    acme, key = new_tenant(four)
    slow = 'export default { check() { for (let i = 0; i < 12000; i++); return "allow"; } };'
    deploy(four, rule(tmp_path, "check", slow, "limits: {deadline_ms: 50}"), "--tenant", acme)
    ask(four.node, key, [address() for _ in range(8)])  # The node learns that the rule is slow.
    newer = rule(tmp_path, "check", by_word(spam='"deny"'), "sees: [address]")
    people = [address() for _ in range(2_000)]
    body = {"stream": "marketing", "topic": "news", "addresses": people}
    with ThreadPoolExecutor(2) as pool, redis.Redis(*split(four.node.resp), password=key) as client:
        over_http = pool.submit(Api(four.node, key).ok, "POST", "/v1/check", body)
        over_resp = pool.submit(client.mget, [f"after:marketing:news:{one}" for one in people])
        deploy(four, newer, "--tenant", acme, "--no-compare")
        assert {one["decision"] for one in over_http.result()["results"]} == {"allow"}
        assert set(over_resp.result()) == {b"0"}


@pytest.mark.slow
def test_a_batch_that_outlasts_the_staleness_bound(
        fresh: Callable[..., Cluster], tmp_path: Path) -> None:
    """A voter and a cache node are frozen in their batches, and the first recipient opts out."""
    cluster = fresh("--staleness-bound", "5s", nodes=3, caches=1)
    cluster.finalize()
    deploy(cluster, rule(tmp_path, "check", SLOW, SLOW_TERMS))
    frozen, key = (cluster.caches[0], cluster.nodes[2]), cluster.api_key
    people = [address(), address("spam"), *(address() for _ in range(998))]

    def over_http(node: Node) -> bool:
        body = {"stream": "marketing", "topic": "news", "addresses": people}
        first = Api(node).ok("POST", "/v1/prepare", body)["results"][0]
        return first["decision"] == "allow" or "url" in first

    def over_resp(node: Node) -> bool:
        with redis.Redis(*split(node.resp), password=key) as client:
            return client.mget([f"allow:marketing:news:{one}" for one in people])[0] is not None

    def have_begun(node: Node) -> bool:
        return 'reason="listed"} 2\n' in call(node.admin, "GET", "/metrics").text

    with ThreadPoolExecutor(4) as pool:
        batches = []
        for node in frozen:
            eventually(lambda node=node: ask(node, key, people[:1]) == [ALLOW], "the rule")
            batches += [pool.submit(send, node) for send in (over_http, over_resp)]
            eventually(lambda node=node: have_begun(node) or batches[-1].done(), "both batches",
                       every=0.01)
            node.pause()
        Api(cluster.node).suppress(people[0])
        outlast(5.5)
        unfinished = [batch for batch in batches if not batch.done()]
        for node in frozen:
            node.signal(signal.SIGCONT)
        assert unfinished and not any(batch.result() for batch in unfinished)


def test_a_piped_row_omits_the_rule_check(four: Cluster, tmp_path: Path) -> None:
    """JSON and the response name the rule all the same."""
    deploy(four, rule(tmp_path, "check", by_word(old='"deny"'), "sees: [address]"), "--no-compare")
    one = address("old")
    words = ("check", one, "--stream", "marketing", "--cluster", four.file)
    assert quell(*words).stdout == f"deny\t{one}\n"
    assert json.loads(quell(*words, "--json").stdout)["results"][0]["rule"] == "check"
    assert ask(four.node, four.api_key, [one]) == [("deny", "check", None)]
    run("rm", "check", "--cluster", four.file)


@pytest.mark.slow
@pytest.mark.parametrize("flags", [("--canary", "50"), ()], ids=["canary", "active"])
def test_a_failing_rule_harms_no_other_tenant(
        four: Cluster, tmp_path: Path, flags: tuple) -> None:
    """A version that fails on 1% is deployed while both tenants send on every node."""
    (acme, acme_key), (shop, shop_key) = new_tenant(four), new_tenant(four)
    good = rule(tmp_path, "check", by_word(blocked='"deny"'), "sees: [address]")
    for tenant in (acme, shop):
        deploy(four, good, "--tenant", tenant)
    is_deployed = Event()

    def send(key: str) -> set[tuple[str, str]]:
        seen, rounds = set(), 0
        while rounds < (100 if FULL else 1):
            rounds += is_deployed.is_set()
            words = [word for fault in ("blocked-throw", "blocked-loop", "blocked-memory")
                     for word in [fault] + ["blocked", "reader", "reader"] * 33]
            for node in four.nodes + four.caches:
                found = ask(node, key, [address(word) for word in words])
                seen |= {(word, one[0]) for word, one in zip(words, found, strict=True)}
        return seen

    with ThreadPoolExecutor(2) as pool:
        senders = [pool.submit(send, key) for key in (acme_key, shop_key)]
        try:
            folder = rule(tmp_path, "check", FAULTY, "sees: [address]")
            if flags:  # The voters may end it before the command has asked every node.
                published = json.loads(run(
                    "publish", folder, "--tenant", acme, "--json", "--cluster", four.file))
                asked = {"name": published["name"], "digest": published["digest"], "percent": 50}
                eventually(lambda: admin(four, four.node, "POST", "/v1/functions/canary", asked)
                           .status == 200, "the canary", every=0.1)
            else:
                deploy(four, folder, "--tenant", acme, "--no-compare")
        finally:
            is_deployed.set()
        own, other = (sender.result() for sender in senders)
    assert other == {(word, "allow" if word == "reader" else "deny") for word, _ in other}
    assert {word for word, result in own if result == "allow"} == {"reader"}
    if flags:
        assert own == other
    else:
        assert {("blocked-throw", "later"), ("blocked-loop", "later")} <= own


def test_a_missing_rule_postpones_only_its_tenants_mail(
        fresh: Callable[..., Cluster], tmp_path: Path) -> None:
    """Without the artifact, only the activation tells the node that the function is a rule."""
    cluster = fresh()
    acme, key = new_tenant(cluster)
    folder = rule(tmp_path, "law", 'export default { check: () => "allow" };')
    for name, flags, other in ((f"{acme}/law", ("--tenant", acme), ALLOW),
                               ("law", (), ("later", "law", "rule_failed"))):
        digest = deploy(cluster, folder, *flags)["digest"]
        has_noted(cluster.node, digest)
        cluster.node.stop()
        (cluster.node.data / "functions" / f"{digest}.qfn").unlink()
        cluster.node.run(wait=bool(flags))
        eventually(lambda: is_listening(cluster.node), "the node")
        assert ask(cluster.node, key, [address()]) == [("later", name, "rule_failed")]
        assert ask(cluster.node, cluster.api_key, [address()]) == [other]
        assert cluster.node.is_ready() == bool(flags)
        if flags:
            added = quell("stream", "add", "resets", "--class", "transactional", "--tenant", acme,
                          "--essential", "--cluster", cluster.file)
            assert added.returncode == 0, added
            assert Api(cluster.node, key).decision(address(), "resets", "*") == "unknown"


def is_listening(node: Node) -> bool:
    """Whether the node answers checks, ready or not."""
    query = urllib.parse.urlencode({"stream": "marketing", "address": address()})
    try:
        return Api(node).send("GET", f"/v1/check?{query}").status == 200
    except OSError:
        return False


@pytest.mark.slow
def test_many_tenants_have_a_rule_each(four: Cluster, tmp_path: Path) -> None:
    """More than the 16 shared functions; at full length, more than a thread keeps instances."""
    folder = rule(tmp_path, "check", 'export default { check: () => "deny" };')
    run("build", folder)
    tenants = [new_tenant(four) for _ in range(140 if FULL else 20)]
    for name, _ in tenants:
        activate_for(four, folder / ".build" / "check.qfn", name)
    for node, (name, key) in itertools.product(four.nodes + four.caches, tenants * 2):
        wanted = [("deny", f"{name}/check", None)]
        eventually(lambda n=node, k=key, w=wanted: ask(n, k, [address()]) == w, name)
    assert ask(four.node, four.api_key, [address()]) == [ALLOW]


def test_the_manuals_rule(four: Cluster, tmp_path: Path) -> None:
    """The files of Docs/functions/rules.md, as they are printed."""
    acme, key = new_tenant(four)
    deploy(four, printed("rules.md", tmp_path), "--tenant", acme)
    each = [{"country": "DE"}, {"country": "DE", "opt_in": "double"}, {"country": "FR"}]
    assert ask(four.node, key, [address() for _ in each], attributes=each) == [
        ("deny", f"{acme}/consent", "no_double_opt_in"), ALLOW, ALLOW]
