"""Docs/functions/rules.md: `sees: [address]` at every listener, and nowhere else."""

import json
import shutil
import smtplib

import pytest
import redis

from api import Api
from cluster import DEADLINE, Cluster, address, call, eventually, quell, split
from fn import admin, deploy, edit, fn, function, manual_example, prebuilt, runs, shipped
from postfix import Postfix
from postfix_policy import ask, settings

VERDICTS = {
    "ada@example.com": "allow", "PostMaster@Example.com": "deny", "no address": "deny",
    "abuse@example.org": "deny", "ada@BLOCKED.example": "deny", "ada@notblocked.example": "allow",
    "ada@school.example": "allow", "zoë@bücher.example": "allow"}


@pytest.fixture(scope="module", name="rules")
def _rules(tmp_path_factory):
    folder = manual_example("rules", tmp_path_factory.mktemp("rules"))
    edit(folder, "function.yaml", "name: addresses", "name: check")
    edit(folder, "Sources/Entry.swift", "        return .allow\n", """\
        let seconds = 4_102_444_800 + UInt64(mailbox.count)  // from 2100-01-01 on
        return details.domain.equals("later.example") ? .notBefore(seconds * 1_000) : .allow
""")
    return prebuilt(folder)


@pytest.fixture(scope="module", name="pair")
def _pair(tmp_path_factory, rules):
    """A voter and a cache node that run the page's rules."""
    directory = tmp_path_factory.mktemp("sees") / "dev"
    with Cluster(directory, "--worker-threads", "1", "--mail-domain", "m.example.com",
                 caches=1) as made:
        made.digest = deploy(made, rules)["digest"]
        runs(made.caches[0], "check", made.digest)
        eventually(lambda: Api(made.caches[0]).decision(address()) == "allow", "the cache answers")
        yield made


def decisions(node, people, **place):
    """The decisions of one batch, once a cache node knows them all."""
    def known():
        said = [result["decision"] for result in Api(node).check_many(people, **place)]
        return "unknown" not in said and said
    return eventually(known, f"the decisions of {node.name}")


def test_every_listener(pair):
    """Single and batch over HTTP, both forms of RESP, and both of Postfix's protocols."""
    people, expected = list(VERDICTS), list(VERDICTS.values())
    for node in (pair.node, *pair.caches):
        assert decisions(node, people) == expected
        assert [Api(node).decision(one) for one in people] == expected
        assert decisions(node, ["ada@school.example"], topic="offers") == ["deny"]
        client = redis.Redis(*split(node.resp), password=pair.api_key)
        assert [["allow", "deny"][one] for one in client.smismember("marketing:news", people)] \
            == expected
        # A refused command in the middle must not shift the addresses of those behind it.
        run = client.pipeline(transaction=False)
        run.mget("allow:marketing:news:abuse@example.com", "allow:nowhere:news:a@example.com")
        run.mget([f"allow:marketing:news:{one}" for one in people]
                 + ["allow:marketing:offers:ada@school.example"])
        refused, answers = run.execute(raise_on_error=False)
        assert isinstance(refused, redis.ResponseError)
        assert [one is not None for one in answers] == [w == "allow" for w in expected] + [False]
    for person, word in ((b"abuse@example.com", b"REJECT"), (b"ada@example.com", b"DUNNO")):
        question = b"request=smtpd_access_policy\npolicy_context=marketing\nrecipient=%s\n\n"
        assert word in ask(pair.node.entry["policy"], question % person)
    assert b"discard" in ask(pair.node.entry["socketmap"], b"27:marketing abuse@example.com,")


def test_a_batch_of_long_addresses(pair):
    """It needs many calls, and each address keeps its own verdict and time."""
    people = [f"{n:060}@{'blocked' if n % 7 == 3 else 'x' * 60}.example" for n in range(1_500)]
    assert decisions(pair.node, people) == ["deny" if n % 7 == 3 else "allow" for n in range(1_500)]
    people[::5] = ["x" * (n % 59 + 1) + "@later.example" for n in range(300)]
    times = [result.get("not_before") for result in Api(pair.node).check_many(people)]
    assert [time[:19] for time in times if time] \
        == [f"2100-01-01T00:00:{n % 59 + 1:02}" for n in range(300)] and all(times[::5])


