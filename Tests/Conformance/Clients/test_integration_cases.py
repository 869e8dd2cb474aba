"""One table of cases for all mail integrations and the milter, so that they cannot drift apart.

In a case, `{ann}` and `{bob}` are new addresses, and `{lea}` has left the topic `news`. A second
table, `FAILOVERS`, has what each client does when nodes are slow or fail.
"""

import contextlib
import email.policy
import json
import re
import sys
import threading
from collections.abc import Iterator
from email.message import EmailMessage
from pathlib import Path
from typing import Any, NamedTuple

import pytest

import guide
from api import Api
from cluster import DEADLINE, ROOT, Cluster, address
from installing import environment, libraries, run
from mailers import FRAMEWORKS, RECEIPT, Application
from milter import PLACEHOLDER, MailServer, parsed, port_of
from node_package import Project, needs_node
from pretender import SILENCE, Asked, Pretender, reply, results
from quell_client import Client, QuellError
from sending import Sink

pytestmark = pytest.mark.integration

# The Ruby and PHP applications have the same rules as a callback.
RULES = ["from orders@shop.example.com transactional", "header Subject=viele grüße transactional",
         "sender cron@example.com skip", "default marketing/news"]
CANNOT = f"cannot replace {PLACEHOLDER}"
REF = {"X-Quell-Ref": "customer-7"}


class Case(NamedTuple):
    """A message, and from `arrives` on the expected result."""

    to: tuple[str, ...] = ("{ann}",)
    cc: tuple[str, ...] = ()
    bcc: tuple[str, ...] = ()
    author: str = "news@example.com"
    subject: str = "Hello"
    headers: dict[str, str] = {}
    text: str = "Hello"
    arrives: tuple[str, ...] = ("ann",)
    # The external ID in each recipient's link.
    refs: dict[str, str | None] = {}
    name: str | None = None
    becomes: str = "Hello"
    # A pattern of the error; then nothing arrives.
    error: str | None = None


BOTH, LEA = ("ann", "bob"), {"to": ("{lea}",), "arrives": ("lea",)}
NAMES = {
    "Ann Lee <%s>": "Ann Lee", '"Lee, Ann" <%s>': "Lee, Ann", "Änn Lée <%s>": "Änn Lée",
    "=?utf-8?q?=C3=84nn?= <%s>": "Änn", '"Ann <3" <%s>': "Ann <3", "<%s>": "", "%s (Ann)": "",
    '"bob@example.org" <%s>': "bob@example.org", "Ann (Sales) <%s>": "Ann",
    "Ann (bob@example.org) <%s>": "Ann"}
LINKS = {"%s": "{url}", "%s?preferences": "{url}?preferences", "http://%s": "{url}",
         "https://%s/": "{url}", "https://click.example.com/?url=%s":
         "https://click.example.com/?url={url}"}
