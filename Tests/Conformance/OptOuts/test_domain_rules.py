"""Domain rules at every reader of records. Docs/sending/domain-rules.md has the rules."""

import contextlib
import json
import shutil
import socket
import time
import uuid

import pytest
import redis

from api import Api, problem
from backups import backed_up, restored
from cluster import DEADLINE, Cluster, address, eventually, split
from dark import alive
from forwarders import SECRET, Receiver, program
from postfix_policy import ask
from provider_mocks import _service, command, running  # noqa: F401
from resp_clients import dial
from scripts import deploy, example, needs_engine
from subscriber import everywhere, put, run


@pytest.fixture(scope="module", name="ruled")
def _ruled(tmp_path_factory):
    """A voter and a cache node, with domain rules enabled."""
    with Cluster(tmp_path_factory.mktemp("domains") / "dev", "--worker-threads", "2",
                 caches=1) as made:
        run(made, "tenant", "domain-rules", "demo", "on")
        yield made


def block(cluster, stream="*"):
    """A new domain with a rule, and the rule's ID."""
    domain = f"d{uuid.uuid4().hex[:12]}.example"
    done = run(cluster, "suppress", "--domain", domain, "--stream", stream, "--json")
    return domain, json.loads(done.stdout)["id"]


def test_rules_are_refused_until_enabled(cluster, api):
    """Nothing pretends to block a domain."""
    problem(api.send("POST", "/v1/suppressions", {"domain": "a.example", "stream": "*"}), 409)
    done = run(cluster, "import", "-", "--stream", "*", "--domain-rules", code=64,
               stdin="address\n*@a.example\n")
    assert "domain-rules" in done.stderr


def test_a_name_without_a_dot_is_no_domain(ruled):
    """A rule for `com` would stop no mail."""
    problem(Api(ruled.node).send("POST", "/v1/suppressions", {"domain": "com", "stream": "*"}), 400)


def test_every_door_denies_until_the_rule_is_removed(ruled):
    """Also an address that a cache node has just allowed; a subdomain is another domain."""
    domain = "blocked.example"
    reader = f"Ada@{domain.upper()}"
    everywhere(ruled, reader, {"news": "allow"})
    rule = Api(ruled.node).ok(
        "POST", "/v1/suppressions", {"domain": domain, "stream": "*", "reason": "legal"})
    everywhere(ruled, reader, {"news": "deny"})
    everywhere(ruled, f"ada@mail.{domain}", {"news": "allow"})
    for node in ruled.nodes + ruled.caches:
        assert Api(node).check_many([reader, f"new@{domain}"])[1]["decision"] == "deny"
        resp = dial(node, ruled.api_key)
        assert resp(f"SISMEMBER marketing:news cy@{domain}") == ":1"
        assert resp(f"GET allow:marketing:news:di@{domain}") == "$-1"
        question = ("request=smtpd_access_policy\nprotocol_state=RCPT\n"
                    f"recipient=ed@{domain}\npolicy_context=marketing\n\n")
        assert b"DUNNO" not in ask(node.entry["policy"], question.encode())
    [news] = [topic for topic in put(Api(ruled.node), reader, {"news": True}).json()["topics"]
              if topic["name"] == "news"]
    assert (news["allowed"], news["stopped_by"]) == (False, ["domain"])
    assert f"domain {domain}" in run(ruled, "show", reader).stdout
    assert f"domain {domain}" in run(ruled, "show", reader, "--history").stdout
    run(ruled, "consent", "--domain", domain, "--stream", "*", "--reason", "legal", "--method",
        "letter", "--observed", rule["id"])
    everywhere(ruled, reader, {"news": "allow"})


@pytest.mark.parametrize("domain", ["both.example", 7])
def test_a_domain_beside_an_address_is_refused_after_the_opt_out(ruled, domain):
    """The caller must not believe that the domain is blocked, and no opt-out may be lost."""
    for node in (ruled.node, *ruled.caches):
        api, reader = Api(node), f"ada.{uuid.uuid4().hex[:8]}@both.example"
        body = {"address": reader, "domain": domain, "stream": "*", "reason": "manual"}
        for _ in range(2):
            answer = api.send("POST", "/v1/suppressions?receipt", body, {"Idempotency-Key": reader})
            assert "the domain was not blocked" in problem(answer, 400)["detail"]
        everywhere(ruled, reader, {"news": "deny"})
        everywhere(ruled, "bo@both.example", {"news": "allow"})
    api = Api(ruled.node)
    [record] = api.marks(reader)
    consent = {**body, "observed": record["ids"], "evidence": {"method": "letter"}}
    assert "not both" in problem(api.send("POST", "/v1/consents", consent), 400)["detail"]
    assert api.decision(reader) == "deny"
    for path in ("suppressions", "history"):
        answer = api.send("GET", f"/v1/{path}?address={reader}&domain={domain}")
        assert "not both" in problem(answer, 400)["detail"]


