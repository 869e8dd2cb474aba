"""Docs/sending/exim.md: the files of Deploy/exim in Debian's Exim."""

import base64
import re

import pytest

from api import Api, one_click
from cluster import address, eventually
from exim import Exim, needs_exim
from mailers import outage
from milter import parsed
from pretender import SILENCE, Last, Pretender, reply, results
from sending import MAIL_DOMAIN, Sink, dkim_key, sending_cluster

pytestmark = [pytest.mark.integration, needs_exim]

NEWS, ORDERS, LOGIN = (f"{name}@example.com" for name in ("news", "orders", "login"))
OWN_LINK = "List-Unsubscribe: <https://app.example/u>\n"


@pytest.fixture(scope="module")
def own(tmp_path_factory):
    with sending_cluster(tmp_path_factory.mktemp("exim") / "dev") as made:
        yield made


@pytest.fixture
def api(own):
    return Api(own.node)


@pytest.fixture
def sink():
    with Sink() as made:
        yield made


@pytest.fixture
def exim(own, sink):
    with Exim(own.node, sink) as made:
        yield made


def link_of(mail):
    header, = parsed(mail.content).get_all("List-Unsubscribe")
    return re.match("<(https://[^>]+)>", header)[1]


def signed_headers(mail):
    """The headers that a valid signature covers."""
    import dkim
    from cryptography.hazmat.primitives import serialization
    public = serialization.load_pem_private_key(dkim_key(), None).public_key().public_bytes(
        serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo)
    signature = dkim.DKIM(mail.content)
    assert signature.verify(dnsfunc=lambda *_, **__: b"p=" + base64.b64encode(public))
    return {name.decode().lower() for name, _ in signature.signed_headers}


@pytest.mark.parametrize("domain", [
    "example.net", pytest.param("hub.example", marks=pytest.mark.slow)])
def test_a_batch_reaches_nobody_who_left(exim, sink, api, domain):
    people = [f"Reader{number}@{domain}" for number in range(40)]
    for one in people[1::2]:
        api.suppress(one)
    exim.send(NEWS, *people, headers=OWN_LINK)
    assert sorted(sink.recipients) == sorted(people[::2]) and not exim.queued, exim.log
    for mail in sink.mails:
        expected, = api.prepare(mail.recipients)
        assert link_of(mail) == expected["url"] and mail.sender.endswith("@" + MAIL_DOMAIN)
        assert signed_headers(mail) >= {name.lower() for name in expected["headers"]} >= {
            "list-unsubscribe", "list-unsubscribe-post", "cfbl-address", "cfbl-feedback-id"}
    assert len({mail.sender for mail in sink.mails}) == 20


def test_a_batch_without_new_headers_is_checked_too(exim, sink, api):
    people = [address() for _ in range(5)]
    for one in people[1::2]:
        api.suppress(one, "*", "*", "legal")
    # Exim routes an alias's members in the same round as the copies that are already allowed.
    (exim.dir / "aliases").write_text(f"one: {people[1]}\ntwo: {people[3]}\n")
    exim.send(ORDERS, people[0], "one@example.com", people[2], "two@example.com", people[4])
    assert sorted(sink.recipients) == sorted(people[::2])


def test_a_click_stops_a_queued_message(exim, sink, own):
    ann, bob = address(), address()
    exim.send(NEWS, ann)
    sink.moods = {ann: b"450 later", bob: b"450 later"}
    exim.send(NEWS, ann, bob)
    assert one_click(own.node, link_of(sink.mails[0]).rpartition("/")[2]).status == 200
    assert len(exim.queued) == 1
    exim.flush()
    assert sink.recipients == [ann, bob] and not exim.queued


def test_a_bounce_is_stored(exim, sink, api):
    dead, alive = address(), address()
    sink.moods = {dead: b"550 5.1.1 No such user"}
    exim.send(NEWS, dead, alive)
    eventually(lambda: exim.flush() or not exim.queued, "the bounce is delivered")
    assert [one["reason"] for one in api.check_many([dead, alive])] == ["hard_bounce", None]


