"""What ten e-mail services report, each in its documented shape and with its own proof: status,
and the marks afterwards.

An opt-out that is answered 200 and dropped never comes again, so everything that a service stops by
itself is kept as well, and what nobody knows is 422.
"""

import json
import re
import socket
import time
from datetime import datetime

import pytest

import signing
from api import Api, problem
from cluster import DEADLINE, Cluster, address, call, eventually, quell, split
from fn import deploy_shipped, fn
from mails import bounce, hand

ALL, NEWS, STREAM = ("*", "*"), ("marketing", "news"), ("marketing", "*")


class Connected:
    """A node with the shipped webhook, and every service's secrets set."""

    def __init__(self, cluster, folder):
        self.cluster, self.api = cluster, Api(cluster.node)
        self.sendgrid = signing.SendGrid(folder)
        self.mailgun = signing.Mailgun()
        self.sns = signing.SNS(folder)
        self.resend = signing.Svix()
        self.postal = signing.Postal(folder)
        self.mandrill = signing.Mandrill(f"https://{cluster.node.http}/f/webhook/marketing/news")
        self.set("RESEND_SIGNING_SECRET", f"{signing.Svix(b'other').secret}\n{self.resend.secret}")
        self.set("POSTAL_PUBLIC_KEY", self.postal.public)
        self.set("MANDRILL_WEBHOOK_KEY", self.mandrill.key)
        self.basic = signing.basic(cluster.api_key)
        self.bearer = signing.header("Authorization", f"Bearer {cluster.api_key}")
        self.header = signing.header("X-Quell-Key", cluster.api_key)
        self.set("SENDGRID_PUBLIC_KEY", self.sendgrid.public)
        self.set("MAILGUN_SIGNING_KEY", self.mailgun.key + "\n")
        self.set("SNS_TOPIC", self.sns.topic)
        (folder / "sns.crt").write_text(self.sns.certificate)
        self.set("SNS_CERTIFICATE", "", f"@{folder / 'sns.crt'}")

    def set(self, name, value, *more):
        """`quell fn secret set`, the value from standard input or from elsewhere."""
        done = quell("fn", "secret", "set", name, *more, "--cluster", self.cluster.file,
                     stdin=value)
        assert (done.returncode, done.stdout) == (0, f"{name} is set\n"), done.stderr

    def send(self, proof, event, path="/f/webhook/marketing/news"):
        """Reports something, signed."""
        body = event if isinstance(event, bytes) else json.dumps(event).encode()
        body, headers = proof(body)
        headers = {"Content-Type": "application/json", **headers}
        return call(self.cluster.node.http, "POST", path, body, headers)

    def report(self, event, reader, path="/f/webhook/marketing/news"):
        """Posts an event about a recipient with the API key; what is suppressed afterwards."""
        answer = self.send(self.bearer, json.dumps(event).replace("PERSON", reader).encode(), path)
        assert answer.status == 200, answer
        return self.marks(reader)

    def marks(self, reader):
        """Scope and reason of what stands against somebody."""
        return {((mark["stream"], mark["topic"]), mark["reason"])
                for mark in self.api.marks(reader) if mark["suppressed"]}


@pytest.fixture(scope="module")
def connected(tmp_path_factory):
    """One for all tests of this file."""
    folder = tmp_path_factory.mktemp("services")
    with Cluster(folder / "dev", "--worker-threads", "1",
                 "--mail-domain", "m.example.com") as cluster:
        deploy_shipped(cluster, "webhook")
        made = Connected(cluster, folder)
        # Secrets are settings: they reach the serving loops with the next word of the node's.
        eventually(lambda: made.send(made.sns, {"eventType": "Open"}).status == 200, "secrets")
        yield made


def sendgrid(**event):
    """One event of a batch."""
    return [{"email": "PERSON", "timestamp": int(time.time()), "sg_event_id": "x", **event}]


def mailgun(**event):
    """Mailgun's wrapper."""
    return {"event-data": {"recipient": "PERSON", "timestamp": time.time(), **event}}


def sparkpost(kind="message_event", **event):
    """SparkPost's wrapper."""
    return [{"msys": {kind: {"rcpt_to": "PERSON", "timestamp": str(int(time.time())), **event}}}]


def ses(kind, inner, name="notificationType"):
    """What Amazon SES puts into a message of SNS."""
    people = [{"emailAddress": "PERSON"}]
    lists = {"Bounce": "bouncedRecipients", "Complaint": "complainedRecipients"}
    now = time.strftime("%Y-%m-%dT%H:%M:%S.123Z", time.gmtime())
    return {name: kind, kind.lower(): {lists.get(kind, "x"): people, "timestamp": now, **inner},
            "mail": {"destination": ["PERSON"], "headers": [{"name": "To", "value": "x"}] * 50}}


