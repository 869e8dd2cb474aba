"""Docs/sending/inbound-mail.md and bounces.md: the effect of each kind of bounce and reply."""

import base64
import contextlib
import json
import os
import re
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from api import Api
from cluster import DEADLINE, ROOT, Cluster, Node, address, eventually
from mails import bounce, hand
from subscriber import run

DOMAIN = "m.example.com"
HARD, SOFT = {"hard_bounce"}, {"soft_bounce"}
NONE: set[str] = set()
DEAD = bounce("550 5.1.1 User unknown", "5.1.1")


@pytest.fixture(scope="module", name="node")
def _node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with Cluster(tmp_path_factory.mktemp("results") / "dev", "--mail-domain", DOMAIN) as made:
        yield made.node


def deliver(node: Node, mail: str, *, sender: str = "", mailto: bool = False,
            code: int = 250, person: str = "") -> set[str]:
    """Delivers a mail to a new recipient's return path or mailto address; the reasons written."""
    person = person or address().replace("example.org", "example.net")
    link = Api(node).links([person], "marketing", "news")[0]
    opt_out = link["headers"]["List-Unsubscribe"].partition("<mailto:")[2].partition("?")[0]
    raw = re.sub(r"\b(reader|a)@example\.net", person, mail).encode().replace(b"\n", b"\r\n")
    assert hand(node, raw, opt_out if mailto else link["return_path"], sender=sender) == [code]
    return {mark["reason"] for mark in Api(node).marks(person)}


def plain(text: str) -> str:
    """A bounce without a report."""
    return f"From: MAILER-DAEMON@mx.example.com\nSubject: failure notice\n\n{text}\n"


def reply(node: Node, text: str) -> set[str]:
    """The effect of a person's reply."""
    head = "From: a@example.org\nSubject: Re: News\nContent-Type: text/plain; charset=utf-8\n"
    return deliver(node, f"{head}\n{text}\n", sender="a@example.org")


def stored(node: Node) -> list[bytes]:
    """The messages in the default review folder."""
    return [file.read_bytes() for file in node.data.glob("review/new/*")]


@pytest.mark.parametrize("expected, replies", [
    (HARD, ["550 <a@example.net>... User not exist", "550 5.1.1 inactive email address",
            "550 No such domain.", "550 No Such Person at this address",
            "550 The e-mail account <a@example.net> couldn't be found",
            "550 <a@example.net>: Empfänger unbekannt", "550 Destinataire inconnu",
            "550-5.1.1 The account that you tried to reach does 550 5.1.1 not exist",
            "550 5.4.310 DNS domain example.net does not exist",
            "550 5.5.0 Requested action not taken: mailbox unavailable (S2017062302)"]),
    (SOFT, ["552 mailbox full", "550 5.2.2 user unknown", "550 5.2.1 This account is disabled",
            "550 Requested action not taken: mailbox unavailable", "550 5.7.1 User unknown",
            "550 invalid mailbox: account is disabled", "553 Domain does not exist"]),
    (NONE, ["554 Rejected: your server has a poor reputation", "501 5.0.0 Invalid domain name",
            "550 5.1.1 <bounces@shop.example.com>: unauthorized sender", "550: : User unknown",
            "550 5.1.1 see https://www.spamhaus.org/query/ip/192.0.2.1",
            "550 mailbox unavailable 550 invalid DNS MX or A/AAAA resource record",
            "550 Invalid HELO: unknown host", "552 5.3.4 Message too big"])],
    ids=["hard", "soft", "none"])
def test_replies_of_servers(node: Node, expected: set[str], replies: list[str]) -> None:
    """A reply has the same effect in a report and in plain text."""
    found = {text: [deliver(node, bounce(text)), deliver(node, plain(f"Host said: {text}"))]
             for text in replies}
    assert {text: got for text, got in found.items() if got != [expected] * 2} == {}


@pytest.mark.parametrize("status, text, expected", [
    ("5.4.4", "Host or domain name not found. Name service error for name=example.net type=A: "
     "Host not found", HARD),
    ("5.4.4", "Name service error for name=example.net type=MX: Malformed or unexpected name "
     "server reply", NONE),
    ("5.1.1", "550 Rejected", SOFT), ("5.1.3", "553 Not today", SOFT)])
