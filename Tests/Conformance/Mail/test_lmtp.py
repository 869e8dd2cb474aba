"""DESIGN 10.4 and Docs/sending/inbound-mail.md: opting out, complaints and bounces by mail."""

import email.charset
import email.header
import json
import os
import signal
import smtplib
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from api import Api
from cluster import DEADLINE, Cluster, address, command_line, eventually, quell, split
from mails import bounce, complaint, hand
from planted import linked

DOMAIN = "m.example.com"
MAILS = 400 if os.environ.get("QUELL_LIVE") == "full" else 20


@pytest.fixture(scope="module", name="mailed")
def _mailed(tmp_path_factory):
    """A node that reads the mail of a domain, and believes one server on who wrote it."""
    with Cluster(tmp_path_factory.mktemp("lmtp") / "dev", "--worker-threads", "2",
                 "--mail-domain", DOMAIN,
                 "--authserv-id", "MX.example.com") as made:
        yield made.node


def link(node, person, stream="marketing", topic="news"):
    """What `POST /v1/links` gives for a message."""
    return Api(node).links([person], stream, topic)[0]


def reasons(node, person):
    """What stands against somebody."""
    return {(mark["reason"], mark["stream"], mark["topic"]) for mark in Api(node).marks(person)}


def mailbox(made):
    """The address in `List-Unsubscribe`."""
    return made["headers"]["List-Unsubscribe"].partition("<mailto:")[2].partition("?")[0]


def test_headers(mailed):
    """With a domain, links come with all fields of the header and a return path."""
    made = link(mailed, address())
    headers = made["headers"]
    box = mailbox(made)
    assert headers["List-Unsubscribe"] == f"<{made['url']}>, <mailto:{box}?subject=unsubscribe>"
    assert headers["List-Id"] == f"<news.marketing.demo.{DOMAIN}>"
    assert headers["CFBL-Address"] == f"complaints@{DOMAIN}; report=arf"
    assert headers["CFBL-Feedback-ID"] == made["token"]
    for sealed in (box, made["return_path"]):
        assert sealed.endswith("@" + DOMAIN) and len(sealed.partition("@")[0]) <= 64
    shown = quell("link", address(), "--stream", "marketing", "--cluster", mailed.cluster.file)
    assert f"List-Id: <marketing.demo.{DOMAIN}>" in shown.stdout
    assert "MAIL FROM:<b" in shown.stdout, shown


@pytest.mark.parametrize("subject, text", [
    ("unsubscribe", ""), ("", ""), ("unsubscribe", "Apple Mail sent this email")])
def test_a_button_opts_out(mailed, subject, text):
    """Whoever writes to the address in `List-Unsubscribe` opts out; mail programs do it alone."""
    person = address()
    auto = "Auto-Submitted: auto-replied\n" if text else ""
    mail = f"From: {person}\nSubject: {subject}\n{auto}\n{text}\n"
    assert hand(mailed, mail, mailbox(link(mailed, person)).upper(), sender=person) == [250]
    assert reasons(mailed, person) == {("unsubscribe", "marketing", "news")}
    assert Api(mailed).marks(person)[0]["source"] == "mail"


@pytest.mark.parametrize("sender, mail, stops", [
    ("a@example.org", "Auto-Submitted: auto-replied\nSubject: Unsubscribe: News\n\n", True),
    ("a@example.org", "Auto-Submitted: auto-generated\nPrecedence: bulk\n\n", True),
    ("postmaster@example.org", "From: postmaster@example.org\n\n", True),
    ("", "Subject:\n\nunsubscribe\n", True), ("", "no header at all\n", True),
    ("", "Auto-Submitted: auto-replied\nSubject: Out of office\n\n", False)])
def test_anything_to_that_address(mailed, sender, mail, stops):
    """Automatic, without a sender, or no mail at all; but not a notice of absence."""
    person = address()
    assert hand(mailed, mail, mailbox(link(mailed, person)), sender=sender) == [250]
    assert bool(reasons(mailed, person)) == stops


@pytest.mark.parametrize("mail", [
    "Subject: Re: News - UNSUBSCRIBE\n\n> {url}\n",
    "Subject: Re: News\n\nstop\n\n> <mailto:{box}>\n",
    "Subject: u1.{token}\n\n", "Subject: Re: News\n\nplease stop\n\n> stop it at {url}\n"])