def resend(kind, **fields):
    """Resend's envelope. The inner time is that of the message, not of the event."""
    return {"type": kind, "created_at": time.strftime("%Y-%m-%dT%H:%M:%S.123Z", time.gmtime()),
            "data": {"created_at": "2020-01-01T00:00:00.000Z", **fields}}


def postal(kind, direction="outgoing", **fields):
    """Postal's envelope."""
    message = {"direction": direction, "to": "PERSON", "from": "shop@example.com"}
    return {"event": kind, "timestamp": time.time(), "payload": {"message": message, **fields}}


def mandrill(kind, **fields):
    """A batch of one Mandrill event. The inner time is that of the message."""
    message = {"ts": 1_365_109_999, "email": "PERSON", "sender": "shop@example.com", **fields}
    return [{"event": kind, "msg": message, "ts": int(time.time())}]


REPORTS = [
    ("sendgrid", sendgrid(event="bounce", type="bounce", status="5.1.1", reason="550 5.1.1 who?",
                          bounce_classification="Invalid Address"), ALL, "hard_bounce"),
    ("sendgrid", sendgrid(event="bounce", type="blocked", status="5.2.2"), ALL, "soft_bounce"),
    ("sendgrid", sendgrid(event="dropped", reason="Unsubscribed Address"), NEWS, "unsubscribe"),
    ("sendgrid", sendgrid(event="dropped", reason="Bounced Address"), ALL, "soft_bounce"),
    ("sendgrid", sendgrid(event="dropped", reason="Spam Reporting Address"), ALL, "complaint"),
    ("sendgrid", sendgrid(event="spamreport"), ALL, "complaint"),
    ("sendgrid", sendgrid(event="group_unsubscribe", asm_group_id=1), STREAM, "unsubscribe"),
    ("mailgun", mailgun(event="failed", severity="permanent", reason="bounce", **{
        "delivery-status": {"code": 550, "message": "5.1.1 no such user"}}), ALL, "hard_bounce"),
    ("mailgun", mailgun(event="failed", severity="permanent", reason="suppress-unsubscribe"),
     NEWS, "unsubscribe"),
    ("mailgun", mailgun(event="failed", severity="permanent", reason="suppress-complaint"),
     ALL, "complaint"),
    ("mailgun", mailgun(event="complained"), ALL, "complaint"),
    ("mailgun", mailgun(event="unsubscribed"), ALL, "unsubscribe"),
    ("sns", ses("Bounce", {"bounceType": "Permanent", "bounceSubType": "General"}), ALL,
     "hard_bounce"),
    ("sns", ses("Bounce", {"bounceType": "Transient", "bounceSubType": "MailboxFull"}), ALL,
     "soft_bounce"),
    ("sns", ses("Bounce", {"bounceType": "Permanent",
                           "bounceSubType": "OnAccountSuppressionList"}), ALL, "import"),
    ("sns", ses("Complaint", {"complaintFeedbackType": "abuse"}, "eventType"), ALL, "complaint"),
    ("sns", ses("Subscription", {"newTopicPreferences": {"unsubscribeAll": True}}, "eventType"),
     ALL, "unsubscribe"),
    ("basic", {"RecordType": "Bounce", "Type": "HardBounce", "Email": "PERSON",
               "BouncedAt": "2026-11-05T16:33:54.9070259Z"}, ALL, "hard_bounce"),
    ("header", {"RecordType": "SpamComplaint", "Email": "PERSON"}, ALL, "complaint"),
    ("basic", {"RecordType": "SubscriptionChange", "Recipient": "PERSON", "Origin": "Recipient",
               "SuppressSending": True, "SuppressionReason": "ManualSuppression",
               "ChangedAt": "2026-02-01T10:53:34.416071Z"}, NEWS, "unsubscribe"),
    ("bearer", {"event": "unsubscribed", "email": "PERSON", "ts_event": 1604933654}, NEWS,
     "unsubscribe"),
    ("bearer", {"event": "blocked", "email": "PERSON", "reason": "blocked : due to blacklist user"},
     ALL, "import"),
    ("bearer", {"event": "hard_bounce", "email": "PERSON", "ts_event": 1604933654}, ALL,
     "hard_bounce"),
    ("basic", [{"event": "bounce", "email": "PERSON", "time": 1433333949, "hard_bounce": True,
                "blocked": True, "error": "user unknown"}], ALL, "hard_bounce"),
    ("basic", [{"event": "blocked", "email": "PERSON", "error": "spam reporter"}], ALL,
     "complaint"),
    ("basic", [{"event": "unsub", "email": "PERSON", "mj_list_id": 1}], STREAM, "unsubscribe"),
    ("basic", sparkpost(type="bounce", bounce_class="10", error_code="550"), ALL, "hard_bounce"),
    ("basic", sparkpost(type="bounce", bounce_class="25", error_code="554",
                        reason="554 5.7.1 recipient address was suppressed due to customer policy"),
     ALL, "import"),
    ("basic", sparkpost("unsubscribe_event", type="link_unsubscribe"), ALL, "unsubscribe"),
    ("resend", resend("email.complained", to=["PERSON"]), ALL, "complaint"),
    ("resend", resend("contact.updated", email="PERSON", unsubscribed=True), ALL, "unsubscribe"),
    ("resend", resend("suppression.added", email="PERSON", origin="manual"), ALL, "import"),
    ("resend", resend("email.suppressed", to=["PERSON"], suppressed={"reason": "previous_bounce"}),
     ALL, "soft_bounce"),
    ("postal", postal("MessageDeliveryFailed", output="550 5.1.1 User unknown"), ALL,
     "hard_bounce"),
    ("postal", {"event": "MessageBounced", "payload": {
        "original_message": {"to": "PERSON"}, "bounce": {"to": "return@example.com"}}}, ALL,
     "soft_bounce"),
    ("mandrill", mandrill("hard_bounce", bounce_description="bad_mailbox"), ALL, "hard_bounce"),
    ("mandrill", mandrill("soft_bounce", bounce_description="invalid_domain"), ALL, "soft_bounce"),
    ("mandrill", mandrill("unsub"), ALL, "unsubscribe"),
    ("mandrill", [{"type": "blacklist", "action": "add", "reject": {
        "email": "PERSON", "reason": "spam"}}], ALL, "complaint"),
]