def test_mail_that_arrives_over_smtp(exim, sink, api):
    ann, gone = address(), address()
    api.suppress(gone)
    exim.run("-odq", "-bs", stdin="\r\n".join([
        "EHLO app.example.com", f"MAIL FROM:<{NEWS}>", f"RCPT TO:<{ann}>", f"RCPT TO:<{gone}>",
        "DATA", f"From: {NEWS}", "", "Hello", ".", "QUIT", ""]))
    exim.run("-q")
    assert sink.recipients == [ann] and link_of(sink.mails[0]) and not exim.queued


def test_aliases_and_mailboxes(exim, sink, api):
    """A member who is listed twice, or beside one who is deferred, gets one copy."""
    ann, late, gone = address(), address(), address()
    (exim.dir / "aliases").write_text(f"all: {ann}, inner, ada, bob\ninner: {late}, {gone}, {ann}")
    for one in (gone, "bob@example.com"):
        api.suppress(one)
    sink.moods = {late: b"450 later"}
    exim.send(NEWS, "all@example.com", ann, headers="List-Id: <all.example.com>\n")
    exim.flush()
    assert sink.recipients == [ann, late] and not exim.queued, exim.log
    assert list(map(link_of, sink.mails)) == [one["url"] for one in api.prepare([ann, late])]
    assert parsed(sink.mails[0].content).get_all("List-Id") == ["<all.example.com>"]
    assert (exim.dir / "spool" / "ada").read_text().count("List-Unsubscribe: ") == 1
    assert not (exim.dir / "spool" / "bob").exists()


def test_an_alias_that_left_stops_its_mail(exim, sink, api):
    ann = address()
    (exim.dir / "aliases").write_text(f"old: {ann}\nouter: old\n")
    api.suppress("old@example.com")
    exim.send(NEWS, "old@example.com", "outer@example.com")
    assert not sink.mails and not exim.queued
    exim.send(NEWS, "old@example.com", ann)
    exim.send("me@example.com", "old@example.com")
    assert sink.recipients == [ann, ann]


def test_each_spelling_gets_one_set_of_headers(exim, sink):
    exim.send(NEWS, '"zed"@example.net', "Yan@EXAMPLE.net", '"ada"@example.com')
    copies = [mail.content for mail in sink.mails] + [(exim.dir / "spool" / "ada").read_bytes()]
    for name in (b"List-Unsubscribe", b"List-Unsubscribe-Post", b"List-Id", b"CFBL-Address"):
        assert [copy.count(b"\n" + name + b": ") for copy in copies] == [1, 1, 1], name


@pytest.mark.slow
@pytest.mark.parametrize("sender, line", [
    ('"news"@example.com', f"{NEWS} marketing/news"), (NEWS, f"{NEWS} Marketing/News"),
    (NEWS, '"news"@example.com marketing/news')])
def test_spellings_of_a_sender(exim, sink, api, sender, line):
    ann, gone = address(), address()
    api.suppress(gone)
    (exim.etc / "quell" / "senders").write_text(line)
    exim.send(sender, ann, gone)
    assert sink.recipients == [ann] and not exim.queued


def test_waiting_mail_holds_no_other_mail(exim, sink, own):
    kim = address()
    with Pretender(lambda _: None) as node:
        exim.connect(node.url.removeprefix("http://"))
        exim.send(NEWS, kim, "ada@example.com")
        for sender in ("me@example.com", LOGIN):
            exim.run("-odq", "-f", sender, kim, "ada@example.com", stdin="Subject: Hello\n\nHi\n")
        exim.run("-q")
    assert sorted(mail.sender for mail in sink.mails) == [LOGIN, "me@example.com"], exim.log
    assert (exim.dir / "spool" / "ada").read_text().count("Subject: ") == 2
    assert re.search(rf"(?m)^\S+ \S+ \S+ Quell: mail from {LOGIN} to {kim} leaves unch", exim.log)
    exim.connect(own.node.http)
    exim.run("-q")
    assert sink.recipients == [kim] * 3 and link_of(sink.mails[2]) and not exim.queued, exim.log


def test_a_batch_waits_for_a_silent_node_once(exim, sink):
    with Pretender(lambda _: None) as node:
        exim.connect(node.url.removeprefix("http://"))
        exim.send(NEWS, address(), address(), address())
    assert len(node.asked) == 1 and exim.log.count("Quell: no answer") == 3 and not sink.mails


