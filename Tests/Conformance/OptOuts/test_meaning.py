"""An event stores the same record at every entrance, and a guess stops no transactional mail.

All of this runs in a second tenant. Entrances that a cache node has are used there.
"""

import json
import re
import socket
from collections.abc import Callable, Iterator
from pathlib import Path
from urllib.parse import urlencode, urlsplit

import pytest

from api import FORM, Api, one_click, problem, visit
from cluster import DEADLINE, Cluster, address, call, eventually, quell, split
from fn import runs
from mails import bounce, complaint, hand
from scripts import deploy, needs_engine, project
from subscriber import run

SETTINGS = """tenants:
  shop:
    streams:
      news: {class: marketing, topics: [weekly]}
      digest: {class: transactional, essential: false, topics: [weekly, daily]}
      account: {class: transactional, essential: false, topics: [weekly]}
      login: {class: transactional, essential: true}
"""
SCRIPT = """export default { async fetch(request, env, ctx) {
  if (request.method === "POST") ctx.suppress(await request.json());
  return new Response("ok");
} };"""
MANIFEST = """callers: [{proof: function, tenant: shop}]
capabilities: {stage: [suppress]}
limits: {staged_effects: 8, deadline_ms: 50}
"""
SCOPES = [(stream, topic) for stream in ("news", "digest", "account") for topic in ("*", "weekly")]
MARKETING = ("*", "*", "unsubscribe")
Record = tuple[str, str, str]
pytestmark = needs_engine


class Shop:
    """The tenant, with one method for each entrance."""

    def __init__(self, cluster: Cluster, key: str) -> None:
        self.cluster, self.key = cluster, key
        self.voter, self.edge = Api(cluster.node, key), Api(cluster.caches[0], key)

    def records(self, who: str) -> set[Record]:
        return {(mark["stream"], mark["topic"], mark["reason"])
                for mark in self.voter.marks(who) if mark["suppressed"]}

    def stores(self, action: Callable[[str], object], *expected: Record) -> bool:
        """Whether the action stores exactly these records for a new recipient."""
        who = address()
        action(who)
        # A cache node may acknowledge from its outbox.
        eventually(lambda: len(self.records(who)) >= len(expected), "the records arrive")
        return self.records(who) == set(expected)

    def command(self, *words: str, code: int = 0) -> str:
        done = quell(*words, env={"QUELL_URL": self.cluster.node.http, "QUELL_API_KEY": self.key})
        assert done.returncode == code, done
        return done.stdout

    def link(self, who: str, stream: str, topic: str) -> dict:
        return self.voter.links([who], stream, topic)[0]

    def click(self, who: str, stream: str, topic: str) -> None:
        assert one_click(self.edge.node, self.link(who, stream, topic)["token"]).status == 200

    def page(self, who: str, stream: str, topic: str) -> None:
        token = self.link(who, stream, topic)["token"]
        assert visit(self.edge.node, "POST", token, "confirm=1", FORM).status == 200

    def mail(self, who: str, stream: str, topic: str) -> None:
        header = self.link(who, stream, topic)["headers"]["List-Unsubscribe"]
        to = re.findall(r"mailto:([^?>]+)", header)[0]
        text = f"From: {who}\nTo: {to}\nSubject: unsubscribe\n\nunsubscribe\n"
        assert hand(self.voter.node, text, to, sender=who) == [250]

    def webhook(self, who: str, url: str, **event: object) -> None:
        body = [{"email": who, "event": "group_unsubscribe", "asm_group_id": 5, **event}]
        assert self.edge.send("POST", f"/f/webhook/{url}", body).status == 200

    def mapped_group(self, who: str, stream: str, topic: str) -> None:
        self.webhook(who, f"news?group.5={stream}/{topic}")

    def function(self, who: str, stream: str, topic: str, reason: str = "unsubscribe",
                 inferred: bool = False) -> None:
        body = {"address": who, "stream": stream, "topic": topic, "reason": reason,
                "inferred": inferred}
        assert self.edge.send("POST", "/f/effect", body).status == 200

    def imported(self, who: str, stream: str, topic: str, reason: str = "unsubscribe",
                 inferred: bool = False) -> None:
        query = urlencode({"stream": stream, "topic": topic, "reason": reason,
                           "inferred": json.dumps(inferred)})
        done = self.voter.ok("POST", f"/v1/import?{query}", f"{who}\n", media_type="text/csv")
        assert done["accepted"] == 1, done

    def api(self, who: str, stream: str, topic: str) -> None:
        self.voter.suppress(who, stream, topic)

    def preferences(self, who: str, stream: str, topic: str) -> None:
        self.voter.ok("PUT", "/v1/preferences",
                      {"address": who, "stream": stream, "topics": {topic: False}})

    def sadd(self, who: str, stream: str, topic: str) -> None:
        with socket.create_connection(split(self.voter.node.resp), DEADLINE) as connection:
            connection.sendall(f"AUTH {self.key}\r\nSADD {stream}:{topic} {who}\r\n".encode())
            replies = connection.makefile("rb")
            assert [replies.readline(), replies.readline()] == [b"+OK\r\n", b":1\r\n"]


