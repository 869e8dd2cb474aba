"""One table of cases for what providers receive from Django, Nodemailer, Rails and Symfony.

The adapters are real, except for those in providers.cjs and the stand-ins in providers.rb. All of
them call one mock. LEFT has left the newsletter, and BLOCKED has a legal block.
"""

import contextlib
import functools
import json
import re
import sys
from typing import Any, NamedTuple

import pytest

from api import Api
from cluster import DEADLINE, ROOT
from installing import environment, libraries, run
from mailers import LINK, Application, mail
from node_package import Project, installed, needs_node
from sending import sending_cluster
from sending_api import SendingApi

pytestmark = [pytest.mark.slow, pytest.mark.integration]

SUPPORT = ROOT / "Tests" / "Support"
ANN, BOB, CY, LEFT, BLOCKED = (
    f"{name}@example.org" for name in ("ann", "bob", "cy", "left", "blocked"))
VALUES = {"leave": LINK}
RECEIPT = {"X-Quell-Stream": "transactional"}
OLD = {"list-unsubscribe": "<https://old.example>", "list-unsubscribe-post": "old"}
HIDDEN = {"X-SMTPAPI": json.dumps({"to": [LEFT]})}
CANNOT = "cannot check the recipients in "


class Adapter(NamedTuple):
    """`template` has the fields of a message that pass `VALUES` to a stored template."""

    framework: str
    name: str
    template: dict[str, Any] | None = None
    has_personalizations: bool = False
    has_headers: bool = True


def attributes(**given):
    return {"attributes": given}


STORED = {"text": "", "subject": "", **attributes(template_id="1", merge_global_data=VALUES)}
TEMPLATES = {**dict.fromkeys("amazon_ses brevo mailgun mailjet postmark sendgrid".split(), STORED),
             "mailersend": STORED, "resend": None,
             "sparkpost": attributes(merge_global_data=VALUES)}
ANYMAIL = {name: Adapter("django", f"anymail.backends.{name}.EmailBackend", template)
           for name, template in TEMPLATES.items()}
ADAPTERS = {
    **{f"anymail-{name}": adapter for name, adapter in ANYMAIL.items()},
    "django-postmarker": Adapter("django", "postmarker.django.EmailBackend"),
    "django-ses": Adapter("django", "django_ses.SESBackend"),
    "django-sendgrid": Adapter("django", "sendgrid_backend.SendgridBackend",
                               attributes(template_id="1", dynamic_template_data=VALUES), True),
    "node-sendgrid": Adapter(
        "node", "nodemailer-sendgrid", attributes(dynamicTemplateData=VALUES), True),
    "node-mailgun": Adapter("node", "Mailgun", attributes(**{"v:leave": LINK})),
    "node-plain": Adapter("node", "plain", has_headers=False),
    "rails-postmark": Adapter("rails", "postmark", {
        "headers": {"postmark_template_alias": "1"}, **attributes(template_model=VALUES)}),
    "rails-sendgrid": Adapter(
        "rails", "sendgrid", {"headers": {"dynamic_template_data": VALUES}}, True),
    "rails-mailgun": Adapter("rails", "mailgun", attributes(mailgun_variables=VALUES)),
    **{f"rails-{name}": Adapter("rails", name) for name in ("resend", "ses", "ses_v2")},
    "symfony-mailgun": Adapter("symfony", "mailgun+api", {
        "headers": {"t:variables": json.dumps(VALUES).replace("/", r"\/")}}),
    **{f"symfony-{name}": Adapter("symfony", f"{name}+api")
       for name in ("postmark", "sendgrid", "ses")},
}


class Case(NamedTuple):
    """A message, and who receives it."""

    message: dict[str, Any]
    arrives: tuple[str, ...] = ()
    error: str = ""
    throttled: tuple[str, ...] = ()


ENTRIES = [{"to": [{"email": to}], "bcc": [{"email": bcc}], "headers": OLD}
           for to, bcc in ((ANN, LEFT), (BLOCKED, BOB))]
CASES = {
    "newsletter": Case(mail(f"Ann Lee <{ANN}>", BLOCKED, cc=[LEFT, BOB], bcc=[CY], text=LINK,
                            headers=OLD), (ANN, BOB, CY)),
    "receipt": Case(mail(ANN, BLOCKED, cc=[LEFT], bcc=[CY], headers=RECEIPT), (ANN, CY, LEFT)),
    "throttling": Case(mail(ANN, BOB, CY, text=LINK), (ANN, BOB, CY), throttled=(BOB,)),
    "template": Case(mail(ANN, LEFT, BOB), (ANN, BOB)),
    "personalizations": Case(mail(text=LINK, **attributes(personalizations=ENTRIES)), (ANN, BOB)),
    "personalizations in a receipt": Case(
        mail(headers=RECEIPT, **attributes(personalizations=ENTRIES)), (ANN, BOB, LEFT)),
    "personalizations that are unreadable": Case(
        mail(ANN, **attributes(personalizations=[{"to": [{"address": LEFT}]}])),
        error=CANNOT + "personalizations"),
    "hidden recipients": Case(mail(ANN, headers=HIDDEN), error=CANNOT + "X-SMTPAPI"),
    "hidden recipients of a link": Case(
        mail(ANN, headers=HIDDEN | RECEIPT, text=LINK), error=CANNOT + "X-SMTPAPI"),
    "hidden recipients of a receipt": Case(mail(ANN, headers=HIDDEN | RECEIPT), (ANN,)),
}