def test_a_status_alone_is_not_enough(node: Node, status: str, text: str,
                                      expected: set[str]) -> None:
    """A DNS fault shares its status with a missing domain, and reporters guess statuses."""
    assert deliver(node, bounce(text, status)) == expected


def international(mail: str) -> str:
    """The same bounce as RFC 6533 has it, with a text that names no cause."""
    mail = re.sub(r"<reader@example.net>: host.*", "Nicht zugestellt.", mail)
    return mail.replace("delivery-status", "global-delivery-status")


def encoded(mail: str) -> str:
    """The same bounce with its report in base64."""
    report = re.search(r"\n\n(Reporting-MTA.*?)\n--b", mail, re.S)
    assert report
    body = base64.encodebytes(report[1].encode()).decode()
    return mail.replace("\n\n" + report[1], "\nContent-Transfer-Encoding: base64\n\n" + body)


def wrapped(mail: str, text: str = "See the attachment.") -> str:
    """A gateway's bounce around another one."""
    return ("From: MAILER-DAEMON@gateway.example.com\nSubject: Returned mail\n"
            f"Content-Type: multipart/mixed; boundary=o\n\n--o\n\n{text}\n"
            f"--o\nContent-Type: message/rfc822\n\n{mail}--o--\n")


@pytest.mark.parametrize("mail, expected", [
    (international(DEAD), HARD),
    (international(DEAD).replace("Action: failed", "Action: delayed"), NONE),
    (wrapped(DEAD), HARD), (wrapped(plain("550 No such user")), HARD),
    (wrapped(DEAD, "552 Mailbox full"), SOFT),
    (DEAD.replace("boundary=b", "boundary=other"), HARD),
    (DEAD.replace("; boundary=b", ""), HARD),
    (DEAD.replace("boundary=b", "boundary=other").replace("failed", "delayed"), NONE),
    (plain("--b\nContent-Type: text/plain\n\nThe recipient name is not recognized"), HARD),
    (DEAD.replace("RCPT TO", "MAIL FROM"), NONE),
    (plain("Connected to 192.0.2.7 but my name was rejected.\nHost said: 550 Unknown host"), NONE),
    (plain("Your message\n Subject: Unknown user?\n\ncould not be delivered."), SOFT),
    (plain(">>> RCPT To:<a@example.net>\n<<< 550 Your IP is blocked\n\n"
           "550 5.1.1 <a@example.net>... User unknown"), NONE),
    (plain("<<< 450 Try later\n>>> DATA\n<<< 550 No such user\n<<< 554 No valid recipients"), HARD),
    (plain("Sorry, I couldn't find a mail exchanger or IP address. (#5.4.4)"), HARD),
    ("From: postmaster@example.net\nSubject: Quarantine summary\n\nHello.\n", NONE)],
    ids=["global", "global delay", "nested", "nested text", "nested and full",
         "wrong boundary", "no boundary", "broken delay", "undeclared MIME", "at MAIL FROM",
         "at HELO",
         "our own subject", "transcript", "pipelining", "no mail server", "no failure"])
def test_structure(node: Node, mail: str, expected: set[str]) -> None:
    """The report is found wherever it is, and the stage of the dialogue counts."""
    assert deliver(node, mail) == expected


def test_a_report_in_base64(node: Node) -> None:
    """The failed address is read from the decoded report."""
    assert deliver(node, encoded(international(DEAD)), person="reader@example.net") == HARD


OTHER = "former@example.org"
GONE = "550 5.1.1 User unknown"


