"""The decision log explains each message that a rule, a cap or `unknown` has stopped."""

import json
import re
import shlex
import signal

import pytest
import redis

from api import Api
from cluster import Cluster, address, eventually, quell, split
from fn import admin
from milter import MailServer, port_of
from postfix_policy import ask as ask_postfix
from scripts import deploy, needs_engine, project

pytestmark = needs_engine
RULE = """export default {
  check({ address: { local } }) {
    if (local.startsWith("spam")) return { deny: "listed" };
    if (local.startsWith("night")) return { notBefore: 4e12 };
    return local.startsWith("capped") ? { atMost: 1 } : "allow";
  },
};"""
TERMS = ("sees: [address, attributes]\nreasons: [listed]\nstate: {lifetime: 24h}\n"
         "limits: {deadline_ms: 50}")
NEWS = {"stream": "marketing", "topic": "news"}


@pytest.fixture(scope="module")
def logged(tmp_path_factory):
    """A voter that logs text and a cache node that logs JSON, both with the rule."""
    folder = tmp_path_factory.mktemp("decisions")
    with Cluster(folder / "dev", "--milter-listen", "127.0.0.1", nodes=1, caches=1) as cluster:
        cluster.cache, = cluster.caches
        for node, form in ((cluster.node, "text"), (cluster.cache, "json")):
            node.decisions = folder / f"{form}.log"
            node.stop()
            node.run(env={"QUELL_DECISION_LOG": str(node.decisions), "QUELL_LOG_FORMAT": form})
        cluster.digest = deploy(cluster, project(folder, "check", RULE, TERMS))["digest"]
        asked = {"name": "check", "digest": cluster.digest}
        eventually(lambda: admin(cluster, cluster.cache, "POST", "/v1/functions/probe", asked)
                   .json()["digest"] == cluster.digest, "the rule on the cache node")
        eventually(lambda: Api(cluster.node).decision(address("capped")) == "allow", "counting")
        eventually(lambda: Api(cluster.cache).decision(address()) == "allow", "a lease")
        yield cluster


def parsed(line):
    if line.startswith("{"):
        return json.loads(line)
    time, message, *fields = shlex.split(line)
    return {"time": time, "message": message, **dict(one.split("=", 1) for one in fields)}


def lines(node):
    return [parsed(line) for line in node.decisions.read_text().split("\n")[:-1]]


def hash_of(cluster, who):
    return Api(cluster.node).ok("POST", "/v1/people", {"addresses": [who]})["people"][0]


def lines_about(cluster, node, who):
    """The lines about a recipient, once a later denial has been written too."""
    last = address("spam")
    Api(node).decision(last)
    later, wanted = hash_of(cluster, last), hash_of(cluster, who)
    eventually(lambda: later in node.decisions.read_text(), "the log")
    return [line for line in lines(node) if line.get("recipient") == wanted]


def batch(path, others):
    def ask(node, who):
        Api(node).ok("POST", path, NEWS | {"addresses": [address() for _ in range(others)] + [who]})
    return ask


def over_resp(node, who):
    with redis.Redis(*split(node.resp), password=node.cluster.api_key) as client:
        client.get(f"allow:marketing:news:{who}")


def over_milter(node, who):
    with MailServer(port_of(node)) as server:
        server.send("X-Quell-Stream: marketing/news\n\nHello\n", who)


def over_policy(node, who):
    question = f"request=smtpd_access_policy\npolicy_context=marketing/news\nrecipient={who}\n\n"
    ask_postfix(node.entry["policy"], question.encode())


PROTOCOLS = {
    "one check": lambda node, who: Api(node).decision(who), "a batch": batch("/v1/check", 3),
    "a long batch": batch("/v1/prepare", 600), "resp": over_resp, "milter": over_milter,
    "policy": over_policy}


@pytest.mark.parametrize("ask", PROTOCOLS.values(), ids=PROTOCOLS)
def test_every_protocol_logs_what_the_history_lacks(logged, ask):
    def results(node, who, times=1):
        for _ in range(times):
            ask(node, who)
        found = lines_about(logged, node, who)
        for line in found:
            assert (line["node"], line["tenant"], line["stream"], line["topic"]) == (
                node.name, "demo", "marketing", "news")
            assert line.get("rule.version") == (logged.digest if "rule" in line else None)
        return [(line["decision"], line.get("rule"), line.get("reason"), line.get("not_before"))
                for line in found]

    Api(logged.node).suppress(left := address())
    for node in (logged.node, logged.cache):
        assert results(node, address("spam")) == [("deny", "check", "listed", None)]
        assert results(node, address("night")) == [
            ("deny", "check", None, "2096-10-02T07:06:40.000Z")]
        assert results(node, address()) == results(node, left) == []
    assert results(logged.node, address("capped"), times=2) == [
        ("deny", "check", "frequency_cap", None)]
    assert results(logged.cache, address("capped")) == [("unknown", "check", "frequency_cap", None)]


def test_a_line_has_ids_and_no_personal_value(logged):
    who, api = address("spam"), Api(logged.node)
    body = NEWS | {"addresses": [who], "attributes": {"plan": "platinum"}}
    api.ok("POST", "/v1/check", body | {"preview": True})
    answers = [api.send("POST", "/v1/check", body | {"message": message})
               for message in ("invoice-1", "invoice-1", "invoice-2")]
    found = lines_about(logged, logged.node, who)
    assert [line["request.id"] for line in found] == [one.header("x-request-id") for one in answers]
    first, again, other = (line["message.hash"] for line in found)
    assert first == again != other
    assert not re.search("@|platinum|invoice", logged.node.decisions.read_text())
    for flags in ((), ("--history",)):
        assert found[0]["recipient"] in quell("show", who, *flags, "--cluster", logged.file).stderr


def test_a_reload_reopens_the_file(logged):
    logged.node.decisions.rename(logged.node.decisions.with_suffix(".1"))
    logged.node.signal(signal.SIGHUP)
    eventually(logged.node.decisions.exists, "the new file")
    eventually(lambda: Api(logged.node).decision(address("spam")) and lines(logged.node), "a line")


def test_an_outage_is_only_counted(logged):
    node, api = logged.cache, Api(logged.cache)
    logged.node.stop()
    eventually(lambda: not node.is_ready(), "the outage")
    people = [address() for _ in range(200)]
    assert {api.decision(who) for who in people[:2]} == {"unknown"}
    assert {one["decision"] for one in api.check_many(people[2:])} == {"unknown"}
    eventually(lambda: sum(int(line.get("count", 0)) for line in lines(node)) >= 200, "the count")
    logged.node.run()
    assert hash_of(logged, people[0]) not in node.decisions.read_text()
