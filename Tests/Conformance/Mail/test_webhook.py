"""Functions/webhook, deployed: who may make it suppress anybody, and what it makes of events.

DESIGN 9: effects on another recipient are a bad response. A function at /f/NAME/ has no link, so it
names people by address, and is asked only with an API key that may suppress them.
"""

import base64
import json
import re
import time
from datetime import datetime

import pytest

from api import Api, problem
from cluster import Cluster, address, call, eventually, quell
from fn import deploy_shipped, edit, fn, shipped_module


@pytest.fixture(scope="module")
def hooked(tmp_path_factory):
    """One node on which the shipped webhook is active."""
    folder = tmp_path_factory.mktemp("webhook")
    with Cluster(folder / "dev", "--worker-threads", "1") as cluster:
        deploy_shipped(cluster, "webhook")
        yield cluster


def post(cluster, events, path="/f/webhook/marketing/news", key=None, body=None):
    """Reports events, with the cluster's own key unless told otherwise."""
    headers = {"Content-Type": "application/json"}
    if key is None or key:
        headers["Authorization"] = f"Bearer {key or cluster.api_key}"
    data = json.dumps(events) if body is None else body
    return call(cluster.node.http, "POST", path, data, headers)


def marks(cluster, reader):
    """Stream, topic, reason and source of what is suppressed."""
    return {(mark["stream"], mark["topic"], mark["reason"], mark["source"])
            for mark in Api(cluster.node).marks(reader) if mark["suppressed"]}


def test_events_become_suppressions(hooked):
    """The answer leaves after every effect that it staged is acknowledged."""
    people = [address() for _ in range(5)]
    answer = post(hooked, [
        {"event": "bounce", "type": "bounce", "email": people[0], "status": "5.1.1"},
        {"event": "bounce", "type": "blocked", "email": people[1]},
        {"event": "spamreport", "email": people[2].upper()},
        {"event": "unsubscribed", "email": people[3]},
        {"event": "delivered", "email": people[4]}])
    assert (answer.status, answer.text) == (200, "4 staged.\n"), answer
    assert answer.header("quell-durability") == "quorum"
    assert [marks(hooked, person) for person in people] == [
        {("*", "*", "hard_bounce", "function")}, {("*", "*", "soft_bounce", "function")},
        {("*", "*", "complaint", "function")}, {("marketing", "news", "unsubscribe", "function")},
        set()]
    assert Api(hooked.node).decision(people[0], "transactional", "receipts") == "deny"


def test_one_event_and_none(hooked):
    """One object is a list of one; a list without a wish stages nothing and is answered."""
    reader = address()
    assert post(hooked, {"event": "complaint", "email": reader}, "/f/webhook").status == 200
    assert marks(hooked, reader) == {("*", "*", "complaint", "function")}
    for events in ([], [{"event": "open", "email": reader}]):
        answer = post(hooked, events)
        assert (answer.status, answer.text) == (200, "0 staged.\n"), answer
        assert answer.header("quell-durability") is None


def test_nobody_without_a_key(hooked):
    """401 key, 403 scope: the path alone lets nobody opt out anybody."""
    reader = address()
    events = [{"event": "bounce", "email": reader}]
    problem(post(hooked, events, key=False), 401)
    problem(post(hooked, events, key="A" * 43), 401)
    basic = base64.b64encode(f"{hooked.api_key}:x".encode()).decode()
    problem(call(hooked.node.http, "POST", "/f/webhook", json.dumps(events),
                 {"Authorization": f"Basic {basic}"}), 401)
    done = quell("key", "add", "reader", "--scopes", "check", "--json",
                 "--cluster", str(hooked.file))
    assert done.returncode == 0, done.stderr
    key = json.loads(done.stdout)["key"]
    eventually(lambda: post(hooked, events, key=key).status == 403, "the key is known")
    assert marks(hooked, reader) == set()


@pytest.mark.parametrize("body", [
    "", "[", "[{]", "{}x", '[{"event":"unsubscribe","email":"PERSON"},{"event":"uns',
    '[{"event":"unsubscribe","email":"PERSON"}] []', '{"email":"PERSON","event":unsubscribe',
    "event=unsubscribe&email=PERSON"])