def test_a_link_in_the_mail_opts_out(mailed, mail):
    """The sealed token in the subject, or in what the person quotes."""
    person = address()
    made = link(mailed, person)
    text = "From: someone@example.net\n" + mail.format(box=mailbox(made), **made)
    assert hand(mailed, text, f"reply@{DOMAIN}", sender="someone@example.net") == [250]
    assert reasons(mailed, person) == {("unsubscribe", "marketing", "news")}


def test_an_author_is_believed_by_our_mail_servers_word(mailed):
    """A reply without a link: only for its author, and only if the mail server vouches."""
    person, results = address(), "dkim=pass header.d=example.org"
    reply = f"From: Ada <{person}>\nSubject: Re: News\n\nunsubscribe\n"
    to = f"marketing/news@{DOMAIN}"
    for header in ("", f"Authentication-Results: other.example.com; {results}\n",
                   "Authentication-Results: mx.example.com; dkim=pass header.d=evil.example\n",
                   "Authentication-Results: mx.example.com; spf=none smtp.mailfrom= "
                   "=?utf-8?q?=3Bdkim=3Dpass_header.d=3Dexample.org=3B?= @evil.example\n"):
        assert hand(mailed, header + reply, to, sender=person) == [550]
    assert not reasons(mailed, person)
    proven = f"Authentication-Results: mx.example.com; {results}\n{reply}"
    assert hand(mailed, proven, f"nothing@{DOMAIN}", sender=person) == [550]
    assert hand(mailed, proven, f"marketting/news@{DOMAIN}", sender=person) == [451]
    assert hand(mailed, proven, to, sender=person) == [250]
    assert reasons(mailed, person) == {("unsubscribe", "marketing", "news")}


@pytest.mark.parametrize("header, stopped", [
    ("Subject: unsubscribe", ["author"]),
    ("Subject: Re: Fwd: News\nIn-Reply-To: <1@example.org>", ["author"]),
    ("Subject: Re: News\nIn-Reply-To: <1@example.com>", ["author", "owner"]),
    ("Subject: u1.{token}", ["owner"])])
def test_an_author_quotes_the_link_of_another_address(mailed, header, stopped):
    """A forwarded copy stops its reader's mail; an answer to the message itself that of both."""
    people = {"author": address(), "owner": address()}
    mail = ("Authentication-Results: mx.example.com; dkim=pass header.d=example.org\n"
            f"From: {people['author']}\n{header}\n\nunsubscribe\n\n> {{url}}\n")
    text = mail.format(**link(mailed, people["owner"]))
    assert hand(mailed, text, f"reply@{DOMAIN}", sender=people["author"]) == [250]
    assert [who for who, person in people.items() if reasons(mailed, person)] == stopped


@pytest.mark.parametrize("mail", [
    "List-Id: <a.example.com>\nSubject: [users] unsubscribe\n\n{url}\n",
    "Auto-Submitted: auto-replied\nSubject: Away - do not contact me\n\n{url}\n",
    "Subject: AW: Opt out of winter\n\nDanke, toll!\n\n> {url}\n",
    "Auto-Submitted: auto-replied\nSubject: Away\n\nI am away. {url}\n",
    "List-Id: <a.example.com>\nSubject: Digest\n\nunsubscribe at {url}\n",
    "Subject: Re: News\n\nThanks!\n\n> unsubscribe at {url}\n"])
def test_noise_changes_nothing(mailed, mail):
    """Out of office, lists and thanks, to every address that a mail may go back to."""
    person = address()
    made = link(mailed, person)
    to = [f"marketing/news@{DOMAIN}", made["return_path"]]
    assert hand(mailed, mail.format(**made), *to, sender=person) == [250, 250]
    assert not reasons(mailed, person)


@pytest.mark.parametrize("code, status, reason", [
    ("550 5.1.1 User unknown", "5.1.1", "hard_bounce"),
    ("552 5.2.2 mailbox full", "5.2.2", "soft_bounce"),
    ("550 5.7.1 blocked by policy", "5.7.1", None), ("450 try later", "4.4.7", None),
    ("550 5.7.25 Client host rejected: unknown host", "5.7.25", None),
    ("550 Sender verify failed: Unrouteable address", "5.0.0", None)])
