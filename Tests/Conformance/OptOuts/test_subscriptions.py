"""GET and PUT /v1/preferences, exceptions, first consents and manage links.

Docs/sending/preferences.md has the rules.
"""

import json
import os
import re
import time
import urllib.parse
from concurrent.futures import ThreadPoolExecutor

import pytest

from api import FORM, Api, one_click, problem, visit
from cluster import Cluster, address, call, eventually
from fn import admin
from resp_clients import dial
from subscriber import add_topic, allowed, everywhere, manage_path, put, read, run, save

RACES = 1_000 if os.environ.get("QUELL_LIVE") == "full" else 40


@pytest.fixture(scope="module", name="four")
def _four(tmp_path_factory):
    """Three voters and a cache node."""
    folder = tmp_path_factory.mktemp("subscriptions") / "dev"
    with Cluster(folder, "--worker-threads", "2", nodes=3, caches=1) as made:
        yield made


def history(api, reader):
    """The events that one node knows."""
    return api.ok("GET", f"/v1/history?address={reader}")["history"]


def test_leave_take_back_add_leave(four):
    """One topic comes back; a topic added later does not; the next opt-out stops all again."""
    reader, apis = address(), [Api(node) for node in four.nodes]
    apis[0].suppress(reader, topic="*")
    everywhere(four, reader, {"news": "deny", "offers": "deny"})
    answer = put(apis[1], reader, {"news": True})
    assert answer.status == 200 and allowed(answer.json()) == {"news"}, answer
    add_topic(four, "later")
    taken_back = {"news": "allow", "offers": "deny", "later": "deny", "*": "deny"}
    everywhere(four, reader, taken_back)
    four.settle()
    four.nodes[2].stop()
    four.nodes[2].run()
    everywhere(four, reader, taken_back)
    # RESP answers from the recipient filter alone, unless an exception has marked its entry.
    for node in four.nodes:
        assert dial(node, four.api_key)(f"SISMEMBER marketing:news {reader}") == ":0"
    assert one_click(four.caches[0], apis[0].token(reader, topic="*")).status == 200
    everywhere(four, reader, dict.fromkeys(taken_back, "deny"))