CASES = {
    "ID": Case(to=('"Lee, Ann" <{ann}>',), headers=REF, refs={"ann": "customer-7"}),
    **{f"ID with {field}": Case(
        **{field: ("{bob}",)}, headers=REF, arrives=BOTH, refs={"ann": "customer-7", "bob": None})
       for field in ("cc", "bcc")},
    "ID of a suppressed recipient": Case(
        to=("{lea}",), cc=("{ann}",), headers=REF, refs={"ann": None}),
    "ID for two": Case(to=("{ann}", "{bob}"), headers=REF, arrives=BOTH, refs=dict.fromkeys(BOTH)),
    "empty ID": Case(headers={"X-Quell-Ref": ""}, refs={"ann": None}),
    "encoded ID": Case(headers={"X-Quell-Ref": "kunde-ü"}, refs={"ann": "kunde-ü"}),
    "address as ID": Case(headers={"X-Quell-Ref": "a@example.org"}, error="(?i)ref"),
    "long ID": Case(headers={"X-Quell-Ref": "7" * 65}, error="(?i)ref"),
    **{f"name {form}": Case(to=(form % "{ann}",), cc=(form % "{lea}",), name=name)
       for form, name in NAMES.items()},
    "author's name": Case(
        author='"orders@shop.example.com" <news@example.com>', to=("{lea}",), arrives=()),
    "author with a comma": Case(author='"Shop, Inc." <ORDERS@shop.example.com>', **LEA),
    "author with a comment": Case(author="orders@shop.example.com (Shop)", **LEA),
    "encoded subject": Case(subject="Schöne Ferien und " * 4 + "VIELE GRÜßE", **LEA),
    "skipped": Case(author="cron@example.com", headers={"X-Quell-Tag": "a"}, **LEA),
    "header before rule": Case(headers={"X-Quell-Stream": "marketing/offers"}, **LEA),
    **{f"link {form}": Case(text=form % PLACEHOLDER, becomes=link) for form, link in LINKS.items()},
    "two links": Case(text=f"{PLACEHOLDER} {PLACEHOLDER.lower()}", becomes="{url} {url}"),
    "wrapped link": Case(text="QUELL_UNSUB\nSCRIBE_URL", becomes="{url}"),
    **{f"dead link {form}": Case(text=form.format(PLACEHOLDER), error=CANNOT) for form in (
        "https://shop.example.com/{}", "https://click.example.com/?url=http%3A%2F%2F{}", "{}_2",
        "MY_{}")},
    "link in the subject": Case(subject=PLACEHOLDER, error=CANNOT),
    "link in a header": Case(headers={"List-Help": f"<{PLACEHOLDER}>"}, error=CANNOT),
    "link in List-Unsubscribe": Case(headers={"List-Unsubscribe": f"<{PLACEHOLDER}>"}),
    "link in a receipt's List-Unsubscribe": Case(
        author="orders@shop.example.com", headers={"List-Unsubscribe": f"<{PLACEHOLDER}>"},
        error=CANNOT),
    "link in skipped mail": Case(author="cron@example.com", text=PLACEHOLDER, error=CANNOT),
}
DJANGO = """
import json, sys, django.conf, django.core.mail, quell_client
mails, rules, port = json.load(sys.stdin)
django.conf.settings.configure(
    EMAIL_BACKEND="quell_client.django.EmailBackend", EMAIL_HOST="127.0.0.1", EMAIL_PORT=port,
    QUELL={"RULES": rules, "CLIENT": quell_client.Client(deadline=60)})
def send(mail):
    try:
        django.core.mail.EmailMultiAlternatives(
            mail["subject"], mail["text"], mail["from"], to=mail["to"], cc=mail["cc"],
            bcc=mail["bcc"], headers=mail["headers"], alternatives=[(mail["html"], "text/html")],
        ).send()
    except ValueError as error:
        return str(error)
print(json.dumps([send(mail) for mail in mails]))
"""
NODEMAILER = """
    const { mails, rules, port } = given;
    const mailer = useQuell(createTransport({ host: "127.0.0.1", port }), client(), { rules });
    return Promise.all(mails.map((mail) => mailer.sendMail(mail).then(() => null, String)));"""
Mails = list[dict[str, Any]]
# The error of each message, and each copy with its envelope recipient.
Sent = tuple[list[str | None], list[tuple[str, bytes]]]
# By case: the addresses, the error, and the copies.
Outcomes = dict[str, tuple[dict[str, str], str | None, list[tuple[str, EmailMessage]]]]


def by_library(library: str, cluster: Cluster, mails: Mails, folder: Path) -> Sent:
    """Sends all messages from one process."""
    with Sink() as sink:
        if library == "django":
            errors = json.loads(run(
                sys.executable, "-c", DJANGO, input=json.dumps([mails, RULES, sink.port]),
                env=environment(cluster, ROOT / "Clients" / "Python", libraries()), cwd=folder))
        elif library in FRAMEWORKS:
            with Application(library) as application:
                application.configure(cluster, sink)
                errors = [application.send(**mail)["error"] for mail in mails]
        else:
            errors = Project(folder, [cluster.node.http], cluster.api_key).evaluate(
                NODEMAILER, mails=mails, rules=RULES, port=sink.port)
    return errors, [(who, mail.content) for mail in sink.mails for who in mail.recipients]


def by_milter(cluster: Cluster, mails: Mails) -> Sent:
    """Passes one copy for each recipient, as Postfix does."""
    errors, copies = [], []
    with MailServer(port_of(cluster.node)) as server:
        for mail in mails:
            message, error = EmailMessage(email.policy.SMTP), None
            fields = {name: ", ".join(mail[name]) for name in ("to", "cc", "bcc") if mail[name]}
            for name, value in {"From": mail["from"], "Subject": mail["subject"], **fields,
                                **mail["headers"]}.items():
                message[name] = value
            message.set_content(mail["text"])
            message.add_alternative(mail["html"], subtype="html")
            recipients = [one.addr_spec for name in fields for one in message[name].addresses]
            del message["bcc"]
            for who in recipients:
                result = server.send(
                    message.as_bytes(), who, sender=message["From"].addresses[0].addr_spec)
                if result.decision == "accept":
                    copies.append((who, result.content))
                elif result.decision != "discard":
                    error = result.decision
            errors.append(error)
    return errors, copies