def test_only_a_dead_address_bounces(mailed, code, status, reason):
    """By the sealed return path; it stops every mail, and a full mailbox pauses marketing."""
    person = address()
    path = link(mailed, person)["return_path"]
    assert hand(mailed, bounce(code, status, about=person), path) == [250]
    assert reasons(mailed, person) == ({(reason, "*", "*")} if reason else set())


def test_out_of_office_is_no_bounce(mailed):
    """Although it comes to the return path, and from nobody."""
    person = address()
    mail = "X-Autoreply: yes\nSubject: Re: News\n\nJohn is no longer here on Fridays\n"
    assert hand(mailed, mail, link(mailed, person)["return_path"]) == [250]
    assert not reasons(mailed, person)


def test_probation_is_said(fresh):
    """By the door, by `status`, by `doctor` and in the log."""
    made = fresh("--mail-domain", DOMAIN, "--mass-bounces", "2")

    def says(verb):
        return "1 domain are on probation" in quell(verb, "--cluster", made.file).stdout

    assert not says("status")
    answers = []
    for person in (address(), address(), address()):
        text = bounce("550 5.1.1 User unknown", "5.1.1").replace("reader@example.net", person)
        with smtplib.LMTP(*split(made.node.entry["lmtp"]), timeout=DEADLINE) as client:
            client.ehlo()
            client.mail("")
            client.rcpt(link(made.node, person)["return_path"])
            answers.append(client.data(text)[1])
    assert b"suppressed, hard_bounce" in answers[0] and b"suppressed, soft_bounce" in answers[2]
    assert says("status") and says("doctor")
    assert "quell undo --reason hard_bounce --domain example.org" in made.node.log.read_text()


def test_a_forged_bounce_suppresses_nobody(mailed):
    """Neither by an address that is not sealed, nor by another that is, nor by a false link."""
    person = address()
    made = link(mailed, person)
    quoted = f"To: {person}\nList-Unsubscribe: {made['headers']['List-Unsubscribe']}"
    dead = bounce("550 5.1.1 User unknown", "5.1.1", quoted)
    box = mailbox(made)
    false_link = f"To: {person}\nList-Unsubscribe: <{made['url'][:-20]}{'A' * 20}>"
    assert hand(mailed, bounce("550 5.1.1 User unknown", "5.1.1", false_link, person),
                f"bounces@{DOMAIN}") == [250]
    assert hand(mailed, dead, box) == [250]
    assert hand(mailed, dead, "b" + box[1:]) == [550]
    path = made["return_path"]
    other = "a" if path[20] != "a" else "b"
    assert hand(mailed, dead, path[:20] + other + path[21:]) == [550]
    assert not reasons(mailed, person)


@pytest.mark.parametrize("envelope", [f"bounces@{DOMAIN}", "prvs=1234abcdef={}"])
@pytest.mark.parametrize("reply, status, is_soft", [
    ("550 5.1.1 User unknown", "5.1.1", True), ("552 5.2.2 Mailbox full", "5.2.2", True),
    ("554 5.7.1 Message rejected as spam", "5.7.1", False)])
def test_a_bounce_at_another_return_path(mailed, envelope, reply, status, is_soft):
    """A quoted link identifies the recipient, but never makes a bounce hard."""
    person = address()
    made = link(mailed, person)
    quoted = f"To: {person}\nList-Unsubscribe: {made['headers']['List-Unsubscribe']}"
    to = envelope.format(made["return_path"])
    assert hand(mailed, bounce(reply, status, quoted, person), to) == [250]
    assert reasons(mailed, person) == ({("soft_bounce", "*", "*")} if is_soft else set())


@pytest.mark.parametrize("field", ["List-Unsubscribe", "CFBL-Feedback-ID"])
def test_a_complaint_finds_the_person(mailed, field):
    """Also where the provider has blacked out the address: the sealed reference stays."""
    person = address()
    made = link(mailed, person)
    quoted = f"{field}: {made['headers'][field]}"
    assert hand(mailed, complaint(quoted, "not-spam"), f"complaints@{DOMAIN}") == [250]
    assert not reasons(mailed, person)
    assert hand(mailed, complaint(quoted), f"complaints@{DOMAIN}") == [250]
    assert reasons(mailed, person) == {("complaint", "*", "*")}