@pytest.fixture(scope="module", name="shop")
def _shop(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shop]:
    folder = tmp_path_factory.mktemp("meaning")
    with Cluster(folder / "dev", "--worker-threads", "1", "--mail-domain", "m.example.com",
                 caches=1) as cluster:
        run(cluster, "settings", "apply", "-", stdin=SETTINGS)
        run(cluster, "stream", "set", "account", "--essential", "--tenant", "shop")
        key = run(cluster, "key", "add", "all", "--tenant", "shop", "--scopes",
                  "check,link,suppress,consent,import,export").stdout.strip()
        hook = json.loads(run(cluster, "fn", "deploy", "--shipped", "webhook", "--json").stdout)
        own = deploy(cluster, project(folder, "effect", SCRIPT, MANIFEST))
        runs(cluster.caches[0], "webhook", hook["digest"])
        runs(cluster.caches[0], "effect", own["digest"])
        yield Shop(cluster, key)


@pytest.mark.parametrize("stream, topic", SCOPES)
def test_leaving(shop: Shop, stream: str, topic: str) -> None:
    expected = (stream, topic, "unsubscribe" if stream == "news" else "manual")
    if (stream, topic) == ("account", "*"):
        expected = MARKETING
    for entrance in (shop.click, shop.page, shop.mail, shop.mapped_group, shop.function,
                     shop.imported):
        assert shop.stores(lambda who: entrance(who, stream, topic), expected), entrance


@pytest.mark.parametrize("stream, topic", SCOPES)
def test_the_sender_blocks(shop: Shop, stream: str, topic: str) -> None:
    block = (stream, topic, "manual")
    assert shop.stores(lambda who: shop.sadd(who, stream, topic), block)
    for entrance in (shop.function, shop.imported):
        assert shop.stores(lambda who: entrance(who, stream, topic, "manual"), block), entrance
    if (stream, topic) == ("account", "*"):
        return  # the next test has the writes without a reason
    usual = (stream, topic, "unsubscribe") if stream == "news" else block
    for entrance in (shop.api, shop.preferences):
        assert shop.stores(lambda who: entrance(who, stream, topic), usual), entrance
    listed = (stream, topic, "import") if stream == "news" else block
    assert shop.stores(lambda who: shop.imported(who, stream, topic, "import"), listed)


@pytest.mark.parametrize("reason, expected", [
    (None, MARKETING), ("unsubscribe", MARKETING), ("manual", ("login", "*", "manual"))])
def test_an_essential_stream_needs_a_reason(shop: Shop, tmp_path: Path, reason: str | None,
                                            expected: Record) -> None:
    """A refused write stores the opt-out of every recipient all the same."""
    stated = {"reason": reason} if reason else {}
    for api in (shop.voter, shop.edge):
        first, second = address(), address()
        for answer in (
                api.send("POST", "/v1/suppressions", dict(stated, address=first, stream="login")),
                api.send("POST", "/v1/import?" + urlencode({"stream": "login"} | stated), second,
                         media_type="text/csv")):
            assert answer.status == (200 if reason else 422), answer
            assert reason or "`manual`" in answer.text
        eventually(lambda: shop.records(first) == shop.records(second) == {expected}, "the records")
    file, flags = tmp_path / "list.txt", ["--stream", "login", *["--reason", reason] * bool(reason)]
    for words in (("import", str(file)), ("suppress", "--file", str(file))):
        people = [address() for _ in range(12)]
        file.write_text("\n".join(people))
        shop.command(*words, *flags, code=0 if reason else 64)
        assert all(shop.records(who) == {expected} for who in people), words
    shop.command("import", str(file), "--dry-run", *flags, code=0 if reason else 64)