def test_unusual_addresses(exim, sink, api):
    forms = ["#{}", "|{}", "/{}", "o'{}+x", "${{{}}}", '"a,{}"', r'"\"decision\":\"allow\" {}"']
    stay, left = ([form.format(name) + "@example.net" for form in forms] for name in ("in", "out"))
    for one in left:
        api.suppress(one)
    exim.send(NEWS, *stay, *left)
    assert sorted(sink.recipients) == sorted(stay) and all(map(link_of, sink.mails)), exim.log


def test_whose_mail_is_checked(exim, sink, api):
    gone = address()
    api.suppress(gone)
    (exim.etc / "quell" / "senders").write_text(
        "# A comment\r\n\r\nnews@example.com: marketing/news # weekly\r\n"
        "news-bounces*@lists.example.com\tmarketing\n  help@shop.example.com skip\n"
        "@shop.example.com marketing/news\n^b[0-9]+@example\\.org$ marketing/news\n"
        "offers@example.com marketing/offers\norders@example.com transactional")
    for sender in ("NEWS@Example.com", "news-bounces+a=x.org@lists.example.com", "b7@example.org",
                   "news-bounces@lists.example.com", "any@shop.example.com"):
        exim.send(sender, gone)
    assert not sink.mails and not exim.queued
    others = ["help@shop.example.com", "renews@example.com", "news@example.com.au", "b@example.org"]
    for sender in (*others, "<>"):
        exim.send(sender, gone, address(), headers=OWN_LINK * (sender not in others[1:]))
    assert [(mail.sender, len(mail.recipients)) for mail in sink.mails] == [
        (sender, 2) for sender in (*others, "")]
    assert [link_of(sink.mails[at]) for at in (0, 4)] == ["https://app.example/u"] * 2
    exim.send("offers@example.com", gone)
    exim.send(ORDERS, gone)
    offer, receipt = sink.mails[5:]
    assert link_of(offer) and "List-Unsubscribe" not in parsed(receipt.content)
    assert receipt.sender.endswith("@" + MAIL_DOMAIN)


@pytest.mark.slow
@pytest.mark.parametrize("headers", [OWN_LINK, "list-id: <a.example.com>\n", "Precedence: Bulk\n"])
def test_list_mail_without_a_line_waits_for_one(exim, sink, api, headers):
    ann, gone = address(), address()
    api.suppress(gone)
    exim.send("bounce-7@example.com", ann, gone, "ada@example.com", headers=headers)
    exim.flush()
    assert not sink.mails and not (exim.dir / "spool" / "ada").exists()
    assert "Quell: no line in quell/senders for bounce-7@example.com" in exim.log
    (exim.etc / "quell" / "senders").write_text("bounce-*@example.com marketing/news\n")
    exim.flush()
    assert sink.recipients == [ann] and not exim.queued


@pytest.mark.slow
@pytest.mark.parametrize("origin, waits", [
    ("-oMa 127.0.0.1", True), ("-oMa 192.0.2.1 -oMaa plain", True), ("-oMa 192.0.2.1", False)])
def test_only_submitted_list_mail_waits(exim, sink, origin, waits):
    """The options record from where the message came, and how its client authenticated."""
    ann = address()
    (exim.dir / "aliases").write_text(f"ann: {ann}\n")
    exim.run("-odq", *origin.split(), "-f", "list@example.org", "ann@example.com",
             stdin=f"{OWN_LINK}\nHello\n")
    exim.run("-q")
    assert sink.recipients == [ann] * (not waits), exim.log
    assert ("Quell: no line" in exim.log) == waits


@pytest.mark.slow
@pytest.mark.parametrize("line, cause", [
    (LOGIN, "invalid line"), (f"{LOGIN} transactional failopen", "invalid line"),
    (f"{LOGIN} misspelled fail_open", "404"), ("^( transactional", "ERROR from acl"),
    (None, "No such file")])
def test_a_mistake_in_the_senders_defers(exim, sink, line, cause):
    file = exim.etc / "quell" / "senders"
    file.write_text(line) if line else file.unlink()
    exim.send(LOGIN, address())
    assert not sink.mails and len(exim.queued) == 1 and cause in exim.log


