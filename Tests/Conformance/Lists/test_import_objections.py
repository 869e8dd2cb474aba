"""A row that shows a bounce beside an opt-out, a complaint or a block stores both."""

import csv
import io
import json
import random

import pytest

from api import Api
from cluster import FULL, address, eventually, quell
from imports import moment

SETTINGS = """tenants:
  shop:
    streams:
      news: {class: marketing}
      offers: {class: marketing}
      digest: {class: transactional, essential: false}
      login: {class: transactional, essential: true}
"""
STREAMS = ["news", "offers", "digest", "login"]
BOUNCED = ("hard_bounce", "soft_bounce")
OBJECTIONS = [
    ("status", "unsubscribed"), ("status", "Complained"), ("status", "do not contact"),
    ("status", "manual"), ("status", "legal hold"), ("status", "blocklisted"),
    ("status", "not subscribed"), ("Statut", "désabonné"), ("status", "GDPR"),
    ("status", "manually suppressed"),
    ("reason", "spam complaint"), ("reason", "opted out"), ("reason", "court order"),
    ("unsubscribe_reason", "too many messages"), ("unsubscribed", "true"),
    ("unsubscribed_from_emails", "1"), ("HasOptedOutOfEmail", "yes"), ("do_not_contact", "true"),
    ("marked_as_spam", "true"), ("accepts_marketing", "false"), ("email_blacklisted", "true"),
    ("unsubscribed_at", "2024-03-21"), ("complained_at", "2024-03-21")]
BOUNCES = [
    {"status": "bounced"}, {"email_status": "cleaned", "CLEAN_TIME": "2024-05-22"},
    {"has_hard_bounced": "true"}, {"bounce_type": "hard", "hard_bounced_at": "2024-05-22"},
    {"bounce_type": "soft"}, {"reason": "hard bounce"}, {"reason": "550 5.1.1 no such user"},
    {"bounce_reason": "user unknown", "email_invalid": "true"}]
GENERAL = [
    {}, {}, {"suppressed": "true"}, {"contact_status": "suppressed"},
    {"contact_status": "inactive"}, {"suppressed_at": "2024-05-22"},
    {"subscription_status": "inactive"}, {"marketing_status": "disabled"}]
"""Cells that a bounce explains, so they are no objection."""


@pytest.fixture(scope="module", name="shop")
def _shop(cluster):
    def run(*words, **named):
        done = quell(*words, "--cluster", cluster.file, **named)
        assert done.returncode == 0, done
        return done.stdout

    run("settings", "apply", "-", stdin=SETTINGS)
    key = run("key", "add", "all", "--tenant", "shop", "--json",
              "--scopes", "check,suppress,consent,import")
    shop = Api(cluster.node, json.loads(key)["key"])
    eventually(lambda: shop.send("GET", "/v1/check?stream=login&address=a@example.com").status
               == 200, "the key works")
    return shop


def command(shop, text, stream, *flags):
    return quell("import", "-", "--stream", stream, *flags, stdin=text,
                 env={"QUELL_URL": f"http://{shop.node.http}", "QUELL_API_KEY": shop.key})


def by_command(shop, text, stream, *flags):
    done = command(shop, text, stream, "--json", *flags)
    report = json.loads(done.stdout or "{}")
    needs_reason = stream == "login" and "without a reason" in done.stderr
    assert report, done
    assert done.returncode == (64 if needs_reason else 65 if report["invalid"] else 0), done
    return report


def count(report, name):
    """The command reports a number, and the route a count with a line."""
    value = report.get(name, 0)
    return value["count"] if isinstance(value, dict) else value


def by_route(shop, text, stream, *flags):
    query = "".join(f"&{flag[2:].replace('-', '_')}" for flag in flags)
    answer = shop.send("POST", f"/v1/import?stream={stream}{query}", text.encode(),
                       media_type="text/plain")
    is_refused = answer.json().keys() & {"valid_rejected", "without_reason"}
    assert answer.status == (422 if is_refused else 200), answer
    return answer.json()


def records(shop, who):
    return {(mark["stream"], mark["reason"]) for mark in shop.marks(who) if mark["suppressed"]}


def denied(shop, who):
    return [stream for stream in STREAMS if shop.decision(who, stream, "*") != "allow"]


def remove(shop, who, reasons):
    for mark in shop.marks(who):
        if mark["suppressed"] and mark["reason"] in reasons:
            answer = shop.consent(who, mark["ids"], mark["stream"], mark["topic"], mark["reason"])
            assert answer.status == 200, answer


