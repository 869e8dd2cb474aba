"""The Python client's prepare, preferences, consents, imports and feed, against a real node."""

import asyncio
import copy
import email.policy
import gzip
import pickle
import smtplib
from email.message import EmailMessage
from email.mime.multipart import MIMEMultipart
from email.mime.text import MIMEText

import pytest

from api import Api
from cluster import address, eventually
from pretender import Pretender
from quell_client import AsyncClient, Change, Client, Fresh, QuellError
from sending import MAIL_DOMAIN, Sink, sending_cluster
from subscriber import run

NEWS = {"stream": "marketing", "topic": "news"}
FORM = {"method": "settings page"}


@pytest.fixture(scope="module")
def own(tmp_path_factory):
    with sending_cluster(tmp_path_factory.mktemp("calls") / "dev") as made:
        run(made, "tenant", "domain-rules", "demo", "on")
        yield made


@pytest.fixture(scope="module")
def quell(own):
    with Client([own.node.http], own.api_key, deadline=30) as client:
        yield client


def test_prepare(own, quell):
    """One bad address does not fail the batch, and only an allowed recipient has a link."""
    ann, gone = address(), address()
    quell.suppress(f"Gone <{gone}>", **NEWS)
    asked = [f"Ann Lee <{ann}>", gone, "nobody", "x" * (5 << 20), "\udc80@example.org"]
    ready, *others = quell.prepare_many(asked, **NEWS)
    link, = quell.links([asked[0]], **NEWS)
    assert ready.may_send and ready.address == asked[0] and not ready.is_transactional
    assert (ready.url, ready.headers) == (link.url, link.headers) == tuple(link)[1:]
    assert ready.return_path.endswith(MAIL_DOMAIN) and link.return_path.endswith(MAIL_DOMAIN)
    assert [ready.person, others[0].person, others[1].person] == quell.people(asked[:3])
    assert [(one.reason, one.url, one.headers) for one in others] == [
        (reason, None, {}) for reason in ("unsubscribe", "invalid", "invalid", "invalid")]
    assert len(quell.prepare(ann, **NEWS, ref="customer 1").url) > len(ready.url)
    stored = pickle.loads(pickle.dumps(ready))
    assert stored.url == ready.url and stored.ask_again
    for refused in (others[0], stored):
        with pytest.raises(ValueError, match="must not be sent"):
            refused.apply(EmailMessage())
    with pytest.raises(TypeError, match="may_send"):
        bool(ready)


@pytest.mark.parametrize("form, reason", [
    ("Ann Lee <{0}>", "unsubscribe"), ('"Lee, Ann <x@y>" <{0}>', "unsubscribe"),
    ("Lee, Ann < {0} >\r\n", "unsubscribe"), ("{0} <{0}>", "unsubscribe"),
    ("Zoë<{0}>", "unsubscribe"), ("=?utf-8?q?Zo=C3=AB?= <{0}>", "unsubscribe"),
    ("{0} (Ann)", "unsubscribe"), ("Ann <{0}> (work)", "unsubscribe"),
    ('"{0}", Bob <bob@example.org>', "invalid"), ("bob@example.org ({0})", "invalid"),
    ("{0}, Bob <bob@example.org>", "invalid"), ("A <{0}>, B <bob@example.org>", "invalid"),
    ("{0} <bob@example.org>", "invalid"), ("Ann <{0}, bob@example.org>", "invalid"),
    ('"{0} <bob@example.org>', "invalid"), ("Ann\r\nBcc: x <bob@example.org>", "invalid")])
def test_display_names(quell, form, reason):
    """A text with several addresses is never reduced to the one that is allowed."""
    gone = address()
    quell.suppress(gone, **NEWS)
    assert quell.check(form.format(gone), **NEWS).reason == reason


def modern():
    message = EmailMessage()
    message.set_content("Hello")
    return message