def applies(name, title):
    return {"template": ADAPTERS[name].template, "hidden": name.endswith("sendgrid"),
            "personalizations": ADAPTERS[name].has_personalizations}.get(title.split()[0], True)


def row(name, *more):
    return pytest.param(name, *more, marks=[needs_node] * name.startswith("node"))


class Senders(contextlib.ExitStack):
    """Starts each framework's application when a test first needs it."""

    def __init__(self, cluster, api):
        super().__init__()
        self.cluster, self.api, self.logs = cluster, api, {}
        self.application = functools.cache(lambda name: self.enter_context(self.start(name)))

    def start(self, framework):
        if framework == "rails":
            return Application("rails")
        if framework == "node":
            return Application(["node", SUPPORT / "providers.cjs", self.api.url],
                               NODE_PATH=str(installed()), **environment(self.cluster))
        paths = [ROOT / "Clients" / "Python", *map(libraries, ("senders", "site", "adapters"))]
        return Application(
            [sys.executable, "-P", SUPPORT / "providers_django.py", self.api.url],
            AWS_ACCESS_KEY_ID="test", AWS_SECRET_ACCESS_KEY="test", AWS_DEFAULT_REGION="us-east-1",
            AWS_EC2_METADATA_DISABLED="true", AWS_MAX_ATTEMPTS="1",
            **environment(self.cluster, *paths))

    def send(self, name, message, throttled=(), **options):
        """Sends, and retries as the guides describe. Returns the `error` and the `log`."""
        for kept in (self.api.inbox, self.api.asked, self.api.throttles):
            kept.clear()
        self.api.throttles.update(throttled)
        framework, adapter, *_ = ADAPTERS[name]
        send = {"rails": self.by_rails, "symfony": self.by_symfony}.get(framework)
        result = (send or self.application(framework).attempt)(
            adapter, options, {"attributes": {}, **message})
        assert not self.api.throttles.total(), result
        self.logs[name] = self.logs.get(name, "") + result["log"]
        return result

    def by_rails(self, adapter, options, message):
        if "personalizations" in message["attributes"]:
            message["headers"] = message["headers"] | message.pop("attributes")
        rails = self.application("rails")
        rails.configure(self.cluster, None, **options)
        rails.do("choose", adapter, self.api.server_address[1])
        rails.do("enqueue", [message])
        errors = [rails.attempt("work")["error"] for _ in range(3)]
        return {"error": next(filter(None, errors), None), "log": rails.do("log")}

    def by_symfony(self, adapter, options, message):
        settings = {"unclassified": "marketing/news", "fail_open_after": DEADLINE, **options}
        order = {"dsn": f"{adapter}://a:b@127.0.0.1", "settings": settings, "mails": [message]}
        done = json.loads(run("php", SUPPORT / "providers.php", input=json.dumps(order),
                              env={**environment(self.cluster), "PROVIDER": self.api.url}))
        result, = done["results"]
        return {"error": None if result == "1" else result, "log": "\n".join(done["log"])}

    def assert_own_links(self, people, in_content=True, in_headers=True):
        """Each of these people got one message, which has no link but their own."""
        inbox = sorted(self.api.inbox)
        assert [one.address for one in inbox] == list(people)
        for one, own in zip(inbox, Api(self.cluster.node).prepare(list(people)), strict=True):
            links = re.findall(r"""https:[^"' ]*/u/[\w-]+|QUELL_""", one.content)
            assert set(links) == ({own["url"]} if in_content else set())
            for name in ("List-Unsubscribe", "List-Unsubscribe-Post"):
                assert one.header(name) == [own["headers"][name]] * in_headers


@pytest.fixture(scope="module")
def senders(tmp_path_factory):
    with (sending_cluster(tmp_path_factory.mktemp("adapters") / "dev") as cluster,
          SendingApi() as api, Senders(cluster, api) as made):
        Api(cluster.node).suppress(LEFT)
        Api(cluster.node).suppress(BLOCKED, "*", "*", "legal")
        yield made