@pytest.mark.parametrize("proof, report, place, reason", REPORTS)
def test_a_report_with_its_proof(connected, proof, report, place, reason):
    """Right: 200, and the very mark. Wrong or missing: 401, and no mark at all."""
    reader = address()
    body = json.dumps(report).replace("PERSON", reader).encode()
    wrong = {
        "sendgrid": lambda said: (said + b" ", connected.sendgrid(said)[1]),
        "mailgun": signing.Mailgun("another key"),
        "resend": signing.Svix(b"another key"),
        "postal": lambda said: (said + b" ", connected.postal(said)[1]),
        "mandrill": signing.Mandrill(connected.mandrill.url + "/other"),
        "sns": lambda said: (connected.sns(said)[0].replace(reader[:12].encode(), b"somebody"),
                             connected.sns(said)[1]),
        "basic": signing.basic("A" * 43), "header": signing.header("X-Quell-Key", "A" * 43),
        "bearer": signing.header("Authorization", "Bearer " + "A" * 43)}[proof]
    for bad in (wrong, lambda said: (said, {})):
        answer = connected.send(bad, body)
        problem(answer, 401)
        assert answer.header("www-authenticate") == 'Basic realm="quell"'
    assert connected.marks(reader) == set()
    answer = connected.send(getattr(connected, proof), body)
    assert (answer.status, answer.text) == (200, "1 staged.\n"), answer
    assert answer.header("quell-durability") == "quorum"
    assert connected.marks(reader) == {(place, reason)}


@pytest.mark.parametrize("query, headers, length, said", [
    ("", "", 500_000, b"100"),  # it may be Mailgun's, whose signature is in the body
    ("", "", 600_000, b"413"),
    ("", "X-Amz-Sns-Message-Type: Notification\r\n", 600_000, b"413"),
    ("", "X-Twilio-Email-Event-Webhook-Signature: a\r\n", 600_000, b"413"),
    ("", "X-Twilio-Email-Event-Webhook-Signature: a\r\n"
         "X-Twilio-Email-Event-Webhook-Timestamp: 1\r\n", 600_000, b"100"),
    ("?tenant=nobody", "X-Amz-Sns-Message-Type: Notification\r\n", 5_000, b"401")])
def test_no_body_is_read_in_vain(connected, query, headers, length, said):
    """What the head of a request without a key shows already is refused before its body comes."""
    with socket.create_connection(split(connected.cluster.node.http), timeout=DEADLINE) as link:
        link.sendall((f"POST /f/webhook{query} HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\n"
                      f"{headers}Content-Length: {length}\r\n\r\n").encode())
        assert link.recv(65_536).startswith(b"HTTP/1.1 " + said)


def test_an_old_signature_of_mailgun(connected):
    """Mailgun signs a time and no body: after a day the signature is worth nothing."""
    reader = address()
    report = {"event-data": {"event": "complained", "recipient": reader}}
    problem(connected.send(signing.Mailgun(age=90_000), report), 401)
    assert connected.marks(reader) == set()


