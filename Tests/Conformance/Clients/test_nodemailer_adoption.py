"""The Nodemailer plugin in an application that already sends mail: modes, rules, outages, SES."""

import json
import signal
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Callable

import pytest

from api import Api
from cluster import Cluster, address, eventually
from milter import parsed
from node_package import Project, documented, needs_node
from pretender import SILENCE, Asked, Pretender, reply, results
from sending import MAIL_DOMAIN, CountingProxy, Sink, sending_cluster

pytestmark = [pytest.mark.slow, pytest.mark.integration, needs_node]

MAILER = """
const log = [], logger = { warn: (line) => log.push(line) };
const smtp = () =>
  createTransport({ host: "127.0.0.1", port: given.port }, { from: "news@example.com" });
const plug = (options, nodes = given.url, transporter = smtp()) => useQuell(
  transporter, client({ nodes }), { ...NEWS, logger, failOpenAfterMs: 60_000, ...options });
const statuses = (call) => call.catch((error) => error)
  .then((outcome) => outcome.recipients?.map((one) => one.status).join() ?? outcome.message);
const RESET = { text: "Reset", quell: { stream: "transactional" } };
const FAIL_OPEN = { failOpenStreams: ["transactional"] };
"""
# The interface of version 3 of the AWS SDK. `refuse` returns an error's name, status and text.
SES = """
const accepted = [];
const ses = (refuse) => createTransport({ SES: {
  aws: { SendRawEmailCommand: class { constructor(input) { this.input = input; } } },
  ses: { async send({ input }) {
    const [name, httpStatusCode, text] = refuse(input) ?? [];
    if (name) throw Object.assign(new Error(text), { name, $metadata: { httpStatusCode } });
    accepted.push([input.Source, ...input.Destinations, input.ConfigurationSetName]);
    return { MessageId: "1" };
  } },
} }, { from: "news@example.com" });
"""
Send = Callable[..., Any]


