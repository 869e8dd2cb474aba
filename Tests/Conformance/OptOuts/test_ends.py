"""Soft bounces and pauses end by themselves, through whatever door they came; nothing else does.

The API and the command line may name the end; pages and functions get the reason's own life.
"""

import datetime
import json
import time
import uuid

import pytest

from api import Api, problem
from clock import clock_at
from cluster import address, quell
from fn import deploy, edit, shipped

DAY = 86_400
# Seconds for which an ended mark still denies, for clocks that disagree.
SLACK = 60


def stamp(seconds):
    """A time as the API writes it."""
    return time.strftime("%Y-%m-%dT%H:%M:%S.000Z", time.gmtime(seconds))


def seconds(text):
    """And as seconds since 1970."""
    return datetime.datetime.fromisoformat(text.replace("Z", "+00:00")).timestamp()


@pytest.mark.parametrize("reason, days", [("soft_bounce", 14), ("pause", 30)])
def test_these_two_end_by_themselves(api, reason, days):
    """Without `until` a soft bounce ends after 14 days and a pause after 30."""
    reader, before = address(), int(time.time())
    end = api.suppress(reader, reason=reason)["until"]
    assert before + days * DAY <= seconds(end) <= time.time() + days * DAY
    assert [mark["until"] for mark in api.marks(reader)] == [end]


def test_nothing_else_ends(api):
    """Only these two may end by themselves: no other answer has `until`."""
    for reason in ("unsubscribe", "complaint", "hard_bounce", "manual", "import", "legal",
                   "erasure"):
        reader = address()
        assert "until" not in api.suppress(reader, reason=reason)
        assert "until" not in api.marks(reader)[0]


def ending_at(api, until, headers=None, **more):
    """Writes a pause that ends at a time of the caller's."""
    body = {"address": address(), "stream": "marketing", "reason": "pause", "until": until, **more}
    return api.send("POST", "/v1/suppressions", body, headers=headers)


