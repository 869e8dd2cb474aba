"""One table of cases for all mail integrations and the milter, so that they cannot drift apart.

In a case, `{ann}` and `{bob}` are new addresses, and `{lea}` has left the topic `news`. A second
table, `FAILOVERS`, has what each client does when nodes are slow or fail, and a third,
`CONDITIONS`, what it does when connections to one URL fail. `test_distant_worker` adds
connections that are only slow.
"""

import contextlib
import email.policy
import json
import re
import signal
import sys
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from email.message import EmailMessage
from pathlib import Path
from typing import Any, NamedTuple

import pytest

import guide
from api import Api
from cluster import BINARY, DEADLINE, ROOT, Cluster, address, eventually
from distant import NAMES as DISTANT_NAMES
from distant import Distant
from installing import environment, libraries, run
from linkless import restart_without_public_url
from mailers import FRAMEWORKS, RECEIPT, Application
from milter import PLACEHOLDER, MailServer, parsed, port_of
from node_package import Project, needs_node
from one_url import OneUrl, with_name
from pretender import SILENCE, Asked, Pretender, reply, results
from quell_client import Client, QuellError
from sending import Sink
from workers import TAG, Worker, asking

pytestmark = pytest.mark.integration

# The Ruby and PHP applications have the same rules as a callback.
RULES = ["from orders@shop.example.com transactional", "header Subject=viele grüße transactional",
         "sender cron@example.com skip", "default marketing/news"]
INTEGRATIONS = ["django", pytest.param("nodemailer", marks=needs_node), "milter", *FRAMEWORKS]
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
    except (ValueError, quell_client.QuellError) as error:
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
    with Cluster(tmp_path_factory.mktemp("cases") / "dev", "--worker-threads", "1",
                 "--milter-listen",
                 "127.0.0.1", "--milter-rules", ",".join(RULES), "--public-url",
                 "https://unsubscribe.example.com") as made:
        Api(made.node).suppress("lea@example.org")
        yield made


@pytest.fixture(scope="module", params=INTEGRATIONS)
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