def written(rows, chance):
    """The rows as CSV, NDJSON or a JSON array, with their columns in a random order."""
    names = sorted({name for row in rows for name in row})
    chance.shuffle(names)
    form = chance.choice([",", ";", "ndjson", "array"])
    if form in ",;":
        text = io.StringIO()
        table = csv.DictWriter(text, names, delimiter=form)
        table.writeheader()
        table.writerows(rows)
        return text.getvalue()
    typed = {"true": True, "false": False}
    rows = [{name: typed.get(row[name], row[name]) for name in names if name in row}
            for row in rows]
    return json.dumps(rows) if form == "array" else "".join(json.dumps(row) + "\n" for row in rows)


@pytest.mark.parametrize("seed", range(20 if FULL else 4))
def test_removing_a_bounce_leaves_what_the_objection_alone_stores(shop, seed):
    chance = random.Random(seed)
    for name, value in OBJECTIONS:
        bounce = chance.choice([cells for cells in BOUNCES if name not in cells])
        if bounce != {"bounce_type": "soft"}:
            bounce = bounce | chance.choice(GENERAL)
        stream = chance.choice(["news", "*", "digest", "login"])
        load = chance.choice([by_command, by_route, by_route])
        both, bounced, alone = address(), address(), address()
        rows = [{"email": both, name: value, **bounce}, {"email": bounced, **bounce}]
        if "reason" in name:
            # A CSV file has one reason column, and its empty cell would hide this row's bounce.
            by_route(shop, written([rows.pop()], chance), stream)
        text = written(rows, chance)
        case = f"{load.__name__} into {stream}:\n{text}"
        assert load(shop, text, stream)["accepted"] == len(rows), case
        by_route(shop, written([{"email": alone, name: value}], chance), stream)
        for who in both, bounced:
            remove(shop, who, BOUNCED)
        assert records(shop, both) == records(shop, alone), case
        assert denied(shop, both) == denied(shop, alone) != [], case
        assert denied(shop, bounced) == [], case


@pytest.mark.parametrize("load", [by_command, by_route])
@pytest.mark.parametrize("columns, cells, flags, stored", [
    ("status,reason", "complained,unsubscribe", [], {"complaint", "unsubscribe"}),
    ("status,reason", "legal hold,unsubscribe", [], {"legal", "unsubscribe"}),
    ("status,event,reason", "unsubscribed,complaint,bounce", [], {"complaint", "hard_bounce"}),
    ("status,reason", "unsubscribed,complaint", [], {"complaint"}),
    ("status,unsubscribed_at", "unsubscribed,2024-03-21", ["--reason=legal"], {"unsubscribe"}),
    ("RecordType", "SpamComplaint", [], {"import"}),
    ("RecordType,reason", "SpamComplaint,bounce", [], {"import", "hard_bounce"}),
    ("type,reason", "minor,bounce", [], {"import", "hard_bounce"}),
    ("status,reason", "GDPR,bounce", ["--allow-erasure"], {"import", "hard_bounce"}),
    ("status,reason", "unsubscribed,GDPR", ["--allow-erasure"], {"erasure"}),
    ("unsubscribed,reason", "true,bounce", ["--reason=erasure"], {"unsubscribe", "hard_bounce"}),
    ("unsubscribed,reason", "true,bounce", ["--reason=hard_bounce"],
     {"unsubscribe", "hard_bounce"}),
    ("blocked_at", "2024-03-21", ["--reason=hard_bounce"], {"hard_bounce"}),
    ("consent_code,reason", "B,bounce", ["--where=consent_code=B"], {"import", "hard_bounce"}),
    ("status,reason", "unsubscribed,bounce", ["--only=reason=bounce"], {"hard_bounce"}),
    ("blocked_at,reason", "2024-03-21,bounce", [], {"hard_bounce"}),
    ("blocked_at,has_hard_bounced", "2024-03-21,true", [], {"import", "hard_bounce"}),
    ("subscription_status,reason", "inactive,bounce", [], {"hard_bounce"}),
    ("status,reason", "manually suppressed,bounce", [], {"manual", "hard_bounce"}),
    ("event,reason", "do not contact,bounce", [], {"import", "hard_bounce"}),
    ("type,reason", "blocked,bounce", [], {"hard_bounce"}),
    ("suppressions", '"[HARD_BOUNCE,USER_SUPPRESSED]"', [], {"import", "hard_bounce"}),
    ("suppressions", '"[HARD_BOUNCE,MANUAL]"', [], {"manual", "hard_bounce"})])