@pytest.mark.parametrize("stamp", [str(2**64 - 1), "0", "-1", 2**63 - 1, "1e9", None])
def test_a_time_that_is_none(connected, stamp):
    """A stranger may write anything there; the node refuses it and goes on."""
    signature = {"timestamp": stamp, "token": "t", "signature": "s"}
    problem(connected.send(lambda body: (body, {}), {"signature": signature}), 401)
    assert call(connected.cluster.node.http, "GET", "/livez").status == 200


def test_what_amazon_has_not_signed(connected):
    """Members beside a genuine message are nobody's word, and a text of somebody's own topic that
    looks like one of ours is none.
    """
    reader, ours = address(), connected.sns.topic
    event = {"event": "unsubscribe", "email": reader}
    body, headers = connected.sns(b'{"eventType":"Open"}')
    assert connected.send(lambda _: (body, headers), b"").status == 200
    more = json.dumps({**json.loads(body), **event}).encode()
    problem(connected.send(lambda _: (more, headers), b""), 401)
    parts = {"Message": "x", "MessageId": "1", "SubscribeURL": "u", "Timestamp": "t", "Token": "k",
             "TopicArn": ours}
    text = "".join(f"{name}\n{value}\n" for name, value in parts.items())
    connected.sns.topic = "arn:aws:sns:eu-west-1:999999999999:mine"
    try:
        body, headers = connected.sns((text.removeprefix("Message\n") + "Type\nz").encode())
    finally:
        connected.sns.topic = ours
    signed = json.loads(body)
    rest = "".join(f"{name}\n{signed[name]}\n" for name in (
        "MessageId", "Timestamp", "TopicArn", "Type"))
    forged = {**signed, **parts, "Type": "z\n" + rest.removesuffix("\n")}
    for added in ({}, event):
        said = json.dumps({**forged, **added}).encode()
        problem(connected.send(lambda _, said=said: (said, headers), b""), 401)
    assert connected.marks(reader) == set()


@pytest.mark.parametrize("link", [
    "https://sns.s3.amazonaws.com/SimpleNotificationService-x.pem",
    "https://sns.eu-west-1.amazonaws.com/SimpleNotificationService-/../?Action=x",
    "https://sns.eu-west-1.amazonaws.com.example.org/SimpleNotificationService-x.pem"])
def test_a_certificate_from_elsewhere_is_not_offered(connected, link):
    """The log shows a command to paste; it names Amazon SNS and no other place."""
    body, headers = connected.sns(b"{}")
    forged = {**json.loads(body), "Signature": "AAAA", "SigningCertURL": link}
    problem(connected.send(lambda _: (json.dumps(forged).encode(), headers), b""), 401)
    assert link not in fn(connected.cluster, "logs", "webhook")


def unverified(connected):
    """The count that the alert QuellWebhookCertificateUnknown reads."""
    text = call(connected.cluster.node.admin, "GET", "/metrics").text
    return int(re.search(r'quell_function_events_total{.*outcome="unverified"} (\d+)', text)[1])


def test_the_first_version_of_sns(connected, tmp_path):
    """SHA-1, and a second certificate beside the first one, as when Amazon changes it."""
    older = signing.SNS(tmp_path, version="1")
    report = ses("Complaint", {"complainedRecipients": [{"emailAddress": address()}]})
    before = unverified(connected)
    answer = connected.send(older, report)
    problem(answer, 503)  # SNS retries only 5xx and 429
    assert unverified(connected) == before + 1
    assert connected.marks(report["complaint"]["complainedRecipients"][0]["emailAddress"]) == set()
    older.topic = "arn:aws:sns:eu-west-1:999999999999:mine"
    problem(connected.send(older, report), 401)
    assert unverified(connected) == before + 1, "another topic raises no alert"
    older.topic = connected.sns.topic
    log = fn(connected.cluster, "logs", "webhook")
    assert "curl -s https://sns.eu-west-1.amazonaws.com/SimpleNotificationService-0a1b.pem" in log
    connected.set("SNS_CERTIFICATE", connected.sns.certificate + older.certificate)
    eventually(lambda: connected.send(older, report).status == 200, "the certificate")
    assert connected.send(connected.sns, report).status == 200


def test_a_subscription_is_confirmed_by_a_person(connected):
    """The node opens no link: it stands in the function's log. Of another topic it does not."""
    link = connected.sns.link + "?Action=ConfirmSubscription&TopicArn=x&Token=" + "2336" * 60

    def ask(url):
        return lambda _: connected.sns.envelope(
            "SubscriptionConfirmation", Message="You have chosen", Token="t", SubscribeURL=url)

    assert connected.send(ask(link), b"").status == 200
    assert f"open {link}" in fn(connected.cluster, "logs", "webhook")
    problem(connected.send(ask("https://example.com/?Action=ConfirmSubscription"), b""), 422)
    assert "example.com" not in fn(connected.cluster, "logs", "webhook")
    connected.sns.topic, own = "arn:aws:sns:eu-west-1:999999999999:mail", connected.sns.topic
    problem(connected.send(ask(link + "9"), b""), 401)
    connected.sns.topic = own
    assert link + "9" not in fn(connected.cluster, "logs", "webhook")


