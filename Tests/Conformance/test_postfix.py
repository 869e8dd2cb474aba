"""Docs/postfix.md: a real Postfix asks when it takes a recipient, and again before it delivers."""

import re
import smtplib
import socket

import pytest

from cluster import ROOT, Cluster, address, eventually
from postfix import Postfix

PAGE = (ROOT / "Docs" / "postfix.md").read_text(encoding="utf-8")


def settings(cluster: Cluster) -> str:
    """The lines of the page, with this cluster's ports."""
    (printed,) = re.findall(r"```ini\n(smtpd_recipient.*?)```", PAGE, re.S)
    return printed.replace("8104", cluster.node.entry["policy"].split(":")[1]).replace(
        "8105", cluster.node.entry["socketmap"].split(":")[1])


@pytest.fixture(name="mail")
def _mail(cluster, tmp_path):
    with Postfix(tmp_path, settings(cluster)) as made:
        yield made


def send(mail: Postfix, *recipients: str) -> dict[str, tuple[int, bytes]]:
    """A message to some; who was refused."""
    with smtplib.SMTP("127.0.0.1", mail.port, timeout=20) as client:
        try:
            return client.sendmail("news@example.com", recipients, "Subject: News\r\n\r\nHello\r\n")
        except smtplib.SMTPRecipientsRefused as refused:
            return refused.recipients


def test_refused_when_taken_and_dropped_when_queued(cluster, api, mail):
    """Who opted out is refused at RCPT; who does while the mail waits gets nothing of it either."""
    gone, stays, leaves = address(), address(), address()
    api.suppress(gone)
    refused = send(mail, gone, stays, leaves)
    assert list(refused) == [gone] and refused[gone][0] == 554, refused
    assert b"suppressed, " in refused[gone][1]
    eventually(lambda: mail.said(stays, "deferred") and mail.said(leaves, "deferred"), "waits", 20)

    api.suppress(leaves)
    mail.receive()
    mail.flush()
    eventually(lambda: mail.said(stays, "status=sent (250"), "the other gets it", 20)
    eventually(lambda: mail.said(leaves, "relay=none"), "the one who left does not", 20)
    assert not mail.said(leaves, "status=sent (250"), mail.log


def test_waits_while_nobody_knows(fresh, tmp_path):
    """A node that proves nothing delays mail: at RCPT, and in the queue."""
    cluster = fresh(nodes=3)
    # Two, as Postfix remembers the one that it looked up last.
    people = [address(), address()]
    with Postfix(tmp_path / "mail", settings(cluster)) as mail:
        send(mail, *people)
        eventually(lambda: all(mail.said(one, "deferred") for one in people), "the mail waits", 20)
        for node in cluster.nodes:
            node.kill()
        mail.receive()
        mail.flush()
        refused = send(mail, address())
        assert [code // 100 for code, _ in refused.values()] == [4], refused
        eventually(lambda: "transport_maps lookup" in mail.log, "the table is out of reach", 20)
        assert not any(mail.said(one, "status=sent") for one in people), mail.log


def ask(where: str, question: bytes) -> bytes:
    """One question to a door, and its answer."""
    host, port = where.split(":")
    with socket.create_connection((host, int(port)), timeout=10) as door:
        door.sendall(question)
        return door.recv(4_096)


@pytest.mark.parametrize("place, says", [
    (b"marketing", b"DUNNO"), (b"marketing/news", b"DUNNO"), (b"marketing:news", b"DUNNO"),
    (b"demo@marketing/news", b"DUNNO"), (b"*", b"DUNNO"),
    (b"", b"no stream is named"), (b"marketting", b"`marketting` is no stream"),
    (b"other@marketing", b"names no tenant"), (b"marketing/news/more", b"is no stream or topic")])
def test_places(node, place, says):
    """What the mail belongs to, as the configuration may say it; a mistake delays the mail."""
    question = (
        b"request=smtpd_access_policy\nprotocol_state=RCPT\nrecipient=" + address().encode() +
        b"\npolicy_context=" + place + b"\n\n")
    answer = ask(node.entry["policy"], question)
    assert says in answer and answer.endswith(b"\n\n"), answer
    assert answer.startswith(b"action=DUNNO" if says == b"DUNNO" else b"action=DEFER_IF_PERMIT")


@pytest.mark.parametrize("key", [b"example.com", b"*", b"root", b"@example.com"])
def test_a_table_is_asked_for_more_than_people(node, key):
    """Domains and the last resort have no entry: the usual way."""
    request = b"marketing " + key
    answer = ask(node.entry["socketmap"], b"%d:%s," % (len(request), request))
    assert answer == b"9:NOTFOUND ,"


def test_denies_as_every_door_does(node, api):
    """Who is suppressed over HTTP has a transport that discards."""
    person = address()
    api.suppress(person)
    request = b"marketing/news " + person.encode()
    answer = ask(node.entry["socketmap"], b"%d:%s," % (len(request), request))
    assert b":OK discard:Quell: suppressed, " in answer, answer
    assert api.decision(person) == "deny"
