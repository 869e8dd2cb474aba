"""A contact who has never subscribed has not objected, and may sign up later."""

import json

import pytest

from api import problem
from cluster import address, quell
from imports import decisions

SKIP, SUPPRESS = "--skip-never-subscribed", "--no-skip-never-subscribed"


def run(api, text, *flags, command=("import", "-", "--contacts")):
    return quell(*command, *flags, "--stream", "marketing", "--cluster", api.node.cluster.file,
                 stdin=text)


def listed(header, *rows):
    people = [address() for _ in rows]
    lines = [f"{who},{row}" for who, row in zip(people, rows, strict=True)]
    return people, "\n".join([f"email,{header}", *lines]) + "\n"


@pytest.mark.parametrize("column, word", [
    ("Email subscriber status", "Never subscribed"), ("status", "nonSubscribed"),
    ("accepts_marketing", "NEVER_SUBSCRIBED"), ("segment", "non-subscribed")])
def test_the_caller_decides(api, column, word):
    people, text = listed(column, "subscribed", "unsubscribed", word, "not subscribed")
    done = run(api, text)
    assert done.returncode == 64 and SKIP in done.stderr and SUPPRESS in done.stderr, done
    done = run(api, text, SKIP)
    assert done.returncode == 0 and "warning" not in done.stderr, done
    assert decisions(api, *people) == ["allow", "deny", "allow", "allow"]
    audience = run(api, text, command=("check", "--file", "-"))
    assert audience.stdout.count("allow") == 1 and SKIP not in audience.stderr, audience
    assert run(api, text, SUPPRESS).returncode == 0
    assert decisions(api, *people) == ["allow", "deny", "deny", "deny"]


def test_a_sign_up_resubscribes_one_contact_that_earlier_imports_suppressed(api):
    people, text = listed("status", "never subscribed", "unsubscribed")
    for _ in range(5):
        assert run(api, text, SUPPRESS).returncode == 0
    state = api.ok("GET", f"/v1/preferences?address={people[0]}&stream=marketing")
    api.ok("PUT", "/v1/preferences", {
        "address": people[0], "stream": "marketing", "version": state["version"],
        "topics": {"*": True}, "evidence": {"method": "sign-up form"}})
    assert run(api, text, SKIP).returncode == 0
    assert decisions(api, *people) == ["allow", "deny"]


def test_other_columns_still_suppress(api):
    people, text = listed(
        "status,has_hard_bounced,unsubscribed_at,reason", "never subscribed,false,,",
        "never subscribed,true,,", "never subscribed,false,2024-03-21,",
        "never subscribed,false,,spam complaint", "unsubscribed,false,,never subscribed")
    assert run(api, text, SKIP).returncode == 0
    assert [[mark["reason"] for mark in api.marks(who)] for who in people] == [
        [], ["hard_bounce"], ["import"], ["complaint"], ["unsubscribe"]]


@pytest.mark.parametrize("column, flags", [
    ("reason", []), ("status", ["--where", "status=never subscribed"])])
def test_a_reason_for_leaving_and_a_condition_still_suppress(api, column, flags):
    people, text = listed(column, "Never subscribed")
    assert run(api, text, SKIP, *flags, command=("import", "-")).returncode == 0
    assert decisions(api, *people) == ["deny"]
    assert run(api, text, SKIP, "--all", command=("import", "-")).returncode == 64


def test_over_http(api):
    buyer, place = address(), "/v1/import?stream=marketing&contacts=true"
    body = json.dumps([{"email": buyer, "status": "nonSubscribed"},
                       {"email": address(), "status": "unsubscribed"}])
    answer = api.ok("POST", place + "&skip_never_subscribed=true", body)
    assert (answer["accepted"], answer["skipped"]["count"]) == (1, 1) and "warnings" not in answer
    problem(api.send("POST", "/v1/import?stream=marketing&all&skip_never_subscribed", body), 400)
    assert decisions(api, buyer) == ["allow"]
    assert api.ok("POST", place + "&skip_never_subscribed=false", body)["accepted"] == 1