@pytest.fixture(scope="module")
def own(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    with Cluster(tmp_path_factory.mktemp("cases") / "dev", "--loops", "1", "--milter-listen",
                 "127.0.0.1", "--milter-rules", ",".join(RULES), "--public-url",
                 "https://unsubscribe.example.com") as made:
        Api(made.node).suppress("lea@example.org")
        yield made


@pytest.fixture(scope="module", params=[
    "django", pytest.param("nodemailer", marks=needs_node), "milter", *FRAMEWORKS])
def outcomes(request: pytest.FixtureRequest, own: Cluster,
             tmp_path_factory: pytest.TempPathFactory) -> Outcomes:
    """Sends all cases through one integration."""
    people = [{"ann": address(), "bob": address(), "lea": "lea@example.org"} for _ in CASES]
    mails = [{"from": case.author, "subject": case.subject, "text": case.text,
              "html": f'<a href="{case.text}">', "headers": {**case.headers, "X-Case": str(index)},
              **{field: [entry.format(**people[index]) for entry in getattr(case, field)]
                 for field in ("to", "cc", "bcc")}} for index, case in enumerate(CASES.values())]
    errors, sent = by_milter(own, mails) if request.param == "milter" else by_library(
        request.param, own, mails, tmp_path_factory.mktemp("project"))
    copies = [(who, parsed(content)) for who, content in sent]
    return {title: (people[index], errors[index],
                    [(who, mail) for who, mail in copies if mail["X-Case"] == str(index)])
            for index, title in enumerate(CASES)}


def link_of(mail: EmailMessage) -> str:
    """The link in List-Unsubscribe; empty without that header."""
    return mail.get("List-Unsubscribe", "").strip("<> ")


@pytest.mark.parametrize("title", CASES)
def test_case(own: Cluster, outcomes: Outcomes, title: str) -> None:
    case, (people, error, copies) = CASES[title], outcomes[title]
    if case.error:
        assert re.search(case.error, error or "") and not copies
        return
    assert error is None
    assert sorted(who for who, _ in copies) == sorted(people[name] for name in case.arrives)
    for who, mail in copies:
        text = case.becomes.format(url=link_of(mail))
        assert [part.get_content().strip() for part in mail.iter_parts()] == [
            text, f'<a href="{text}">']
        assert not re.search("(?i)x-quell|quell_", str(mail.items()))
        if case.name is not None:
            shown, = mail["To"].addresses
            assert shown.addr_spec == who and shown.display_name.startswith(case.name)
    for name, ref in case.refs.items():
        # The ID is part of the link, which is otherwise the same for one recipient and topic.
        expected, = Api(own.node).prepare([people[name]], refs=[ref])
        assert link_of(dict(copies)[people[name]]) == expected["url"]


class Failover(NamedTuple):
    """A password reset, which may fail open, to an address with a legal block."""

    # What the nodes do, in the order in which the client first calls them.
    nodes: tuple[str, ...]
    outcomes: tuple[str, ...]
    fail_open_after: float = 20


FAILOVERS = {
    "an outage": Failover(("503", "503"), ("sent",), 0.1),
    "a slow node keeps the whole deadline": Failover(("slow", "frozen", "frozen"), ("dropped",)),
    "unknown does not overrule a slow node": Failover(("slow", "cut off", "frozen"), ("dropped",)),
    "a proxy's 404": Failover(("no route",), ("retried",)),
    "a proxy's 404, then a node": Failover(("no route", "healthy"), ("dropped",)),
    "a proxy's 404, then 503": Failover(("no route", "503"), ("retried",)),
    "503, then a proxy's 404": Failover(("503", "no route"), ("retried",)),
    "unknown, then a proxy's 404": Failover(("cut off", "no route"), ("retried",)),
    "Quell's 404": Failover(("no stream",) * 2, ("refused",)),
    "503, then Quell's 404": Failover(("503", "no stream"), ("retried", "refused")),
}
DJANGO_FAILOVER = """
import json, sys, django.conf, django.core.mail, quell_client, quell_client.django
django.conf.settings.configure(EMAIL_BACKEND="quell_client.django.EmailBackend")
def send(urls, seconds, who):
    connection = django.core.mail.get_connection(
        client=quell_client.Client(urls, deadline=60), stream="transactional", wait=0,
        fail_open_streams=["transactional"], fail_open_after=seconds,
        delivery_backend="django.core.mail.backends.locmem.EmailBackend")
    try:
        sent = django.core.mail.send_mail("Hi", "", "a@example.com", [who], connection=connection)
        return "sent" if sent else "dropped"
    except quell_client.django.NotSent:
        return "retried"
    except quell_client.QuellError:
        return "refused"
print(json.dumps([send(*call) for call in json.load(sys.stdin)]))
"""
NODEMAILER_FAILOVER = """
    return Promise.all(given.calls.map(([nodes, seconds, to]) => useQuell(
      createTransport({ streamTransport: true }), client({ nodes, hedgeAfterMs: 250 }), {
        stream: "transactional", failOpenStreams: ["transactional"],
        failOpenAfterMs: seconds * 1000,
      }).sendMail({ from: "a@example.com", to }).then(
        ({ recipients }) => recipients[0].status === "suppressed" ? "dropped" : "sent",
        ({ code }) => ({ EQUELLRETRY: "retried", EQUELL: "refused" })[code])));"""
# The nodes' URLs, the deadline in seconds, and the recipient.
Call = tuple[list[str], float, str]


@contextlib.contextmanager
def failing_nodes(cluster: Cluster, roles: tuple[str, ...]) -> Iterator[list[str]]:
    """URLs in front of the real node. The slow one responds once a frozen one has been called."""
    unused, assigned, lock = iter(roles), dict[str, str](), threading.Lock()
    has_moved_on = threading.Event()

    def respond(asked: Asked) -> bytes:
        with lock:
            host = asked.headers["host"]
            role = assigned[host] = assigned.get(host) or next(unused)
        if role == "frozen":
            has_moved_on.set()
            return SILENCE
        if role == "cut off":
            return reply(results(asked, decision="unknown") | {"class": "transactional"})
        if role in ("503", "no route"):
            return reply(b"<html>", "503 Down" if role == "503" else "404 Not Found")
        if role == "slow":
            has_moved_on.wait(DEADLINE)
        body = json.loads(asked.body) | ({"stream": "misspelled"} if role == "no stream" else {})
        answer = Api(cluster.node).send("POST", asked.path, body)
        return reply(answer.body, f"{answer.status} Forwarded")

    with contextlib.ExitStack() as stack:
        stack.callback(has_moved_on.set)
        yield [stack.enter_context(Pretender(respond)).url for _ in roles]


def fail_over_in_python(cluster: Cluster, urls: list[str], seconds: float, who: str) -> str:
    with Client(urls, cluster.api_key) as client:
        try:
            one = client.prepare(who, stream="transactional", fail_open_after=seconds)
        except QuellError:
            return "refused"
    return "sent" if one.may_send else "retried" if one.ask_again else "dropped"


def fail_over_in_swift(cluster: Cluster, urls: list[str], _: float, who: str) -> str:
    with guide.Program([guide.WORKER], urls, cluster.api_key) as program:
        return {"send": "sent", "drop": "dropped", "unknown": "retried"}[program.ask(who)[0]]


def fail_over_in(application: Application, cluster: Cluster, call: Call) -> str:
    urls, seconds, who = call
    with Sink() as sink:
        application.configure(cluster, sink, {"nodes": urls}, fail_open_after=seconds,
                              fail_open_streams=["transactional"])
        error = application.send(who, **RECEIPT)["error"]
    if error and not sink.mails:
        return "retried" if "NotSent: " in error else "refused" if "Refused: " in error else error
    return "sent" if sink.mails else "dropped"


@pytest.mark.parametrize("client", [
    "python", "django", pytest.param("nodemailer", marks=needs_node), *FRAMEWORKS, "swift"])
def test_failover(own: Cluster, client: str, tmp_path: Path) -> None:
    """No further node and no proxy's page makes a client send without a decision."""
    if client == "swift" and (why := guide.lack(client)):
        pytest.skip(why)
    who = address()
    Api(own.node).suppress(who, "*", "*", "legal")
    with contextlib.ExitStack() as stack:
        calls = [(stack.enter_context(failing_nodes(own, case.nodes)), case.fail_open_after, who)
                 for case in FAILOVERS.values()]
        if client == "django":
            found = json.loads(run(
                sys.executable, "-c", DJANGO_FAILOVER, input=json.dumps(calls), cwd=tmp_path,
                env=environment(own, ROOT / "Clients" / "Python", libraries())))
        elif client == "nodemailer":
            found = Project(tmp_path, [], own.api_key).evaluate(NODEMAILER_FAILOVER, calls=calls)
        elif client in FRAMEWORKS:
            application = stack.enter_context(Application(client))
            found = [fail_over_in(application, own, call) for call in calls]
        else:
            send = fail_over_in_swift if client == "swift" else fail_over_in_python
            found = [send(own, *call) for call in calls]
    # Swift's `check` neither fails open nor throws.
    instead = {"sent": "retried", "refused": "retried"} if client == "swift" else {}
    wrong = [(title, outcome) for title, outcome in zip(FAILOVERS, found, strict=True)
             if outcome not in [instead.get(one, one) for one in FAILOVERS[title].outcomes]]
    assert not wrong, str(wrong)


@pytest.mark.parametrize("framework", FRAMEWORKS)
def test_only_a_proxys_404_is_retried(own: Cluster, framework: str) -> None:
    """Ruby and PHP report a proxy's other pages as errors, which applications rescue."""
    with Application(framework) as application:
        for status in (301, 401, 403, 404, 413):
            with Pretender(lambda _, status=status: reply(b"<html>", f"{status} No")) as proxy:
                outcome = fail_over_in(application, own, ([proxy.url], DEADLINE, address()))
            assert outcome == ("retried" if status == 404 else "refused"), status