@pytest.mark.parametrize("mail, expected", [
    (bounce(GONE, "5.1.1", about=OTHER), SOFT),
    (bounce(GONE, "5.1.1", "To: reader@example.net", about=OTHER), SOFT),
    (DEAD.replace("Action:", f"X-Actual-Recipient: rfc822; {OTHER}\nAction:"), SOFT),
    (plain(f"<{OTHER}>:\nHost said: {GONE}"), SOFT),
    (plain(f"<{OTHER}> (expanded from\n  <reader@example.net>): host said: {GONE}"), SOFT),
    (plain(f"{OTHER}\n  (ultimately generated from reader@example.net)\n  {GONE}"), SOFT),
    (plain(f"Your message\n  To: reader@example.net\n\ndid not reach {OTHER}:\n{GONE}"), SOFT),
    (plain(f"<reader@example.net>:\nHost said: 550 <{OTHER}> User unknown"), SOFT),
    (wrapped(bounce(GONE, "5.1.1", about=OTHER)), SOFT),
    (plain("<reader@example.net>: 450 Mailbox unavailable\n\nThe user is unknown."), SOFT),
    (plain(f"SMTP error from remote mail server after end of data:\n{GONE}"), SOFT),
    (plain(f">>> DATA\n<<< {GONE}"), SOFT),
    (bounce("550 5.2.0 Unknown user").replace("RCPT TO", "end of DATA"), SOFT),
    (bounce("550 Not today").replace("RCPT TO", "end of DATA"), NONE),
    (plain(f"<reader@example.net>\n  {GONE}\n  (expanded from: <reader@example.net>)"), HARD),
    (plain(f"Ask postmaster@example.org for help.\n\n{GONE}"), HARD)],
    ids=["forwarded", "forwarded with headers", "Sendmail alias", "qmail", "Postfix alias",
         "Exim alias", "Exchange group", "in the reply", "nested", "4xx", "Exim after DATA",
         "Sendmail after DATA", "vague after DATA", "message refused", "own alias", "no name"])
def test_doubtful_bounces(node: Node, mail: str, expected: set[str]) -> None:
    """Another mailbox, a 4xx code and "not found" after DATA only pause marketing mail."""
    assert deliver(node, mail) == expected


def test_a_soft_bounce_spares_transactional_mail(node: Node) -> None:
    """As by webhook, it stops marketing only."""
    api, person = Api(node), address()
    hand(node, bounce("552 5.2.2 Mailbox full", "5.2.2"), api.links([person])[0]["return_path"])
    assert api.decision(person) == "deny"
    assert api.decision(person, "transactional", "receipts") == "allow"


def test_requests_to_stop(node: Node) -> None:
    """In the languages of the pages."""
    requests = [
        "Please remove from list", "I want to unsubscribe from these emails",
        "I have moved abroad and do not shop with you any longer. Please take me off your list.",
        "I want to opt out", "Bitte senden Sie mir keine weiteren E-Mails.",
        "I can't unsubscribe", "Bitte keine Werbung mehr.", "Bitte melden Sie mich ab",
        "Ich möchte den Newsletter nicht mehr erhalten.", "Merci de me retirer de votre liste.",
        "Je ne souhaite plus recevoir vos e-mails", "DESINSCRIPTION", "Por favor, denme de baja.",
        "No quiero recibir más correos", "Non voglio più ricevere le vostre email",
        "Cancellatemi dalla vostra lista", "Não quero mais receber e-mails.",
        "Por favor, me remova da lista", "Ik wil geen nieuwsbrief meer ontvangen", "Graag afmelden",
        "Proszę o wypisanie mnie z newslettera", "Nie chcę otrzymywać więcej wiadomości",
        "إلغاء الاشتراك", "لا أريد تلقي هذه الرسائل", "配信停止してください",
        "メルマガの解除をお願いします。", "Отпишите меня от рассылки"]
    assert [text for text in requests if reply(node, text) != {"unsubscribe"}] == []