@pytest.mark.parametrize("make", [modern, lambda: MIMEText("Hello"), MIMEMultipart])
def test_apply_keeps_each_header_on_one_line(quell, make):
    """Also in a message that is used again for the next recipient, copied or pickled."""
    message = make()
    message["From"], message["List-Unsubscribe"] = "news@example.com", "<mailto:old@example.com>"
    with Sink() as sink, smtplib.SMTP(sink.place, local_hostname="localhost") as smtp:
        for ready in quell.prepare_many([address(), address()], **NEWS, refs=["a", "b"]):
            del message["To"]
            message["To"] = f"Ann <{ready.address.upper()}>"
            smtp.send_message(pickle.loads(pickle.dumps(copy.deepcopy(ready.apply(message)))))
            for content in (sink.mails[-1].content, message.as_bytes(policy=email.policy.SMTP)):
                assert content.count(b"List-Unsubscribe:") == 1
                for name, value in ready.headers.items():
                    assert f"\r\n{name}: {value}\r\n".encode() in content


@pytest.mark.parametrize("header, value", [
    ("To", "bob@example.org"), ("To", "{0}, bob@example.org"), ("Bcc", "bob@example.org"),
    ("To", '"bob@example.org", Ann <{0}>'), ("Cc", "bob"), ("Resent-To", "bob@example.org")])
def test_apply_refuses_a_message_with_another_recipient(quell, header, value):
    ready, message = quell.prepare(address(), **NEWS), MIMEText("Hello")
    message[header] = value.format(ready.address)
    with pytest.raises(ValueError, match="another recipient"):
        ready.apply(message)
    assert "List-Unsubscribe" in ready.apply(message, check_recipients=False)


@pytest.mark.parametrize("make", [modern, lambda: MIMEText("Hello")])
def test_smtplib_sends_only_to_the_address_that_was_checked(quell, make):
    """smtplib reads `Lee` as a recipient, and the `email` package decodes an encoded word."""
    forms = ["Lee, Amy <{}>", "Müller, Zoë <{}>", '"Lee, Amy" <{}>', "J. Lee <{}>", "{} (Amy)"]
    people = [address() for _ in forms]
    encoded, *others = quell.prepare_many(
        ["=?utf-8?q?out?=@example.org", *map(str.format, forms, people)], **NEWS)
    with Sink() as sink, smtplib.SMTP(sink.place, local_hostname="localhost") as smtp:
        for ready in others:
            message = make()
            message["From"], message["To"] = "news@example.com", ready.address
            smtp.send_message(ready.apply(message))
    assert sink.recipients == people and encoded.reason == "invalid"
    assert b'To: "Lee, Amy" <' in sink.mails[0].content


@pytest.mark.parametrize("make", [modern, lambda: MIMEText("Hello")])
def test_apply_refuses_the_link_of_an_earlier_recipient(quell, make):
    ann, bob = quell.prepare_many([address(), address()], **NEWS)
    message = make()
    message.set_payload(f"Leave: {ann.url}")
    ann.apply(ann.apply(message))
    with pytest.raises(ValueError, match="earlier recipient"):
        bob.apply(message)


def test_transactional_mail_gets_no_one_click(quell):
    ready = quell.prepare(address(), stream="transactional")
    assert ready.is_transactional and ready.apply(modern()).keys() == modern().keys()


@pytest.mark.parametrize("encoding", ["base64", "quoted-printable"])
def test_apply_refuses_the_placeholder(quell, encoding):
    """It would be a dead link."""
    message = modern()
    message.add_alternative("x" * 70 + " quell_unsubscribe_url", subtype="html", cte=encoding)
    with pytest.raises(ValueError, match="does not replace"):
        quell.prepare(address(), **NEWS).apply(message)


def test_mistakes_raise(own, quell):
    for call in (quell.check, quell.prepare):
        with pytest.raises(QuellError, match="Unknown topic") as error:
            call(address(), stream="marketing", topic="nwes")
        assert pickle.loads(pickle.dumps(error.value)).status == 404
    for ref in ("ann@example.org", "42\n", "\x7f"):
        with pytest.raises(ValueError, match="ref"):
            quell.prepare(address(), **NEWS, ref=ref)
    with Client([own.node.http], own.add_key("check"), deadline=30) as limited:
        with pytest.raises(QuellError, match="403.*link"):
            limited.prepare(address(), **NEWS)