def test_the_second_record(shop, load, columns, cells, flags, stored):
    who = address()
    load(shop, f"email,{columns}\n{who},{cells}\n", "news", *flags)
    assert {reason for _, reason in records(shop, who)} == stored


def test_an_opt_out_beside_a_vague_state_stops_no_essential_stream(shop):
    who = address()
    by_route(shop, f"email,unsubscribed,contact_status\n{who},true,inactive\n", "login")
    assert denied(shop, who) == ["news", "offers"]


@pytest.mark.parametrize("load", [by_command, by_route])
def test_objections_are_counted_apart_from_rows(shop, load):
    known, held = address(), address()
    load(shop, f"email,reason\n{known},bounce\n", "news")
    text = (f"email,status,reason\n{known},unsubscribed,bounce\n{held},legal hold,unsubscribe\n"
            f"-{address()},unsubscribed,bounce\nada@@,unsubscribed,bounce\n")
    names = "accepted", "already", "invalid", "objections_accepted", "objections_already"
    first, again = load(shop, text, "news"), load(shop, text, "news")
    assert [count(first, name) for name in names] == [2, 1, 1, 3, 0]
    assert [count(again, name) for name in names] == [0, 3, 1, 0, 3]
    assert count(first, "stops_transactional") == 1 and not first.get("warnings")


def test_the_command_names_the_objections(shop):
    text = f"email,status,reason\n{address()},legal hold,unsubscribe\n"
    assert "1 with the reason legal, 1 with the reason unsubscribe" in command(
        shop, text, "news", "--dry-run").stdout
    assert "in the same row: 1 newly suppressed" in command(shop, text, "news").stdout


@pytest.mark.parametrize("load", [by_command, by_route])
def test_a_row_may_store_only_its_objection(shop, load):
    who = address()
    text = f"email,status,reason,until\n{who},manually suppressed,soft bounce,2020-01-01\n"
    assert load(shop, text, "news")["objections_accepted"] == 1
    assert records(shop, who) == {("news", "manual")}


@pytest.mark.parametrize("load", [by_command, by_route])
@pytest.mark.parametrize("cells", ["unsubscribed,manual", "manual,hard bounce"])
def test_either_record_can_reject_its_row(shop, load, cells):
    """The block of one topic has no place in an import for all mail."""
    text = f"email,list,status,reason\n{address()},receipts,{cells}\n"
    assert load(shop, text, "*", "--topic-column=list")["invalid"] == 1


@pytest.mark.parametrize("flags", [[], ["--sort-behind=0"]])
def test_the_last_row_of_a_piece_keeps_its_objection(shop, flags):
    who = address()
    text = ("email,status,reason\n" + "stays@example.org,subscribed,\n" * 9_999
            + f"{who},unsubscribed,bounce\n" + f"{address()},unsubscribed,\n" * len(flags))
    by_command(shop, text, "news", *flags)
    assert {reason for _, reason in records(shop, who)} == {"unsubscribe", "hard_bounce"}


@pytest.mark.parametrize("load, column", [(by_command, "bounced_at"), (by_route, "suppressed_at")])
def test_an_objection_has_its_own_date(shop, load, column):
    """A consent skips the opt-outs before it, whenever the address bounced."""
    before, after, undated = people = address(), address(), address()
    for who in people:
        shop.suppress(who, "news", "*", "unsubscribe")
        remove(shop, who, ["unsubscribe"])
    later = moment()
    text = (f"email,{column},unsubscribed_at,status,reason\n"
            f"{before},{later},2024-03-21,unsubscribed,bounce\n"
            f"{after},2024-03-21,{later},unsubscribed,bounce\n"
            f"{undated},2024-03-21,,unsubscribed,bounce\n")
    report = load(shop, text, "news", "--skip-resubscribed")
    assert (report["objections_accepted"], report["objections_skipped"]) == (2, 1)
    assert [("news", "unsubscribe") in records(shop, who) for who in people] == [False, True, True]


@pytest.mark.parametrize("is_by_time", [False, True])
def test_an_undo_removes_both_records(shop, is_by_time):
    people, start = [address(), address()], moment()
    text = f"email,status,reason\n{people[0]},unsubscribed,bounce\n{people[1]},spam,bounce\n"
    done = by_command(shop, text, "news")
    assert [len(records(shop, who)) for who in people] == [2, 2]
    if is_by_time:
        assert by_command(shop, text, "news", "--undo", start, "--yes")["objections_accepted"] == 2
    else:
        shop.ok("POST", f"/v1/import?undo={done['id']}")
    assert [records(shop, who) for who in people] == [set(), set()]
