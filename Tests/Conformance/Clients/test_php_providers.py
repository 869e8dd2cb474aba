"""What providers receive from Symfony's own transports behind Quell, and what the package logs."""

import base64
import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from api import Api
from cluster import DEADLINE, ROOT, Cluster
from installing import environment, run
from mailers import IN_SYSTEM, LINK, SYSTEM, mail
from milter import parsed
from sending import CountingProxy, sending_cluster

pytestmark = pytest.mark.integration

ANN, BOB, CY, LEFT, DEAD = (f"{name}@example.org" for name in ("ann", "bob", "cy", "left", "dead"))
POSTMARK, MAILGUN = "postmark+api://key@default", "mailgun+api://key:example.com@default"
DSNS = [POSTMARK, MAILGUN, "ses+https://id:key@default", "ses+api://id:key@default",
        "sendgrid+api://key@default", "mailgun+https://key:example.com@default"]
# Only Debian unstable has this one.
if SYSTEM and Path(SYSTEM, "usr/share/php/Symfony/Component/Mailer/Bridge/Resend").exists():
    DSNS.append("resend+api://key@default")
RECEIPT = {"X-Quell-Stream": "transactional"}


class Received(NamedTuple):
    """What a provider would deliver."""

    recipients: list[str]
    links: list[str]
    text: str


