"""The Nodemailer plugin, installed from its package and sending to an SMTP sink."""

import email
import email.policy
import json
from collections.abc import Iterator
from email.message import EmailMessage
from pathlib import Path
from typing import Any, Callable

import pytest

from api import Api, one_click
from cluster import Cluster, address, eventually, quell
from guide import example
from node_package import Project, documented, needs_node
from pretender import Asked, Pretender, reply, results
from sending import (
    MAIL_DOMAIN, CountingProxy, Mail, Sink, assert_lint_passes, dkim_key, sending_cluster)

pytestmark = [pytest.mark.integration, needs_node]

MAILER = """
const plug = (smtp, quell = client()) => useQuell(createTransport(
  { host: "127.0.0.1", port: given.port, ...smtp }, { from: "news@example.com", subject: "News" },
), quell, NEWS);
const statuses = (outcome) => outcome.recipients.map((one) => one.status);
"""
LINK = {"url": "https://u.example.com/u/A", "headers": {"List-Unsubscribe": "<https://u/A>"}}
Send = Callable[..., Any]


@pytest.fixture(scope="module")
def sending(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """A node with a mail domain."""
    with sending_cluster(tmp_path_factory.mktemp("nodemailer") / "dev") as made:
        yield made


@pytest.fixture
def project(tmp_path: Path, sending: Cluster) -> Project:
    """A project that uses that node."""
    return Project(tmp_path, [sending.node.http], sending.api_key)


@pytest.fixture
def sink() -> Iterator[Sink]:
    """The mail server."""
    with Sink() as made:
        yield made


@pytest.fixture
def send(project: Project, sink: Sink) -> Send:
    """Evaluates a program in which `plug()` makes a transporter for the sink."""
    return lambda body, **given: project.evaluate(MAILER + body, port=sink.port, **given)


def parsed(mail: Mail) -> EmailMessage:
    """The message as a mail program reads it."""
    return email.message_from_bytes(mail.content, policy=email.policy.default)


def link(mail: Mail) -> str:
    """The HTTPS link of the only List-Unsubscribe header, which must be on one line."""
    lines = mail.content.decode().splitlines()
    line, = [one for one in lines if one.startswith("List-Unsubscribe:")]
    return line.partition("<")[2].partition(">")[0]


def test_the_documented_five_lines(project: Project, sending: Cluster, sink: Sink) -> None:
    """One round trip, headers that pass `quell lint`, and a link that stops the next message."""
    program = documented(0)
    assert sum(map(bool, program.splitlines())) == 5
    with CountingProxy(sending.node) as proxy:
        variables = {"SMTP_URL": f"smtp://{sink.place}", "QUELL_NODES": proxy.url}
        assert "ann@example.com" in project.run("send.mjs", program, **variables)
        assert proxy.paths == ["/v1/prepare"]
        mail, = sink.mails
        assert_lint_passes(mail)
        assert mail.sender.endswith("@" + MAIL_DOMAIN)
        one_click(sending.node, link(mail).rpartition("/")[2])
        assert project.run("send.mjs", program, **variables) == "[]\n"
    assert sink.recipients == ["ann@example.com"]


def test_a_batch_is_one_round_trip(send: Send, sending: Cluster, sink: Sink) -> None:
    """Also for a program that fills the pool until it is not idle."""
    people = [address() for _ in range(1_200)]
    Api(sending.node).send("POST", "/v1/import?stream=marketing&topic=news",
                           "\n".join(people[20:]), media_type="text/plain")
    with CountingProxy(sending.node) as proxy:
        assert send("""
            const mailer = plug({ pool: true }, client({ nodes: given.url }));
            const calls = [], sizes = [];
            await new Promise((done) => mailer.on("idle", () => {
              while (mailer.isIdle() && given.people.length) {
                calls.push(mailer.sendMail({ to: given.people.shift(), text: "Hello" }));
              }
              sizes.push(calls.length);
              if (!given.people.length) done();
            }));
            await Promise.all(calls);
            mailer.close();
            return sizes[0];""", people=people, url=proxy.url) == 1_000
    assert [len(asked.addresses) for asked in proxy.asked] == [1_000, 200]
    assert sorted(sink.recipients) == sorted(people[:20])


def test_each_recipient_gets_a_signed_copy(send: Send, sending: Cluster, sink: Sink) -> None:
    """With their own link in the headers and the body, the whole attachment, and no Bcc."""
    import dkim
    from cryptography.hazmat.primitives import serialization
    api, (ann, bob, cat, dan) = Api(sending.node), [address() for _ in range(4)]
    api.suppress(bob)
    info = send("""
        const [ann, bob, cat, dan] = given.people;
        const dkim = { domainName: "example.com", keySelector: "a", privateKey: given.key };
        return plug({ dkim }).sendMail({
          to: `"Lee, Ann" <${ann}>, Friends: ${bob}, ${ann.toUpperCase()};`,
          cc: { name: "Cät", address: cat }, bcc: [dan, "no@where..org"],
          text: "Grüße. QUELL_UNSUBSCRIBE_URL",
          html: Readable.from(["<a href=quell_unsubscribe_url>"]),
          attachments: [{ filename: "a.txt", content: Readable.from(["QUELL_UNSUBSCRIBE_URL"]) }],
          list: { unsubscribe: "https://old.example.com" }, headers: { "List-Id": "<own.example>" },
          quell: { ref: (address) => address === cat ? "customer 7" : null },
        });""", people=[ann, bob, cat, dan], key=dkim_key().decode())
    assert info["accepted"] == [ann, cat, dan] and info["pending"] == []
    assert [one["reason"] for one in info["recipients"] if one["status"] == "suppressed"] == [
        "unsubscribe", "invalid"]
    assert sorted(mail.recipients for mail in sink.mails) == sorted([[ann], [cat], [dan]])
    assert len({mail.sender for mail in sink.mails}) == 3
    public = serialization.load_pem_private_key(dkim_key(), None).public_key().public_bytes(
        serialization.Encoding.PEM, serialization.PublicFormat.SubjectPublicKeyInfo)
    record = b"p=" + b"".join(public.splitlines()[1:-1])
    for mail in sink.mails:
        message, who = parsed(mail), mail.recipients[0]
        assert dkim.verify(mail.content, dnsfunc=lambda *_, **__: record)
        assert quell("lint", "-", stdin=mail.content.decode()).returncode == 0
        assert dan.encode() not in mail.content and cat in message["Cc"] and message["Date"]
        assert message.get_all("List-Id") == ["<own.example>"]
        parts = [part for part in message.walk() if not part.is_multipart()]
        assert [part.get_content().strip() for part in parts] == [
            f"Grüße. {link(mail)}", f"<a href={link(mail)}>", "QUELL_UNSUBSCRIBE_URL"]
        assert api.decision(who) == "allow"
        one_click(sending.node, link(mail).rpartition("/")[2])
        assert api.decision(who) == "deny"
    eventually(lambda: api.marks(cat)[0].get("ref") == "customer 7", "the external ID is stored")


def test_a_malformed_recipient_is_reported(send: Send, sink: Sink) -> None:
    """Nodemailer's parser drops such an entry, or makes another address of it."""
    bad = ["nobody", "ann.example.org", "a@example.org b@example.org", "john smith@example.org",
           '"out"@example.org', "a@example.org <b@example.org>", "=?utf-8?q?out?=@example.org"]
    people = [address() for _ in range(4)]
    outcomes = send("""
        const { bad, people: [ann, bob, cat, dan] } = given, mailer = plug(), outcomes = [];
        for (const mail of [
          { to: [`Lee, Ann <${ann}>`, ...bad] }, { cc: `Team: ${bob};, ${bad.join(", ")},` },
          { to: ann, envelope: { to: cat, bcc: bad } }, { to: dan, headers: { Bcc: bad.join() } },
          { to: bad },
        ]) outcomes.push(await mailer.sendMail(mail));
        return outcomes;""", bad=bad, people=people)
    assert sink.recipients == people
    assert [one["accepted"] for one in outcomes] == [[who] for who in people] + [[]]
    for outcome in outcomes:
        assert outcome["rejected"] == bad
        assert outcome["recipients"][-len(bad):] == [
            {"address": one, "status": "suppressed", "reason": "invalid"} for one in bad]


def test_raw_messages_envelopes_and_streams(send: Send, sending: Cluster, sink: Sink) -> None:
    """The envelope decides who is checked, and headers or options choose the stream."""
    people = [address() for _ in range(5)]
    Api(sending.node).suppress(people[1])
    errors = send("""
        const [ann, bob, cat, dan, eve] = given.people, mailer = plug(), text = "Hello";
        const raw = "From: news@example.com\\nList-Unsubscribe:\\n <https://old>\\n" +
          "Bcc: x@y.org\\nX-Quell-Stream: marketing/news\\nSubject: Raw\\n\\nBcc: Grüße\\n";
        await mailer.sendMail({ raw: Readable.from([raw]), envelope: { to: [ann, bob] } });
        const envelope = { from: "own@example.com", to: [bob, cat] };
        await mailer.sendMail({ to: cat, text, envelope });
        await mailer.sendMail({ to: bob, text, headers: { "X-Quell-Stream": "transactional" } });
        await mailer.sendMail({ to: dan, text, quell: { returnPath: false } });
        mailer.use("compile", (mail, next) => { mail.data.cc = mail.data.late; next(); });
        await mailer.sendMail({ to: eve, late: bob, text });
        return Promise.all([
          { to: ann, quell: { topic: "nwes" } }, { to: ann, quell: { topics: "news" } },
          { to: [ann, cat], quell: { ref: "7" } }, { to: ann, envelope: { from: "a@example.com" } },
        ].map((mail) => failure(() => mailer.sendMail({ ...mail, text }))));""", people=people)
    assert sink.recipients == [people[index] for index in (0, 2, 1, 3, 4)]
    raw, own, receipt, kept, _ = sink.mails
    assert_lint_passes(raw)
    assert "/u/" in link(raw) and raw.content.endswith("\r\n\r\nBcc: Grüße\r\n".encode())
    assert parsed(raw)["Bcc"] is None and b"X-Quell" not in raw.content + receipt.content
    assert (own.sender, kept.sender) == ("own@example.com", "news@example.com")
    assert b"List-Unsubscribe" not in receipt.content and receipt.sender.endswith(MAIL_DOMAIN)
    assert [one.get("code", one["name"]) for one in errors] == [
        "EQUELL", "TypeError", "TypeError", "EENVELOPE"]
    assert not any(one.get("mayRetry") for one in errors)


def test_quell_headers(send: Send, sending: Cluster, sink: Sink) -> None:
    """They mean what they mean to Django and the milter, and a misspelled one is an error."""
    with CountingProxy(sending.node) as proxy:
        errors = send("""
            const mailer = plug({}, client({ nodes: given.url })), to = given.who;
            await mailer.sendMail({ to, headers: { "X-Quell-Message": "issue 12" } });
            return Promise.all([
              { headers: { "X-Quell-Steam": "marketing" } },
              { raw: "X-Quell-Steam: marketing\\n\\nHi", envelope: { to } },
              { headers: { "X-Quell-Stream": "marketing/news", "X-Quell-Topic": "offers" } },
            ].map((mail) => failure(() => mailer.sendMail({ to, ...mail }))));
            """, who=address(), url=proxy.url)
    assert [one["name"] for one in errors] == ["TypeError"] * 3
    assert [json.loads(asked.body)["message"] for asked in proxy.asked] == ["issue 12"]
    assert [b"X-Quell" in mail.content for mail in sink.mails] == [False]


def test_the_placeholder_is_replaced_or_refused(send: Send, sink: Sink) -> None:
    """In a file, encoded content and alternatives, also for a third-party transport."""
    copy, *errors = send("""
        const { writeFileSync } = await import("node:fs"), word = "QUELL_UNSUBSCRIBE_URL";
        writeFileSync("body.html", word);
        const to = given.who, mail = () => ({
          from: "news@example.com", to, html: { path: "body.html" },
          text: { content: Buffer.from(word).toString("base64"), encoding: "base64" },
          alternatives: [{ contentType: "text/x-web-markdown", content: word }],
        });
        await plug().sendMail(mail());
        let copy;
        const send = (mail, done) => mail.normalize((error, data) => done(error, copy = data));
        await useQuell(createTransport({ name: "API", send }), client(), NEWS).sendMail(mail());
        return [copy, ...await Promise.all([
          { raw: "Subject: a\\n\\nQUELL_UNSUB=\\nSCRIBE_URL", envelope: { to } },
          { to, headers: { "List-Help": `<${word}>` } },
        ].map((one) => failure(() => plug().sendMail(one))))];""", who=address())
    mail, = sink.mails
    assert [part.get_content().strip() for part in parsed(mail).iter_parts()] == [link(mail)] * 3
    alternative, = copy["alternatives"]
    assert [copy["text"], copy["html"], alternative["content"]] == [link(mail)] * 3
    assert ["cannot replace" in one["text"] for one in errors] == [True, True]


def test_the_campaign_program_counts_a_retry_once(
        project: Project, sending: Cluster, sink: Sink, tmp_path: Path) -> None:
    """A frequency cap sees the same message ID in both checks."""
    who = address()
    sink.moods[who] = b"450 later"
    (tmp_path / "list").write_text(who)
    with CountingProxy(sending.node) as proxy:
        project.run("campaign.cjs", example("campaign.cjs"), "list",
                    SMTP_URL=f"smtp://{sink.place}", QUELL_NODES=proxy.url)
    first, second = (json.loads(asked.body)["message"] for asked in proxy.asked)
    assert first == second and sink.recipients == [who]


def test_unknown_and_postponed_recipients(send: Send, sink: Sink) -> None:
    """An unknown recipient holds back the whole message, so that repeating it is safe."""
    words = {"ann": LINK, "unknown": {"decision": "unknown"},
             "later": {"decision": "deny", "not_before": "2040-01-31T07:00:00.000Z"}}

    def answer(asked: Asked) -> bytes:
        return reply({"results": [
            one | words[one["address"].split("@")[0]] for one in results(asked)["results"]]})
    with Pretender(answer) as node:
        held, later, partial = send("""
            const mailer = plug({}, client({ nodes: given.url }));
            const send = (to) => mailer.sendMail({ to });
            return [await failure(() => send("ann@x.org, unknown@x.org")),
                    await failure(() => send("later@x.org")),
                    await send("ann@y.org, later@y.org")];
            """, url=node.url)
    assert [(one["code"], one["mayRetry"]) for one in (held, later)] == [("EQUELLRETRY", True)] * 2
    assert later["notBefore"] == "2040-01-31T07:00:00.000Z"
    assert partial["pending"] == ["later@y.org"] and sink.recipients == ["ann@y.org"]


@pytest.mark.parametrize("pool", [False, True])
def test_failures_of_the_mail_server(send: Send, sink: Sink, pool: bool) -> None:
    """`mayRetry` is true only if no copy can have arrived."""
    people = [address() for _ in range(7)]
    sink.moods.update(zip(people[1:], [b"450 later", b"550 no", b"lost"] * 2))
    partial, *errors = send("""
        const mailer = plug({ pool: given.pool });
        const send = (to) => mailer.sendMail({ to, text: "Hi" });
        const outcomes = [statuses(await send(given.people.slice(0, 4)))];
        for (const to of given.people.slice(4)) outcomes.push(await failure(() => send(to)));
        mailer.close();
        if (given.pool) await failure(() => send(given.people[0]));
        return outcomes;""", people=people, pool=pool)
    assert partial == ["sent", "retry", "failed", "uncertain"]
    assert [(one.get("responseCode"), one["mayRetry"]) for one in errors] == [
        (450, True), (550, False), (None, False)]
    assert sorted(sink.recipients) == sorted(people[::3])


def test_a_pool_does_not_send_a_copy_again(send: Send, sink: Sink) -> None:
    """A pool queues a message again if its connection closes without an error."""
    who = address()
    assert send("""
        const mailer = plug({ pool: true });
        mailer.use("stream", (mail, next) => {
          let isFirst = true;
          mail.message.processFunc((content) => content.on("end", () => setImmediate(() => {
            if (isFirst) mailer.transporter._connections[0].close();
            isFirst = false;
          })));
          next();
        });
        const error = await failure(() => mailer.sendMail({ to: given.who, text: "Hi" }));
        mailer.close();
        return statuses(error);""", who=who) == ["uncertain"]
    assert sink.recipients in ([], [who])


@pytest.mark.parametrize("waits_in", ["the outbox", "the pool"])
def test_an_expired_allow_is_checked_again(
        send: Send, sending: Cluster, sink: Sink, waits_in: str) -> None:
    """A recipient who opts out while their copy waits gets nothing. A cap sees the same ID."""
    people = [address() for _ in range(3)]
    with CountingProxy(sending.node) as proxy:
        assert send("""
            const [ann, bob, cat] = given.people, now = Date.now;
            const transporter = createTransport({
              host: "127.0.0.1", port: given.port, pool: true, maxConnections: 1,
              getSocket: (_, connect) => client().suppress(bob, NEWS).then(() => {
                Date.now = () => now() + 61_000;
                connect(null, false);
              }),
            });
            const quell = client({ nodes: given.url });
            const { concurrency } = given;
            useQuell(transporter, quell, { ...NEWS, tag: "spring", concurrency });
            const all = await Promise.all([ann, bob, cat, cat].map(
              (to) => transporter.sendMail({ from: "news@example.com", to, text: "Hi" })));
            transporter.close();
            return all.flatMap(statuses);
            """, people=people, url=proxy.url, concurrency=1 if waits_in == "the outbox" else 4,
        ) == ["sent", "suppressed", "sent", "sent"]
    assert sink.recipients == [people[0], people[2], people[2]]
    bodies = [json.loads(asked.body) for asked in proxy.asked]
    assert [len({one["message"] for one in bodies if who in one["addresses"]})
            for who in people] == [1, 1, 2]
    assert sum(len(one["addresses"]) for one in bodies if "tag" in one) == 4


def test_a_transport_that_ignores_the_envelope(send: Send, sending: Cluster) -> None:
    """As transports for providers' HTTP APIs do. Each copy must name only its own recipient."""
    ann, bob, cat = people = [address() for _ in range(3)]
    Api(sending.node).suppress(bob)
    copies = send("""
        const [ann, bob, cat] = given.people, copies = [];
        const send = (mail, done) =>
          mail.normalize((error, data) => done(error, copies.push(data) && {}));
        const transporter = createTransport({ name: "API", version: "1", send });
        await useQuell(transporter, client(), NEWS).sendMail({
          from: "news@example.com", to: `Ann <${ann}>`, cc: bob, bcc: cat,
          text: "QUELL_UNSUBSCRIBE_URL",
          attachments: [{ filename: "a.bin", content: Readable.from(["abc"]) }],
        });
        return copies;""", people=people)
    assert [one["to"] for one in copies] == [
        [{"name": "Ann", "address": ann}], [{"name": "", "address": cat}]]
    for one in copies:
        assert not one.get("cc") and not one.get("bcc")
        assert f"<{one['text']}>" in one["normalizedHeaders"]["List-Unsubscribe"]
        assert one["attachments"][0]["content"] == "YWJj"


def test_nodemailers_other_transports(send: Send) -> None:
    """Sendmail and SES get one envelope for each copy. SES replaces `Date`, so it is not signed."""
    people = [address(), address()]
    calls, ses = send("""
        const { writeFileSync } = await import("node:fs"), ses = [];
        const mail = { from: "news@example.com", to: given.people[0], bcc: given.people[1] };
        const script = '#!/bin/sh\\ncat >/dev/null\\necho "$@" >>calls\\n';
        writeFileSync("sendmail", script, { mode: 0o755 });
        const SES = { sendRawEmail: ({ Destinations, RawMessage }) => ({ promise: async () => {
          ses.push([Destinations, RawMessage.Data.toString().match(/ h=([^;]*)/)[1]]);
          return { MessageId: "1" };
        } }) };
        const dkim = { domainName: "example.com", keySelector: "a", privateKey: given.key };
        for (const options of [{ sendmail: true, path: "./sendmail" }, { SES, dkim }]) {
          await useQuell(createTransport(options), client(), NEWS).sendMail(mail);
        }
        return [readFileSync("calls", "utf8"), ses];""", people=people, key=dkim_key().decode())
    assert sorted(line.partition(MAIL_DOMAIN)[2].strip() for line in calls.splitlines()) == sorted(
        people)
    assert sorted(to for to, _ in ses) == sorted([who] for who in people)
    assert all("list-unsubscribe-post" in signed and "date" not in signed for _, signed in ses)