@pytest.mark.parametrize("charset", ["utf-8", "iso-8859-1"])
@pytest.mark.parametrize("field, media_type", [
    ("List-Unsubscribe", "text/rfc822-headers"), ("CFBL-Feedback-ID", "text/rfc822-headers"),
    ("List-Unsubscribe", "message/global-headers"), ("List-Unsubscribe", "text/plain")])
def test_a_complaint_that_quotes_encoded_headers(mailed, field, media_type, charset):
    """The encoded words are folded, and in Base64 or quoted-printable."""
    person, words = address(), email.charset.Charset(charset)
    words.header_encoding = email.charset.BASE64 if charset == "utf-8" else email.charset.QP
    value = email.header.Header(link(mailed, person)["headers"][field], words).encode()
    assert "?=\n =?" in value
    mail = complaint(f"{field}: {value}").replace("message/rfc822", media_type)
    assert hand(mailed, mail, f"complaints@{DOMAIN}") == [250]
    assert reasons(mailed, person) == {("complaint", "*", "*")}


@pytest.mark.parametrize("quoted", [
    "List-Unsubscribe: <mailto:{box}?subject=unsubscribe>", "Return-Path: <{return_path}>",
    "Subject: News\n\n" + "".join(f"https://a.example/u/{n}/{'a' * 90}\n" for n in range(40))
    + "{url}"], ids=["mailto", "return path", "among other links"])
def test_a_complaint_that_quotes_little(mailed, quoted):
    """Any one seal is enough."""
    person = address()
    made = link(mailed, person)
    report = complaint(quoted.format(box=mailbox(made), **made))
    assert hand(mailed, report, f"complaints@{DOMAIN}") == [250]
    assert reasons(mailed, person) == {("complaint", "*", "*")}


def test_a_node_that_lacks_a_key(fresh):
    """Without the voters it calls no seal false; with them it takes the same mail."""
    made = fresh("--mail-domain", DOMAIN, nodes=3)
    late, others = made.nodes[2], made.nodes[:2]
    made.settle()
    late.kill()
    person = address()
    old = link(made.node, person)["return_path"]
    assert json.loads(quell("link-key", "add", "--json", "--cluster", made.file).stdout)
    eventually(lambda: link(made.node, person)["return_path"] != old, "the new key seals")
    path = link(made.node, person)["return_path"]
    for node in others:
        node.kill()
    late.run(wait=False)
    eventually(late.role, "it runs alone")
    dead = bounce("550 5.1.1 User unknown", "5.1.1", about=person)
    report = complaint(f"Return-Path: <{path}>")
    assert hand(late, dead, path) == [451]
    assert hand(late, report, f"complaints@{DOMAIN}") == [451]
    assert hand(late, f"Subject: stop\n\n> {path}\n", f"reply@{DOMAIN}", sender=person) == [451]
    for node in others:
        node.run(wait=False)
    eventually(lambda: hand(late, dead, path) == [250], "it has the key", every=0.2)
    assert reasons(late, person) == {("hard_bounce", "*", "*")}


def test_a_node_that_was_just_cut_off(fresh, mailed):
    """A link that it cannot open may belong to a tenant that is newer than its lease."""
    made = fresh("--mail-domain", DOMAIN, nodes=3, caches=1)
    unknown = link(mailed, address())["url"]
    mails = [(complaint(f"List-Unsubscribe: <{unknown}>"), f"complaints@{DOMAIN}", ""),
             (f"Subject: stop\n\n> {unknown}\n", f"reply@{DOMAIN}", address())]

    def codes():
        with ThreadPoolExecutor(4) as pool:
            handed = [pool.submit(hand, node, text, to, sender=sender)
                      for node in (made.node, made.caches[0]) for text, to, sender in mails]
        return [one.result()[0] for one in handed]

    eventually(lambda: codes() == [250, 550] * 2, "final responses")
    for node in made.nodes[1:]:
        node.kill()
    assert codes() == [451] * 4


def test_each_recipient_has_its_answer(mailed):
    """One mail to several: a mark for each that it is about."""
    people = [address(), address()]
    boxes = [mailbox(link(mailed, person)) for person in people]
    to = [boxes[0], f"marketing/news@{DOMAIN}", boxes[1]]
    assert hand(mailed, "Subject: unsubscribe\n\n", *to, sender=people[0]) == [250, 550, 250]
    assert all(reasons(mailed, person) for person in people)


