"""What seven e-mail services report, each in its documented shape and with its own proof: status,
and the marks afterwards.

An opt-out that is answered 200 and dropped never comes again, so everything that a service stops by
itself is kept as well, and what nobody knows is 422.
"""

import json
import socket
import time

import pytest

import signing
from api import Api, problem
from cluster import Cluster, address, call, eventually, quell, split
from fn import deploy, fn, shipped

ALL, NEWS = ("*", "*"), ("marketing", "news")


class Connected:
    """A node with the shipped webhook, and every service's secrets set."""

    def __init__(self, cluster, folder):
        self.cluster, self.api = cluster, Api(cluster.node)
        self.sendgrid = signing.SendGrid(folder)
        self.mailgun = signing.Mailgun()
        self.sns = signing.SNS(folder)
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

    def marks(self, reader):
        """Scope and reason of what stands against somebody."""
        return {((mark["stream"], mark["topic"]), mark["reason"])
                for mark in self.api.marks(reader) if mark["suppressed"]}


@pytest.fixture(scope="module")
def connected(tmp_path_factory):
    """One for all tests of this file."""
    folder = tmp_path_factory.mktemp("services")
    with Cluster(folder / "dev", "--loops", "1") as cluster:
        deploy(cluster, shipped("webhook", folder))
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


REPORTS = [
    ("sendgrid", sendgrid(event="bounce", type="bounce", status="5.1.1", reason="550 5.1.1 who?",
                          bounce_classification="Invalid Address"), ALL, "hard_bounce"),
    ("sendgrid", sendgrid(event="bounce", type="blocked", status="5.7.1"), ALL, "soft_bounce"),
    ("sendgrid", sendgrid(event="dropped", reason="Unsubscribed Address"), NEWS, "unsubscribe"),
    ("sendgrid", sendgrid(event="dropped", reason="Bounced Address"), ALL, "soft_bounce"),
    ("sendgrid", sendgrid(event="dropped", reason="Spam Reporting Address"), ALL, "complaint"),
    ("sendgrid", sendgrid(event="spamreport"), ALL, "complaint"),
    ("sendgrid", sendgrid(event="group_unsubscribe", asm_group_id=1), NEWS, "unsubscribe"),
    ("mailgun", mailgun(event="failed", severity="permanent", reason="bounce", **{
        "delivery-status": {"code": 550, "message": "5.1.1 no such user"}}), ALL, "hard_bounce"),
    ("mailgun", mailgun(event="failed", severity="permanent", reason="suppress-unsubscribe"),
     NEWS, "unsubscribe"),
    ("mailgun", mailgun(event="failed", severity="permanent", reason="suppress-complaint"),
     ALL, "complaint"),
    ("mailgun", mailgun(event="complained"), ALL, "complaint"),
    ("mailgun", mailgun(event="unsubscribed"), NEWS, "unsubscribe"),
    ("sns", ses("Bounce", {"bounceType": "Permanent", "bounceSubType": "General"}), ALL,
     "hard_bounce"),
    ("sns", ses("Bounce", {"bounceType": "Transient", "bounceSubType": "MailboxFull"}), ALL,
     "soft_bounce"),
    ("sns", ses("Bounce", {"bounceType": "Permanent",
                           "bounceSubType": "OnAccountSuppressionList"}), ALL, "import"),
    ("sns", ses("Complaint", {"complaintFeedbackType": "abuse"}, "eventType"), ALL, "complaint"),
    ("sns", ses("Subscription", {"newTopicPreferences": {"unsubscribeAll": True}}, "eventType"),
     NEWS, "unsubscribe"),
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
    ("basic", [{"event": "unsub", "email": "PERSON", "mj_list_id": 1}], NEWS, "unsubscribe"),
    ("basic", sparkpost(type="bounce", bounce_class="10", error_code="550"), ALL, "hard_bounce"),
    ("basic", sparkpost(type="bounce", bounce_class="25", error_code="554",
                        reason="554 5.7.1 recipient address was suppressed due to customer policy"),
     ALL, "import"),
    ("basic", sparkpost("unsubscribe_event", type="link_unsubscribe"), NEWS, "unsubscribe"),
]


@pytest.mark.parametrize("proof, report, place, reason", REPORTS)
def test_a_report_with_its_proof(connected, proof, report, place, reason):
    """Right: 200, and the very mark. Wrong or missing: 401, and no mark at all."""
    reader = address()
    body = json.dumps(report).replace("PERSON", reader).encode()
    wrong = {
        "sendgrid": lambda said: (said + b" ", connected.sendgrid(said)[1]),
        "mailgun": signing.Mailgun("another key"),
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
    with socket.create_connection(split(connected.cluster.node.http), timeout=10) as link:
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


def test_the_first_version_of_sns(connected, tmp_path):
    """SHA-1, and a second certificate beside the first one, as when Amazon changes it."""
    older = signing.SNS(tmp_path, version="1")
    report = ses("Complaint", {"complainedRecipients": [{"emailAddress": address()}]})
    problem(connected.send(older, report), 401)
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
    event = {"event": "unsubscribe", "email": reader, "timestamp": now - 60}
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
    assert answer.status == 422 and reader not in answer.text, answer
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
    problem(connected.send(connected.sendgrid, body + b" " * 40_000), 413)


def test_secrets_are_named_and_never_told(connected):
    """List, log and disk hold no value; what is deleted counts no more."""
    def verb(*words, code=0):
        done = quell("fn", "secret", *words, "--cluster", connected.cluster.file)
        assert done.returncode == code, done.stderr
        return done.stdout + done.stderr

    assert verb("list").split() == [
        "MAILGUN_SIGNING_KEY", "SENDGRID_PUBLIC_KEY", "SNS_CERTIFICATE", "SNS_TOPIC"]
    assert "topsecret" not in verb("set", "SHOP", "topsecret", code=64)
    assert "topsecret" not in verb("set", "lower", "--env", "PATH", code=64)
    key = connected.mailgun.key.encode()
    for path in connected.cluster.file.parent.rglob("*"):
        assert not path.is_file() or key not in path.read_bytes(), path
    event = {"event-data": {"event": "opened", "recipient": "a@example.org"}}
    assert connected.send(connected.mailgun, event).status == 200
    verb("rm", "MAILGUN_SIGNING_KEY")
    eventually(lambda: connected.send(connected.mailgun, event).status == 401, "the end")
    connected.set("MAILGUN_SIGNING_KEY", connected.mailgun.key)
    eventually(lambda: connected.send(connected.mailgun, event).status == 200, "the key")