@pytest.mark.parametrize("domain", [None, ""])
def test_an_empty_domain_beside_an_address_is_absent(ruled, domain):
    """Generated clients and forms send the fields that they do not use."""
    api, reader = Api(ruled.node), address()
    api.ok("POST", "/v1/suppressions", {"address": reader, "domain": domain, "stream": "*"})
    assert api.ok("GET", f"/v1/suppressions?address={reader}&domain=")["marks"]


def test_only_a_domain_needs_no_stream(ruled):
    """A rule covers every stream by default."""
    done = run(ruled, "suppress", "--domain", "short.example")
    assert "for every marketing stream" in done.stdout
    assert Api(ruled.node).decision("a@short.example") == "deny"
    assert "--observed" in run(
        ruled, "consent", "--domain", "short.example", "--method", "letter", code=1).stdout
    for words in (("suppress",), ("consent", "--method", "letter")):
        assert "--stream" in run(ruled, *words, address(), code=64).stderr


def test_a_star_is_a_mailbox(ruled):
    """Otherwise one bounce of `*@gmail.com` would block Gmail."""
    api = Api(ruled.node)
    api.suppress("*@star.example", stream="*", topic="*", reason="hard_bounce")
    assert [api.decision(f"{name}@star.example") for name in ("*", "ada")] == ["deny", "allow"]


def test_the_html_report_names_the_rule(ruled):
    """The recipient has no record of their own, and still gets no mail."""
    domain, _ = block(ruled)
    page = run(ruled, "report", f"ada@{domain}", "--format", "html").stdout
    assert page.count(f"all addresses at {domain}") == 2 and "no entry" not in page


def test_the_text_report_lists_the_rule(ruled):
    """Among the records, and not only in the history."""
    domain, _ = block(ruled)
    lines = run(ruled, "report", f"ada@{domain}").stdout.splitlines()
    record = lines[lines.index("Suppression records:") + 1].split("\t")
    assert (record[1], record[-1]) == ("*:*", f"domain {domain}")


@needs_engine
def test_a_function_sees_the_address_and_cannot_override_a_rule(ruled, tmp_path):
    """The second hash of a check must not shift or replace the addresses that a function gets."""
    domain, _ = block(ruled)
    deploy(ruled, example(tmp_path, "role-accounts"))
    people = [f"ada@{domain}", "ada@free.example", "info@free.example", "bo@free.example"]
    expected, api = ["deny", "allow", "deny", "allow"], Api(ruled.node)
    try:
        assert [one["decision"] for one in api.check_many(people)] == expected
        assert [api.decision(one) for one in people] == expected
        client = redis.Redis(*split(ruled.node.resp), password=ruled.api_key)
        assert client.smismember("marketing:news", people) == [1, 0, 1, 0]
    finally:
        run(ruled, "fn", "rm", "role-accounts")


def test_a_rule_invalidates_what_clients_remember(ruled):
    """A client that caches `allow` for an address hears of the rule for its domain."""
    with socket.create_connection(split(ruled.node.resp), timeout=DEADLINE) as link:
        link.sendall(f"HELLO 3 AUTH demo {ruled.api_key}\r\nCLIENT TRACKING ON\r\n"
                     "GET allow:marketing:news:ada@tracked.example\r\n".encode())
        replies = link.makefile("rb")
        assert b"+OK\r\n" in replies and b"1\r\n" in replies
        run(ruled, "suppress", "--domain", "tracked.example", "--stream", "marketing")
        assert b"invalidate\r\n" in replies


