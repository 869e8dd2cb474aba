"""Docs/sending/postfix.md: a real Postfix asks when it takes a recipient, and before delivery."""

import re
import smtplib

import pytest

from api import Api
from cluster import DEADLINE, Cluster, address, eventually
from postfix import Postfix
from postfix_policy import ask, settings

BY_SENDER = "smtpd_restriction_classes"


@pytest.fixture(scope="module", name="three")
def _three(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("postfix") / "dev", "--mail-domain", "m.example.com",
                 "--staleness-bound", "5s", "--worker-threads", "1", nodes=3) as made:
        yield made


def send(mail, *recipients, sender="news@example.com", header="Subject: News"):
    """A message to some; who was refused."""
    with smtplib.SMTP("127.0.0.1", mail.port, timeout=DEADLINE) as client:
        try:
            return client.sendmail(sender, recipients, f"{header}\r\n\r\nHello\r\n")
        except smtplib.SMTPRecipientsRefused as refused:
            return refused.recipients


def opts_out(cluster, person):
    """At another node than the one that Postfix asks."""
    Api(cluster.nodes[1]).suppress(person)
    eventually(lambda: Api(cluster.node).decision(person) == "deny", "Postfix's node hears of it")


def show(mail):
    """What became of each recipient, for `pytest -s`."""
    print("", *(line for line in mail.log.splitlines() if "to=<" in line), sep="\n")


@pytest.mark.integration
def test_refused_when_taken_and_dropped_when_queued(three, tmp_path):
    """Who opted out is refused at RCPT; who does while the mail waits gets nothing of it either."""
    gone, stays, leaves = address("gone"), address("stays"), address("leaves")
    opts_out(three, gone)
    with Postfix(tmp_path, settings(three)) as mail:
        refused = send(mail, gone, stays, leaves)
        assert list(refused) == [gone] and refused[gone][0] == 554, refused
        assert b"suppressed, " in refused[gone][1]
        eventually(lambda: mail.said(stays, "deferred") and mail.said(leaves, "deferred"), "waits")

        opts_out(three, leaves)
        mail.receive()
        mail.flush()
        eventually(lambda: mail.said(stays, "status=sent (250"), "the other gets it")
        eventually(lambda: mail.said(leaves, "status=sent (Quell: suppressed"), "discarded")
        assert not mail.said(leaves, "status=sent (250"), mail.log
        show(mail)


@pytest.mark.integration
def test_both_ways_in_one_instance(three, tmp_path):
    """An opt-out comes in by mail, and stops the one message that waits."""
    person = address()
    link, = Api(three.node).links([person])
    box = link["headers"]["List-Unsubscribe"].partition("<mailto:")[2].partition("?")[0]
    with Postfix(tmp_path, settings(three)) as mail:
        assert not send(mail, person, sender=link["return_path"])
        eventually(lambda: mail.said(person, "deferred"), "the mail waits")
        assert not send(mail, box, sender=person, header="Subject: unsubscribe")
        eventually(lambda: mail.said(box, "250 2.0.0 Quell: suppressed"), "the opt-out")
        mail.flush()
        eventually(lambda: mail.said(person, "status=sent (Quell: suppressed"), "discarded")


@pytest.mark.integration
def test_a_reload_forgets_the_last_answer(three, tmp_path):
    """Without it, Postfix would not ask again about its only recipient for 30 seconds."""
    person = address()
    with Postfix(tmp_path, settings(three)) as mail:
        assert not send(mail, person)
        eventually(lambda: mail.said(person, "deferred"), "the mail waits")
        opts_out(three, person)
        mail.receive()
        mail.run("postfix", "reload")
        eventually(lambda: "reload --" in mail.log, "the reload")

        def discarded():
            mail.flush()
            return mail.said(person, "status=sent")
        eventually(discarded, "the mail leaves the queue", every=0.5)
        assert mail.said(person, "status=sent (Quell: suppressed"), mail.log


@pytest.mark.slow
@pytest.mark.integration
def test_a_sender_or_a_header_names_the_stream(three, tmp_path):
    """Who has stopped the news gets receipts from the same Postfix."""
    person = address()
    opts_out(three, person)
    with Postfix(tmp_path / "senders", settings(three, BY_SENDER)) as mail:
        assert send(mail, person)[person][0] == 554
        for sender in "orders@example.com", "login@example.com":
            assert not send(mail, person, sender=sender)

    streams = tmp_path / "streams"
    front = f"header_checks = regexp:{streams}\n"
    with Postfix(tmp_path / "news", settings(three)) as news:
        streams.write_text(
            f"/^List-Id:.*<news\\.marketing\\./ FILTER smtp:[127.0.0.1]:{news.port}\n")
        news_id = Api(three.node).links([person])[0]["headers"]["List-Id"]
        with Postfix(tmp_path / "front", front + "myhostname = front.example.com\n") as mail:
            mail.receive()
            assert not send(mail, person, header=f"List-Id: {news_id}")
            eventually(lambda: mail.said(person, "Quell: suppressed"), "the news are refused")
            assert not mail.said(person, "status=sent")
            assert not send(mail, person, header="Subject: Receipt")
            eventually(lambda: mail.said(person, "status=sent (250"), "the receipt arrives")


@pytest.mark.integration
def test_waits_while_nobody_knows(three, tmp_path):
    """A node that is cut off delays mail at both doors, as one that is gone; then it goes out."""
    # Two, as Postfix remembers the one that it looked up last.
    people = [address(), address()]
    with (Postfix(tmp_path / "both", settings(three)) as mail,
          Postfix(tmp_path / "policy", settings(three, BY_SENDER)) as policy):
        def refusal(server, to="reader@example.org"):
            (code, text), = send(server, to).values()
            return f"{code} {text.decode()}"

        assert not send(mail, *people)
        eventually(lambda: all(mail.said(one, "deferred") for one in people), "the mail waits")
        try:
            for node in three.nodes[1:]:
                node.kill()
            eventually(lambda: Api(three.node).decision(people[0]) == "unknown", "no lease")
            assert re.match("450 4.3.0 .*Quell: suppression status unknown", refusal(policy))
            for to in (address(), "complaints@m.example.com"):
                assert re.match("451 4.3.0 .*Temporary lookup failure", refusal(mail, to))
            mail.receive()
            mail.flush()
            eventually(lambda: all(mail.said(one, "deferred (address resolver failure)")
                                   for one in people), "the mail stays")
            assert re.search("warning: .*Quell: suppression status unknown", mail.log)
            three.node.kill()
            assert re.match("451 4.3.5 .*Server configuration problem", refusal(policy))
            assert refusal(mail).startswith("451 ")
            assert not any(mail.said(one, "status=sent") for one in people), mail.log
        finally:
            for node in three.nodes:
                node.kill()
                node.run(wait=False)
            for node in three.nodes:
                node.wait_ready()

        def delivered():
            mail.flush()
            return all(mail.said(one, "status=sent (250") for one in people)
        eventually(delivered, "nothing was lost", every=0.5)
        show(policy)
        show(mail)


@pytest.mark.parametrize("place, says", [
    (b"marketing", b"DUNNO"), (b"marketing/news", b"DUNNO"), (b"marketing:news", b"DUNNO"),
    (b"demo@marketing/news", b"DUNNO"), (b"*", b"DUNNO"),
    (b"", b"no stream is named"), (b"marketting", b"`marketting` is not a known stream"),
    (b"other@marketing", b"is not a known tenant"),
    (b"marketing/news/more", b"is not a known stream or topic")])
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
