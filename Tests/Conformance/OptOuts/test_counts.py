"""Docs/sending/campaigns.md: tags, counts, events and the undo of a campaign's clicks.

`QUELL_LIVE=full` sends 100,000 clicks.
"""

import collections
import json
import os
import shutil
import time
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import urlencode

import lmdb
import pytest

from api import FORM, Api, Page, one_click, problem, submit, visit
from cluster import Cluster, address, eventually, quell
from counts import NEWS, click, counted, events, links
from mails import bounce, hand
from planted import linked
from samples import upgraded
from subscriber import manage_path, run, save

CLICKS = 100_000 if os.environ.get("QUELL_LIVE") == "full" else 2_000
EVER = {"from": "2020-01-01T00:00:00Z", "to": "2099-01-01T00:00:00Z"}


@pytest.fixture(scope="module", name="three")
def _three(tmp_path_factory):
    """Three voters and a cache node that take mails."""
    with Cluster(tmp_path_factory.mktemp("counts") / "dev", "--worker-threads", "1",
                 "--mail-domain", "m.example.com", nodes=3, caches=1) as cluster:
        yield cluster


def press(node, link):
    """Presses the button on the link's page."""
    form = Page(visit(node, "GET", link["token"]).text).form()
    assert submit(node, form, f"/u/{link['token']}").status == 200


def table(node, name):
    """The rows of a table of a stopped node."""
    with lmdb.open(str(node.data / "state.mdb"), subdir=False, max_dbs=64, readonly=True) as state:
        rows = state.open_db(name.encode(), create=False)
        with state.begin() as read:
            return list(read.cursor(rows))


def test_opt_outs_and_allows_are_counted_once_on_every_node(three):
    people = [f"{name}@{domain}" for name in "ab" for domain in ("gmail.com", "own.example")]
    for node in three.nodes + three.caches:
        Api(node).ok("POST", "/v1/check", {"addresses": people, **NEWS, "tag": "spring"})
    for link in links(three.node, people[:3], "spring"):
        click(three.caches[0], link)
        click(three.caches[0], link)
    for node in three.nodes:
        eventually(lambda: counted(node, "provider", tag="spring") == {"gmail": 2, "other": 1},
                   "the opt-outs")
        eventually(lambda: counted(node, "tag", "allowed", tag="spring") == {"spring": 16},
                   "the allows")
    listed = events(three.node, "spring")
    assert sum(event["counted"] for event in listed) == 3
    assert "gmail.com" not in str(listed)
    done = quell("stats", "--by", "tag,reason", "--tag", "spring", "--csv", "--cluster", three.file)
    assert "unsubscribe,spring,3" in done.stdout, done


def test_a_repeated_prepare_tags_its_links_and_counts_no_allow(three):
    api = Api(three.node)
    for more in ({"uncounted_tag": "repeat"}, {"uncounted_tag": "repeat", "tag_links": True},
                 {"tag": "repeat"}):
        url = api.prepare([address()], **more)[0]["url"]
        click(three.node, {"token": url.rpartition("/")[2]})
    eventually(lambda: counted(three.node, "tag", tag="repeat") == {"repeat": 2}, "the opt-outs")
    eventually(lambda: counted(three.node, "tag", "allowed", tag="repeat"), "the allows")
    assert counted(three.node, "tag", "allowed", tag="repeat") == {"repeat": 1}
    for wrong in ({"tag_links": "yes"}, {"tag_links": True, "uncounted_tag": "other"}):
        problem(api.send("POST", "/v1/prepare", {"addresses": [address()], **NEWS, **wrong}), 400)


def test_mails_keep_the_tag(three):
    leaves, gone = address(), address()
    first, second = links(three.node, [leaves, gone], "autumn")
    mailto = first["headers"]["List-Unsubscribe"].partition("<mailto:")[2]
    mailbox, subject = mailto.removesuffix(">").split("?subject=")
    assert hand(three.node, f"Subject: {subject}\n\nstop\n", mailbox, sender=leaves) == [250]
    report = bounce("550 5.1.1 No such user", "5.1.1").replace("reader@example.net", gone)
    assert hand(three.node, report, second["return_path"]) == [250]
    eventually(lambda: counted(three.node, "reason", tag="autumn")
               == {"unsubscribe": 1, "hard_bounce": 1}, "both are counted")


@pytest.mark.parametrize("tag", ["x" * 65, "ada@example.com", "a\nb", "other", 7])
def test_a_malformed_tag_is_refused(three, tag):
    body = {"addresses": [address()], **NEWS, "tag": tag}
    for path in ("/v1/links", "/v1/check"):
        problem(Api(three.node).send("POST", path, body), 400)


@pytest.mark.parametrize("query", ["by=colour", "from=yesterday", "colour=red", "provider=x"])
def test_a_malformed_query_is_refused(three, query):
    problem(Api(three.node).send("GET", f"/v1/counts?{query}"), 400)