def test_half_a_body_stages_nothing(hooked, body):
    """A body that is no whole list of events: 400, nothing staged."""
    reader = address()
    answer = post(hooked, None, body=body.replace("PERSON", reader))
    assert answer.status == 400 and answer.header("quell-durability") is None, answer
    assert marks(hooked, reader) == set()


def test_address_with_a_name(hooked):
    """A service that sends `Ada <ada@example.com>` means Ada."""
    reader, other = address(), address()
    answer = post(hooked, [
        {"event": "unsubscribe", "email": f"Ada Lee <{reader}>"},
        {"event": "unsubscribe", "email": other}])
    assert answer.status == 200, answer
    assert [Api(hooked.node).decision(person) for person in (reader, other)] == ["deny"] * 2


def test_what_is_no_address_is_left_out(hooked):
    """A service that reports no address would send it again for ever: the others count."""
    reader = address()
    answer = post(hooked, [{"event": "bounce", "email": text}
                           for text in ("nobody", "", "a@@b", "x" * 300 + "@example.org", reader)])
    assert answer.status == 200 and answer.header("quell-durability") == "quorum", answer
    assert marks(hooked, reader) == {("*", "*", "hard_bounce", "function")}


def test_8192_people_and_no_more(hooked):
    """One request suppresses up to 8,192 people; more is 413, and nobody is suppressed."""
    # Of many domains: so many bounces of one would go on probation.
    people = [address().replace("@", f"@d{n % 16}.") for n in range(8_193)]
    few = [{"event": "bounce", "email": person} for person in people[:8_192]]
    assert post(hooked, few).text == "8192 staged.\n"
    assert {result["reason"] for result in Api(hooked.node).check_many(people[:8_192])} == {
        "hard_bounce"}
    more = [{"event": "spamreport", "email": person} for person in people]
    assert "8192 recipients" in problem(post(hooked, more), 413)["detail"]
    assert marks(hooked, people[8_192]) == set()
    problem(post(hooked, None, body="[" + " " * 4_227_072 + "]"), 413)


def test_staging_is_declared_with_post_alone(tmp_path):
    """Effects on GET are a bad response: a manifest that could have them is refused, by line."""
    folder = shipped_module("webhook", tmp_path)
    edit(folder, "function.yaml", "methods: [POST]", "methods: [GET, POST]")
    assert "function.yaml" in fn(None, "test", str(folder), code=78)
    edit(folder, "function.yaml", "methods: [GET, POST]", "methods: [POST]")
    edit(folder, "function.yaml", "staged_effects: 8192", "staged_effects: 8193")
    assert "staged_effects" in fn(None, "test", str(folder), code=78)


def test_what_no_manifest_declares_is_a_bad_response(hooked, tmp_path):
    """Without `staged_effects` nothing is staged, whoever asks: the answer is a bad one."""
    folder = shipped_module("webhook", tmp_path)
    edit(folder, "function.yaml", "name: webhook", "name: sneaky")
    edit(folder, "function.yaml", "/f/webhook/*", "/f/sneaky/*")
    edit(folder, "function.yaml", "staged_effects: 8192", "staged_effects: 0")
    file = folder / "function.yaml"
    file.write_text(re.sub(r"callers:.*?(?=failure:)", "", file.read_text(), flags=re.S))
    edit(folder, "function.yaml", "  stage: [suppress]\n", "")
    for name in ("events", "one", "cut"):
        edit(folder, f"fixtures/{name}.http", "/f/webhook", "/f/sneaky")
    assert "bad_response" in fn(None, "test", str(folder), code=1)


def sns(message):
    """A notification of Amazon SNS: the event is a text inside of it."""
    return {"Type": "Notification", "Message": json.dumps(message)}