def test_other_replies_are_kept(node: Node) -> None:
    """Cancelling something else, or wanting the mail, unsubscribes nobody."""
    others = [
        "Ich muss mich leider für das Webinar am Montag abmelden.",
        "Please remove me from Thursday's waiting list.", "Please remove me from the choir rota",
        "I can't come on Friday, please remove me", "Please unsubscribe me from the yoga class",
        "I am sorry to say that I am ill, so would you please remove me from\nthe guest list",
        "I want to opt out of the pension scheme",
        "I don't want to stop receiving your emails", "Please cancel my order",
        "Bitte melden Sie mich nicht vom Newsletter ab", "Merci de me désinscrire de l'atelier",
        "Quiero darme de baja del curso", "No quiero dejar de recibir sus correos",
        "Vorrei annullare l'iscrizione al corso", "Quero cancelar minha inscrição no evento",
        "Ik wil me afmelden voor de cursus", "Rezygnuję z udziału w szkoleniu",
        "أريد إلغاء الاشتراك في الدورة", "セミナーの登録を解除してください",
        "配信停止はしないでください"]
    assert [text for text in others if reply(node, text)] == []
    kept = stored(node)
    assert [text for text in others if not any(text.encode() in mail for mail in kept)] == []
    assert all(mail.startswith(b"Return-Path: <a@example.org>\nDelivered-To: ") for mail in kept)
    eventually(lambda: node.metric('quell_mail_recipients_total{outcome="review"}') >= len(others),
               "they are counted")


@pytest.mark.parametrize("head", [
    "Subject: Risposta automatica: News", "Subject: =?utf-8?b?6Ieq5YuV5b+c562U?=: News",
    "Subject: Re: News\nAuto-Submitted: auto-replied",
    "Subject: Lomalla\nAuto-Submitted: auto-replied",
    "Subject: News\nPrecedence: bulk\nIn-Reply-To: <1@example.com>"])
def test_an_automatic_reply_to_the_mailto_address(node: Node, head: str) -> None:
    """It is recognized by its subject, or in any language by its headers."""
    assert deliver(node, f"{head}\n\n7.1.\n", sender="a@example.org", mailto=True) == NONE


def test_a_mail_that_crashes_the_parser(node: Node) -> None:
    """The first failure is logged and retried; after the second the mail is kept."""
    mail = f"From: {'a:' * 45_000}\nSubject: Hello\n\nx\n"
    assert deliver(node, mail, sender="a@example.org", code=451) == NONE
    eventually(lambda: "the mail parser crashed" in node.log.read_text(), "it is logged")
    assert deliver(node, mail, sender="a@example.org", mailto=True) == {"unsubscribe"}
    assert sum(b"X-Quell-Review: unreadable\nFrom: a:a:" in kept for kept in stored(node)) == 1


@pytest.mark.parametrize("mailbox", ["marketing/news", "reply"])
def test_an_unverified_request_is_kept(node: Node, mailbox: str) -> None:
    """Its author may ignore the bounce, so a person must see it; an erasure deletes it."""
    author = address()
    mail = f"From: {author}\nSubject: Re: News\n\nunsubscribe\n"
    assert hand(node, mail, f"{mailbox}@{DOMAIN}", sender=author) == [550]
    assert sum(f"X-Quell-Review: unverified\n{mail}".encode() in one for one in stored(node)) == 1
    assert not Api(node).marks(author)
    count = len(stored(node))
    Api(node).suppress(author, "*", "*", "erasure")
    eventually(lambda: len(list(node.data.glob("review/new/*"))) == count - 1, "it is deleted")


def test_an_erasure_deletes_its_authors_replies(fresh: Callable[..., Cluster]) -> None:
    """On a voter, a cache node and a node that was off; others' and later replies stay."""
    cluster = fresh("--mail-domain", DOMAIN, nodes=3, caches=1)
    run(cluster, "tenant", "add", "other")
    erased, kept, last = address(), address(), address()
    link = Api(cluster.node).links([erased])[0]
    nodes = [cluster.node, cluster.nodes[2], cluster.caches[0]]

    def send(node: Node, author: str, to: str, text: str) -> None:
        mail = f"From: Reader <{author}>\nSubject: Re: News\n\nWho are you?\n{text}\n"
        assert hand(node, mail, to, sender="relay@example.org") == [250]

    def remain(node: Node, *endings: str) -> None:
        def texts() -> list[str] | None:
            with contextlib.suppress(FileNotFoundError):
                return sorted(one.read_text().split()[-1] for one in node.data.glob("review/*/*"))
            return None
        eventually(lambda: texts() == sorted(endings), f"the folder of {node.name}")

    for node in nodes:
        send(node, erased, f"demo=marketing/news@{DOMAIN}", "read")
        file, = node.data.glob("review/new/*")
        file.rename(node.data / "review" / "cur" / f"{file.name}:2,S")
        send(node, erased, link["return_path"], "returned")
        send(node, erased, f"replies@{DOMAIN}", f"> {link['url']}")
        send(node, erased, f"other=marketing@{DOMAIN}", "elsewhere")
        send(node, kept, f"replies@{DOMAIN}", f"> {link['url']} forwarded")
    nodes[1].stop()
    Api(cluster.node).suppress(erased, "*", "*", "erasure")
    nodes[1].run()
    for node in nodes:
        remain(node, "elsewhere", "forwarded")
    send(cluster.node, erased, link["return_path"], "later")
    send(cluster.node, last, link["return_path"], "last")
    Api(cluster.node).suppress(last, "*", "*", "erasure")
    remain(cluster.node, "elsewhere", "forwarded", "later")
    run(cluster, "tenant", "rm", "other", "--erase", "--yes")
    remain(cluster.node, "forwarded", "later")


