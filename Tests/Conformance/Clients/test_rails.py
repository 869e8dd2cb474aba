"""Action Mailer with providers' adapters and resumed jobs, and what the gem logs.

Postmark's adapter is the real one. Tests/Support/providers.rb has stand-ins for the others.
"""

import json
import re
from collections.abc import Iterator
from typing import Any

import pytest

from api import Api
from cluster import Cluster, address, eventually
from mailers import LINK, RECEIPT, Application, mail
from pretender import Pretender, reply
from sending import Sink, sending_cluster

pytestmark = pytest.mark.integration

ANN, BOB, CY, LEFT, DEAD = (f"{name}@example.org" for name in ("ann", "bob", "cy", "left", "dead"))
# Where the application reads each provider's message ID.
IDS = {"postmark": ["X-PM-Message-Id", "postmark_response"], "resend": ["message_id"],
       "mailgun": ["message_id"], "ses": ["ses_message_id"], "ses_v2": ["ses_message_id"],
       "sendgrid": ["response"]}
OLD_LINK = {"List-Unsubscribe": "<https://old.example>", "list-unsubscribe": f"<{LINK}>",
            "X-Campaign": "spring"}
UNCHECKED = {"X-SMTPAPI": json.dumps({"to": [LEFT]}),
             "mail_settings": {"bcc": {"enable": True, "email": LEFT}},
             "personalizations": [{"to": [LEFT]}]}


class Provider(Pretender):
    """A provider's API, which numbers the messages from `id-1`."""

    def __init__(self, app: Application) -> None:
        super().__init__(lambda _: reply({"ErrorCode": 0, "MessageID": f"id-{len(self.asked)}"}))
        self.app = app

    def send(self, name: str, message: dict[str, Any], **attributes: Any) -> dict[str, Any]:
        return self.app.attempt("provide", name, self.server_address[1], message, attributes)

    @property
    def mails(self) -> list[dict[str, Any]]:
        return [json.loads(one.body) for one in self.asked]

    @property
    def recipients(self) -> list[list[str]]:
        return [re.findall(r"[\w.-]+@[\w.]+", str([one.get(name) for name in ("To", "Cc", "Bcc")]))
                for one in self.mails]

    def header(self, name: str) -> list[list[str]]:
        """All values of a header in each message."""
        return [[header["Value"] for header in one["Headers"] if header["Name"].lower() == name]
                for one in self.mails]