def test_duplicates_and_replays_change_nothing(connected):
    """The same event again, alone or in another batch, leaves the very same mark. It does not
    undo a consent given since; one that nobody has reported before does, whenever it was.
    """
    reader, now = address(), int(time.time())
    event = {"event": "unsubscribed", "email": reader, "timestamp": now - 60}
    assert connected.send(connected.sendgrid, [event]).text == "1 staged.\n"
    [first] = connected.api.marks(reader)
    other = {"event": "spamreport", "email": address(), "timestamp": now}
    for batch in ([event], [other, event], [event, event, other]):
        assert connected.send(connected.sendgrid, batch).status == 200
    assert connected.api.marks(reader) == [first]
    assert connected.api.consent(reader, first["ids"]).status == 200
    assert connected.send(connected.sendgrid, [event]).status == 200
    assert connected.api.decision(reader) == "allow"
    unseen = {**event, "timestamp": now - 30}
    assert connected.send(connected.sendgrid, [unseen]).status == 200
    assert connected.api.decision(reader) == "deny"


def test_a_mailbox_that_was_full_a_month_ago(connected):
    """A soft bounce counts from the event on, so an old one is over."""
    reader, now = address(), int(time.time())
    for days, count in ((30, 0), (10, 1)):
        event = {"event": "bounce", "type": "blocked", "email": reader,
                 "timestamp": now - days * 86_400}
        assert connected.send(connected.sendgrid, [event]).status == 200
        assert len(connected.api.marks(reader)) == count, "nothing is written for what is over"


@pytest.mark.parametrize("proof", ["sendgrid", "mailgun", "sns", "basic"])
def test_what_nobody_knows_is_422(connected, proof):
    """Never 200: the service shows it as failed, and sends it again."""
    reader = address()
    report = {"event": "dropped", "reason": "Opted Out Elsewhere", "email": reader}
    if proof == "mailgun":
        report = {"event-data": {"event": "opted-out", "recipient": reader}}
    answer = connected.send(getattr(connected, proof), report)
    assert answer.status == (503 if proof == "sns" else 422) and reader not in answer.text, answer
    assert connected.marks(reader) == set()


def test_a_body_of_a_mebibyte(connected):
    """A batch of 1 MiB: thousands of people, all of them kept before the answer leaves."""
    people = [address() for _ in range(4_000)]
    filler = "x" * 130
    event = {"event": "spamreport", "useragent": filler, "timestamp": 1_700_000_000}
    events = [{**event, "email": person} for person in people]
    body = json.dumps(events).encode()
    body += b" " * (1_048_576 - len(body))
    started = time.monotonic()
    answer = connected.send(connected.sendgrid, body)
    print(f"{len(people)} people in {time.monotonic() - started:.3f} s")
    assert (answer.status, answer.text) == (200, "4000 staged.\n"), answer
    results = connected.api.check_many(people)
    assert {result["reason"] for result in results} == {"complaint"}
    problem(connected.send(connected.sendgrid, body + b" " * 3_200_000), 413)


def test_secrets_are_named_and_never_told(connected):
    """List, log and disk hold no value; what is deleted counts no more."""
    def verb(*words, code=0):
        done = quell("fn", "secret", *words, "--cluster", connected.cluster.file)
        assert done.returncode == code, done.stderr
        return done.stdout + done.stderr

    assert verb("list").split() == [
        "MAILGUN_SIGNING_KEY", "MANDRILL_WEBHOOK_KEY", "POSTAL_PUBLIC_KEY", "RESEND_SIGNING_SECRET",
        "SENDGRID_PUBLIC_KEY", "SNS_CERTIFICATE", "SNS_TOPIC"]
    assert "topsecret" not in verb("set", "SHOP", "topsecret", code=64)
    assert "topsecret" not in verb("set", "lower", "--env", "PATH", code=64)
    key = connected.mailgun.key.encode()
    for path in connected.cluster.file.parent.rglob("*"):
        assert not path.is_file() or key not in path.read_bytes(), path
    event = {"event-data": {"event": "opened", "recipient": "a@example.org"}}
    assert connected.send(connected.mailgun, event).status == 200
    verb("rm", "MAILGUN_SIGNING_KEY", "--force")
    eventually(lambda: connected.send(connected.mailgun, event).status == 401, "the end")
    connected.set("MAILGUN_SIGNING_KEY", connected.mailgun.key)
    eventually(lambda: connected.send(connected.mailgun, event).status == 200, "the key")


