"""Only evidence about the mailbox stops transactional mail: by mail, by webhook and by import."""

import json
import re
from collections.abc import Iterator

import pytest

from api import Api
from cluster import Cluster, address, quell
from mails import bounce, hand

POSTFIX = "Host or domain name not found. Name service error for name={} type=A: Host not found"
SENDMAIL = "550 5.1.2 Host unknown (Name server: {}.: host not found)"


@pytest.fixture(scope="module", name="api")
def _api(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Api]:
    folder = tmp_path_factory.mktemp("evidence") / "dev"
    with Cluster(folder, "--worker-threads", "1", "--mail-domain", "m.example.com") as made:
        assert quell("fn", "deploy", "--shipped", "webhook", "--cluster", made.file).returncode == 0
        yield Api(made.node)


def reasons(api: Api, reader: str) -> list[str]:
    return [mark["reason"] for mark in api.marks(reader)]


def mailed(api: Api, mail: str) -> list[str]:
    reader = address()
    path = api.links([reader])[0]["return_path"]
    assert hand(api.node, mail.replace("reader@example.net", reader), path) == [250]
    return reasons(api, reader)


def reported(api: Api, **fields: object) -> list[str]:
    reader = address()
    event = {"event": "bounce", "email": reader, **fields}
    assert api.send("POST", "/f/webhook", event).status == 200
    return reasons(api, reader)


def imported(api: Api, **fields: str) -> list[str]:
    reader = address()
    api.ok("POST", "/v1/import?stream=*&all=true", json.dumps([{"email": reader, **fields}]))
    return reasons(api, reader)


@pytest.mark.parametrize("status, reply, is_dead", [
    ("5.4.4", "5.4.4 " + POSTFIX.format("example.org"), True),
    ("5.4.4", "5.4.4 " + POSTFIX.format("mx.example.org"), False),
    ("5.1.2", SENDMAIL.format("EXAMPLE.org"), True),
    ("5.1.2", SENDMAIL.format("example.org.mailhost.example"), False),
    ("5.0.0", "all relevant MX records point to non-existent hosts", False),
    ("5.0.0", "550 192.0.2.8 is in the DNSBL bl.example.net", False),
    ("5.0.0", "550 Relaying denied", False), ("5.1.1", "552 5.1.1 Mailbox is over quota", False),
    ("5.1.1", "Your IP is on a blocklist", False), ("5.1.1", "550 5.1.1 No such user", True),
    ("5.4.4", POSTFIX.format("example.org"), True), ("5.0.0", 'unknown user: "ada"', True),
    ("5.4.4", POSTFIX.format("mx.example.org"), False),
    ("5.7.1", "550 5.7.1 Mailbox not found", True), ("5.7.1", "550 5.7.1 No mailbox found", True),
    ("5.7.1", "550 5.7.1 Sender mailbox not found", False),
    ("5.0.0", "550 No mail box for this user", True)])
def test_every_path_agrees(api: Api, status: str, reply: str, is_dead: bool) -> None:
    found = [mailed(api, bounce(reply, status)), reported(api, status=status, reason=reply),
             imported(api, reason=reply), imported(api, status=status, reason=reply)]
    assert ["hard_bounce" in stored for stored in found] == [is_dead] * 4, found
    assert found[2] and found[3], "an import suppresses the recipient in any case"


@pytest.mark.parametrize("host", ["relay.example.com", "mailgw", "smtp_1"])
@pytest.mark.parametrize("status, reply", [
    ("5.4.4", POSTFIX), ("4.3.5", POSTFIX), ("5.1.2", SENDMAIL),
    ("5.1.2", "550 5.1.2 Host unknown (Name server: [{}]: host not found)"),
    ("5.4.4", "unable to look up host {}: Name or service not known"),
    ("5.0.0", 'lookup of host "{}" failed in smarthost router'),
    ("5.1.2", "Sorry, I couldn't find any host named {}. (#5.1.2)")])
def test_a_missing_relay_blocks_nobody(api: Api, status: str, reply: str, host: str) -> None:
    reply = reply.format(host)
    assert mailed(api, bounce(reply, status)) == []
    assert reported(api, status=status, reason=reply) == []
    assert "hard_bounce" not in imported(api, status=status, reason=reply)