def test_a_reply_that_cannot_be_kept_stays_queued(
        fresh: Callable[..., Cluster], tmp_path: Path) -> None:
    """While the configured folder is missing or full; opt-outs go on."""
    folder = tmp_path / "mail" / "review"
    node = fresh("--mail-domain", DOMAIN).node
    node.kill()
    node.run(command=[*node.command, "--mail-review-dir", str(folder)])
    thanks = "Subject: Re: News\n\nThanks!\n"
    deliver(node, thanks, sender="a@example.org", code=451)
    eventually(lambda: "cannot be stored for review" in node.log.read_text(), "it is logged")
    folder.parent.mkdir()
    deliver(node, thanks, sender="a@example.org")
    assert len(list(folder.glob("new/*"))) == 1
    for number in range(8_191):
        (folder / "cur" / str(number)).touch()
    deliver(node, thanks, sender="a@example.org", code=451)
    assert reply(node, "stop") == {"unsubscribe"}


HARAKA = """
const plugin = {}
require('vm').runInNewContext(process.argv[1], {
  exports: plugin, require, process, Buffer, Math, setTimeout, clearTimeout,
  DENY: 902, DENYSOFT: 903})
const [to, from, headers, relaying] = JSON.parse(process.argv[2])
const [recipient, mail_from] = [to, from].map(one => ({address: () => one}))
const connection = {relaying, transaction: {mail_from, header: {get: name => headers[name] ?? ''}}}
const print = code => console.log(code ?? 0)
plugin.hook_rcpt(
  code => code ? print(code) : plugin.hook_data_post(print, connection), connection, [recipient])
"""


@pytest.mark.slow
@pytest.mark.integration
def test_the_haraka_recipe(node: Node) -> None:
    """It runs with only the globals that Haraka gives a plugin, and defers without a verdict."""
    recipe = (ROOT / "Clients" / "Examples" / "haraka.js").read_text(encoding="utf-8")
    recipe = recipe.replace("127.0.0.1:8100", node.http)
    api, gone = Api(node), "a+" + address()
    api.suppress(gone)

    def ask(person: str, key: str, sender: str = "News@example.com",
            headers: dict[str, str] | None = None, relaying: bool = True) -> int:
        return json.loads(subprocess.check_output(
            ["node", "-e", HARAKA, recipe, json.dumps([person, sender, headers or {}, relaying])],
            env={**os.environ, "QUELL_API_KEY": key}, timeout=DEADLINE))

    assert [ask(address(), api.key), ask(gone, api.key), ask(address(), "wrong")] == [0, 902, 903]
    assert ask(gone, api.key, "news-bounces+7@lists.example.com") == 902
    assert [ask(gone, api.key, "orders@example.com"), ask(gone, "wrong", address())] == [0, 0]
    for bulk in ({"list-unsubscribe": "<x>"}, {"list-id": "<x>"}, {"precedence": "Bulk"}):
        assert ask(gone, api.key, address(), bulk) == 903
    assert ask(gone, api.key, address(), bulk, relaying=False) == 0
    for sender in ("orders@example.com", "help@example.com", ""):
        assert ask(gone, api.key, sender, bulk) == 0