@pytest.fixture(scope="module")
def sending(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """A node with a mail domain, on which lea@example.org has left the topic `news`."""
    with sending_cluster(tmp_path_factory.mktemp("adoption") / "dev") as made:
        Api(made.node).suppress("lea@example.org")
        yield made


@pytest.fixture
def sink() -> Iterator[Sink]:
    with Sink() as made:
        yield made


@pytest.fixture
def project(tmp_path: Path, sending: Cluster) -> Project:
    return Project(tmp_path, [sending.node.http], sending.api_key)


@pytest.fixture
def send(project: Project, sink: Sink) -> Send:
    """Evaluates a program that has the names of `MAILER`."""
    return lambda body, **given: project.evaluate(MAILER + body, port=sink.port, **given)


def test_observing_changes_nothing(send: Send, sending: Cluster, sink: Sink) -> None:
    """Bytes, envelopes, results and errors are the same, also if Quell or the callback fails."""
    with Pretender(lambda _: SILENCE) as frozen, Pretender(lambda _: None) as dead, \
            CountingProxy(sending.node) as proxy:
        (plain, *observing), log = send("""
            const to = "Lea <lea@example.org>", mode = "observe", runs = [];
            const fixed = { messageId: "<1@example.com>", date: new Date(0), baseBoundary: "b" };
            for (const mailer of [
              smtp(), plug({ mode }), plug({ mode }, given.dead),
              plug({ mode, failOpenAfterMs: 50 }, given.frozen),
              plug({ mode, classify: (mail) => mail.no.field }),
            ]) {
              const outcomes = [];
              for (const mail of [
                { to, cc: "nobody", bcc: "bob@example.org", text: "QUELL_UNSUBSCRIBE_URL",
                  html: Readable.from(["Hi"]), list: { unsubscribe: "https://example.com" } },
                { to, headers: { "X-Quell-Steam": "a" } }, { to, quell: { topic: "nwes" } },
                { raw: Readable.from(["Subject: a\\n\\nb"]), envelope: { to } }, { text: "a" },
              ]) {
                outcomes.push(await mailer.sendMail({ ...mail, ...fixed }).then(
                  ({ envelopeTime, messageTime, ...result }) => result,
                  (error) => [String(error), { ...error }]));
              }
              runs.push(outcomes);
            }
            return [runs, log];""", url=proxy.url, frozen=frozen.url, dead=dead.url)
    assert observing == [plain] * 4 and plain[-1][1]["code"] == "EENVELOPE"
    assert sink.mails == sink.mails[:4] * 5 and len(sink.mails) == 20
    assert set(proxy.paths) == {"/v1/observe"}
    assert not any(b"unclassified" in one.body for one in proxy.asked), "only on request"
    assert any("does not know the stream or topic marketing/nwes" in line for line in log)
    assert any("has not observed 3 recipients" in line and "timed out" in line for line in log)


def test_observing_names_a_bounded_number_of_senders(send: Send) -> None:
    """Also without a default stream. An error of the application's own may name a recipient."""
    with Pretender(lambda _: reply({"outcomes": []})) as node:
        send("""
            const classify = ({ from, to }) => { if (!from) throw new Error(`no user ${to}`); };
            const mailer = plug({ mode: "observe", observeDetails: true, stream: undefined,
              classify }, given.url, createTransport({ jsonTransport: true }));
            for (let n = 0; n <= 61; n++) {
              const from = n <= 60 ? `s${n % 60}+${n}@example.com` : undefined;
              await mailer.sendMail({ from, to: "lea@example.org" });
            }
            return null;""", url=node.url)
    named = [f"unclassified: from s{n}@example.com" for n in range(50)]
    assert [json.loads(one.body).get("rule") for one in node.asked] == [
        *named, *[None] * 10, named[0], "error: a callback threw Error"]


def test_observing_counts_by_rule(sink: Sink, tmp_path: Path) -> None:
    """With the set-up of the manual, details, and a stream for unclassified mail."""
    with sending_cluster(tmp_path / "dev") as own:
        api = Api(own.node)
        api.suppress("lea@example.org")
        options = 'failOpenAfterMs: 60_000, observeDetails: true, stream: "marketing", mode:'
        program = documented(1).replace("mode:", options) + """
            const bcc = Array.from({ length: 501 }, (_, n) => `reader${n}@example.org`);
            await Promise.all([
              { bcc }, { from: "alerts@example.com" }, { from: "other@example.com", cc: "nobody" },
              { subject: "Reset your password" }, { text: "/QUELL_UNSUBSCRIBE_URL" },
            ].map((mail) =>
              mailer.sendMail({ from: "news@example.com", to: "lea@example.org", ...mail })));"""
        Project(tmp_path, [own.node.http], own.api_key).run(
            "observe.mjs", program, SMTP_URL=f"smtp://{sink.place}")
        expected = {
            ("from news@example.com", "marketing", "allow", 501),
            ("from news@example.com", "marketing", "unsubscribe", 1),
            ("error: cannot replace the link inside another URL or a longer wo", None, "error", 1),
            ("from alerts@example.com", None, "skip", 1),
            ("header Subject=reset your password", "transactional", "allow", 1),
            ("unclassified: from other@example.com", "marketing", "unsubscribe", 1),
            ("unclassified: from other@example.com", "marketing", "invalid", 1)}
        eventually(lambda: expected == {
            (row["rule"], row["stream"], row["outcome"], row["recipients"])
            for row in api.ok("GET", "/v1/observations")["counts"]}, "the counts", every=0.1)
    assert len(sink.mails) == 5


def test_suppress_mode_keeps_the_headers_and_the_sender(send: Send, sink: Sink) -> None:
    assert send("""return statuses(plug({ mode: "suppress" }).sendMail({
        to: "lea@example.org, ann@example.org", list: { unsubscribe: "https://example.com/old" },
        text: "QUELL_UNSUBSCRIBE_URL", headers: { "X-Quell-Topic": "news" } }));
        """) == "suppressed,sent"
    (sender, _, content), = sink.mails
    mail = parsed(content)
    assert sender == "news@example.com" and "/u/" in mail.get_content()
    assert [field for field in mail.items() if field[0].startswith(("List", "CFBL", "X-Q"))] == [
        ("List-Unsubscribe", "<https://example.com/old>")]


def test_what_chooses_the_stream(send: Send, sending: Cluster, sink: Sink) -> None:
    """The message, then the callback, the rules and the default. A skipped message stays whole."""
    with CountingProxy(sending.node) as proxy:
        outcomes = send("""
            const to = "ann@example.org", outcomes = [], mailer = plug({
              classify: (mail) => mail.kind,
              rules: ["sender @bücher.example marketing", "header Subject=grüße marketing/offers",
                      "header X-Cron skip"],
            });
            for (const mail of [
              {}, { envelope: { from: "a@Bücher.example", to } },
              { raw: "Subject: =?iso-8859-1?q?GR=DC?=\\n =?utf-8?b?w59l?=\\n\\na" },
              { subject: "Grüße", quell: { stream: "marketing" } },
              { subject: "Grüße", kind: "transactional" }, { kind: "skip", ...RESET },
              { bcc: "lea@example.org", headers: { "X-Cron": "1", "X-Quell-Tag": "a" } },
              { kind: Promise.resolve("skip") },
            ]) outcomes.push(await statuses(mailer.sendMail({ to, ...mail })));
            for (const options of [
              { mode: "watch" }, { rules: ["from example.com skip"] }, { rules: ["header X-A"] },
              { rules: ["default skip", "header X-A skip"] }, { rules: "default skip" },
              { failOpenStreams: ["marketing"] }, { failOpenStreams: ["*"] },
            ]) outcomes.push((await failure(() => plug(options))).name);
            return outcomes;""", url=proxy.url)
    assert ["{stream}/{topic}".format(**json.loads(asked.body)) for asked in proxy.asked] == [
        "marketing/news", "marketing/*", *["marketing/offers"] * 2, *["transactional/*"] * 2]
    assert outcomes[:7] == ["sent"] * 6 + ["unchecked,unchecked"]
    assert "not a promise" in outcomes[7] and outcomes[8:] == ["TypeError"] * 7
    sender, recipients, content = sink.mails[-1]
    assert (sender, recipients) == ("news@example.com", ["ann@example.org", "lea@example.org"])
    assert not any(text in content for text in (b"X-Quell", b"List-", b"lea@"))


@pytest.mark.parametrize("fault", ["kill", "pause"])
def test_resets_arrive_in_an_outage(
        fresh: Callable[[], Cluster], tmp_path: Path, sink: Sink, fault: str) -> None:
    """They do not wait for the newsletters, whose check ends only when the client is closed."""
    own = fresh()
    getattr(own.node, fault)()
    try:
        resets, log = Project(tmp_path, [own.node.http], own.api_key).evaluate(MAILER + """
            const quell = client({ deadlineMs: 600_000 });
            const mailer = useQuell(smtp(), quell, { ...NEWS, ...FAIL_OPEN, logger });
            const hundred = (name, mail) => Promise.all(Array.from({ length: 100 },
              (_, n) => statuses(mailer.sendMail({ to: `${name}${n}@example.org`, ...mail }))));
            const news = hundred("news"), resets = await hundred("reset", RESET);
            quell.close();
            await news;
            return [resets, log];""", port=sink.port)
    finally:
        if fault == "pause":
            own.node.signal(signal.SIGCONT)
    assert sorted(sink.recipients) == sorted(f"reset{n}@example.org" for n in range(100))
    assert resets == ["unchecked"] * 100 and len(log) == 100 and "(100 since start)" in log[-1]


def test_what_never_fails_open(send: Send, sink: Sink) -> None:
    """A deny, a wrong key, a proxy's refusal, a missing link, and a marketing stream."""
    def answer(asked: Asked) -> bytes:
        words = [one.partition("@")[0] for one in asked.addresses]
        if words[0].isdigit():
            return reply(b"proxy" if words[0] == "403" else {"detail": "No."}, f"{words[0]} No")
        return reply({"class": "marketing" if b"digest" in asked.body else "transactional",
                      "results": [one | {"decision": word}
                                  for one, word in zip(results(asked)["results"], words)]})
    with Pretender(answer) as node:
        assert send("""
            const mailer = plug({ failOpenStreams: ["transactional", "digest"] }), outcomes = [];
            const quell = { stream: "digest" };
            for (const mail of [
              { to: "deny@x.org, unknown@x.org" }, { to: "429@x.org" }, { to: "401@x.org" },
              { to: "403@x.org" }, { to: "503@x.org", text: "QUELL_UNSUBSCRIBE_URL" },
              { to: "unknown@x.org", quell }, { to: "503@x.org", quell },
            ]) outcomes.push(await statuses(mailer.sendMail({ ...RESET, ...mail })));
            return outcomes;
            """, url=node.url) == ["suppressed,unchecked", "unchecked", "failed", *["retry"] * 4]
    assert sink.recipients == ["unknown@x.org", "429@x.org"]


def test_a_busy_program_is_not_an_outage(send: Send) -> None:
    """The deadline passes while 16 requests run and 4 wait. Quell still gets to deny them all."""
    assert send("""
        const { createServer } = await import("node:http"), now = performance.now.bind(performance);
        let requests = 0;
        const node = createServer((request, response) => {
          performance.now = () => now() + 61_000;
          response.statusCode = requests++ === 0 ? 503 : 200;
          response.end(JSON.stringify({ results: [{ address: "a@x.org", decision: "deny" }] }));
        }).unref();
        await new Promise((done) => node.listen(0, "127.0.0.1", done));
        const mailer = plug(FAIL_OPEN, `127.0.0.1:${node.address().port}`);
        const outcomes = await Promise.all(Array.from({ length: 20 },
          () => statuses(mailer.sendMail({ ...RESET, to: "a@x.org" }))));
        node.closeAllConnections();
        return outcomes;""") == ["suppressed"] * 20


def test_ses_gets_each_allowed_copy_once(send: Send) -> None:
    """SES refuses the return path and throttles a copy; `ses.Destinations` names the recipients."""
    ann, bob = address(), address()
    outcome, accepted, log = send(SES + """
        let isFirst = true;
        const mailer = plug({}, undefined, ses(({ Source, Destinations }) => {
          if (Source.endsWith(given.domain)) {
            return ["MessageRejected", 400, `Email address is not verified: ${Source}`];
          }
          if (Destinations[0] !== given.people[2] || !isFirst) return undefined;
          isFirst = false;
          return ["TooManyRequestsException", 429, "Too many requests"];
        }));
        const parameters = { Destinations: given.people, ConfigurationSetName: "set" };
        const call = mailer.sendMail({ to: "list@example.com", ses: parameters });
        return [await statuses(call), accepted, log];
        """, people=[ann, "lea@example.org", bob], domain=MAIL_DOMAIN)
    assert outcome == "sent,suppressed,sent"
    assert accepted == [["news@example.com", who, "set"] for who in (ann, bob)]
    assert ["refuses the return path" in line for line in log] == [True]


def test_ses_errors(send: Send) -> None:
    """A refusal is not `uncertain`, and an application can keep reading the SDK's error name."""
    cases = [("Throttling", 400, "retry"), ("TooManyRequestsException", 429, "retry"),
             ("ServiceUnavailable", 503, "retry"), ("MessageRejected", 400, "failed"),
             ("InternalFailure", 500, "uncertain"), ("TimeoutError", None, "uncertain")]
    assert send(SES + """
        return Promise.all([false, true].flatMap((nativeErrors) => given.cases.map((refusal) =>
          plug({ nativeErrors }, undefined, ses(() => refusal))
            .sendMail({ to: "ann@example.org" })
            .catch(({ name, mayRetry, recipients }) => [name, mayRetry, recipients[0].status]))));
        """, cases=cases) == [[wrapper or name, status == "retry", status]
                              for wrapper in ("SendError", None) for name, _, status in cases]