def bounces(status, reply):
    """One failed delivery in each provider's format, under the provider's label for a bounce."""
    code, recipient = reply[:3], {"emailAddress": "PERSON", "action": "failed", "status": status}
    return {
        "SendGrid": sendgrid(event="bounce", type="bounce", status=status, reason=reply,
                             details="a custom argument"),
        "Mailgun": mailgun(event="failed", severity="permanent", reason="generic", **{
            "delivery-status": {"code": int(code), "message": reply[4:]}}),
        "Postmark": {"RecordType": "Bounce", "Type": "HardBounce", "Email": "PERSON",
                     "Description": "Unknown user, mailbox not found", "Details": f"smtp;{reply}"},
        "Brevo": {"event": "hard_bounce", "email": "PERSON", "reason": reply},
        "Mailjet": [{"event": "bounce", "email": "PERSON", "hard_bounce": True, "comment": reply}],
        "SES": ses("Bounce", {"bounceType": "Permanent", "bounceSubType": "General",
                              "bouncedRecipients": [
                                  {**recipient, "diagnosticCode": f"smtp; {reply}"}]}),
        "SparkPost": sparkpost(type="bounce", bounce_class="40", error_code=code, raw_reason=reply),
        "Resend": resend("email.bounced", to=["PERSON"], bounce={
            "type": "Permanent", "subType": "General", "diagnosticCode": [f"smtp; {reply}"]}),
        "Postal": postal("MessageDeliveryFailed", output=reply, details="Permanent SMTP error"),
        "Mandrill": mandrill("hard_bounce", bounce_description="general", diag=f"smtp;{reply}")}


REPLIES = [
    ("5.1.1", "550 5.1.1 <PERSON>: User unknown", "hard_bounce"),
    ("5.1.1", "550 5.1.1 <former@example.net>: User unknown", "soft_bounce"),
    ("4.1.1", "450 4.1.1 <PERSON>: User unknown", "soft_bounce"),
    ("5.0.0", "552 Mailbox not found (in reply to end of DATA command)", "soft_bounce"),
    ("5.0.0", '550 "reader" No such user here', "hard_bounce"),
    ("5.1.10", "556 5.1.10 Recipient address has null MX", "hard_bounce"),
    ("5.2.2", "552 5.2.2 Over quota", "soft_bounce"),
    ("5.0.0", "552 Mailbox is full", "soft_bounce"),
    ("5.0.0", "550 Requested action not taken: mailbox unavailable", "soft_bounce"),
    ("5.1.1", "550 5.1.1 <bounces@shop.example.com>: unauthorized sender", None),
    ("5.0.0", "554 Rejected: your server has a poor reputation", None),
    ("5.7.1", "550 5.7.1 192.0.2.1 is listed in a blocklist", None),
    ("5.0.0", "550 Helo command rejected: Host not found", None),
    ("5.7.26", "550 5.7.26 Rejected by the DMARC policy of the sender", None)]


@pytest.mark.parametrize("status, reply, reason", REPLIES)
def test_a_bounce_is_the_same_at_every_provider(connected, status, reply, reason):
    """The mail server's reply decides, not the provider's label."""
    found = {provider: connected.report(event, address())
             for provider, event in bounces(status, reply).items()}
    assert found == dict.fromkeys(found, {(ALL, reason)} if reason else set())


@pytest.mark.parametrize("status, reply, reason", REPLIES)
def test_a_bounce_is_the_same_by_mail_and_by_webhook(connected, status, reply, reason):
    """Both store the same reason and scope, and a soft bounce ends after the same time."""
    mailed, hooked = address(), address()
    [link] = connected.api.links([mailed])
    text = bounce(reply.replace("PERSON", mailed), status, about=mailed)
    assert hand(connected.cluster.node, text, link["return_path"]) == [250]
    wanted = {(ALL, reason)} if reason else set()
    assert connected.marks(mailed) == wanted
    assert connected.report(bounces(status, reply)["SES"], hooked) == wanted
    if reason == "soft_bounce":
        for reader in (mailed, hooked):
            [mark] = connected.api.marks(reader)
            end = datetime.fromisoformat(mark["until"].replace("Z", "+00:00")).timestamp()
            assert round((end - time.time()) / 86_400) == 14
            assert connected.api.decision(reader) == "deny"
            assert connected.api.decision(reader, "transactional", "receipts") == "allow"


