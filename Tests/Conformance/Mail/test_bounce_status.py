"""The status code of a bounce, the count of refusals, and an admin's undo of bounces."""

import time
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from api import Api, problem
from cluster import Cluster, address, eventually, quell
from fn import admin
from mails import bounce, hand
from scripts import deploy, needs_engine, project
from subscriber import run

MAIL = ("--mail-domain", "m.example.com")
REFUSALS = "quell_bounce_sender_refusals_total"
Report = Callable[..., None]


@pytest.fixture(scope="module", name="api")
def _api(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Api]:
    with Cluster(tmp_path_factory.mktemp("status") / "dev", "--worker-threads", "1", *MAIL) as made:
        run(made, "fn", "deploy", "--shipped", "webhook")
        yield Api(made.node)


def by_mail(api: Api, who: str, reply: str, status: str = "5.0.0") -> None:
    path = api.links([who])[0]["return_path"]
    assert hand(api.node, bounce(reply, status, about=who), path) == [250]


def by_webhook(api: Api, who: str, reply: str, status: str = "5.0.0") -> None:
    event = {"event": "bounce", "email": who, "reason": reply, "status": status}
    assert api.send("POST", "/f/webhook", event).status == 200


def statuses(api: Api, who: str) -> list[tuple[str, str | None]]:
    history = api.ok("GET", f"/v1/history?address={who}")["history"]
    assert not any("feedback" in entry for entry in history)
    return [(entry["reason"], entry.get("bounce_status")) for entry in history]


@pytest.mark.parametrize("report", [by_mail, by_webhook])
@pytest.mark.parametrize("reply, status, stored", [
    ("550 5.1.10 Recipient not found", "5.0.0", ("hard_bounce", "5.1.10")),
    ("no such domain", "5.1.2", ("hard_bounce", "5.1.2")),
    ("550 user unknown at 5.2.2.9", "5.0.0", ("hard_bounce", "550")),
    ("5.1.0 - Unknown address error 550-5.1.1 no such user", "5.3.0", ("hard_bounce", "5.1.1")),
    ("452 4.2.2 mailbox full", "4.4.7", ("soft_bounce", "4.2.2"))])
def test_the_most_specific_code_is_kept(
        api: Api, report: Report, reply: str, status: str, stored: tuple[str, str]) -> None:
    who = address()
    report(api, who, reply, status)
    assert statuses(api, who) == [stored]


@pytest.mark.parametrize("reply, meaning", [
    ("550 5.1.1 user unknown", "the mailbox does not exist"),
    ("552 5.2.2 over quota", "the mailbox is full"),
    ("550 user unknown", "the mailbox is unavailable"),
    ("552 1 Requested mail action aborted, mailbox not found",
     "the mailbox or its domain does not exist; the code alone means: there is not enough storage"),
    ("450 4.1.1 user unknown",
     "the failure may be temporary; the code alone means: the mailbox does not exist")])
def test_the_explanation_agrees_with_the_reason(api: Api, reply: str, meaning: str) -> None:
    who = address()
    by_webhook(api, who, reply)
    assert api.ok("GET", f"/v1/history?address={who}")["history"][0]["bounce_meaning"] == meaning


def test_each_event_of_a_batch_has_its_own_code(api: Api) -> None:
    left, full, bare, now = address(), address(), address(), int(time.time())
    events = [{"event": "spamreport", "email": left, "status": "5.1.1"},
              {"event": "bounce", "email": full, "status": "4.2.2", "timestamp": now - 1},
              {"event": "bounce", "email": full, "status": "5.2.2", "timestamp": now},
              {"event": "bounce", "email": bare}]
    assert api.send("POST", "/f/webhook", events).status == 200
    assert [statuses(api, who)[-1][1] for who in (left, full, bare)] == [None, "5.2.2", None]