def test_preferences(quell):
    reader = address("a+b")
    left = quell.set_preferences(reader, stream="marketing", topics={"news": False})
    assert left.topics["news"].stopped_by == ["unsubscribe"] and left.topics["offers"].allowed
    shown = quell.preferences(f"Ann <{reader}>", stream="marketing", language="de")
    assert shown.topics == left.topics and not shown.allowed
    back = {"stream": "marketing", "topics": {"news": True}, "evidence": FORM}
    assert quell.set_preferences(reader, **back, version=shown.version).allowed
    quell.suppress(reader, **NEWS)
    with pytest.raises(QuellError) as error:
        quell.set_preferences(reader, **back, version=shown.version)
    assert error.value.status == 409 and not quell.check(reader, **NEWS).may_send
    assert "/u/m/" in quell.manage_link(reader, stream="marketing")


def test_consent_history_and_tag(own, quell):
    reader = address("a+b")
    quell.suppress(reader, **NEWS, tag="spring")
    record, = quell.suppressions(reader)
    assert quell.consent(reader, **NEWS, observed=record["ids"], evidence=FORM) == (1, [], [])
    eventually(lambda: quell.check(reader, **NEWS).may_send, "the consent applies")
    eventually(lambda: [event["event"] for event in quell.history(reader)["history"]] == [
        "suppressed", "lifted"], "both events")
    eventually(lambda: Api(own.node).ok("GET", "/v1/events?tag=spring")["events"], "the tag")


def test_domain_rules(quell):
    rule = {"domain": "blocked.example", "stream": "*", "reason": "legal"}
    quell.suppress(**rule)
    assert quell.check("ann@blocked.example", **NEWS).reason == "legal"
    change = next(one for one in quell.changes() if one.reason == "legal")
    assert change.domain == "blocked.example" and len(tuple(change)) == 10
    (own_hash, domain_hash), none = quell.hashes(["ann@blocked.example", "nobody"])
    assert change.person == domain_hash != own_hash and none == []
    record, = quell.suppressions(domain="blocked.example")
    quell.consent(**rule, observed=record["ids"], evidence=FORM)
    eventually(lambda: quell.check("ann@blocked.example", **NEWS).may_send, "the rule is removed")
    assert quell.history(domain="blocked.example")["history"]
    with pytest.raises(TypeError, match="either"):
        quell.suppress("ann@blocked.example", **rule)


def test_import(quell, tmp_path):
    ann, bob, cy, kept = (address() for _ in range(4))
    done = quell.import_list([f"Lee, Ann <{ann}>", "nobody", bob], **NEWS)
    assert (done.accepted, done.invalid) == (2, 1) and done.id
    file = tmp_path / "contacts.csv.gz"
    file.write_bytes(gzip.compress(f"email,plan\n{bob},none\n{cy},none\n{kept},paid\n".encode()))
    assert quell.import_list(file, **NEWS, where="plan=none")[:3] == (1, 1, 0)
    with pytest.raises(QuellError, match="subscription state"):
        quell.import_list(file, **NEWS, contacts=True)
    assert [one.may_send for one in quell.check_many([ann, bob, cy, kept], **NEWS)] == [
        False, False, False, True]
    with pytest.raises(QuellError, match="400"):
        quell.import_list(b"name\n" + b"Ann\n" * 2_000_000, **NEWS, column="email")
    with pytest.raises(FileNotFoundError):
        quell.import_list("no such file", **NEWS)
    contacts = f"email,status\n{kept},never subscribed\n{address()},unsubscribed\n".encode()
    assert quell.import_list(contacts, **NEWS, skip_never_subscribed=True).accepted == 1
    assert quell.check_many([kept], **NEWS)[0].may_send


def test_the_asynchronous_feed(own):
    """It skips a node that is down, reports freshness, and resumes from either kind of cursor."""
    async def follow():
        async with AsyncClient([broken.url, own.node.http], own.api_key, deadline=30) as quell:
            events = quell.events(after="$")
            fresh = await anext(events)
            assert isinstance(fresh, Fresh)
            await quell.suppress(address(), **NEWS, ref="customer 7")
            async for change in events:
                if isinstance(change, Change) and change.ref == "customer 7":
                    break
            async for event in events:
                if isinstance(event, Fresh) and event.staleness_ms is not None:
                    break
            async for again in quell.changes(after=fresh.cursor):
                if again.person == change.person:
                    break
            with pytest.raises(QuellError, match="404 Unknown stream"):
                await anext(quell.changes(stream="nowhere"))
    with Pretender(lambda _: None) as broken:
        asyncio.run(asyncio.wait_for(follow(), 60))