def test_rules_and_exceptions_survive_a_restore(fresh, tmp_path):
    """Also the ledger and a repair take the new records, and an export brings a rule back."""
    cluster, reader = fresh(), address()
    api = Api(cluster.node)
    run(cluster, "tenant", "domain-rules", "demo", "on")
    domain, rule = block(cluster)
    rows = run(cluster, "export", "--match", "all").stdout
    run(cluster, "consent", "--domain", domain, "--stream", "*", "--reason",
        json.loads(rows)["reason"], "--method", "letter", "--observed", rule)
    assert api.decision(f"a@{domain}") == "allow"
    run(cluster, "import", "-", "--domain-rules", "--no-skip-resubscribed", stdin=rows)
    assert api.decision(f"a@{domain}") == "deny"
    api.suppress(reader, topic="*")
    for one in (reader, address()):
        assert put(api, one, {"news": True}).status == 200
    run(cluster, "seal", tmp_path / "ledger")
    run(cluster, "seal", tmp_path / "ledger", "--check")
    run(cluster, "repair", "--dry-run")
    backup = backed_up(cluster, tmp_path / "backups")
    cluster.node.kill()
    shutil.rmtree(cluster.node.data)
    restored(cluster, cluster.node, backup, tmp_path / "keys")
    alive(cluster.node)
    # Until an operator accepts the restore, what would be allowed is unknown.
    assert [api.decision(f"a@{domain}"), api.decision(reader, topic="offers"),
            api.decision(reader)] == ["deny", "deny", "unknown"]


def test_export_needs_match_all(ruled):
    """A reader that joins on each address's own hash would miss the rule."""
    (domain, _), api = block(ruled), Api(ruled.node)
    assert "--match all" in run(ruled, "export", code=64).stderr
    rows = map(json.loads, run(ruled, "export", "--match", "all").stdout.splitlines())
    [row] = [row for row in rows if row.get("domain") == domain]
    assert api.ok("POST", "/v1/people", {"addresses": [f"a@{domain}"]})["also"] == [
        [row["recipient"]]]
    assert f'"domain":"{domain}"' in api.send("GET", "/v1/changes").text
    problem(api.send("POST", "/v1/suppressions", {"domain": "a b", "stream": "*"}), 400)
    problem(api.send("POST", "/v1/suppressions", {
        "domain": domain, "stream": "*", "reason": "erasure"}), 400)
    run(ruled, "tenant", "domain-rules", "demo", "off", code=64)


def test_import_and_audit(ruled):
    """Wildcard rows are rules only with the flag; mail after a rule is a finding."""
    rows = "address\n*@one.example\n%@two.example\nada@three.example\n"
    run(ruled, "import", "-", "--stream", "marketing", "--domain-rules", stdin=rows)
    readers = ["x@one.example", "x@two.example", "ada@three.example", "x@three.example"]
    assert [one["decision"] for one in Api(ruled.node).check_many(readers)] == [
        "deny", "deny", "deny", "allow"]
    now = int(time.time())
    log = f"to,at\nx@one.example,{now - 600}\nx@one.example,{now + 600}\n"
    done = run(ruled, "audit", "--sent", "-", "--stream", "marketing", "--json", code=1, stdin=log)
    assert [json.loads(line)["line"] for line in done.stdout.splitlines()[:-1]] == [3]


def test_the_forwarder_lists_the_addresses_of_a_domain(ruled, service, tmp_path):
    """Also those that join the sender's list later."""
    (domain, _), file = block(ruled), tmp_path / "people.csv"
    file.write_text(f"a@{domain}\nb@free.example\n")
    words = command(ruled, service, "sendgrid", tmp_path)
    with running(words):
        eventually(lambda: service.listed == {f"a@{domain}"}, "the first address")
        eventually((tmp_path / "place").exists, "its place in the feed")
    file.write_text(f"c@{domain}\nb@free.example\n")
    with running(words):
        eventually(lambda: service.listed == {f"a@{domain}", f"c@{domain}"}, "the later one")


def test_the_forwarder_passes_rules_on_and_no_exceptions(ruled, tmp_path):
    """A destination that knows nothing of exceptions keeps the recipient suppressed."""
    api, reader = Api(ruled.node), address()
    (tmp_path / "secret").write_text(SECRET)
    with Receiver() as receiver, contextlib.ExitStack() as stack:
        program(ruled, stack, "--to", f"{receiver.url}/hook", "--secret", f"@{tmp_path}/secret",
                "--state", tmp_path / "place", "--from-now")
        eventually((tmp_path / "place").exists, "its place in the feed")
        api.suppress(reader, topic="*")
        assert put(api, reader, {"news": True}).status == 200
        domain, _ = block(ruled)
        eventually(lambda: any(row.get("domain") == domain for row in receiver.marks), "the rule")
    own = api.ok("POST", "/v1/people", {"addresses": [reader]})["people"][0]
    assert {(row["topic"], row["suppressed"]) for row in receiver.marks
            if row["person"] == own} == {("*", True)}