@pytest.mark.parametrize("event, reason", [
    ({"event-data": {"event": "failed", "severity": "permanent", "recipient": "PERSON",
                     "delivery-status": {"code": 552, "message": "5.2.2 full"}}}, "soft_bounce"),
    ({"RecordType": "SpamComplaint", "Email": "PERSON"}, "complaint"),
    ({"RecordType": "Bounce", "Type": "HardBounce", "Email": "PERSON"}, "hard_bounce"),
    ({"event": "unsubscribed", "email": "PERSON"}, "unsubscribe"),
    ({"event": "bounce", "email": "PERSON", "blocked": False, "hard_bounce": False},
     "soft_bounce"),
    ({"event": "bounce", "email": "PERSON", "blocked": True}, "soft_bounce"),
    (sns({"notificationType": "Complaint",
          "complaint": {"complainedRecipients": [{"emailAddress": "PERSON"}]}}), "complaint"),
    (sns({"notificationType": "Bounce", "bounce": {
        "bounceType": "Transient", "bouncedRecipients": [{"emailAddress": "PERSON"}]}}),
     "soft_bounce"),
    ([{"msys": {"message_event": {"type": "bounce", "bounce_class": "10", "rcpt_to": "PERSON"}}}],
     "hard_bounce"),
])
def test_every_service_in_its_own_words(hooked, event, reason):
    """What a service reports is staged, and the next check says no for it."""
    reader = address()
    answer = post(hooked, None, body=json.dumps(event).replace("PERSON", reader))
    assert (answer.status, answer.text) == (200, "1 staged.\n"), answer
    place = ("marketing", "news") if reason == "unsubscribe" else ("*", "*")
    assert marks(hooked, reader) == {(*place, reason, "function")}
    assert Api(hooked.node).check(reader)["reason"] == reason


def test_a_soft_bounce_ends(hooked):
    """The host gives what a function stages its end: 14 days for a soft bounce."""
    reader, before = address(), time.time()
    assert post(hooked, {"event": "soft_bounce", "email": reader}).status == 200
    [mark] = Api(hooked.node).marks(reader)
    end = datetime.fromisoformat(mark["until"].replace("Z", "+00:00")).timestamp()
    assert abs(end - before - 14 * 86_400) < 30, mark


def counted(cluster, outcome):
    """Events of the webhook that ended so."""
    text = call(cluster.node.admin, "GET", "/metrics").text
    found = re.search(
        rf'quell_function_events_total{{function="webhook",.*outcome="{outcome}"}} (\d+)', text)
    return int(found[1])


@pytest.mark.parametrize("event", [
    {}, {"event": "opted-out", "email": "PERSON"}, {"kind": "unsubscribe", "email": "PERSON"},
    {"event": "unsubscribe", "address": "PERSON"}, {"event": "unsubscribe", "email": "PERSON@"},
    {"event": "unsubscribe", "email": "a@PERSON"}, [{"event": "unsubscribe", "email": None}]])
def test_what_is_not_understood_is_422(hooked, event):
    """Never 200: the service keeps it. The answer says what was looked for, none of the data."""
    reader, before = address(), counted(hooked, "unread")
    answer = post(hooked, None, body=json.dumps(event).replace("PERSON", reader))
    assert answer.status == 422 and answer.header("quell-durability") is None, answer
    assert "`email`" in answer.text or "`event`" in answer.text or "address" in answer.text
    assert reader not in answer.text and "opted" not in answer.text
    assert counted(hooked, "unread") == before + 1
    assert marks(hooked, reader) == set()


def test_what_is_none_of_our_business(hooked):
    """Deliveries and opens are 200 and counted; a return to a list lifts nothing."""
    reader, before = address(), counted(hooked, "ignored")
    assert post(hooked, {"event": "unsubscribed", "email": reader}).status == 200
    events = [{"event": event, "email": reader}
              for event in ("delivered", "open", "click", "deferred", "group_resubscribe")]
    assert post(hooked, events).text == "0 staged.\n"
    assert counted(hooked, "ignored") == before + 5
    assert marks(hooked, reader) == {("marketing", "news", "unsubscribe", "function")}


@pytest.mark.parametrize("other", [
    {"event": "opted-out", "email": "ada@example.org"}, {"event": "unsubscribe", "to": "a@b.c"},
    {"event": "unsubscribe", "email": None}])