@pytest.mark.parametrize("name, title", [
    row(name, title) for name in ADAPTERS for title in CASES if applies(name, title)])
def test_case(senders, name, title):
    adapter, case = ADAPTERS[name], CASES[title]
    message = case.message | (adapter.template if title == "template" else {})
    error = senders.send(name, message, case.throttled)["error"]
    assert case.error in str(error) if case.error else error is None
    assert sorted(one.address for one in senders.api.inbox) == list(case.arrives)
    if "receipt" in title:
        assert "/u/" not in str(senders.api.inbox)
    elif case.arrives:
        senders.assert_own_links(case.arrives, in_headers=adapter.has_headers)
        assert adapter.has_headers or re.search("unsubscribe headers. [Uu]se", senders.logs[name])


@pytest.mark.parametrize("name", [row(name) for name in ADAPTERS if name.endswith("sendgrid")])
def test_observe_mode_reports_hidden_recipients(senders, name):
    for headers in (HIDDEN, HIDDEN | RECEIPT):
        log = senders.send(name, mail(ANN, headers=headers), mode="observe")["log"]
        assert (CANNOT in log) == (headers == HIDDEN) and senders.api.inbox


@pytest.mark.parametrize("name", [name for name in ADAPTERS if name.startswith("rails")])
def test_rails_retries_an_attempt_in_which_every_copy_was_throttled(senders, name):
    assert not senders.send(name, mail(ANN, BOB, text=LINK), (BOB, BOB))["error"]
    senders.assert_own_links([ANN, BOB])


@pytest.mark.parametrize("name", [row(name) for name in ADAPTERS if name.endswith("mailgun")])
def test_status_420_is_retried(senders, name, monkeypatch):
    monkeypatch.setattr(senders.api, "throttle_status", 420)
    throttled = (BOB, BOB) if name.startswith("rails") else (BOB,)  # Rails always retries once.
    assert not senders.send(name, mail(ANN, BOB, text=LINK), throttled)["error"]
    senders.assert_own_links([ANN, BOB])


@pytest.mark.parametrize("method", ["ses_bulk", "sparkpost"])
@pytest.mark.parametrize("headers", [{}, RECEIPT])
def test_rails_retries_throttling_without_a_status(senders, method, headers, monkeypatch):
    """A receipt stays one request, in whose response SES mixes accepted and throttled entries."""
    monkeypatch.setitem(ADAPTERS, method, Adapter("rails", method))
    assert not senders.send(method, mail(ANN, BOB, CY, headers=headers), (BOB, BOB))["error"]
    assert sorted(one.address for one in senders.api.inbox) == [ANN, BOB, CY]


def test_rails_repeats_no_entry_that_ses_accepted_beside_a_bcc(senders, monkeypatch):
    monkeypatch.setitem(ADAPTERS, "ses_bulk", Adapter("rails", "ses_bulk"))
    message = mail(ANN, BOB, bcc=[CY], headers=RECEIPT)
    assert not senders.send("ses_bulk", message, (BOB,))["error"]
    assert sorted(one.address for one in senders.api.inbox) == [ANN, BOB, CY]


@needs_node
def test_nodemailer_retries_what_ses_throttles_with_status_200(senders, tmp_path):
    project = Project(tmp_path, [senders.cluster.node.http], senders.cluster.api_key)
    assert project.evaluate("""
        const results = [{ BulkEmailEntryResults: [{ Status: "SUCCESS" }] },
                         { BulkEmailEntryResults: [{ Status: "ACCOUNT_THROTTLED" }] },
                         { Status: [{ Status: "Success" }] },
                         { Status: [{ Status: "AccountThrottled" }] }], calls = [];
        const send = ({ data }, done) => done(null, results[calls.push(data.to) - 1]);
        const mailer = useQuell(createTransport({ name: "API", send }), client(), NEWS);
        await mailer.sendMail(given);
        return [calls, (await failure(() => mailer.sendMail({ to: calls[0] }))).mayRetry];
        """, to=[ANN, BOB]) == [[ANN, BOB, BOB, ANN], True]


def test_messenger_retries_for_as_long_as_copies_get_through(senders):
    """Its `max_retries` is 3, and the provider accepts one copy in each attempt."""
    people = [f"reader{number}@example.org" for number in range(6)]
    with Application("symfony") as symfony:
        symfony.configure(senders.cluster, None)
        symfony.do("enqueue", [mail(*people, subject="Throttled")])
        assert [symfony.do("work") for _ in people] == [1] * 5 + [0]
        assert [to for _, to, *_ in symfony.do("posted")] == people