@pytest.fixture(scope="module")
def linkless(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    with Cluster(tmp_path_factory.mktemp("linkless") / "dev", "--worker-threads", "1",
                 "--milter-listen", "127.0.0.1", "--milter-rules", ",".join(RULES)) as made:
        restart_without_public_url(made.node)
        yield made


@pytest.mark.slow
@pytest.mark.parametrize("library", INTEGRATIONS)
def test_a_node_without_a_public_url(linkless: Cluster, library: str, tmp_path: Path) -> None:
    """A password reset leaves. Mail that needs a link stays, and the error names the key."""
    mails = [{"from": author, "subject": "Hello", "text": text, "html": text, "headers": {},
              "to": [address()], "cc": [], "bcc": []} for author, text in (
                  ("orders@shop.example.com", "Hello"), ("orders@shop.example.com", PLACEHOLDER),
                  ("news@example.com", "Hello"))]
    errors, sent = by_milter(linkless, mails) if library == "milter" else by_library(
        library, linkless, mails, tmp_path)
    assert [who for who, _ in sent] == mails[0]["to"], errors
    assert errors[0] is None and all("public_url" in str(one) for one in errors[1:]), errors
    assert library != "milter" or all(str(one).startswith("4") for one in errors[1:]), errors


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


class Condition(NamedTuple):
    """What happens to a worker that reaches Quell at one URL. `one_url.py` explains the roles."""

    # The role of the connection that an earlier mail has left open.
    old: str = "healthy"
    # The roles of new connections, in order. The last one repeats.
    new: tuple[str, ...] = ("healthy",)
    # The roles of the first two addresses of a name, whose third address is healthy.
    addresses: tuple[str, ...] = ()
    # The most requests that the mails may need beyond one for each.
    repeats: int = 1
    # Whether the worker is stopped from its first request until after the deadline.
    is_paused: bool = False

    @property
    def is_outage(self) -> bool:
        return self.new[-1] != "healthy"


ROLES = ("silent", "reset", "502", "503", "cut off")
CONDITIONS = {
    "prompt nodes": Condition(repeats=0),
    **{f"the idle connection: {role}": Condition(role) for role in ROLES},
    **{f"the first connection: {role}": Condition(new=(role, "healthy")) for role in ROLES},
    "three connections without a decision": Condition(
        new=("cut off", "503", "cut off", "healthy"), repeats=3),
    "three connections that fail in different ways": Condition(
        "cut off", ("502", "reset", "healthy"), repeats=3),
    "a reset, and then a connection without a decision": Condition(
        "reset", ("cut off", "healthy"), repeats=2),
    "a silent idle connection, and then a frozen node": Condition(
        "silent", ("silent", "healthy"), repeats=2),
    "a worker that is paused past its deadline": Condition(is_paused=True),
    "two addresses: dead": Condition(addresses=("dead", "dead"), repeats=0),
    **{f"two addresses: {role}": Condition(addresses=(role, role), repeats=2) for role in ROLES},
    **{f"an outage: {role}": Condition(role, (role,), repeats=3) for role in ROLES[1:]},
    "an outage: only the idle connection denies": Condition("denying", ("503",), repeats=3),
}
CLIENTS = ("python", "django", "nodemailer", *FRAMEWORKS, "swift")
# These keep no connection that has failed to decide.
CLOSE_AFTER_UNKNOWN = ("rails", "swift")
# A silent connection costs a third of this time.
SILENCE_DEADLINE = 15
BLOCKED = "blocked@example.org"


class Seen(NamedTuple):
    """The statuses of the mails, and what they caused."""

    statuses: list[str]
    requests: int
    connections: int
    seconds: float
    # The checks of the first mail that reached the node.
    first: list[dict[str, Any]]


def pause(worker: Worker, seconds: float) -> None:
    worker.program.send_signal(signal.SIGSTOP)
    threading.Timer(seconds, worker.program.send_signal, [signal.SIGCONT]).start()


def live_through(worker: Worker, case: Condition) -> Seen:
    """Sends to a free and a blocked address in turn, so that a late answer would show."""
    with OneUrl(worker.cluster, case.addresses) as url:
        # Elsewhere, a client that waited for its deadline would hang the test.
        is_silent = "silent" in (case.old, *case.new, *case.addresses)
        worker.use(url.url, SILENCE_DEADLINE if is_silent or case.is_paused else 20 * DEADLINE)
        if case.old != "healthy":
            assert worker.send(address()) == "sent"
        url.change(case.old, case.new)
        if case.is_paused:
            url.on_request = lambda: pause(worker, SILENCE_DEADLINE + 1)
        before, start = url.asked, time.monotonic()
        statuses, first = [worker.send(address())], list(url.passed)
        statuses += [worker.send(who) for _ in range(5) for who in (BLOCKED, address())]
        asked = [one for one in url.asked if one not in before]
        new = {one.connection for one in asked} - {one.connection for one in before}
        return Seen(statuses, len(asked), len(new), time.monotonic() - start, first)


@pytest.fixture(scope="module")
def seen(request: pytest.FixtureRequest, own: Cluster,
         tmp_path_factory: pytest.TempPathFactory) -> Iterator[dict[tuple[str, str], Any]]:
    """Runs the selected rows. The clients run side by side, because they mostly wait."""
    Api(own.node).suppress(BLOCKED, "*", "*", "legal")
    prefix = with_name(tmp_path_factory.mktemp("name"))
    rows = [(item.callspec.params["client"], item.callspec.params["title"])
            for item in request.session.items
            if "seen" in item.fixturenames and item.module is request.module]
    found, workers = {}, {}
    with contextlib.ExitStack() as stack:
        for client, title in rows:
            if guide.lack({"swift": "swift", "nodemailer": "js"}.get(client, "python")) or (
                    CONDITIONS[title].addresses and not prefix):
                continue
            if client not in workers:
                workers[client] = (stack.enter_context(Worker(client, own, prefix)),
                                   stack.enter_context(ThreadPoolExecutor(1)))
            worker, thread = workers[client]
            found[client, title] = thread.submit(live_through, worker, CONDITIONS[title])
        yield found


# In an outage, Django calls the Python client again until FAIL_OPEN_AFTER has passed.
@pytest.mark.slow
@pytest.mark.parametrize("client, title", [
    (client, title) for client in CLIENTS for title, case in CONDITIONS.items()
    if not (client == "django" and case.is_outage) and not (client == "swift" and case.is_paused)
    and not (client in CLOSE_AFTER_UNKNOWN and case.old == "denying")])
def test_condition(seen: dict[tuple[str, str], Any], client: str, title: str) -> None:
    if (client, title) not in seen:
        pytest.skip("the client is not built, or this machine permits no mount namespace")
    case, found = CONDITIONS[title], seen[client, title].result()
    right, mails = ["sent"] + ["suppressed", "sent"] * 5, len(found.statuses)
    if case.old == "denying":
        assert found.statuses == [one.replace("sent", "unchecked") for one in right]
    elif case.is_outage:
        assert found.statuses == ["unknown" if client == "swift" else "unchecked"] * mails
    elif client == "swift":
        # It never fails open, so it keeps one mail for each bad connection instead of repeating.
        kept = len(case.addresses) if case.repeats and case.addresses else len(case.new) - 1
        assert found.statuses == ["unknown"] * kept + right[kept:]
    else:
        assert found.statuses == right
    # During an outage, a client may try one new connection a second.
    extra = case.repeats + case.is_outage * int(found.seconds)
    assert found.requests <= mails + extra
    keeps_none = client == "swift" or case.new[-1] == "reset" or (
        case.is_outage and client in CLOSE_AFTER_UNKNOWN)
    assert found.connections <= (mails if keeps_none else 1) + extra
    if found.first:
        assert len({one["message"] for one in found.first}) == 1
    if found.first and client != "swift":
        tags = [tuple(map(one.get, ("tag", "uncounted_tag", "tag_links"))) for one in found.first]
        assert tags == [(TAG, None, None)] + [(None, TAG, True)] * (len(tags) - 1)


OPT_OUTS = {
    "python": "quell.suppress(os.environ['WHO'], stream='marketing')",
    "node": "quell.suppress(process.env.WHO, { stream: 'marketing' }).then(() => quell.close());",
    "ruby": "QUELL.suppress(ENV['WHO'], stream: 'marketing')",
    "php": "$quell->suppress(getenv('WHO'), 'marketing');"}
LANGUAGES = {"nodemailer": "node", "rails": "ruby", "symfony": "php", "django": "python"}


def from_afar(client: str, cluster: Cluster, line: Distant, seconds: float) -> dict[str, Any]:
    """For each name, the statuses of a new client's mails, and whose opt-out it has sent."""
    found, language = {}, LANGUAGES.get(client, client)
    with Worker(client, cluster, line.prefix) as worker:
        for name in DISTANT_NAMES:
            url, who = f"https://{name}", address()
            worker.use(url, seconds)
            found[name] = [worker.send(one) for one in (BLOCKED, address())], who
            if client == "swift":  # Its worker only checks; the command has the same transport.
                run(*line.prefix, BINARY, "suppress", who, "--stream", "marketing",
                    env=environment(cluster, nodes=url))
            else:
                with asking(language, OPT_OUTS[language], cluster, url, line.prefix,
                            WHO=who) as program:
                    program.wait(DEADLINE)
    return found


# Three round trips take 0.9 of the 2 seconds, which leaves too little for a busy machine.
@pytest.mark.slow
@pytest.mark.parametrize("seconds, at_once", [
    (SILENCE_DEADLINE, len(CLIENTS)), pytest.param(2, 1, marks=pytest.mark.alone)])
def test_distant_worker(own: Cluster, seconds: float, at_once: int, tmp_path: Path) -> None:
    """Slow is not dead: a round trip of 300 ms and TLS, under a name with several addresses."""
    if why := guide.lack("swift") or guide.lack("js"):
        pytest.skip(why)
    Api(own.node).suppress(BLOCKED, "*", "*", "legal")
    try:
        line = Distant(own.node, tmp_path)
    except (PermissionError, FileNotFoundError):
        pytest.skip("this machine permits no network namespace with a TUN device")
    with line, ThreadPoolExecutor(at_once) as threads:
        found = list(threads.map(lambda one: from_afar(one, own, line, seconds), CLIENTS))
    written = [json.loads(one.body).get("address") for one in line.balancer.asked]
    rows = {(client, name): (statuses, written.count(who), Api(own.node).check_many([who])[0])
            for client, names in zip(CLIENTS, found, strict=True)
            for name, (statuses, who) in names.items()}
    assert not {row: seen for row, seen in rows.items()
                if (*seen[:2], seen[2]["decision"]) != (["suppressed", "sent"], 1, "deny")}


# Each program asks about a free address, and then twice about a blocked one. A request about HELD
# brings the signal SIGUSR1, and is answered late.
INTERRUPTIONS = {
    "a fork": {
        "python": "ask('FREE')\nif os.fork(): os.wait()\nask('BLOCKED')",
        "ruby": "ask('FREE'); Process.wait(fork { ask('BLOCKED') }); ask('BLOCKED')",
        "php": "$ask('FREE'); pcntl_fork() && pcntl_wait($status); $ask('BLOCKED');"},
    "a time limit": {
        "python": "signal.signal(signal.SIGUSR1, signal.default_int_handler); ask('FREE')\n"
                  "try: ask('HELD')\nexcept KeyboardInterrupt: ask('BLOCKED'); ask('BLOCKED')",
        "ruby": "trap('USR1') { raise Timeout::Error }; ask('FREE')\n"
                "begin; ask('HELD'); rescue Timeout::Error; 2.times { ask('BLOCKED') }; end",
        "php": "pcntl_signal(SIGUSR1, fn () => throw new LogicException()); $ask('FREE');"
               "try { $ask('HELD'); } catch (LogicException) { $ask('BLOCKED'); }"
               "$ask('BLOCKED');"},
    "a call from a signal handler": {
        "python": "signal.signal(signal.SIGUSR1, lambda *_: (ask('BLOCKED'), sys.exit()))\n"
                  "atexit.register(ask, 'BLOCKED'); ask('FREE'); ask('HELD')",
        "ruby": "trap('USR1') { ask('BLOCKED'); exit }; at_exit { ask('BLOCKED') }\n"
                "ask('FREE'); ask('HELD')",
        "php": "pcntl_signal(SIGUSR1, fn () => [$ask('BLOCKED'), exit()]);"
               "register_shutdown_function($ask, 'BLOCKED'); $ask('FREE'); $ask('HELD');"},
    "an exit handler": {
        "python": "atexit.register(lambda: (ask('BLOCKED'), ask('BLOCKED'))); ask('FREE')",
        "node": "process.once('beforeExit', () => ask('BLOCKED').then(() => ask('BLOCKED')));"
                "ask('FREE');",
        "ruby": "at_exit { 2.times { ask('BLOCKED') } }; ask('FREE')",
        "php": "register_shutdown_function(fn () => [$ask('BLOCKED'), $ask('BLOCKED')]);"
               "$ask('FREE');"},
}


@pytest.mark.slow
@pytest.mark.parametrize("title, language", [
    pytest.param(title, language, marks=[needs_node] * (language == "node"))
    for title, programs in INTERRUPTIONS.items() for language in programs])
def test_interruption(own: Cluster, title: str, language: str) -> None:
    """An answer reaches only the call that asked for it."""
    people = {"FREE": address(), "HELD": address(), "BLOCKED": address()}
    Api(own.node).suppress(people["BLOCKED"], "*", "*", "legal")
    has_moved_on = threading.Event()

    def respond(asked: Asked) -> bytes:
        if asked.addresses == [people["HELD"]]:
            program.send_signal(signal.SIGUSR1)
            # A signal that arrives just before the program blocks is handled after the response.
            has_moved_on.wait(5)
        elif asked.addresses == [people["BLOCKED"]]:
            has_moved_on.set()
        return reply(Api(own.node).send("POST", asked.path, json.loads(asked.body)).body)

    with Pretender(respond) as proxy, asking(
            language, INTERRUPTIONS[title][language], own, proxy.url, **people) as program:
        assert program.communicate(timeout=DEADLINE)[0].split() == ["allow", "deny", "deny"]
    if title == "a fork":
        assert proxy.asked[1].connection is not proxy.asked[0].connection


@pytest.mark.parametrize("language", [
    "python", pytest.param("node", marks=needs_node), "ruby", "php"])
def test_mail_that_waits_leaves_a_cut_off_node(own: Cluster, language: str) -> None:
    """It is not repeated at once, but a later call gets a new connection."""
    loop = {"python": "for _ in sys.stdin: ask('WHO')", "ruby": "$stdin.each_line { ask('WHO') }",
            "node": "process.stdin.on('data', () => ask('WHO'));",
            "php": "while (fgets(STDIN)) $ask('WHO');"}[language]
    with OneUrl(own) as url, asking(language, loop, own, url.url, WHO=address()) as program:
        def ask() -> str:
            print(file=program.stdin, flush=True)
            return program.stdout.readline().strip()

        url.change("cut off", ("cut off", "healthy"))
        assert (ask(), len(url.asked)) == ("unknown", 1)
        eventually(lambda: ask() == "allow", "a new connection")
        assert [ask(), ask()] == ["allow"] * 2


@needs_node
def test_node_shares_an_id_unless_two_addresses_may_be_one(own: Cluster, tmp_path: Path) -> None:
    lists = [["ann@x.org", "jörg@x.org", "r&d@bücher.example"], ["jörg@x.org", "JO\u0308RG@x.org"],
             ["a@bücher.example", "a@xn--bcher-kva.example"], ["ann@x.org", '"ann"@x.org.']]
    with Pretender(lambda asked: reply(results(asked))) as proxy:
        Project(tmp_path, [proxy.url], own.api_key).evaluate("""
            for (const list of given.lists) await client().check(list, NEWS);
            return null;""", lists=lists)
    assert ["message" in json.loads(one.body) for one in proxy.asked] == [True, False, False, False]


@needs_node
def test_node_repeats_only_what_may_arrive_twice(own: Cluster, tmp_path: Path) -> None:
    """The first write and the observation get no response. The two mails to Ann must both count."""
    def respond(asked: Asked) -> bytes:
        if len(proxy.asked) in (2, 4):
            return SILENCE
        return reply(results(asked) if "check" in asked.path else {"id": "1", "durability": "all"})

    with Pretender(respond) as proxy:
        Project(tmp_path, [proxy.url], own.api_key).evaluate("""
            const quell = client({ deadlineMs: 6000 });
            await Promise.all(["ann@x.org", "ANN@x.org"].map((one) => quell.check([one], NEWS)));
            await quell.suppress("ann@x.org", NEWS);
            await quell.observe(["ann@x.org"], NEWS);
            return null;""")
    check, write, repeat, *observations = proxy.asked
    assert len(check.addresses) == 2 and "message" not in json.loads(check.body)
    assert write.headers["idempotency-key"] == repeat.headers["idempotency-key"]
    assert len(observations) <= 1


@needs_node
def test_node_bounds_its_connections_to_a_name(own: Cluster, tmp_path: Path) -> None:
    """Node's own limit does not count connections that the client is still dialing."""
    with Pretender(lambda _: reply({"id": "1", "durability": "all"})) as proxy:
        Project(tmp_path, [proxy.url.replace("127.0.0.1", "localhost")], own.api_key).evaluate("""
            const quell = client();
            await Promise.all(Array.from({ length: 200 }, () => quell.suppress("a@x.org", NEWS)));
            return null;""")
    assert len(proxy.asked) == 200 and len({one.connection for one in proxy.asked}) <= 32