def test_undo_removes_the_clicks_of_one_campaign(three):
    scanned, both, other, mailed = people = [address() for _ in range(4)]
    for link in links(three.node, [scanned, both], "scanned") * 2:
        press(three.node, link)
    click(three.node, links(three.node, [mailed], "scanned")[0])
    for link in links(three.node, [both, other], "wanted"):
        press(three.node, link)
    api, undo = Api(three.node), {"tag": "scanned", **EVER}
    eventually(lambda: len(events(three.node, "wanted")) == 2, "the index")
    planned = api.ok("POST", "/v1/undo", undo)
    assert (planned["opt_outs"], planned["kept"]) == (1, 1) and api.decision(scanned) == "deny"
    api.ok("POST", "/v1/undo", {**undo, "apply": True})
    eventually(lambda: [api.decision(one) for one in people] == ["allow"] + ["deny"] * 3, "undone")


@pytest.mark.parametrize("between", ["nothing", "another-tag", "another-tag-erased"])
def test_undo_removes_a_repeat_whose_first_click_was_taken_back(three, between):
    """The page's undo button removes only the first click. Another campaign's click must stay."""
    reader, api = address(), Api(three.node)
    link = links(three.node, [reader], between)[0]
    button = Page(visit(three.node, "POST", link["token"], "confirm=1", FORM).text).form("undo")
    if between != "nothing":
        press(three.node, links(three.node, [reader], "meant")[0])
    press(three.node, link)
    if between == "another-tag-erased":
        run(three, "erase", reader)
    submit(three.node, button, f"/u/{link['token']}")
    assert api.decision(reader) == "deny"
    undone = api.ok("POST", "/v1/undo", {"tag": between, **EVER, "apply": True})
    assert (undone["opt_outs"], api.decision(reader)) == (
        (1, "allow") if between == "nothing" else (0, "deny"))


def test_a_click_on_all_mail_counts_once(three):
    """It writes two records; both keep the tag, so that an undo by tag removes both."""
    reader, api = address(), Api(three.node)
    token = links(three.node, [reader], "solo")[0]["token"]
    assert visit(three.node, "POST", token, "confirm=1&scope=all", FORM).status == 200
    eventually(lambda: len(events(three.node, "solo")) == 2, "the index")
    for node in three.nodes:
        eventually(lambda node=node: counted(node, "stream", tag="solo") == {"*": 1}, "one click")
    assert api.ok("POST", "/v1/undo", {"tag": "solo", **EVER, "apply": True})["opt_outs"] == 2
    eventually(lambda: api.decision(reader) == "allow", "undone")


def test_an_undo_is_no_resubscription_for_an_import(three):
    reader, api = address(), Api(three.node)
    press(three.node, links(three.node, [reader], "robot")[0])
    assert api.ok("POST", "/v1/undo", {"tag": "robot", **EVER, "apply": True})["opt_outs"] == 1
    eventually(lambda: api.decision(reader) == "allow", "undone")
    done = run(three, "import", "-", "--stream", "marketing", "--topic", "news", "--json",
               "--skip-resubscribed", stdin=f"email,unsubscribed_at\n{reader},2020-01-01\n")
    assert json.loads(done.stdout)["resubscribed"] == 0
    eventually(lambda: api.decision(reader) == "deny", "the list's opt-out")


@pytest.mark.parametrize("kind", ["message", "manage"])
def test_a_saved_page_outlasts_the_undo_of_a_scanner(three, kind):
    reader, api = address(), Api(three.node)
    press(three.node, links(three.node, [reader], kind)[0])
    path = manage_path(api, reader) if kind == "manage" else f"/u/{api.token(reader)}?preferences"
    assert save(three.node, path).status == 200
    eventually(lambda: len(events(three.node, kind)) == 1, "the index")
    undone = api.ok("POST", "/v1/undo", {"tag": kind, **EVER, "apply": True})
    assert (undone["opt_outs"], undone["kept"]) == (0, 1)
    assert (api.decision(reader), api.decision(reader, topic="offers")) == ("deny", "allow")


def test_a_filter_by_stream_or_topic_includes_wider_suppressions(three):
    api = Api(three.node)
    for stream, topic, reason in (("marketing", "news", "complaint"), ("marketing", "*", "manual"),
                                  ("marketing", "offers", "unsubscribe")):
        run(three, "suppress", address(), "--stream", stream, "--topic", topic, "--reason", reason,
            "--tag", "spam")
    api.ok("POST", "/v1/check", {"addresses": [address()], "stream": "marketing", "tag": "spam"})
    eventually(lambda: len(counted(three.node, "reason", tag="spam")) == len(
        events(three.node, "spam")) == 3 and counted(three.node, "tag", "allowed", tag="spam"),
        "the suppressions and the allow")
    for filters, reasons in (({"stream": "marketing"}, ["complaint", "manual", "unsubscribe"]),
                             (NEWS, ["complaint", "manual"]), ({"stream": "*"}, ["complaint"])):
        assert counted(three.node, "reason", tag="spam", **filters) == dict.fromkeys(reasons, 1)
        listed = api.ok("GET", f"/v1/events?tag=spam&{urlencode(filters)}")["events"]
        assert sorted(event["reason"] for event in listed) == reasons
    assert not counted(three.node, "tag", "allowed", tag="spam", **NEWS)
    done = run(three, "stats", "--tag", "spam", "--by", "reason", "--stream", "marketing")
    assert "complaint\t1" in done.stdout and not done.stderr, done