@needs_node
def test_nodemailer_retries_for_as_long_as_copies_get_through(senders, tmp_path):
    """Ann's copy is accepted during Bob's third attempt, which earns him a fifth."""
    project = Project(tmp_path, [senders.cluster.node.http], senders.cluster.api_key)
    assert project.evaluate("""
        let attempts = 0, accept;
        const send = ({ data }, done) => {
          if (data.to === given.to[0]) return accept = done;
          if (++attempts === 3) accept(null, {});
          done(attempts < 5 ? { code: 429 } : null, {});
        };
        const mailer = useQuell(createTransport({ name: "API", send }), client(), NEWS);
        return (await mailer.sendMail(given)).accepted;""", to=[ANN, BOB]) == [ANN, BOB]


def test_only_a_backend_that_obeys_the_envelope_shows_other_recipients(senders):
    senders.send("django-ses", mail(ANN, BOB))
    assert [one.header("To") for one in senders.api.inbox] == [[f"{ANN}, {BOB}"]] * 2
    for mode in ("enforce", "suppress"):
        own = {"To": BLOCKED, "cc": BLOCKED, "Bcc": BLOCKED}
        senders.send("django-postmarker", mail(ANN, LEFT, headers=own), mode=mode)
        assert [one.address for one in senders.api.inbox] == [ANN]


@pytest.mark.parametrize("name, fields", [
    row("django-sendgrid", {"template_id": "1", "sdk_objects": [ANN, LEFT, BOB]}),
    row("node-sendgrid", {"personalizations": [
        {"to": f"Ann <{ANN}>", "cc": [LEFT, {"email": BOB}], "dynamicTemplateData": VALUES}]})])
def test_personalizations_in_the_sdks_own_form_replace_to(senders, name, fields):
    assert not senders.send(name, mail(CY, attributes=fields))["error"]
    senders.assert_own_links([ANN, BOB])


@pytest.mark.parametrize("name, fields", [
    row("node-mailgun", {"h:list-unsubscribe": "<https://old.example>"}),
    row("anymail-mailgun", {"esp_extra": {"h:list-unsubscribe": "<https://old.example>"}}),
    row("anymail-postmark", {"esp_extra": {"Headers": [{"Name": "X-A", "Value": "1"}]}})])
def test_headers_in_a_providers_field_leave_one_pair(senders, name, fields):
    assert senders.send(name, mail(ANN, text=LINK, attributes=fields)) == {"error": None, "log": ""}
    senders.assert_own_links([ANN])


def test_django_passes_a_receipts_hidden_recipients_on_once(senders):
    senders.send("django-ses", mail(ANN, BLOCKED, BOB, headers=HIDDEN | RECEIPT))
    assert [one.address for one in senders.api.inbox] == [ANN, BOB] and len(senders.api.asked) == 1


def test_recipients_in_esp_extra_are_refused(senders):
    result = senders.send("anymail-postmark", mail(ANN, **attributes(esp_extra={"Bcc": LEFT})))
    assert CANNOT + "esp_extra" in result["error"] and not senders.api.inbox


def test_sparkposts_stored_template_gets_the_link_and_a_warning(senders):
    message = mail(ANN, **STORED) | attributes(**STORED["attributes"], from_email=None)
    result = senders.send("anymail-sparkpost", message)
    assert not result["error"] and "into the stored template" in result["log"], result
    senders.assert_own_links([ANN], in_headers=False)


def batch(name, **fields):
    template = ANYMAIL[name].template or attributes()
    return mail(f"Ann <{ANN}>", LEFT, BOB, headers=OLD, **template | fields) | attributes(
        **template["attributes"], merge_headers={ANN: {"X-Own": "1", **OLD}})


@pytest.mark.parametrize("name", [name for name in ANYMAIL if name != "mailersend"])
def test_an_anymail_batch_stays_one_request(senders, name):
    assert not senders.send(f"anymail-{name}", batch(name), keep_batches=True)["error"]
    senders.assert_own_links([ANN, BOB], in_content=bool(ANYMAIL[name].template))
    request, = senders.api.asked
    assert b"left" not in request.body and min(senders.api.inbox).header("X-Own") == ["1"]


@pytest.mark.parametrize("name, message, options, requests", [
    ("brevo", batch("brevo", cc=[CY]), {}, 2),
    ("brevo", batch("brevo", cc=[CY]), {"keep_batches": False}, 3),
    ("brevo", batch("brevo", cc=[CY], text=LINK), {}, 3),
    ("mailersend", mail(ANN, BOB, CY, **attributes(merge_data={}, merge_global_data=VALUES)),
     {}, 3),
    ("amazon_ses", batch("amazon_ses", cc=[CY]), {"throttled": [ANN]}, 3)])
def test_what_leaves_an_anymail_batch(senders, name, message, options, requests):
    assert not senders.send(f"anymail-{name}", message, **{"keep_batches": True} | options)["error"]
    senders.assert_own_links([ANN, BOB, CY])
    assert len(senders.api.asked) == requests