@pytest.mark.parametrize("event", [
    ses("Bounce", {"bounceType": "Transient", "bounceSubType": "General"}),  # out of office
    ses("Complaint", {"complaintFeedbackType": "auth-failure"}),
    mailgun(event="failed", severity="temporary", reason="blacklisted"),
    mailgun(event="failed", severity="permanent", reason="blacklisted"),
    sparkpost(type="bounce", bounce_class="51", error_code="550"),
    sparkpost(type="policy_rejection", reason="550 5.7.1 Unconfigured Sending Domain"),
    resend("contact.updated", email="PERSON", unsubscribed=False),
    resend("suppression.removed", email="PERSON", origin="complaint"),
    postal("MessageDeliveryFailed", output="", details="Message's domain no longer exist"),
    postal("MessageDeliveryFailed", "incoming", output="550 5.1.1 User unknown"),
    postal("MessageHeld", details="Message held because send limit (5) has been reached."),
    [{"type": "blacklist", "action": "remove", "reject": {"email": "PERSON", "reason": "spam"}}]])
def test_an_event_that_is_not_about_the_recipient(connected, event):
    """It gets 200 and stores nothing."""
    assert connected.report(event, address()) == set()


def test_each_recipient_of_a_bounce_has_its_own_reply(connected):
    """SES reports a reply for each recipient. Resend's one reply proves nothing about several."""
    gone, full, fine, first, second = (address() for _ in range(5))
    connected.report(ses("Bounce", {"bounceType": "Permanent", "bouncedRecipients": [
        {"status": "5.1.1", "emailAddress": gone}, {"emailAddress": full, "status": "5.2.2"},
        {"emailAddress": fine, "status": "4.2.2", "action": "delayed"}]}), gone)
    event = bounces("5.1.1", "550 5.1.1 User unknown")["Resend"]
    event["data"]["to"] = [first, second]
    connected.report(event, first)
    soft = {(ALL, "soft_bounce")}
    assert [connected.marks(reader) for reader in (gone, full, fine, first, second)] == [
        {(ALL, "hard_bounce")}, soft, set(), soft, soft]


def preferences(new, old):
    """An SES subscription event with the topics that are opted out now, and were before."""
    def state(left):
        return {"unsubscribeAll": False, "topicSubscriptionStatus": [
            {"subscriptionStatus": "OptOut" if name in left else "OptIn", "topicName": name}
            for name in ("news", "Weekly Deals", "other")]}
    return ses("Subscription", {
        "newTopicPreferences": state(new), "oldTopicPreferences": state(old)}, "eventType")


OFFERS = ("marketing", "offers")
MAPPED = ("/f/webhook/marketing/news?group.43=marketing/offers&group.news=marketing%2Fnews"
          "&group.Weekly%20Deals=marketing/offers&group.9=*&group.8=")


@pytest.mark.parametrize("event, places", [
    (sendgrid(event="unsubscribe", asm_group_id=43), {ALL}),
    (sendgrid(event="group_unsubscribe", asm_group_id=43), {OFFERS}),
    (sendgrid(event="group_unsubscribe", asm_group_id=9), {ALL}),
    (sendgrid(event="group_unsubscribe", asm_group_id=8), {STREAM}),
    (preferences({"Weekly Deals"}, set()), {OFFERS}),
    (preferences({"news", "Weekly Deals"}, {"Weekly Deals"}), {NEWS}),
    (preferences({"Weekly Deals"}, {"news", "Weekly Deals"}), set()),
    (preferences({"Weekly Deals", "other"}, set()), {OFFERS, STREAM}),
    (mailgun(event="unsubscribed", tags=["43"]), {OFFERS}),
    (mailgun(event="unsubscribed", tags=["43", "*"]), {ALL}),
    ([{"event": "unsub", "email": "PERSON", "mj_list_id": 43}], {OFFERS}),
    ({"event": "unsubscribe", "email": "PERSON", "list_id": [43]}, {OFFERS}),
    ({"RecordType": "SubscriptionChange", "Recipient": "PERSON", "Origin": "Recipient",
      "SuppressSending": True, "MessageStream": "43"}, {OFFERS}),
    (resend("contact.topics.updated", email="PERSON", topics=[
        {"id": "news", "subscription": "opt_in"}, {"id": "43", "subscription": "opt_out"}]),
     {OFFERS})])
def test_the_event_decides_the_scope(connected, event, places):
    """All marketing, the mapped scope of a group, or the stream for an unmapped group."""
    reader = address()
    assert connected.report(event, reader, MAPPED) == {(place, "unsubscribe") for place in places}
    assert connected.api.decision(reader, "transactional", "receipts") == "allow"


def test_an_unmapped_group_is_logged(connected):
    """The log names the group and not the recipient."""
    reader = address()
    event = sendgrid(event="group_unsubscribe", asm_group_id=4711)
    assert connected.report(event, reader) == {(STREAM, "unsubscribe")}
    log = fn(connected.cluster, "logs", "webhook")
    assert "unmapped group `4711`" in log and reader not in log