@pytest.mark.parametrize("status, reply", [
    ("4.1.2", "450 4.1.2 DNS type 'mx' lookup of alias.example responded with code NXDOMAIN "
              "Domain name not found"),
    ("5.0.0", "550 Mailbox unavailable, name=ada.lovelace")])
def test_another_name_that_is_no_relay_leaves_a_soft_bounce(api: Api, status: str,
                                                            reply: str) -> None:
    assert mailed(api, bounce(reply, status)) == ["soft_bounce"]
    assert reported(api, status=status, reason=reply) == ["soft_bounce"]


def test_a_missing_relay_with_the_senders_own_name(api: Api) -> None:
    mail = bounce(SENDMAIL.format("mailgw"), "5.1.2").replace(
        "text/plain\n\n", "text/plain\n\nReceived today from root@mailgw\n\n")
    assert mailed(api, mail) == []
    own = "550 5.1.2 Host unknown (Name server: [example.org]: host not found)"
    assert mailed(api, bounce(own, "5.1.2")) == ["hard_bounce"]
    assert mailed(api, bounce("550 5.1.1 lookup of user failed: user unknown")) == ["hard_bounce"]


@pytest.mark.parametrize("status, reply", [
    ("4.1.1", "450 4.1.1 User unknown"), ("5.1.1", "450 User unknown"),
    ("5.1.1", "550 5.1.1 Undeliverable address: host said: 450 User unknown"),
    ("5.1.1", "550 5.1.1 <former@example.org>: User unknown"),
    ("5.0.0", "552 Mailbox not found (in reply to end of DATA command)")])
def test_a_doubtful_bounce_is_soft(api: Api, status: str, reply: str) -> None:
    found = [mailed(api, bounce(reply, status)), reported(api, status=status, reason=reply),
             imported(api, reason=reply), imported(api, status=status, reason=reply),
             imported(api, status=reply)]
    assert found == [["soft_bounce"]] * 5


@pytest.mark.parametrize("reply", ["553 No such user", "user unknown"])
def test_a_temporary_status_beside_the_reply(api: Api, reply: str) -> None:
    found = [mailed(api, bounce(reply, "4.1.1")), reported(api, status="4.1.1", reason=reply),
             imported(api, status="4.1.1", reason=reply)]
    assert found == [["soft_bounce"]] * 3


def test_a_label_does_not_outrank_a_temporary_code(api: Api) -> None:
    label = {"bounce_classification": "Invalid Address"}
    assert reported(api, reason="450 Not now", **label) == ["soft_bounce"]
    assert reported(api, reason="550 Not now", **label) == ["hard_bounce"]


@pytest.mark.parametrize("reply", [
    r"550 \u003cADDRESS\u003e: User unknown", r"550-No such user\n550-ADDRESS\n550 Bye",
    "550 'ADDRESS'... User unknown; ask postmaster@example.org"])
def test_a_reply_that_names_the_recipient(api: Api, reply: str) -> None:
    reader = "o'neil+" + address()
    reason = reply.replace("ADDRESS", reader.upper())
    event = f'{{"event": "bounce", "email": "Jo <{reader}>", "reason": "{reason}"}}'
    assert api.send("POST", "/f/webhook", event).status == 200
    assert reasons(api, reader) == ["hard_bounce"]


NAMES = """Event RecordType notificationType eventType type Type severity bounce_type bounce_class
    complaintFeedbackType Email recipient rcpt_to emailAddress event-data msys bounce complaint
    destination hard_bounce blocked SuppressSending Origin action reason Reason error status Status
    code details response list_id asmGroupId MessageStream tags time_stamp ts_event mj_contact_id
    message events data payload msg reject mail order""".split()
VALUES = ["error", "delayed", "unsubscribe", "OnAccountSuppressionList", "inactive", False, [7],
          "other@example.org", {}, {"event": "open", "email": "other@example.org"}]