@needs_engine
def test_a_code_that_does_not_fit_is_left_out(api: Api, tmp_path: Path) -> None:
    deploy(api.node.cluster, project(tmp_path, "tight", """
        export default { async fetch(request, env, ctx) {
          if (request.method !== "POST") return new Response("");
          const { address, padding } = await request.json();
          ctx.suppress({ address, reason: "hard_bounce", bounceStatus: "5.1.1" });
          return new Response("x".repeat(padding), { headers: { "content-type": "text/plain" } });
        } };""", "capabilities: {stage: [suppress]}\n"
        "routes: [{path: /f/tight/*, methods: [POST]}]\n"
        "limits: {staged_effects: 1, response_bytes: 4096}"))
    for room, status in (14, "5.1.1"), (13, None):
        who = address()
        # The header, four fields, the content type, the suppression and its time.
        padding = 4096 - (32 + 4 * 8 + 10 + 6 + len(who) + 8) - room
        assert api.send("POST", "/f/tight/", {"address": who, "padding": padding}).status == 200
        assert statuses(api, who) == [("hard_bounce", status)]


def test_the_code_is_no_feedback_and_is_erased(api: Api) -> None:
    who = address()
    by_webhook(api, who, "550 5.1.1 user unknown")
    api.suppress(who, "*", "*", "hard_bounce")
    api.node.cluster.settle()
    assert statuses(api, who) == [("hard_bounce", "5.1.1"), ("hard_bounce", None)]
    person, = api.ok("POST", "/v1/people", {"addresses": [who]})["people"]
    eventually(lambda: person in api.send("GET", "/v1/changes").text, "the feed's entry")
    assert "feedback" not in api.send("GET", "/v1/changes").text
    by_webhook(api, who, "550 5.1.2 no such domain")
    api.suppress(who, "*", "*", "erasure")
    by_webhook(api, who, "552 5.2.2 mailbox full")
    api.node.cluster.settle()
    assert api.consent(who, api.ids(who, "*", "erasure"), "*", "*", "erasure").status == 200
    assert set(statuses(api, who)) == {
        ("hard_bounce", None), ("erasure", None), ("soft_bounce", None)}


@pytest.mark.parametrize("report", [by_mail, by_webhook])
def test_a_refusal_of_the_sender_is_only_counted(api: Api, report: Report) -> None:
    who, before, reply = address(), api.node.metric(REFUSALS), "554 5.7.1 blocked using Spamhaus"
    report(api, who, reply)
    report(api, address(), "552 5.2.2 mailbox full")
    assert hand(api.node, bounce(reply), "forged@m.example.com") == [250]
    assert (api.node.metric(REFUSALS), statuses(api, who)) == (before + 1, [])


def test_codes_survive_probation(fresh: Callable[..., Cluster]) -> None:
    cluster = fresh(*MAIL, "--mass-bounces", "3")
    api = Api(cluster.node)

    def bounced() -> tuple[str, str | None]:
        who = address()
        by_mail(api, who, "550 5.1.1 user unknown")
        return statuses(api, who)[0]

    assert bounced() == ("hard_bounce", "5.1.1")
    eventually(lambda: bounced() == ("soft_bounce", "5.1.1"), "a code on probation")


def test_an_admin_undoes_only_bounces(api: Api) -> None:
    for body in ({"tag": "sale", "from": "2026-01-01", "to": "2026-01-02"},
                 {"reason": "manual", "stream": "transactional"}):
        problem(admin(api.node.cluster, api.node, "POST", "/v1/undo?tenant=demo", body), 400)


def test_an_incomplete_undo_names_its_tenants(fresh: Callable[..., Cluster]) -> None:
    cluster = fresh()
    run(cluster, "recover", "hold")
    eventually(lambda: Api(cluster.node).decision(address()) == "unknown", "the hold")
    done = quell("undo", "--reason", "hard_bounce", "--all-tenants", "--domain", "*", "--from",
                 "1h", "--to", "0s", "--apply", "--cluster", cluster.file)
    assert done.returncode == 2 and "failed for the tenant demo" in done.stderr, done