@pytest.mark.parametrize("event, learned", [
    (ses("Complaint", {"complaintSubType": "OnAccountSuppressionList"}), (ALL, "import")),
    (ses("Bounce", {"bounceType": "Permanent", "bounceSubType": "OnTenantSuppressionList"}),
     (ALL, "import")),
    (sendgrid(event="dropped", reason="Unsubscribed Address"), (NEWS, "unsubscribe")),
    (mailgun(event="failed", severity="permanent", reason="suppress-unsubscribe"),
     (NEWS, "unsubscribe")),
    ({"RecordType": "SubscriptionChange", "Recipient": "PERSON", "Origin": "Customer",
      "SuppressSending": True, "SuppressionReason": "ManualSuppression"}, (NEWS, "unsubscribe"))])
def test_an_echo_of_a_forwarded_entry_changes_nothing(connected, event, learned):
    """Not even after a resubscription. An entry that cannot be Quell's own is still stored."""
    reader, stranger = address(), address()
    for service in ("ses", "sendgrid", "mailgun", "postmark"):
        connected.api.ok("POST", "/v1/changes/forwarder",
                         {"service": service, "stream": "marketing", "class": "marketing"})
    connected.report(sendgrid(event="group_unsubscribe", asm_group_id=43), reader, MAPPED)
    [own] = connected.api.marks(reader)
    connected.report(event, reader)
    assert connected.api.marks(reader) == [own]
    assert connected.api.consent(reader, own["ids"], "marketing", "offers").status == 200
    assert connected.report(event, reader) == set()
    connected.report({"event": "soft_bounce", "email": "PERSON"}, stranger)
    assert connected.report(event, stranger) == {(ALL, "soft_bounce"), learned}


@pytest.mark.parametrize("query, headers, more, status", [
    ("", {}, {}, None), ("", {}, {"ts_event": 1_700_000_000}, 429),
    ("?provider=brevo", {}, {}, 429), ("", {"User-Agent": "Brevo-webhook/2.0"}, {}, 429),
    ("", {"X-Amz-Sns-Message-Type": "Notification"}, {}, 503)])
def test_a_failure_has_a_status_that_the_provider_retries(connected, query, headers, more, status):
    """Brevo retries only 429, and SNS only that and 5xx. Other callers get the exact status."""
    def proof(body):
        return body, {**connected.bearer(body)[1], **headers}

    def post(name, path):
        event = {"event": name, "email": address(), **more}
        return connected.send(proof, event, f"/f/webhook/{path}{query}").status

    assert post("unsubscribed", "marketing") == 200
    assert post("unsubscribed", "nowhere") == (status or 404)
    assert post("opted-out", "marketing") == (status or 422)


def test_brevo_gets_429_without_a_majority(fresh):
    """A write that is not durable is 503 for other callers, which Brevo would discard."""
    cluster = fresh("--worker-threads", "1", "--write-policy", "strict", nodes=3)
    deploy_shipped(cluster, "webhook")
    for node in cluster.nodes[1:]:
        node.kill()
    event = {"event": "spam", "email": address(), "ts_event": int(time.time())}
    problem(Api(cluster.node).send("POST", "/f/webhook", event), 429)


def test_mandrill_tests_a_url_before_it_has_a_key(connected):
    """The empty batch gets 200. A batch with events and the same public key gets 401."""
    probe = signing.Mandrill(connected.mandrill.url, "test-webhook")
    assert connected.send(probe, []).status == 200
    problem(connected.send(probe, mandrill("spam")), 401)


def test_an_old_signature_of_resend(connected):
    """A captured request is refused after the 24 hours for which Quell remembers its event."""
    problem(connected.send(signing.Svix(age=90_000), resend("email.sent")), 401)


@pytest.mark.parametrize("provider", ["SparkPost", "Mandrill"])
def test_a_batch_of_four_mebibytes(connected, provider):
    """These two providers send 1,000 events and more at once, each with dozens of fields."""
    fields = {f"field_number_{n}": f"the value of field {n}" for n in range(30)}
    [event] = bounces("5.2.2", "552 5.2.2 The mailbox is over its storage quota")[provider]
    (event.get("msg") or event["msys"]["message_event"]).update(fields)
    proof = connected.mandrill if provider == "Mandrill" else connected.basic
    one = json.dumps(event)
    count = 4_190_000 // len(proof(one.replace("PERSON", address()).encode())[0] + b"%2C")
    people = [address() for _ in range(count)]
    body = "[" + ",".join(one.replace("PERSON", person) for person in people) + "]"
    answer = connected.send(proof, body.encode())
    assert (answer.status, answer.text) == (200, f"{count} staged.\n"), answer
    assert {result["reason"] for result in connected.api.check_many(people)} == {"soft_bounce"}