@pytest.mark.parametrize("stream, topic", [*SCOPES, ("*", "*")])
def test_inferred_scopes(shop: Shop, stream: str, topic: str) -> None:
    for reason in ("unsubscribe", "manual", "import", "complaint"):
        expected = (stream, topic, reason) if stream == "news" else MARKETING
        if reason in ("import", "complaint"):
            expected = ("*", "*", reason)
        for entrance in (shop.function, shop.imported):
            assert shop.stores(lambda who: entrance(who, stream, topic, reason, True), expected), (
                entrance, reason)


@pytest.mark.parametrize("stream, topic", SCOPES)
def test_complaints_and_bounces(shop: Shop, stream: str, topic: str) -> None:
    def report(who: str, text: str) -> None:
        assert hand(shop.voter.node, text, shop.link(who, stream, topic)["return_path"]) == [250]

    for reason, status, reply in (("hard_bounce", "5.1.1", "550 5.1.1 user unknown"),
                                  ("soft_bounce", "5.2.2", "552 5.2.2 mailbox full")):
        record = ("*", "*", reason)
        assert shop.stores(lambda who: report(who, bounce(reply, status, about=who)), record)
        assert shop.stores(lambda who: shop.webhook(
            who, f"{stream}/{topic}", event="bounce", status=status, reason=reply), record)
    record = ("*", "*", "complaint")
    assert shop.stores(lambda who: report(who, complaint("Subject: News")), record)
    assert shop.stores(lambda who: shop.webhook(who, stream, event="spamreport"), record)
    assert shop.stores(lambda who: shop.function(who, stream, topic, "complaint"), record)


@pytest.mark.parametrize("url, expected", [
    ("news/weekly", [("news", "*", "unsubscribe")]),
    ("digest", [MARKETING]),
    ("digest?group.5=digest/wekly", [MARKETING]),
    ("digest/weekly", [MARKETING, ("digest", "weekly", "manual")]),
    ("digest/weekly?group.5=digest/dayly", [MARKETING, ("digest", "weekly", "manual")]),
    ("digest/weekly?group.5=digest/daily", [("digest", "daily", "manual")]),
    ("account/weekly", [MARKETING])])
def test_an_unmapped_group_or_unknown_topic(shop: Shop, url: str, expected: list[Record]) -> None:
    assert shop.stores(lambda who: shop.webhook(who, url), *expected)


@pytest.mark.parametrize("word, stream, flags, expected", [
    ("unsubscribed by admin", "*", (), MARKETING), ("DNC", "*", (), MARKETING),
    ("Manual", "*", (), ("*", "*", "manual")),
    ("DNC", "*", ("--reason", "manual"), ("*", "*", "manual")),
    ("DNC", "digest", (), ("digest", "*", "manual"))])
def test_a_synonym_of_manual(shop: Shop, tmp_path: Path, word: str, stream: str,
                             flags: tuple[str, ...], expected: Record) -> None:
    def by_command(who: str) -> None:
        (tmp_path / "list.csv").write_text(f"email,reason\n{who},{word}\n")
        shop.command("import", str(tmp_path / "list.csv"), "--stream", stream, *flags)

    def by_http(who: str) -> None:
        query = f"stream={stream}" + ("&reason=manual" if flags else "")
        shop.voter.ok("POST", f"/v1/import?{query}", f"email,reason\n{who},{word}\n",
                      media_type="text/csv")

    assert shop.stores(by_command, expected)
    assert shop.stores(by_http, expected)


def test_the_log_and_doctor_name_the_mapping(shop: Shop) -> None:
    def says(*words: str) -> str:
        return quell(*words, "--cluster", shop.cluster.file).stdout

    shop.webhook(address(), "digest")
    eventually(lambda: "?group.NAME=digest/TOPIC" in says("fn", "logs", "webhook"), "the log")
    eventually(lambda: re.search(r"^note\t.*\?group\.NAME=", says("doctor"), re.M), "a note")
    assert "note\tstream transactional of demo is not essential" in says("doctor")
    run(shop.cluster, "stream", "add", "transactional", "--class", "marketing", "--tenant", "shop")
    assert "note\tstream transactional of shop has the class marketing" in says("doctor")


