"""Docs/sending/bounces.md: soft bounces on several days stop marketing mail until a consent."""

import datetime
import time

import pytest

from api import Api, problem
from cluster import Cluster, address, eventually, quell
from fn import deploy_shipped
from mails import bounce, hand

DAY = 86_400


@pytest.fixture(scope="module", name="three")
def _three(tmp_path_factory):
    """Three voters with the rule "3 in 60 days"."""
    folder = tmp_path_factory.mktemp("soft")
    with Cluster(folder / "dev", "--worker-threads", "1", "--mail-domain", "m.example.com",
                 nodes=3) as cluster:
        assert rule(cluster, "--count", "3", "--window", "60d").returncode == 0
        deploy_shipped(cluster, "webhook")
        yield cluster


def rule(cluster, *flags):
    """Sets or prints the tenant's rule."""
    return quell("tenant", "soft-bounces", "demo", *flags, "--cluster", cluster.file)


def report(node, reader, days_ago, stream="*", now=None):
    """Reports a soft bounce through the API. With one `now`, a repeat has the same UTC day."""
    seconds = (now or time.time()) - days_ago * DAY
    at = datetime.datetime.fromtimestamp(seconds, datetime.timezone.utc)
    return Api(node).send("POST", "/v1/suppressions", {
        "address": reader, "stream": stream, "reason": "soft_bounce",
        "occurred_at": f"{at:%Y-%m-%dT%H:%M:%SZ}"})


def lasts(node, reader):
    """Whether the recipient's suppression has no end."""
    (mark,) = Api(node).marks(reader)
    assert mark["suppressed"] and mark["reason"] == "soft_bounce"
    return not mark.get("until")


def test_the_third_day_lasts_and_redeliveries_do_not(three):
    reader, now = address(), time.time()
    for node, days_ago in zip(three.nodes * 2, (9, 9, 5, 5, 9, 5)):
        assert report(node, reader, days_ago, now=now).status == 200
        three.settle()
        assert not lasts(node, reader)
    assert report(three.node, reader, 1).status == 200
    api = Api(three.node)
    assert lasts(three.node, reader) and api.decision(reader) == "deny"
    assert api.decision(reader, "transactional", "*") == "allow"
    api.ok("POST", "/v1/consents", {
        "address": reader, "stream": "*", "reason": "soft_bounce",
        "observed": api.marks(reader)[0]["ids"], "evidence": {"method": "phone"}})
    assert report(three.node, reader, 0).status == 200
    assert not lasts(three.node, reader), "days up to a consent do not count"


@pytest.mark.parametrize("days", [(0, 2, 4), (2, 13, 0), (4, 0, 2)])
def test_the_order_of_the_reports_does_not_matter(three, days):
    reader, now = address(), time.time()
    for days_ago in days[:2] * 2:
        assert report(three.node, reader, days_ago, now=now).status == 200
        assert not lasts(three.node, reader)
    three.settle()
    assert report(three.node, reader, days[2]).status == 200
    assert lasts(three.node, reader)


def test_the_bounce_that_became_permanent_counts_for_other_streams(three):
    reader, now = address(), time.time()
    for days_ago, stream in ((9, "marketing"), (5, "marketing"), (0, "marketing"), (5, "*")):
        assert report(three.node, reader, days_ago, stream, now).status == 200
        three.settle()
    assert {mark["stream"]: mark.get("until") for mark in Api(three.node).marks(reader)} == {
        "marketing": None, "*": None}


@pytest.mark.parametrize("days, staged", [((4, 2, 0), "0 staged"), ((0,), "1 staged")])
def test_only_a_permanent_bounce_has_an_echo(three, days, staged):
    """A forwarder has copied it, so the provider still reports it after its removal."""
    reader, api = address(), Api(three.node)
    for days_ago in days:
        assert report(three.node, reader, days_ago).status == 200
    ids = api.ids(reader, "*", "soft_bounce")
    assert api.consent(reader, ids, "*", "*", "soft_bounce").status == 200
    echo = {"event": "dropped", "reason": "Unsubscribed Address", "email": reader}
    eventually(lambda: api.send("POST", "/f/webhook", []).status == 200, "the function runs")
    assert api.send("POST", "/f/webhook?forwarder=copy", echo).text.startswith(staged)


def test_the_days_of_one_webhook_request_all_count(three):
    reader, api = address(), Api(three.node)
    events = [{"event": "soft_bounce", "email": reader, "timestamp": int(time.time()) - days * DAY}
              for days in (4, 0, 2)]
    eventually(lambda: api.send("POST", "/f/webhook", []).status == 200, "the function runs")
    assert api.send("POST", "/f/webhook", events).status == 200
    assert lasts(three.node, reader)


def test_an_export_keeps_a_bounce_permanent_or_temporary(three):
    api, lasting, passing = Api(three.node), address(), address()
    for reader, days in ((lasting, (4, 2, 0)), (passing, (0,))):
        for days_ago in days:
            assert report(three.node, reader, days_ago).status == 200
    three.settle()
    people = api.ok("POST", "/v1/people", {"addresses": [lasting, passing]})["people"]
    rows = [row for row in api.send("GET", "/v1/export").text.splitlines(keepends=True)
            if any(person in row for person in people)]
    for reader in (lasting, passing):
        ids = api.ids(reader, "*", "soft_bounce")
        assert api.consent(reader, ids, "*", "*", "soft_bounce").status == 200
    done = quell("import", "-", "--no-skip-resubscribed", "--cluster", three.file,
                 stdin="".join(rows))
    assert done.returncode == 0, done
    three.settle()
    assert lasts(three.node, lasting) and not lasts(three.node, passing)


def test_the_api_a_webhook_and_a_mail_count_together(three):
    reader, api = address(), Api(three.node)
    assert report(three.node, reader, 8).status == 200
    event = {"event": "bounce", "type": "blocked", "email": reader, "status": "4.2.2",
             "reason": "452 4.2.2 Mailbox full", "timestamp": int(time.time()) - 4 * DAY}
    for _ in range(2):
        eventually(lambda: api.send("POST", "/f/webhook/marketing", [event]).status == 200, "200")
    assert not lasts(three.node, reader)
    text = bounce("552 5.2.2 Mailbox full", "5.2.2").replace("reader@example.net", reader)
    assert hand(three.node, text, api.links([reader])[0]["return_path"]) == [250]
    assert lasts(three.node, reader)


def test_bounces_of_different_scopes_count_together(three):
    reader, api, now = address(), Api(three.node), time.time()

    def lasting():
        return [mark for mark in api.marks(reader) if mark["suppressed"] and not mark.get("until")]
    for days_ago, stream in ((9, "*"), (5, "marketing"), (5, "*")):
        assert report(three.node, reader, days_ago, stream, now).status == 200
    assert lasting() == []
    assert report(three.node, reader, 3, "marketing").status == 200
    [mark] = lasting()
    assert api.consent(reader, mark["ids"], topic="*", reason="soft_bounce").status == 200
    assert report(three.node, reader, 0).status == 200
    assert lasting() == [], "a consent in one scope restarts the count in all"


def test_without_a_rule_nothing_lasts(node):
    reader = address()
    for days_ago in range(5):
        assert report(node, reader, days_ago).status == 200
    assert not lasts(node, reader)


def test_refusals(three):
    problem(report(three.node, address(), 15), 422)
    for count, window in (("1", "60d"), ("21", "365d"), ("3", "28d"), ("3", "366d")):
        assert rule(three, "--count", count, "--window", window).returncode != 0
    assert "60" in rule(three).stdout