def test_a_large_mail(mailed):
    """What a person says stands first; megabytes behind it change nothing."""
    person = address()
    text = f"Subject: unsubscribe\n\n{'x' * 70 + chr(10)}" + ("." * 70 + "\n") * 60_000
    assert hand(mailed, text, mailbox(link(mailed, person)), sender=person) == [250]
    assert reasons(mailed, person)


def test_without_a_majority_the_mail_stays(fresh):
    """`451` until the write is durable; then the same mail is a mark."""
    made = fresh("--mail-domain", DOMAIN, nodes=3)
    person = address()
    box = mailbox(link(made.node, person))
    others = made.nodes[1:]
    for node in others:
        node.kill()
    mail = "Subject: unsubscribe\n\n"
    assert hand(made.node, mail, box, sender=person) == [451]
    for node in others:
        node.run()
    made.node.wait_ready()
    linked(made.node)
    assert hand(made.node, mail, box, sender=person) == [250]
    assert Api(made.node).decision(person) == "deny"


def swaks(node, box):
    """An opt-out by a program for testing mail servers; whether it has heard 250 for it."""
    host, port = split(node.entry["lmtp"])
    done = subprocess.run(
        ["swaks", "--protocol", "LMTP", "--server", host, "--port", str(port), "--to", box,
         "--from", "a@example.org", "--helo", "a.example.org", "--header", "Subject: unsubscribe"],
        capture_output=True, text=True, timeout=DEADLINE, check=False)
    assert "<** 5" not in done.stdout, done
    return "250 2.0.0 Quell: suppressed, unsubscribe" in done.stdout


@pytest.mark.slow
@pytest.mark.parametrize("victim", [2, 0], ids=["another", "the one that answers"])
@pytest.mark.integration
def test_a_voter_dies_meanwhile(fresh, victim):
    """Each mail that was answered 250 is one mark without the dead voter; the others come again."""
    made = fresh("--mail-domain", DOMAIN, "--worker-threads", "1", nodes=3)
    people = [address() for _ in range(MAILS)]
    boxes = dict(zip(people, map(mailbox, Api(made.node).links(people)), strict=True))
    taken, put_off = [], []

    def send(person):
        (taken if swaks(made.node, boxes[person]) else put_off).append(person)

    with ThreadPoolExecutor(4) as clients:
        sending = [clients.submit(send, person) for person in people]
        eventually(lambda: len(taken) >= MAILS // 4, "a quarter is taken", every=0.01)
        made.nodes[victim].kill()
        for one in sending:
            one.result()
    survivor = made.nodes[1]
    eventually(lambda: all(reasons(survivor, person) for person in taken), "none is lost")
    for person in put_off:
        eventually(lambda one=person: swaks(survivor, boxes[one]), "it comes again")
    made.nodes[victim].run()
    made.settle()
    for node in made.nodes:
        assert all(len(Api(node).marks(person)) == 1 for person in people)
    assert all(len(Api(survivor).marks(person)[0]["ids"]) == 1 for person in taken)
    eventually(lambda: made.node.status()["marks"]["count"] == MAILS, "a mark each")
    print(f"{MAILS} mails: {len(taken)} answered 250, {len(put_off)} came again, {MAILS} marks")


def test_a_reader_that_ends_costs_one_mail(fresh):
    """Mails are read in a process apart: without it one mail stays, and the next has another."""
    node = fresh("--mail-domain", DOMAIN).node
    people = [address(), address()]
    boxes = [mailbox(link(node, person)) for person in people]
    mail = "Subject: unsubscribe\n\n"
    assert hand(node, mail, boxes[0], sender=people[0]) == [250]
    children = Path(f"/proc/{node.pid}/task").glob("*/children")
    readers = [int(pid) for one in children for pid in one.read_text().split()
               if "mail-child" in command_line(pid)]
    assert len(readers) == 1
    assert not list(Path(f"/proc/{readers[0]}/fd").glob("[3-9]*")), "it has no file of the node"
    os.kill(readers[0], signal.SIGKILL)
    assert hand(node, mail, boxes[1], sender=people[1]) == [451]
    assert hand(node, mail, boxes[1], sender=people[1]) == [250]