def test_erasure_deletes_events_and_keeps_counts(fresh):
    one, people = fresh(), [address(), address()]
    for link in links(one.node, people, "winter"):
        click(one.node, link)
    eventually(lambda: len(events(one.node, "winter")) == 2, "the index")
    assert quell("erase", people[0], "--cluster", one.file).returncode == 0
    eventually(lambda: len(events(one.node, "winter")) == 1, "one event is left")
    assert counted(one.node, "tag", tag="winter") == {"winter": 2}
    # The erased recipient's next record is a new one, and gets no event either.
    for reader in people:
        Api(one.node).suppress(reader, topic="offers")
    eventually(lambda: len(Api(one.node).ok("GET", "/v1/events")["events"]) == 2, "the other's")
    one.node.stop()
    assert len(table(one.node, "events")) == 2


def test_too_many_tags_are_refused(fresh):
    api = Api(fresh().node)
    answers = [api.send("GET", f"/v1/check?address=a@b.example&stream=marketing&tag=t{n}").status
               for n in (*range(1_001), 0)]
    assert answers == [200] * 1_000 + [422, 200]
    reader = address()
    api.ok("POST", "/v1/suppressions", {"address": reader, **NEWS, "tag": "spring"})
    assert api.decision(reader) == "deny", "but an opt-out is stored"
    eventually(lambda: counted(api.node, "tag", tag="other") == {"other": 1}, "it counts as other")


@pytest.mark.slow
def test_counts_survive_retries_a_kill_and_a_new_disk(fresh):
    three = fresh(nodes=3)
    domains = ("gmail.com", "outlook.com", "yahoo.com", "icloud.com", "own.example")
    every, expected = [], collections.Counter()
    for start in range(0, CLICKS, 100):
        tag = f"campaign-{start // 100 % 20}"
        people = [f"p{n}@{domains[n % 5]}" for n in range(start, start + 100)]
        every += links(three.node, people, tag)
        expected[tag] += 100

    def send(batch, nodes):
        with ThreadPoolExecutor(24) as pool:
            list(pool.map(lambda at: click(nodes[at % len(nodes)], batch[at]), range(len(batch))))

    began, third, (first, second, last) = time.monotonic(), CLICKS // 3, three.nodes
    send(every[:third], three.nodes)
    second.kill()
    send(every[third:2 * third] + every[:third:10], [first, last])
    second.run()
    three.settle()
    last.kill()
    shutil.rmtree(last.data)
    last.run(wait=False)
    eventually(lambda: quell("voters", "replace", "n3", "--cluster", three.file).returncode == 0,
               "the new disk is a voter")
    last.wait_ready()
    send(every[2 * third:] + every[third:2 * third:10], three.nodes)
    for node in three.nodes:
        eventually(lambda: counted(node, "tag") == expected, f"exact at {node.name}", every=0.2)
        print(f"{node.name}: {sum(counted(node, 'tag').values())} counted of {CLICKS}")
    first.stop()
    sizes = {name: sum(len(key) + len(value) for key, value in table(first, name))
             for name in ("counts", "events")}
    print(f"{CLICKS} clicks in {time.monotonic() - began:.0f} s; bytes of keys and values: {sizes}")
    assert sizes["counts"] < 6_000 * 2, "a run may cross midnight"


def test_repair_counts_what_each_node_missed_in_a_rolling_restart(fresh):
    three = fresh(nodes=3)
    for at, down in enumerate(three.nodes):
        up = three.nodes[at - 1]
        api, people = Api(up), [address() for _ in range(3)]
        linked(*three.nodes)  # A node that has just started may be connected only to `down`.
        down.stop()
        thrice, returned, left_again = links(up, people, "roll")
        for link in (thrice, thrice, thrice, returned, left_again):
            click(up, link)
        for reader in people[1:]:
            eventually(lambda api=api, reader=reader: api.marks(reader), "the opt-out")
            assert api.consent(reader, api.ids(reader)).status == 200
            eventually(lambda api=api, reader=reader: api.decision(reader) == "allow", "consent")
        click(up, left_again)
        click(up, left_again)
        down.run()
        three.settle()
    linked(*three.nodes)
    run(three, "repair")
    for node in three.nodes:
        eventually(lambda node=node: counted(node, "tag") == {"roll": 12}, f"exact at {node.name}")


def test_a_link_from_before_format_4_counts_without_a_provider(tmp_path):
    with upgraded("0.1.0-format1", tmp_path) as (old, _, told):
        assert one_click(old.node, told["link"].removeprefix("/u/")).status == 200
        eventually(lambda: counted(old.node, "provider") == {"unknown": 1}, "the count")