@pytest.fixture(scope="module")
def own(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    with sending_cluster(tmp_path_factory.mktemp("providers") / "dev") as made:
        Api(made.node).suppress(LEFT)
        Api(made.node).suppress(DEAD, "*", "*", "hard_bounce")
        yield made


def send(cluster: Cluster, dsn: str, *mails: dict[str, Any], nodes: str = "",
         **settings: Any) -> dict[str, Any]:
    """Returns the `requests`, the `log`, and in `results` each message's ID or error."""
    settings = {"unclassified": "marketing/news", "fail_open_after": DEADLINE, **settings}
    return json.loads(run(
        *IN_SYSTEM, "php", ROOT / "Tests/Support/providers.php",
        input=json.dumps({"dsn": dsn, "settings": settings, "mails": mails}),
        env=environment(cluster, nodes=nodes)))


def received(content_type: str, body: str) -> Received:
    """Reads a request to any of the providers."""
    if "json" in content_type:
        fields = json.loads(body)
    else:  # Mailgun
        parts = list(parsed(f"{content_type}\r\n\r\n{body}".encode()).iter_parts())
        pairs = [(one.get_param("name", header="Content-Disposition"), one.get_payload(decode=True))
                 for one in parts]
        fields = {name: value.decode() for name, value in pairs}
        fields["Headers"] = [{"Name": name.removeprefix("h:"), "Value": value.decode()}
                             for name, value in pairs]
    to = [fields.get(name) for name in ("To", "Cc", "Bcc", "to", "cc", "bcc", "Destination",
                                        "personalizations")]
    recipients = sorted(re.findall(r"\w+@example\.org", json.dumps(to)))
    content = fields.get("Content", {})
    if raw := base64.b64decode(content.get("Raw", {}).get("Data", "")) or fields.get(
            "message", "").encode():
        message = parsed(raw)
        assert not [one for one in message.walk() if one.get_content_maintype() == "application"]
        return Received(recipients, message.get_all("List-Unsubscribe", []),
                        message.get_body("plain").get_content().strip())
    simple = content.get("Simple", {})
    headers = [*fields.get("headers", {}).items(),
               *((one["Name"], one["Value"]) for one in (simple or fields).get("Headers", []))]
    text = (simple["Body"]["Text"]["Data"] if simple
            else fields.get("TextBody") or fields.get("text") or fields["content"][0]["value"])
    return Received(
        recipients, [value for name, value in headers if name.lower() == "list-unsubscribe"], text)


@pytest.mark.parametrize("dsn", DSNS, ids=lambda dsn: dsn.partition(":")[0])
def test_each_recipient_gets_one_link_and_the_application_the_id(own: Cluster, dsn: str) -> None:
    old = {name: "<https://old.example>" for name in (
        "List-Unsubscribe", *(["h:list-unsubscribe"] if dsn == MAILGUN else []))}
    done = send(own, dsn, mail(ANN, cc=[LEFT], bcc=[BOB], text=LINK, headers=old),
                mail(LEFT, cc=[DEAD], bcc=[CY], headers=RECEIPT))
    *copies, receipt = (received(*one) for one in done["requests"])
    assert copies == [([one["address"]], [one["headers"]["List-Unsubscribe"]], one["url"])
                      for one in Api(own.node).prepare([ANN, BOB])]
    assert receipt == ([CY, LEFT], [], "Hello")
    assert done["results"] == ["id-1", "id-3"]


def test_each_copy_has_its_embedded_image(own: Cluster) -> None:
    """Mailgun's transport renames the image, and then changes the HTML to match."""
    done = send(own, MAILGUN, mail(ANN, BOB, html='<img src="cid:images/logo">', attachment="a"))
    assert [re.findall(r'(?:cid:|filename=")([\w/]+)', body) for _, body in done["requests"]] == [
        ["logo", "logo"]] * 2


def test_recipients_and_placeholders_in_provider_fields(own: Cluster) -> None:
    others = {"X-SMTPAPI": json.dumps({"to": [LEFT]})}
    mails = [mail(ANN, headers=others), mail(ANN, headers={"t:variables": f'{{"a": "{LINK}"}}'}),
             mail(ANN, headers=others | RECEIPT), mail(ANN, headers={"X-SMTPAPI": '{"a": 1}'})]
    assert send(own, POSTMARK, *mails)["results"] == [
        "cannot check the recipients in X-SMTPAPI; use To, Cc or Bcc",
        "cannot replace QUELL_UNSUBSCRIBE_URL in the header t:variables", "id-1", "id-2"]
    with CountingProxy(own.node) as proxy:
        assert len(send(own, POSTMARK, *mails, nodes=proxy.url, mode="observe")["requests"]) == 4
    rules = [json.loads(one.body)["rule"] for one in proxy.asked if one.path == "/v1/observe"]
    assert [one.partition(" in ")[0] for one in rules[:3]] == [
        "error: recipients", "error: placeholder", "message"]


def test_errors_and_dropped_recipients_are_logged_without_addresses(own: Cluster) -> None:
    log = send(own, POSTMARK, mail(LEFT, DEAD, "refused@example.org"),
               mail(ANN, headers={"X-Quell-Topic": "nwes"}))["log"]
    expected = ["dropped a recipient of .*: unsubscribe", "dropped a recipient of .*: hard_bounce",
                "could not deliver a copy .* inactive address", "did not send .* inactive address",
                "did not send .* status 404"]
    assert all(re.search(*pair) for pair in zip(expected, log, strict=True)), log
    assert "@" not in "".join(log)


def test_mail_that_has_lost_its_template_is_reported(own: Cluster) -> None:
    log = send(own, POSTMARK, mail(ANN), mail(ANN, headers=RECEIPT), unclassified="transactional",
               streams={"emails/news.html.twig": "marketing/news"})["log"]
    assert len(log) == 1 and "applies `transactional`" in log[0] and "X-Quell-Stream" in log[0]


def test_a_newsletter_that_has_lost_its_template_is_refused(own: Cluster) -> None:
    """A password reset, which has no placeholder, still leaves; so does all mail when observed."""
    news = {"emails/news.html.twig": "marketing/news"}
    mails = mail(LEFT, text=LINK), mail(LEFT), mail(ANN, text=LINK, headers={
        "X-Quell-Stream": "marketing/news"})
    for guess in "transactional", "marketing/offers":
        refusal, *sent = send(own, POSTMARK, *mails, unclassified=guess, streams=news)["results"]
        assert f"may be `marketing/news` or `{guess}`; set X-Quell-Stream" in refusal
        assert sent == ["id-1", "id-2"]
    done = send(own, POSTMARK, *mails, unclassified="transactional", streams=news, mode="observe")
    assert len(done["requests"]) == 3 and "would refuse" in done["log"][0]


def test_a_lost_template_that_cannot_matter_is_no_error(own: Cluster) -> None:
    streams = {"emails/news.html.twig": "marketing/news"}
    assert not send(own, POSTMARK, mail(ANN, text=LINK), streams=streams)["log"]
    streams |= {"reset.html.twig": "transactional", "alert.html.twig": "skip"}
    assert send(own, POSTMARK, mail(ANN, text=LINK), streams=streams)["results"] == ["id-1"]