@pytest.fixture(scope="module")
def own(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    with sending_cluster(tmp_path_factory.mktemp("rails") / "dev") as made:
        Api(made.node).suppress(LEFT)
        Api(made.node).suppress(DEAD, "*", "*", "hard_bounce")
        yield made


@pytest.fixture(scope="module")
def app() -> Iterator[Application]:
    with Application("rails") as made:
        yield made


@pytest.fixture
def provider(app: Application, own: Cluster) -> Iterator[Provider]:
    app.configure(own, None)
    with Provider(app) as made:
        yield made


@pytest.fixture
def sink(app: Application, own: Cluster) -> Iterator[Sink]:
    with Sink() as made:
        app.configure(own, made)
        yield made


def assert_own_links(provider: Provider, cluster: Cluster, *people: str) -> list[str]:
    """Each person got one message, whose headers have only their link. Returns the links."""
    prepared = Api(cluster.node).prepare(list(people))
    assert provider.recipients == [[one] for one in people]
    for name in ("List-Unsubscribe", "List-Unsubscribe-Post"):
        assert provider.header(name.lower()) == [[one["headers"][name]] for one in prepared]
    return [one["url"] for one in prepared]


@pytest.mark.parametrize("name", IDS)
def test_each_copy_has_its_own_link_and_id(provider: Provider, own: Cluster, name: str) -> None:
    done = provider.send(name, mail(ANN, LEFT, cc=[BOB], bcc=[CY], text=LINK))["value"]
    links = assert_own_links(provider, own, ANN, BOB, CY)
    assert [one["TextBody"] for one in provider.mails] == links
    assert {done[place] for place in IDS[name]} == {"id-1"}
    assert "id-1" not in json.dumps(provider.mails)
    if name != "sendgrid":
        assert done["ids"] == {ANN: "id-1", BOB: "id-2", CY: "id-3"}


@pytest.mark.parametrize("name", IDS)
def test_a_receipt_reaches_each_address_once(provider: Provider, name: str) -> None:
    done = provider.send(name, mail(ANN, DEAD, cc=[LEFT], bcc=[CY], **RECEIPT))["value"]
    assert provider.recipients == [[ANN, LEFT, CY]] and provider.header("list-unsubscribe") == [[]]
    assert {done[place] for place in IDS[name]} == {"id-1"}


@pytest.mark.parametrize("name", ["resend", "sendgrid", "mailgun"])
def test_quells_link_replaces_the_old_one(provider: Provider, own: Cluster, name: str) -> None:
    headers = {**OLD_LINK, "list-id": "<own.example>"}
    if name == "mailgun":
        provider.send(name, mail(ANN, BOB), mailgun_headers=headers)
    else:
        provider.send(name, mail(ANN, BOB, headers={"headers": headers}))
    assert_own_links(provider, own, ANN, BOB)
    assert provider.header("x-campaign") == [["spring"]] * 2
    assert provider.header("list-id") == [["<own.example>"]] * 2


@pytest.mark.parametrize(("name", "field"), [
    ("postmark", "template_model"), ("sendgrid", "dynamic_template_data"), ("resend", "template"),
    ("mailgun", "mailgun_variables"), ("mailgun", "mailgun_recipient_variables"),
    ("mailgun", "mailgun_template_variables")])
def test_a_template_gets_the_link(provider: Provider, own: Cluster, name: str, field: str) -> None:
    values = {"footer": [{"link": LINK, "text": "Grüße", "year": 2027}],
              "variables": json.dumps({"link": LINK})}
    headers, attributes = {
        "postmark": ({"postmark_template_alias": "news"}, {field: values}),
        "mailgun": ({"template": "news"}, {field: values})}.get(name, ({field: values}, {}))
    provider.send(name, mail(ANN, BOB, headers=headers), **attributes)
    assert [one["TemplateModel"] for one in provider.mails] == [
        json.loads(json.dumps(values).replace(LINK, link))
        for link in assert_own_links(provider, own, ANN, BOB)]


def test_personalizations_are_checked(provider: Provider, own: Cluster) -> None:
    entries = [{"to": [{"email": to}], "bcc": [{"email": bcc}], "headers": OLD_LINK,
                "dynamic_template_data": {"name": to, "link": LINK}}
               for to, bcc in ((BOB, LEFT), (DEAD, CY))]
    done = provider.send("sendgrid", mail(ANN, headers={"personalizations": entries}))["value"]
    _, bob, cy = assert_own_links(provider, own, ANN, BOB, CY)
    assert [one["TemplateModel"] for one in provider.mails] == [
        None, {"name": BOB, "link": bob}, {"name": DEAD, "link": cy}]
    assert done["status"][LEFT] == done["status"][DEAD] == "suppressed"


@pytest.mark.parametrize("status", ["400 Bad Request", "503 Service Unavailable"])
def test_a_copy_that_sendgrid_rejects_is_not_sent(provider: Provider, status: str) -> None:
    """Its adapter only returns the response."""
    provider.answer = lambda asked: reply(
        {"MessageID": "id"}, status if BOB.encode() in asked.body else "202 Accepted")
    assert f"rejected a copy with status {status[:3]}" in str(provider.send("sendgrid", mail(BOB)))
    assert "some copies failed" in str(provider.send("sendgrid", mail(BOB, ANN)))
    assert provider.recipients == [[BOB], [BOB], [ANN]]


def test_a_receipt_needs_only_personalizations(provider: Provider) -> None:
    entries = [{"to": [{"email": one}]} for one in (LEFT, DEAD, ANN)]
    provider.send("sendgrid", mail(headers={"personalizations": entries}, **RECEIPT))
    assert provider.recipients == [[LEFT], [ANN]]


@pytest.mark.parametrize("field", UNCHECKED)
def test_only_a_receipt_may_have_unchecked_recipients(
        app: Application, own: Cluster, sink: Sink, field: str) -> None:
    headers = {field: UNCHECKED[field]}
    assert f"cannot check the recipients in {field}" in app.send(ANN, headers=headers)["error"]
    linked = app.send(ANN, headers=headers, text=LINK, **RECEIPT)
    assert f"cannot check the recipients in {field}" in (linked["error"] or "")
    assert app.send(BOB, headers=headers, **RECEIPT)["value"] == {BOB: "sent"}
    app.configure(own, sink, mode="observe")
    app.send(BOB, headers=headers, **RECEIPT)
    assert not app.do("log")
    app.send(CY, headers=headers)
    assert f"would refuse a message of ShopMailer#letter: cannot check the recipients in {field}" \
        in app.do("log")
    assert sink.recipients == [BOB, BOB, CY]
    eventually(lambda: "error: recipients in ShopMailer#letter" in [
        row["rule"] for row in Api(own.node).ok("GET", "/v1/observations")["counts"]],
        "the count", every=0.2)


def test_a_continued_job_repeats_no_copy(app: Application, sink: Sink) -> None:
    """The second step sends the first step's message again on purpose."""
    sink.moods[BOB] = b"450 later"
    app.do("start", "StepsJob", [mail(ANN, BOB, CY)] * 2)
    assert app.do("work") == 1 and sink.recipients == [ANN, CY]
    assert app.do("work") == 1 and sink.recipients == [ANN, CY, BOB]
    sink.moods[CY] = b"450 later"
    assert [app.do("work") for _ in range(3)] == [1, 1, 0]
    assert sink.recipients[3:] == [ANN, BOB, CY]


@pytest.mark.parametrize("job", ["DailyJob", "FailingDailyJob"])
def test_a_job_that_queues_itself_starts_anew(app: Application, sink: Sink, job: str) -> None:
    app.do("start", job, mail(ANN))
    assert [app.do("work"), app.do("work")] == [1, 1] and sink.recipients == [ANN, ANN]


def test_a_further_message_does_not_fail_the_job(app: Application, sink: Sink) -> None:
    """The queue's own retry would repeat the job's message."""
    app.do("enqueue", [mail(ANN, headers={"X-Audit": "yes"})])
    assert not app.attempt("work")["error"] and len(sink.mails) == 1


@pytest.mark.parametrize("header", ["X-Quiet", "X-Rescue"])
def test_a_job_fails_if_quell_stops_its_mail(
        app: Application, own: Cluster, sink: Sink, header: str) -> None:
    """Also with `raise_delivery_errors = false`, or a mailer that hides every error."""
    def error_of(*to: str, **headers: str) -> str:
        app.do("enqueue", [mail(*to, headers={header: "yes", **headers})])
        return app.attempt("work")["error"] or "none"

    sink.moods[ANN] = b"550 no"
    assert error_of(ANN) == error_of() == "none"  # These are hidden without Quell too.
    assert "InvalidMessage" in error_of(ANN, **{"X-Quell-Topics": "news"})
    app.configure(own, sink, {"key": "wrong"})
    assert "Refused" in error_of(ANN)
    app.do("enqueue", [mail(ANN, headers={"X-Handle": "yes"})])
    assert app.do("work") == 0
    app.do("forget_client")
    assert "QUELL_NODES" in error_of(ANN) and not sink.mails


def test_the_log_has_every_loss_and_no_address(app: Application, sink: Sink) -> None:
    app.send(LEFT, DEAD)
    sink.moods[ANN] = f"550 <{ANN}> is unknown".encode()
    app.send(ANN)
    app.do("forget_client")
    app.send(BOB, **RECEIPT)
    log = app.do("log")
    for line in ("dropped a recipient of ShopMailer#letter: unsubscribe", ": hard_bounce",
                 "did not send ShopMailer#letter: 550 [address] is unknown", "set QUELL_NODES"):
        assert line in log
    assert "@" not in log and not sink.mails


@pytest.mark.parametrize("client", [{}, {"nodes": None}], ids=["node", "fake"])
def test_signing_up_again(app: Application, own: Cluster, client: dict[str, Any]) -> None:
    def allowed(state: dict[str, Any]) -> dict[str, bool]:
        return {one["name"]: one["allowed"] for one in state["topics"]}

    app.configure(own, None, client)
    person = "a+" + address()
    app.do("suppress", person, "marketing", None, "import")
    seen = app.do("preferences", f"Ann <{person}>")
    assert seen["stopped_by"] == ["import"]
    assert "Refused" in app.attempt("set_preferences", person, {"news": True}, None)["error"]
    state = app.do("set_preferences", person, {"news": True}, seen["version"])
    assert allowed(state) == {"news": True, "offers": False} and not state["allowed"]
    assert app.do("check", [person], "marketing", "news")[0] == [person]
    assert not allowed(app.do("set_preferences", person, {"news": False}, None))["news"]
    late = app.attempt("set_preferences", person, {"news": True}, state["version"])
    assert "Conflict" in late["error"]
    assert app.do("check", [person], "marketing", "news")[1] == ["unsubscribe"]
    version = app.do("preferences", person)["version"]
    assert app.do("set_preferences", person, {"*": True}, version)["allowed"]


def test_a_conflict_gets_no_second_opinion(app: Application, own: Cluster) -> None:
    conflict = reply({"detail": "The recipient has opted out."}, "409 Conflict")
    with Pretender(lambda _: conflict) as one, Pretender(lambda _: conflict) as other:
        app.configure(own, None, {"nodes": [one.url, other.url]})
        assert "Conflict" in app.attempt("set_preferences", ANN, {"news": True}, "1")["error"]
    assert len(one.asked + other.asked) == 1