def test_a_body_that_is_understood_in_part(hooked, other):
    """What is known is staged at once, and the service shows that there was more: never 200."""
    reader, before = address(), counted(hooked, "unread")
    answer = post(hooked, [other, {"event": "spamreport", "email": reader}])
    assert answer.status == 422 and answer.text.startswith("1 staged"), answer
    assert answer.header("quell-durability") == "quorum"
    assert marks(hooked, reader) == {("*", "*", "complaint", "function")}
    assert counted(hooked, "unread") == before + 1


def test_the_log_says_so_once(hooked):
    """One line for many events that nobody understands, and nobody's address in it."""
    reader, words = address(), "a function did not understand events"

    def log():
        return hooked.node.log.read_text()

    before = log().count(words)
    for _ in range(20):
        assert post(hooked, {"event": "opted-out", "email": reader}).status == 422
    eventually(lambda: words in log(), "the line in the log")
    # The node logs at its ticks; a checkpoint of a later write comes after several of them.
    digest = hooked.node.status()["marks"]["digest"]
    Api(hooked.node).suppress(address())
    eventually(lambda: hooked.node.status()["marks"]["digest"] != digest, "a later checkpoint")
    assert log().count(words) <= before + 1
    assert reader not in log() and "opted-out" not in log()


def tagged_events(tag):
    """A complaint or bounce of each provider, with the tag where that provider returns it."""
    to = [address() for _ in range(12)]
    return [
        {"event": "spamreport", "email": to[0], "category": [tag, "second"]},
        {"event": "spamreport", "email": to[1], "category": tag, "tag": "a custom argument"},
        {"event-data": {"event": "complained", "recipient": to[2], "tags": [tag]}},
        {"RecordType": "SpamComplaint", "Email": to[3], "Tag": tag},
        {"event": "spam", "email": to[4], "tag": json.dumps([tag]), "tags": [tag]},
        {"event": "spam", "email": to[5], "customcampaign": tag},
        {"eventType": "Complaint", "complaint": {"complainedRecipients": [{"emailAddress": to[6]}]},
         "mail": {"tags": {"ses:source-ip": ["192.0.2.1"], "campaign": [tag]}}},
        {"msys": {"message_event": {
            "type": "spam_complaint", "rcpt_to": to[7], "campaign_id": tag}}},
        {"type": "email.complained", "data": {"to": [to[8]], "tags": {"campaign": tag}}},
        {"event": "MessageBounced", "payload": {"original_message": {"to": to[9], "tag": tag}}},
        {"event": "spam", "msg": {"email": to[10], "tags": [tag]}},
        {"event": "spam", "email": to[11], "tag": json.dumps([tag, "second"])}]


def by_tag(cluster):
    """Suppressions by tag."""
    rows = Api(cluster.node).ok("GET", "/v1/counts?by=tag")["counts"]
    return {row["tag"]: row["suppressed"] for row in rows}


def test_reports_are_counted_under_the_providers_tag(hooked):
    """A tag that Quell would refuse costs the report nothing, and is not stored."""
    for tag in ("Frühling 26", "x" * 65, "ada@example.com", ""):
        assert post(hooked, tagged_events(tag)).text == "12 staged.\n"
    eventually(lambda: by_tag(hooked).get("Frühling 26") == 12, "every provider's tag")
    for tag in ("[EU] sale", "[26]", '["cut', "[]"):
        assert post(hooked, {"event": "spam", "email": address(), "tag": tag}).status == 200
    eventually(lambda: by_tag(hooked).get('["cut') == 1, "a tag that only looks like a list")
    assert {tag for tag in by_tag(hooked) if tag and "[" in tag} == {"[EU] sale", "[26]", '["cut'}
    assert not [tag for tag in by_tag(hooked) if tag and ("@" in tag or "xxx" in tag)]


def test_reports_cannot_use_up_the_days_tags(fresh):
    """With a tag for each message, links with a new tag still work."""
    one = fresh()
    assert quell("fn", "deploy", "--shipped", "webhook", "--cluster", one.file).returncode == 0
    events = [{"event": "spamreport", "email": address(), "category": f"order-{number}"}
              for number in range(1_100)]
    assert post(one, events).status == 200
    Api(one.node).ok(
        "POST", "/v1/links", {"addresses": [address()], "stream": "marketing", "tag": "spring"})
    eventually(lambda: by_tag(one).get("other") == 600, "the rest is counted as other")