@pytest.mark.parametrize("own, stored", [
    ({"event": "spamreport"}, ("*", "complaint")), ({"event": "unsubscribe"}, ("*", "unsubscribe")),
    ({"event": "group_unsubscribe", "asm_group_id": 4}, ("news", "unsubscribe")),
    ({"event": "dropped", "reason": "Bounced Address"}, ("*", "soft_bounce")),
    ({"event": "bounce", "reason": "550 No such user"}, ("*", "hard_bounce")),
    ({"event": "bounce", "type": "blocked", "status": "5.0.0", "reason": "550 No"},
     ("*", "soft_bounce"))])
def test_custom_arguments_of_sendgrid(api: Api, own: dict, stored: tuple[str, str]) -> None:
    """Under any name that Quell reads elsewhere, before or after SendGrid's own fields."""
    added = [{name: value} for name in NAMES if name not in own for value in VALUES]
    events = []
    for number, more in enumerate(added):
        event = {"email": address().replace("@", f"@d{number % 8}."), "sg_event_id": "x", **own}
        events.append({**more, **event} if number % 3 else {**event, **more})
    answer = api.send("POST", "/f/webhook/marketing/offers?group.4=marketing/news", events)
    assert answer.text == f"{len(events)} staged.\n"
    people = [event["email"] for event in events]
    assert {result["reason"] for result in api.check_many(people)} == {stored[1]}
    assert {result["decision"] for result in api.check_many(people, topic="offers")} == {
        "deny" if stored[0] == "*" else "allow"}


@pytest.mark.parametrize("status", ["5.2.0", "5.7.1", "5.1.8"])
def test_a_status_in_its_own_column_counts(api: Api, status: str) -> None:
    reply = "550 Unknown user"
    assert "hard_bounce" not in reported(api, status=status, reason=reply)
    assert imported(api, status=status, reason=reply) == ["import"]


def test_a_refused_sender_in_a_transcript(api: Api) -> None:
    text = ("From: MAILER-DAEMON@example.net\nSubject: Returned mail\n\n"
            ">>> MAIL From:<news@example.com>\n<<< 550 <news@example.com>... User unknown\n")
    assert mailed(api, text) == []


@pytest.mark.parametrize("footer", [
    "All mail is checked for virus infections.", "Delete old mail to save disk space."])
def test_a_status_outranks_a_footer(api: Api, footer: str) -> None:
    mail = re.sub(r"Diagnostic-Code.*\n", "", bounce("", "5.1.1"))
    assert mailed(api, re.sub(r": host.*", f"\n\n{footer}", mail)) == ["hard_bounce"]


@pytest.mark.parametrize("fields, stored", [
    ({"response": "5.7.1 Your IP is on a blocklist"}, []),
    ({"response": "5.1.1 No such user"}, ["hard_bounce"]),
    ({"server_said": "550 blocked"}, ["soft_bounce"]),
    ({"error": {"text": "550 blocked"}}, ["soft_bounce"]),
    ({"data": {"smtp": "550 blocked"}}, ["soft_bounce"]),
    ({"event": "hard_bounce", "subject": "Hello"}, ["hard_bounce"])])
def test_a_reply_that_was_not_read(api: Api, fields: dict[str, object], stored: list[str]) -> None:
    assert reported(api, **fields) == stored


def test_one_reply_for_several_recipients(api: Api) -> None:
    living = address()
    dead = "jo." + living
    event = {"event": "bounce", "destination": [living, dead], "reason": f"550 5.1.1 <{dead}>"}
    assert api.send("POST", "/f/webhook", event).status == 200
    assert (reasons(api, living), reasons(api, dead)) == (["soft_bounce"], ["hard_bounce"])


@pytest.mark.parametrize("note", [
    "Asked by phone on 4.3.25", "Letter of 5.1.26", "4.3.25", "5.1.1 of the contract",
    "In app 4.2.2", "450 mails are too many", "User not found in the CRM",
    "Invalid: wrong first name"])
def test_a_note_is_no_bounce(api: Api, note: str) -> None:
    assert imported(api, reason=note) == ["import"]


def test_an_unsubscribe_in_an_export_of_postmark(api: Api) -> None:
    assert imported(api, SuppressionReason="ManualSuppression") == ["unsubscribe"]