def test_an_opt_out_that_races_a_change_stays(four):
    """The change removes what its version saw, on whichever node and in whichever order."""
    apis, readers = [Api(node) for node in four.nodes], [address() for _ in range(RACES)]
    doors = four.nodes + four.caches

    def race(number):
        reader, api = readers[number], apis[number % 3]
        topic = ("*", "news")[number % 2]
        if number % 5:
            api.suppress(reader, topic=topic)
        version = read(api, reader)["version"]
        token = api.token(reader, topic=("*", "news")[number // 2 % 2])
        click = others.submit(one_click, doors[number // 4 % 4], token)
        status = put(api, reader, {"news": True}, version).status
        assert click.result().status == 200
        return status
    with ThreadPoolExecutor(8) as pool, ThreadPoolExecutor(8) as others:
        statuses = list(pool.map(race, range(RACES)))
    assert set(statuses) <= {200, 409} and 200 in statuses
    print(f"{RACES} races: {statuses.count(200)} stored, {statuses.count(409)} refused as stale")
    four.settle()
    for node in doors:
        eventually(lambda node=node: {one["decision"] for one in Api(node).check_many(readers)}
                   == {"deny"}, f"every opt-out at {node.name}")


def test_a_node_that_was_down_gets_the_evidence(four):
    """A first consent changes no decision, and still reaches every node."""
    reader, late = address(), four.nodes[2]
    late.stop()
    try:
        eventually(lambda: put(Api(four.node), reader, {"news": True}).status == 200, "stored")
    finally:
        late.run()
    [event] = eventually(lambda: history(Api(late), reader), "the consent")
    assert (event["reason"], event["evidence"]["method"]) == ("consent", "settings page")
    assert Api(late).decision(reader) == "allow"


def test_what_a_change_refuses(api):
    """Each refusal leaves the recipient as they were."""
    reader = address()
    stale = read(api, reader)["version"]
    api.suppress(reader, topic="*")
    assert problem(put(api, reader, {"news": True}, stale), 409)["code"] == "stale_version"
    problem(put(api, reader, {"news": True}, read(api, address())["version"]), 400)
    problem(put(api, reader, {"newz": True}), 404)
    problem(put(api, reader, {"news": True, "*": False}), 400)
    problem(put(api, reader, {"news": True}, evidence=None), 400)
    problem(put(api, reader, {"news": True}, lift=["legal"]), 400)
    weak = Api(api.node, api.node.cluster.add_key("suppress", "check"))
    problem(put(weak, reader, {"news": True}, read(api, reader)["version"]), 403)
    assert [mark["topic"] for mark in api.marks(reader)] == ["*"]


@pytest.mark.parametrize("status, fault", [
    (409, {}), (400, {"version": "AAAA"}), (400, {"version": None}), (400, {"evidence": None}),
    (400, {"lift": ["legal"]}), (400, {"topics": {"news": "yes", "offers": False}})],
    ids=["stale", "foreign version", "no version", "no evidence", "lift", "no boolean"])
def test_a_refused_change_stores_its_opt_outs(api, status, fault):
    """Only the `true` values are refused."""
    reader = address()
    body = {"address": reader, "stream": "marketing", "topics": {"news": True, "offers": False},
            "version": read(api, reader)["version"], "evidence": {"method": "form"}, **fault}
    api.suppress(reader)
    refused = problem(api.send("PUT", "/v1/preferences", body), status)
    assert "opt-outs were stored" in refused["detail"]
    assert refused.get("code") == ("stale_version" if status == 409 else None)
    assert [api.decision(reader, topic=topic) for topic in ("news", "offers")] == ["deny"] * 2


@pytest.mark.parametrize("more", [
    {"topics": {"*": False, "news": True}}, {"ref": "x" * 2000}, {"topic": "offers"}])
def test_a_malformed_change_stores_its_opt_outs(api, more):
    """Even if the request has nothing else to do."""
    body = {"address": (reader := address()), "stream": "marketing", "topics": {"news": False}}
    problem(api.send("PUT", "/v1/preferences", {**body, **more}), 400)
    assert api.decision(reader) == "deny"


def test_only_the_recipients_own_choices_are_removed(api):
    """An import goes with the unsubscribe; a complaint needs `lift`; `legal` never goes."""
    reader = address()
    for reason in ("unsubscribe", "import", "complaint"):
        api.suppress(reader, reason=reason)
    assert put(api, reader, {"news": True}).json()["stopped_by"] == ["complaint"]
    assert allowed(put(api, reader, {"news": True}, lift=["complaint"]).json()) == {"news"}
    api.suppress(reader, reason="legal")
    assert allowed(put(api, reader, {"*": True}, lift=["complaint", "manual"]).json()) == set()


def test_a_consent_says_what_still_stops_mail(cluster, api):
    """`quell consent` exits 1 while an imported opt-out remains."""
    reader = address()
    api.suppress(reader, reason="import")
    done = run(cluster, "consent", reader, "--stream", "marketing", "--topic", "news", "--method",
               "phone", "--observed", api.suppress(reader)["id"], code=1)
    assert "--reason import" in done.stdout


def test_a_narrower_opt_out_does_not_fail_a_consent(cluster, api):
    """Removing a bounce exits 0, as in earlier releases, and still names the topic's opt-out."""
    reader = address()
    api.suppress(reader)
    bounce = api.suppress(reader, stream="*", topic="*", reason="hard_bounce")
    done = run(cluster, "consent", reader, "--stream", "*", "--reason", "hard_bounce", "--method",
               "phone", "--observed", bounce["id"])
    assert "--topic 'news' --reason unsubscribe" in done.stdout


def test_no_undo_after_an_exception(api, node):
    """Undoing the second opt-out would also remove the first, and so allow every topic."""
    reader, other = address(), address()
    api.suppress(reader, topic="*")
    assert put(api, reader, {"news": True}).status == 200
    pages = [visit(node, "POST", api.token(one, topic="*"), "confirm=1", FORM).text
             for one in (reader, other)]
    assert ['name="undo"' in page for page in pages] == [False, True]


def test_the_html_report_explains_exceptions_and_consents(cluster, api):
    """An exception is in effect until the next opt-out."""
    reader = address()
    assert put(api, reader, {"offers": True}).status == 200
    api.suppress(reader, topic="*")
    assert put(api, reader, {"news": True}).status == 200
    page = run(cluster, "report", reader, "--format", "html").stdout
    assert "You can get this mail again" in page and "Kept as proof" in page
    assert "Another kind" not in page and "No longer applies" not in page
    api.suppress(reader, topic="*")
    assert "You can get this" not in run(cluster, "report", reader, "--format", "html").stdout


def test_a_repeated_request_is_a_new_opt_out_after_an_exception(api):
    """An idempotency key does not answer 200 for an opt-out that no longer stops the mail."""
    reader = address()
    api.suppress(reader, topic="*", request_id=reader)
    assert put(api, reader, {"news": True}).status == 200
    api.suppress(reader, topic="*", request_id=reader)
    assert api.decision(reader) == "deny"


def test_readers_of_records(fresh):
    """Export and feed list exceptions only on request; the audit knows when one began."""
    cluster, reader, now = fresh(), address(), int(time.time())
    api = Api(cluster.node)
    run(cluster, "import", "-", "--stream", "marketing",
        stdin=f"address,unsubscribed_at\n{reader},2023-11-30T12:00:00Z\n")
    assert put(api, reader, {"news": True}).status == 200
    assert put(api, address(), {"news": True}).status == 200

    def exported(*flags):
        return [json.loads(line) for line in run(cluster, "export", *flags).stdout.splitlines()]
    assert [(row["reason"], row["suppressed"]) for row in exported()] == [("import", True)]
    [exception] = [row for row in exported("--include", "exceptions") if "active" in row]
    assert (exception["topic"], exception["active"]) == ("news", True)
    feed = api.send("GET", "/v1/changes").text
    assert '"import"' in feed and '"exception"' not in feed and '"consent"' not in feed
    assert '"exception"' in api.send("GET", "/v1/changes?include=exceptions").text
    rows = [(now - 3_600, "news"), (now + 600, "news"), (now + 600, "offers")]
    log = "to,at,topic\n" + "".join(f"{reader},{at},{topic}\n" for at, topic in rows)
    done = run(cluster, "audit", "--sent", "-", "--stream", "marketing", "--json", code=1,
               stdin=log)
    assert [json.loads(line)["line"] for line in done.stdout.splitlines()[:-1]] == [2, 4]
    assert "except marketing:news" in run(cluster, "show", reader, "--history").stdout


def test_erasure_takes_the_evidence(api):
    """No evidence is left, and none can be added."""
    reader = address()
    api.suppress(reader, topic="*")
    assert put(api, reader, {"news": True}).status == 200
    assert put(api, reader, {"*": True}).status == 200
    assert put(api, reader, {"offers": True}).status == 200
    api.suppress(reader, stream="*", topic="*", reason="erasure")
    eventually(lambda: "settings page" not in json.dumps([history(api, reader), api.marks(reader)]),
               "no evidence")
    problem(put(api, reader, {"news": True}), 409)
    assert api.decision(reader) == "deny"


def tick_all(node, path):
    """Submits the topics form of a page with every box ticked."""
    page = call(node.http, "GET", path).text
    fields = [("choice", "topics"), ("had", re.search(r'name="had" value="(\w*)"', page)[1])]
    fields += [("send", value) for value in re.findall(r'name="send" value="(\w+)"', page)]
    return call(node.http, "POST", path, urllib.parse.urlencode(fields), {"Content-Type": FORM})


def test_only_a_manage_link_resubscribes(api, node):
    """A link in a message cannot, and a manage link removes nothing newer than itself."""
    reader = address()
    api.suppress(reader, topic="*")
    assert tick_all(node, f"/u/{api.token(reader)}?preferences").status == 200
    assert api.decision(reader) == "deny"
    path = manage_path(api, reader)
    api.suppress(reader, topic="offers")
    assert tick_all(node, path).status == 200
    assert (api.decision(reader), api.decision(reader, topic="offers")) == ("allow", "deny")
    survey = call(node.http, "POST", path, "quell-form=survey&why=x", {"Content-Type": FORM})
    assert survey.status == 400 and api.decision(reader) == "allow"
    assert call(node.http, "GET", path[:-4] + "AAAA").status == 404


def test_a_manage_page_records_ticked_and_unticked_topics(api, node):
    """The topic that stays unticked gets an opt-out of its own."""
    reader = address()
    api.suppress(reader, topic="*", reason="import")
    assert save(node, manage_path(api, reader), also=["news"]).status == 200
    stops = {topic["name"]: topic["stopped_by"] for topic in read(api, reader)["topics"]}
    assert (stops["news"], stops["offers"]) == ([], ["unsubscribe", "import"])


@pytest.mark.parametrize("is_managed", [False, True])
def test_unticking_every_box_leaves_the_stream(fresh, is_managed):
    """Hidden and later topics stop too, until the undo. Who keeps a box stops only the others."""
    cluster, (left, stayed, earlier) = fresh(), (address() for _ in range(3))
    api = Api(cluster.node)
    add_topic(cluster, "partners")
    run(cluster, "topic", "set", "partners", "--stream", "marketing", "--hidden")

    def path(who):
        return manage_path(api, who) if is_managed else f"/u/{api.token(who)}?preferences"
    api.suppress(earlier, topic="offers")
    pages = {who: save(cluster.node, path(who), without=boxes) for who, boxes in (
        (left, ["news", "offers"]), (stayed, ["offers"]), (earlier, ["news"]))}
    add_topic(cluster, "events")
    assert [allowed(read(api, who)) for who in pages] == [
        set(), {"news", "partners", "events"}, set()]
    assert [(one["stream"], one["topic"]) for one in api.marks(left)] == [("marketing", "*")]
    undo = re.search(r'name="undo" value="([^"]+)"', pages[left].text)[1]
    call(cluster.node.http, "POST", path(left), f"undo={undo}", {"Content-Type": FORM})
    assert len(allowed(read(api, left))) == 4


def test_unticking_every_box_of_a_transactional_stream_stops_only_those(api, node):
    """Its mail without a box, such as a password reset, continues."""
    reader = address()
    token = api.token(reader, stream="transactional", topic="receipts")
    assert save(node, f"/u/{token}?preferences", without=["receipts"]).status == 200
    assert [one["topic"] for one in api.marks(reader)] == ["receipts"]


def test_a_node_that_cannot_resubscribe_stores_the_forms_opt_outs(four):
    """A cache node has no records to resubscribe from."""
    reader, api = address(), Api(four.node)
    api.suppress(reader)
    saved = save(four.node, manage_path(api, reader), ["news"], ["offers"], at=four.caches[0])
    assert saved.status == 503
    everywhere(four, reader, {"news": "deny", "offers": "deny"})


def test_repeated_opt_outs_do_not_fill_a_manage_link(fresh):
    """60 writes to 20 records; an opt-out after the link was made still stays."""
    three, reader = fresh(nodes=3), address()
    topics = [f"t{n}" for n in range(20)]
    for topic in topics[:-1]:
        body = {"tenant": "demo", "stream": "marketing", "name": topic}
        assert admin(three, three.node, "POST", "/v1/topics", body).status in (200, 201)
    add_topic(three, topics[-1])
    three.settle()
    for node in three.nodes:
        assert put(Api(node), reader, dict.fromkeys(topics, False)).status == 200
    three.settle()
    api = Api(three.node)
    path = manage_path(api, reader)
    assert len(path) < 2_600 and not re.findall("<input[^>]*disabled", call(
        three.node.http, "GET", path).text)
    api.suppress(reader, topic="t7")
    assert tick_all(three.node, path).status == 200
    assert set(topics) - allowed(read(api, reader)) == {"t7"}


def test_the_page_knows_that_an_exception_has_ended(four):
    """The second opt-out comes from another node, so the record keeps the first one too."""
    reader, first, second = address(), Api(four.nodes[0]), Api(four.nodes[1])
    path = f"/u/{first.token(reader)}?preferences"

    def says_all_stopped():
        return "already unsubscribed from all" in call(four.nodes[0].http, "GET", path).text
    first.suppress(reader, stream="*", topic="*")
    assert put(first, reader, {"news": True}).status == 200 and not says_all_stopped()
    second.suppress(reader, stream="*", topic="*")
    everywhere(four, reader, {"news": "deny"})
    assert says_all_stopped()


def test_a_pause_is_shown_while_it_stops_other_topics(api, node):
    """The recipient can still end it after one topic was taken back."""
    reader = address()
    api.suppress(reader, topic="*", reason="pause")
    assert allowed(put(api, reader, {"news": True}).json()) == {"news"}
    path = manage_path(api, reader)
    page = call(node.http, "GET", path).text
    assert "paused until" in page and "End the pause now" in page
    page = call(node.http, "POST", path, "choice=resume", {"Content-Type": FORM}).text
    assert "paused until" not in page and api.decision(reader, topic="offers") == "allow"


def test_the_audit_knows_an_exception_for_a_whole_stream(fresh):
    """It covers each topic, and messages without one, from the time that it was made."""
    cluster, reader, now = fresh(), address(), int(time.time())
    run(cluster, "import", "-", "--stream", "*",
        stdin=f"address,unsubscribed_at\n{reader},2023-11-30T12:00:00Z\n")
    assert eventually(lambda: put(Api(cluster.node), reader, {"*": True}).json().get("allowed"),
                      "the exception")
    log = f"to,at\n{reader},{now - 3_600}\n{reader},{now + 600}\n"
    for topic in ((), ("--topic", "news")):
        done = run(cluster, "audit", "--sent", "-", "--stream", "marketing", *topic, "--json",
                   code=1, stdin=log)
        assert [json.loads(line)["line"] for line in done.stdout.splitlines()[:-1]] == [2]


@pytest.mark.parametrize("reason", ["complaint", "hard_bounce"])
def test_no_first_consent_for_a_stopped_topic(api, reason):
    """The request writes nothing, and its response names what stops the mail."""
    reader = address()
    api.suppress(reader, stream="*", topic="*", reason=reason)
    assert put(api, reader, {"news": True}).json()["stopped_by"] == [reason]
    assert [mark["reason"] for mark in api.marks(reader)] == [reason]


def test_a_transactional_stream_needs_lift(api):
    """There, `false` is stored as `manual`, which `true` removes only on request."""
    reader = address()

    def change(value, **more):
        state = api.ok("GET", f"/v1/preferences?address={reader}&stream=transactional")
        return put(api, reader, {"*": value}, state["version"], stream="transactional",
                   **more).json()["stopped_by"]
    assert change(False) == change(True) == ["manual"]
    assert change(True, lift=["manual"]) == []