def test_no_address_is_kept(pair):
    """Not in the node's log, its metrics or what it says about functions."""
    assert Api(pair.node).decision("xyzzy@blocked.example") == "deny"
    said = pair.node.log.read_text() + admin(pair, pair.node).text
    assert "xyzzy" not in said + call(pair.node.admin, "GET", "/metrics").text


def test_status_lists_the_cache_node(pair):
    """As text and as JSON."""
    line = f"  {pair.caches[0].name} (cache)\tactive\n"
    eventually(lambda: line in fn(pair, "status", "check"), "the cache node's report")
    (version,) = json.loads(fn(pair, "status", "--json"))["versions"]
    assert [(one["name"], one["state"]) for one in version["caches"]] \
        == [(pair.caches[0].name, "active")]


@pytest.mark.slow
@pytest.mark.integration
def test_postfix_refuses_a_domain(pair, tmp_path):
    """A real Postfix, at RCPT."""
    with Postfix(tmp_path, settings(pair)) as mail, \
            smtplib.SMTP("127.0.0.1", mail.port, timeout=DEADLINE) as client:
        refused = client.sendmail(
            "news@example.com", ["ada@blocked.example", address()], "Subject: News\r\n\r\nHi\r\n")
    assert list(refused) == ["ada@blocked.example"] and refused["ada@blocked.example"][0] == 554


def test_only_an_admin_activates_the_first(fresh, rules, tmp_path):
    """A deploy key is refused until then. Beside the canary, the old version gets its old bytes."""
    one = fresh()
    folder = shutil.copytree(rules, tmp_path / "rules")
    made = quell("key", "add", "ci", "--scopes", "deploy", "--functions", "check", "--json",
                 "--cluster", one.file)
    pipeline = {
        "QUELL_ADMIN_URL": one.node.admin, "QUELL_ADMIN_KEY": json.loads(made.stdout)["key"],
        "QUELL_DEPLOYER_KEY": str(one.dir / "keys" / "deployer.key")}
    fn(one, "deploy", "--shipped", "cap", "--name", "check")
    for flags in ((), ("--canary", "10"), ("--shadow", "10")):
        done = quell("fn", "deploy", folder, *flags, "--no-compare", env=pipeline)
        assert done.returncode == 77 and "sees: [address]" in done.stderr, done
    deploy(one, folder, "--canary", "50", "--no-compare")
    people = [f"{n}@blocked.example" for n in range(200)]
    eventually(lambda: set(decisions(one.node, people)) == {"allow", "deny"}, "both versions")
    assert not any(row.get("faults") for row in admin(one, one.node).json()["functions"])
    # The version that is the canary already: this once waited for 30 s, and failed.
    digest = deploy(one, folder, "--no-compare")["digest"]
    assert set(decisions(one.node, people)) == {"deny"}
    edit(folder, "function.yaml", "1.0.0", "1.0.1")
    assert quell("fn", "deploy", folder, env=pipeline).returncode == 0
    assert function(one.node, "check")["digest"] != digest


@pytest.mark.parametrize("line, says", [
    ("sees: [address]\ncapabilities: {log: true}", "sees addresses cannot log"),
    ("sees: address", "write `sees: [address]`"),
    ("capabilities: {forms: true}", "only kinds unsubscribe and preferences"),
    ("seees: [address]", "did you mean `sees`?"),
    ("cron: daily", "cron: is not known; the keys here are abi, "),
    ("env: {A: b}", "env: is not known; the keys here are abi, ")])
def test_manifest_errors(tmp_path, line, says):
    """A key is suggested only if it resembles what was written."""
    folder = shipped("check", tmp_path)
    edit(folder, "function.yaml", "kind: check\n", f"kind: check\n{line}\n")
    done = quell("fn", "build", folder)
    assert done.returncode == 78 and says in done.stderr, done


def test_a_rule_without_sees_fails(rules, tmp_path):
    """It must not pass by allowing everybody."""
    folder = shutil.copytree(rules, tmp_path / "rules")
    edit(folder, "function.yaml", "sees: [address, names]\n", "")
    edit(folder, "function.yaml", "    expect: fixtures/deny.txt\n", "")
    (folder / "fixtures" / "deny.txt").unlink()
    assert "FAILED" in fn(None, "test", str(folder), code=1)
