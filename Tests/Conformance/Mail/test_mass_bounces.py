"""Docs/sending/bounces.md: a provider calls everybody unknown; nobody is suppressed for good.

`QUELL_LIVE=full` replays 100,000 bounces.
"""

import collections
import json
import os
import signal
import smtplib
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from api import Api, problem
from cluster import DEADLINE, Cluster, eventually, quell, split
from fn import deploy_shipped
from mails import bounce
from prometheus import prometheus

COUNT = 100_000 if os.environ.get("QUELL_LIVE") == "full" else 1_300
EVER = ("--from", "2020-01-01", "--to", "2099-01-01")


@pytest.fixture(scope="module", name="three")
def _three(tmp_path_factory):
    """Three voters and a cache node that take mails and webhooks."""
    folder = tmp_path_factory.mktemp("bounces")
    with Cluster(folder / "dev", "--worker-threads", "1", "--mail-domain", "m.example.com", nodes=3,
                 caches=1) as cluster:
        deploy_shipped(cluster, "webhook")
        yield cluster


def bounces(node, people):
    """A mail server hands over "no such user" for each, and again what is put off."""
    text = bounce("550 5.1.1 The email account does not exist", "5.1.1").replace("\n", "\r\n")
    with smtplib.LMTP(*split(node.entry["lmtp"]), timeout=DEADLINE) as client:
        def is_taken(person, path):
            try:
                return not client.sendmail("", path, text.replace("reader@example.net", person))
            except smtplib.SMTPDataError as error:
                assert error.smtp_code == 451
                return False

        for person, link in zip(people, Api(node).links(people), strict=True):
            eventually(lambda one=person, path=link["return_path"]: is_taken(one, path), "250")


def reasons(node, people):
    """How many are denied for which reason."""
    return collections.Counter(
        result["reason"] or result["decision"] for result in Api(node).check_many(people))


def decided(node, people):
    """As `reasons`, once none is `unknown`: a cache node waits only 500 ms for a lookup."""
    def ask():
        found = reasons(node, people)
        return "unknown" not in found and found
    return eventually(ask, f"the decisions of {node.name}", every=0.1)


def everywhere(cluster, people, expected):
    """Waits until all nodes say so."""
    for node in cluster.nodes:
        eventually(lambda node=node: reasons(node, people) == expected, f"{expected}", every=0.3)


def undo(cluster, domain, *flags, code=0):
    """`quell undo --json`, decoded."""
    done = quell("undo", "--reason", "hard_bounce", "--domain", domain, *flags, "--json",
                 "--cluster", cluster.file)
    assert done.returncode == code, done
    return json.loads(done.stdout)


@pytest.fixture(name="firing")
def _firing(three, tmp_path):
    """Prometheus with the shipped rules; tells which alerts fire."""
    with prometheus([three.node], tmp_path) as query:
        yield lambda: [alert["alertname"] for alert in query('ALERTS{alertstate="firing"}')]


@pytest.mark.slow
@pytest.mark.integration
def test_a_provider_calls_everybody_unknown(three, firing):
    """Nobody stays suppressed for good, the alert fires, and one command takes it back."""
    api = Api(three.node)
    people = [f"p{n}@december.example" for n in range(COUNT)]
    others = ["left@december.example", "dead@december.example", "dead@elsewhere.example"]
    api.suppress(others[0])
    api.suppress(others[1], "*", "*", "hard_bounce")
    bounces(three.node, others)
    began, doors = time.monotonic(), (three.nodes + three.caches) * 2
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda n: bounces(doors[n], people[n::8]), range(8)))
    took = time.monotonic() - began
    everywhere(three, people, {"soft_bounce": COUNT})
    assert api.decision(people[0], "transactional", "receipts") == "allow"
    eventually(lambda: "QuellMassBounces" in firing(), "the alert", every=0.3)
    assert any("december.example" in node.log.read_text() for node in three.nodes)

    counts = {"hard_bounces": 0, "on_probation": COUNT + 1, "kept": 1, "outside": 0}
    early = ("--from", "2020-01-01T00:00:00+0000", "--to", "2020-01-02")
    assert undo(three, "december.example", *early, code=1)["outside"] == COUNT + 1
    assert undo(three, "December.Example", *EVER) == {"applied": False, "operation": None, **counts}
    assert reasons(three.node, people) == {"soft_bounce": COUNT}
    began = time.monotonic()
    done = undo(three, "december.example", *EVER, "--apply")
    print(f"{COUNT} bounces in {took:.0f} s, undone in {time.monotonic() - began:.1f} s")
    assert counts.items() <= done.items()
    everywhere(three, people, {"allow": COUNT})
    assert reasons(three.node, others) == {"unsubscribe": 1, "hard_bounce": 2}
    undo(three, "december.example", *EVER, "--apply", code=1)
    last = api.ok("GET", f"/v1/history?address={people[0]}")["history"][-1]
    assert last["evidence"]["operation"] == done["operation"]
    assert quell("trail", "--cluster", three.file).stdout.count(done["operation"]) == 1


def test_a_service_that_repeats_itself(three):
    """Neither a bounce on probation nor one that was taken back is written again, at any node."""
    people = [f"p{n}@hooked.example" for n in range(1_100)]
    events = [{"event": "bounce", "type": "bounce", "email": f"Ada <{person}>", "status": "5.1.1",
               "timestamp": int(time.time())} for person in people]

    def report(node):
        for at in range(0, len(events), 100):
            eventually(lambda at=at: Api(node).send(
                "POST", "/f/webhook/marketing", events[at:at + 100]).status == 200, "200")

    report(three.node)
    everywhere(three, people, {"soft_bounce": len(people)})
    undo(three, "hooked.example", *EVER, "--apply")
    everywhere(three, people, {"allow": len(people)})
    three.settle()
    for node in (three.node, three.caches[0]):
        report(node)
        assert decided(node, people) == {"allow": len(people)}


def test_the_window_alone(three):
    """A few bounces stand for good, and are taken back by their time."""
    people = [f"p{n}@few.example" for n in range(3)]
    for person in people:
        bounces(three.node, [person])
        time.sleep(0.01)
    moment = Api(three.node).marks(people[1])[0]["since"]
    assert undo(three, "*", "--from", moment, "--to", moment, "--apply")["hard_bounces"] == 1
    assert [Api(three.node).decision(person) for person in people] == ["deny", "allow", "deny"]


@pytest.mark.parametrize("change, status", [
    ({"reason": "unsubscribe"}, 400), ({"apply": "true"}, 400), ({"aply": True}, 400),
    ({"domain": "a@b.example"}, 422), ({"domain": ""}, 422), ({"from": "today"}, 422),
    ({"to": "2019-01-01"}, 422)])
def test_what_is_no_window(three, change, status):
    """Refused, and never answered as an undo of nothing."""
    body = {"reason": "hard_bounce", "domain": "*", "from": "2020-01-01", "to": "2020-01-02"}
    problem(Api(three.node).send("POST", "/v1/undo", body | change), status)


def test_a_node_that_is_cut_off(three):
    """Its lease still holds, and it does not say that there is nothing to take back."""
    body = {"reason": "hard_bounce", "domain": "*", "from": "2020-01-01", "to": "2020-01-02"}
    try:
        for node in three.nodes[1:]:
            node.pause()
        problem(Api(three.node).send("POST", "/v1/undo", body), 503)
    finally:
        for node in three.nodes[1:]:
            node.signal(signal.SIGCONT)