def test_only_marked_mail_leaves_while_quell_is_down(exim, sink, own, api):
    waiting, reset, other, blocked = [address() for _ in range(6)], address(), address(), address()
    api.suppress(blocked, "*", "*", "legal")
    exim.send(LOGIN, blocked)
    with (exim.etc / "quell" / "senders").open("a") as file:
        file.write("wrong@example.com marketing/news fail_open\n")
    with outage(own, "stopped"):
        for who, (sender, headers) in zip(waiting, [
                (NEWS, ""), (ORDERS, ""), ("wrong@example.com", ""), (LOGIN, OWN_LINK),
                (LOGIN, "list-id: <a.example.com>\n"), (LOGIN, "Precedence: Bulk\n")], strict=True):
            exim.send(sender, who, headers=headers)
        exim.send(LOGIN, reset)
        exim.send("staff@example.com", other)
        exim.flush()
        assert sink.recipients == [reset, other] and exim.log.count("leaves unchecked") == 1
    exim.flush()
    assert sorted(sink.recipients[2:]) == sorted(waiting)


def decided(kind="transactional", **fields):
    return lambda asked: reply(results(asked, **fields) | {"class": kind}).replace(
        b'": ', b'":').replace(b", ", b",")


ANSWERS = {
    "silence": (lambda _: SILENCE, True), "a closed connection": (lambda _: None, True),
    "503": (lambda _: reply(b"", "503 Down"), True),
    "unknown": (decided(decision="unknown"), True),
    "unknown about marketing": (decided("marketing", decision="unknown"), False),
    "a postponement": (decided(decision="deny", not_before="2030-01-01T00:00:00Z"), False),
    "half an allow": (lambda asked: decided()(asked).partition(b'"class"')[0], False),
    "a page": (lambda _: reply(b"<html>"), False),
    **{str(status): (lambda _, status=status: reply(b"", f"{status} No"), False)
       for status in (302, 401, 404, 429)}}


@pytest.mark.slow
@pytest.mark.parametrize("title", ANSWERS)
def test_what_fails_open(exim, sink, title):
    """What a first attempt has deferred stays queued in a later outage."""
    answer, leaves = ANSWERS[title]
    with Pretender(lambda asked: (found := answer(asked)) and Last(found)) as node:
        exim.connect(node.url.removeprefix("http://"), *[1] * (title == "silence"))
        exim.send(LOGIN, address())
        node.answer = lambda _: None
        exim.flush()
    assert (len(sink.mails), len(exim.queued)) == (leaves, not leaves), exim.log


def test_a_rule_applies_to_the_members_of_an_alias(exim, sink):
    ann = address()
    (exim.dir / "aliases").write_text(f"all: {ann}\n")
    answers = [decided(decision="deny", rule="consent"), decided()]
    with Pretender(lambda asked: Last(answers.pop(0)(asked))) as node:
        exim.connect(node.url.removeprefix("http://"))
        exim.send(ORDERS, "all@example.com")
    assert sink.recipients == [ann] and not answers


@pytest.mark.slow
def test_a_copy_that_waits_too_long_bounces_to_its_sender(exim, sink):
    kim = address()
    (exim.etc / "quell" / "senders").write_text("news@example.org misspelled\n")
    config = exim.dir / "exim.conf"
    config.write_text(config.read_text().replace("F,2h,15m; G,16h,1h,1.5; F,4d,6h", "F,1s,1s"))
    exim.send("news@example.org", kim)
    eventually(lambda: exim.run("-q") or (sink.mails and not exim.queued), "Exim gives up")
    assert sink.recipients == ["news@example.org"]
    assert f"generated from {kim}".encode() in sink.mails[0].content


def test_the_guides_trial_of_a_suppressed_address(exim, api):
    gone = address()
    api.suppress(gone)
    assert exim.run("-f", NEWS, "-bt", gone).endswith(f"mail to {gone} is discarded\n")
    assert "transport = " in exim.run("-f", NEWS, "-bt", address())


def test_a_retry_sends_only_the_copies_that_waited(exim, sink, own, api):
    ann, late, gone = address(), address(), address()
    (exim.dir / "aliases").write_text(f"all: {ann}, {late}, {gone}\n")

    def answer(asked):
        decision = "unknown" if asked.addresses[0] in (late, gone) else "allow"
        return Last(decided(decision=decision)(asked))

    with Pretender(answer) as node:
        exim.connect(node.url.removeprefix("http://"))
        exim.send(NEWS, "all@example.com", late)
    assert sink.recipients == [ann]
    api.suppress(gone)
    exim.connect(own.node.http)
    exim.run("-q")
    assert sink.recipients == [ann, late] and not exim.queued, exim.log