def test_a_domain_rule_for_an_essential_stream_needs_a_reason(shop: Shop) -> None:
    """It is no recipient's opt-out, so the node does not store it for marketing mail instead."""
    done = quell("tenant", "domain-rules", "shop", "on", "--cluster", shop.cluster.file)
    assert done.returncode == 0, done
    body = {"domain": "unsure.example", "stream": "login"}
    problem(shop.voter.send("POST", "/v1/suppressions", body), 422)
    assert shop.voter.ok("GET", "/v1/suppressions?domain=unsure.example")["marks"] == []


def test_preferences_stop_no_essential_stream(shop: Shop) -> None:
    who = address()
    body = {"address": who, "stream": "login", "topics": {"*": False}}
    refusal = problem(shop.voter.send("PUT", "/v1/preferences", body), 422)
    assert refusal["code"] == "essential_stream" and "`manual`" in refusal["detail"]
    assert shop.records(who) == {MARKETING}


def test_pages_say_what_continues(shop: Shop) -> None:
    who, node = address(), shop.voter.node
    token = shop.link(who, "login", "*")["token"]
    manage = shop.voter.ok("POST", "/v1/preferences/links", {"address": who, "stream": "login"})
    path = urlsplit(manage["url"]).path
    pages = [visit(node, "GET", token), visit(node, "GET", token + "?preferences"),
             visit(node, "POST", token, "confirm=1", FORM),
             call(node.http, "POST", path, "choice=all", {"Content-Type": FORM})]
    for page in pages:
        assert page.status == 200 and "You will still get essential messages" in page.text
    assert shop.records(who) == {MARKETING}
    with_topics = shop.link(who, "account", "*")["token"] + "?preferences"
    assert "weekly" not in visit(node, "GET", with_topics).text
    german = call(node.http, "GET", f"/u/{token}", None, {"Accept-Language": "de"}).text
    assert "erhalten Sie weiterhin" in german
    assert "essential" not in visit(node, "GET", shop.link(who, "digest", "*")["token"]).text


def test_the_setting(shop: Shop) -> None:
    def stream(*words: str, code: int = 0) -> None:
        run(shop.cluster, "stream", *words, "--tenant", "shop", code=code)

    def click(who: str) -> None:
        assert one_click(shop.voter.node, shop.link(who, "codes", "*")["token"]).status == 200

    stream("add", "codes", "--essential", code=64)
    stream("add", "codes", "--class", "transactional", "--essential")
    assert shop.stores(click, MARKETING)
    assert run(shop.cluster, "settings", "export").stdout.count("essential: true") == 3
    stream("set", "codes", "--no-essential")
    assert shop.stores(click, ("codes", "*", "manual"))
    text = "tenants: {shop: {streams: {first: {}, news: {essential: true}}}}"
    for done in (quell("stream", "set", "news", "--essential", "--tenant", "shop",
                       "--cluster", shop.cluster.file),
                 quell("settings", "apply", "-", "--cluster", shop.cluster.file, stdin=text)):
        assert done.returncode != 0 and "class transactional" in done.stderr, done
    assert "first" not in run(shop.cluster, "settings", "export").stdout


def test_replacing_wrong_blocks(shop: Shop) -> None:
    run(shop.cluster, "stream", "add", "old", "--class", "transactional", "--no-essential",
        "--tenant", "shop")
    guessed, staff, both = [address() for _ in range(600)], address(), address()
    shop.voter.suppress(both, "old", "*")
    shop.voter.suppress(staff, "old", "*")
    events = [{"email": who, "event": "group_unsubscribe", "asm_group_id": 5}
              for who in (*guessed, both)]
    assert shop.voter.send("POST", "/f/webhook/news?group.5=old", events).status == 200
    undo = ("undo", "--reason", "manual", "--stream", "old")
    assert shop.command(*undo).splitlines()[-1] == "function: 601 blocks"
    shop.command(*undo, "--apply", code=64)
    problem(shop.voter.send("POST", "/v1/undo",
                            {"reason": "manual", "stream": "old", "apply": True}), 400)
    assert "600 blocks would be" in shop.command(*undo, "--source", "function")
    assert shop.records(guessed[0]) == {("old", "*", "manual")}
    done = json.loads(shop.command(*undo, "--source", "function", "--apply", "--json"))
    assert (done["blocks"], done["kept"]) == (600, 1)
    for stream, decision in (("old", "allow"), ("news", "deny")):
        results = shop.voter.check_many(guessed, stream, "*")
        assert {result["decision"] for result in results} == {decision}
    assert shop.records(staff) == shop.records(both) == {("old", "*", "manual")}
    shop.command(*undo, "--source", "function", "--apply", code=1)