def test_until(api):
    """`until` is RFC 3339 with any offset, or a day alone, which counts to its end in UTC."""
    noon = (int(time.time()) // DAY + 9) * DAY + DAY // 2
    day = stamp(noon)[:10]
    for until, end in ((stamp(noon), stamp(noon)), (f"{day}T14:00:00+02:00", stamp(noon)),
                       (day, f"{day}T23:59:59.000Z"), (f"{day}T11:59:59.2Z", stamp(noon))):
        answer = ending_at(api, until)
        assert (answer.status, answer.json().get("until")) == (200, end), answer


@pytest.mark.parametrize("until, words", [
    ("yesterday", "must be a time"), ("2030-02-30", "must be a time"),
    ("2030-01-31T12:00:00", "must be a time"),
    (1_900_000_000, "not a string"), ("", "must be a time"), ("2020-01-31", "passed"),
    ("1970-01-01T00:00:00Z", "passed"), ("2126-01-31", "5 years"), ("9999-12-31", "5 years")])
def test_no_until(api, until, words):
    """What is no time, has passed or lies absurdly far ahead is refused, and says why."""
    assert words in problem(ending_at(api, until), 400)["detail"]


def test_until_of_what_never_ends(api):
    """An end for another reason is refused, not passed over; nothing is written."""
    for reason in ("unsubscribe", "hard_bounce", "legal"):
        reader = address()
        answer = ending_at(api, stamp(time.time() + DAY), reason=reason, address=reader)
        assert f"{reason} never expires" in problem(answer, 400)["detail"]
        assert api.marks(reader) == []


@pytest.mark.parametrize("name", ["Until", "UNTIL", "Topic", "Reason", "STREAM", "Address"])
def test_fields_in_another_case(api, name):
    """A field that differs only in case is refused: ignored, the mark would be another one."""
    reader = address()
    body = {"address": reader, "stream": "marketing", "topic": "news", "reason": "pause"}
    answer = api.send("POST", "/v1/suppressions", {**body, name: "offers"})
    assert f"`{name.lower()}`" in problem(answer, 400)["detail"]
    assert api.marks(reader) == []
    assert api.send("POST", "/v1/suppressions", {**body, "Note": "ours"}).status == 200


def test_another_until_is_another_body(api):
    """Same Idempotency-Key, other `until`: 422; the same one again: the same write."""
    reader, headers = address(), {"Idempotency-Key": uuid.uuid4().hex}
    first, second = stamp(time.time() + DAY), stamp(time.time() + 2 * DAY)
    answers = [ending_at(api, until, headers, address=reader) for until in (first, first, second)]
    assert answers[0].json() == answers[1].json() and answers[0].json()["until"] == first
    problem(answers[2], 422)


def test_the_command_line_has_until(cluster):
    """`quell suppress --until`, and `quell show` prints it."""
    reader, at = address(), ("--cluster", str(cluster.file))
    end = stamp(time.time() + DAY)
    told = quell("suppress", reader, "--stream", "marketing", "--reason", "soft_bounce", "--until",
                 end, *at)
    assert told.returncode == 0 and f"until {end[:10]} {end[11:19]} UTC" in told.stdout, told
    assert f"until {end} by api" in quell("show", reader, *at).stdout
    told = quell("suppress", reader, "--stream", "marketing", "--until", end, *at)
    assert told.returncode != 0 and "never expires" in told.stderr, told


@pytest.mark.slow
def test_what_a_page_adds_ends_too(fresh, tmp_path):
    """What a function behind a link stages gets its end from the host, as any other mark does."""
    made = fresh()
    page = shipped("unsubscribe", tmp_path)
    edit(page, "Sources/Unsubscribe.swift", "context.suppress(.tenant, .unsubscribe)",
         "context.suppress(.tenant, .softBounce); context.suppress(.tenant, .pause)")
    deploy(made, page)
    api, reader, before = Api(made.node), address(), time.time()
    assert api.send("POST", f"/u/{api.token(reader)}", "confirm=1&scope=all",
                    media_type="application/x-www-form-urlencoded").status == 200
    ends = {mark["reason"]: mark.get("until") for mark in api.marks(reader)}
    assert ends.pop("unsubscribe") is None and set(ends) == {"soft_bounce", "pause"}
    for reason, days in (("soft_bounce", 14), ("pause", 30)):
        assert abs(seconds(ends[reason]) - before - days * DAY) < 30, ends


def test_ended_means_ended(fresh, tmp_path):
    """After its end a check allows, show and export say so, and a new soft bounce begins anew.

    The node was killed in between: the end is on the disk with the mark.
    """
    cluster, until = fresh("--worker-threads", "1"), int(time.time()) + 60
    api, people = Api(cluster.node), {reason: address() for reason in ("soft_bounce", "pause")}
    for reason, reader in people.items():
        body = {"address": reader, "stream": "marketing", "topic": "*", "reason": reason,
                "until": stamp(until)}
        assert api.ok("POST", "/v1/suppressions", body)["until"] == stamp(until)

    def restarted_at(moment):
        cluster.node.kill()
        cluster.node.run(env=clock_at(moment, tmp_path))
    restarted_at(until + SLACK / 2)
    for reason, reader in people.items():
        assert api.check(reader)["reason"] == reason
    restarted_at(until + SLACK + 1)
    for reason, reader in people.items():
        assert api.decision(reader) == "allow", reason
        [mark] = api.marks(reader)
        assert (mark["suppressed"], mark["since"], mark["until"]) == (False, None, stamp(until))
        shown = quell("show", reader, "--cluster", str(cluster.file)).stdout
        assert f"{reason}\tended {stamp(until)}" in shown, shown
    rows = [json.loads(line) for line in api.send("GET", "/v1/export").text.splitlines()]
    assert [row["suppressed"] for row in rows] == [False, False]
    reader = people["soft_bounce"]
    assert seconds(api.suppress(reader, topic="*", reason="soft_bounce")["until"]) > until + DAY
    assert api.check(reader)["reason"] == "soft_bounce"
    assert seconds(api.marks(reader)[0]["since"]) > until
