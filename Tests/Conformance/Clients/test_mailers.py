"""The Ruby gem and the PHP package behave alike, with real frameworks, queues and nodes."""

import concurrent.futures
import json
import math
import re
import shutil
import statistics
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from api import Api
from cluster import DEADLINE, FULL, ROOT, Cluster, address, eventually, outlast
from mailers import FRAMEWORKS, LINK, RECEIPT, Application, mail, outage
from milter import parsed
from pretender import SILENCE, Pretender, reply, results
from sending import MAIL_DOMAIN, CountingProxy, Mail, Sink, assert_lint_passes, sending_cluster

pytestmark = pytest.mark.integration

ANN, BOB, CY, LEFT, DEAD = (f"{name}@example.org" for name in ("ann", "bob", "cy", "left", "dead"))
FAIL_OPEN = {"fail_open_streams": ["transactional"]}


@pytest.fixture(scope="module")
def own(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    with sending_cluster(tmp_path_factory.mktemp("mailers") / "dev") as made:
        Api(made.node).suppress(LEFT)
        Api(made.node).suppress(DEAD, "*", "*", "hard_bounce")
        yield made


@pytest.fixture(scope="module", params=FRAMEWORKS)
def app(request: pytest.FixtureRequest) -> Iterator[Application]:
    with Application(request.param) as made:
        yield made


@pytest.fixture
def sink(app: Application, own: Cluster) -> Iterator[Sink]:
    """The mail server of an application that enforces."""
    with Sink() as made:
        app.configure(own, made)
        yield made


def test_each_marketing_copy_is_complete(app: Application, own: Cluster, sink: Sink) -> None:
    done = app.send(ANN, LEFT, cc=[ANN.upper()], bcc=[BOB], text=f"Grüße {LINK}", attachment=LINK)
    assert done["value"] == {ANN: "sent", LEFT: "suppressed", BOB: "sent"}
    for copy, expected in zip(sink.mails, Api(own.node).prepare([ANN, BOB]), strict=True):
        message = parsed(copy.content)
        assert copy.recipients == [expected["address"]] and copy.sender.endswith(MAIL_DOMAIN)
        assert message.get_body("plain").get_content().strip() == f"Grüße {expected['url']}"
        assert [one.get_content().strip() for one in message.iter_attachments()] == [LINK]
        assert BOB.encode() not in copy.content
        assert re.search(rb"(?m)^Message-ID: <\S+@\S+>\r$", copy.content)
        assert_lint_passes(copy)


def test_a_receipt_stays_one_message(app: Application, sink: Sink) -> None:
    app.send(LEFT, DEAD, cc=[ANN], **RECEIPT)
    copy, = sink.mails
    assert copy.recipients == [LEFT, ANN] and b"List-Unsub" not in copy.content


def test_suppress_mode_keeps_headers_and_sender(app: Application, own: Cluster, sink: Sink) -> None:
    app.configure(own, sink, mode="suppress")
    app.send(ANN, LEFT, text=f"ü {LINK}", html=None,
             headers={"List-Unsubscribe": "<https://a.example>"})
    copy, = sink.mails
    assert copy[:2] == ("news@example.com", [ANN])
    assert parsed(copy.content).get_all("List-Unsubscribe") == ["<https://a.example>"]
    assert parsed(copy.content).get_content().startswith("ü https://unsubscribe.example.com/u/")


def test_an_api_gets_only_allowed_addresses(app: Application, own: Cluster) -> None:
    app.configure(own, None)
    app.send(f"Ann <{ANN}>", cc=[LEFT], bcc=[BOB], text=LINK)
    app.send(ANN, DEAD, cc=[BOB], bcc=[CY], **RECEIPT)
    app.send(DEAD, bcc=[BOB, CY], **RECEIPT)
    first, second = (one["url"] for one in Api(own.node).prepare([ANN, BOB]))
    assert [[field.replace('"', "") for field in one] for one in app.do("posted")] == [
        ["news@example.com", f"Ann <{ANN}>", "", "", first],
        ["news@example.com", BOB, "", "", second], [RECEIPT["from"], ANN, BOB, CY, "Hello"],
        [RECEIPT["from"], BOB, "", "", "Hello"], [RECEIPT["from"], CY, "", "", "Hello"]]


def test_observing_changes_nothing(app: Application, own: Cluster, sink: Sink) -> None:
    mails = [mail(ANN, LEFT, headers={"X-Quell-Stream": "marketing/news"}, attachment="a"),
             mail(ANN), mail(ANN, subject=LINK, **RECEIPT)]
    with CountingProxy(own.node) as proxy:
        app.configure(own, sink, {"nodes": proxy.url}, mode="observe", unclassified="refuse")
        for one in mails:
            app.do("bypass", one)
            app.do("deliver", one)
    assert proxy.paths == ["/v1/observe"] * 3
    varying = rb"(?m)^(Date|Message-ID|Content-ID):.*|boundary=.*|^--.*"
    copies = [(*one[:2], re.sub(varying, b"", one.content)) for one in sink.mails]
    assert len(copies) == 6 and copies[::2] == copies[1::2]
    rules = [json.loads(one.body)["rule"] for one in proxy.asked]
    assert re.fullmatch(
        "message,unclassified: (ShopMailer#letter|mail from news@.*),error: placeholder in .+",
        ",".join(rules))
    eventually(lambda: set(zip(rules, ("unsubscribe", "error", "error"))) <= {
        (row["rule"], row["outcome"])
        for row in Api(own.node).ok("GET", "/v1/observations")["counts"]}, "the counts", every=0.2)


def test_mistakes_send_nothing(app: Application, own: Cluster, sink: Sink) -> None:
    assert "Refused" in app.send(ANN, headers={"X-Quell-Topic": "nwes"})["error"]
    assert "unknown header" in app.send(ANN, headers={"X-Quell-Topics": "news"})["error"]
    assert "signed" in app.send(ANN, text=LINK, headers={"DKIM-Signature": "v=1"})["error"]
    app.configure(own, sink, {"key": "wrong"}, unclassified="refuse", **FAIL_OPEN)
    assert "names no stream" in app.send(ANN)["error"]
    assert "Refused" in app.send(ANN, **RECEIPT)["error"]
    assert not sink.mails
    for name, value in {"mode": "obsreve", "fail_open_streams": ["marketing"], "unclassified": "",
                        "straem": "marketing"}.items():
        with pytest.raises(AssertionError, match=name):
            app.configure(own, sink, **{name: value})


@pytest.mark.parametrize("headers", [{}, {"X-Rescue": "yes"}], ids=["raised", "rescued"])
def test_a_queue_repeats_no_copy(app: Application, own: Cluster, sink: Sink, headers: Any) -> None:
    """Also if the Rails mailer rescues the error."""
    late = address()
    sink.moods.update({BOB: b"450 later", late: b"450 later"})
    app.do("enqueue", [mail(ANN, BOB, late, CY, text="NONCE", headers=headers)])
    assert app.do("work") == 1 and sink.recipients == [ANN, CY]
    sink.moods[late] = b"450 later"
    assert app.do("work") == 1
    Api(own.node).suppress(late)
    assert app.do("work") == 0 and sink.recipients == [ANN, CY, BOB]


def test_waiting_for_quell_uses_up_no_retries(app: Application, own: Cluster, sink: Sink) -> None:
    answer = {"results": [{"address": one, "decision": "unknown"} for one in (ANN, BOB)]}
    with Pretender(lambda _: reply(answer)) as node:
        app.configure(own, sink, {"nodes": node.url})
        app.do("enqueue", [mail(ANN, BOB)])
        assert [app.do("work") for _ in range(4)] == [1] * 4
        answer.update({"class": "marketing", "results": Api(own.node).prepare([ANN, BOB])})
        sink.moods[BOB] = b"450 later"
        assert app.do("work") == 1 and sink.recipients == [ANN]


def test_a_job_may_send_a_message_twice(app: Application, sink: Sink) -> None:
    sink.moods[BOB] = b"450 later"
    app.do("batch", [mail(ANN), mail(BOB), mail(ANN)])
    assert [app.do("work"), app.do("work")] == [1, 0]
    assert sink.recipients == [ANN, BOB, ANN]


def test_the_same_object_continues(app: Application, sink: Sink) -> None:
    sink.moods[ANN] = b"450 later"
    assert app.send(ANN, BOB)["error"]
    app.do("again")
    assert sink.recipients == [BOB, ANN]
    sink.moods.update({ANN: b"550 no", CY: b"550 no"})
    assert app.do("again") == {ANN: "refused", BOB: "sent"} and len(sink.mails) == 3
    assert "550 no" in app.send(CY)["error"]


def test_a_rejection_does_not_hide_a_temporary_failure(app: Application, sink: Sink) -> None:
    """A queue retries according to the error that it gets."""
    sink.moods.update({ANN: b"450 later", CY: b"550 no"})
    error = app.send(ANN, BOB, CY)["error"]
    assert "450 later" in error or "NotSent" in error


def test_an_old_allow_is_checked_again(app: Application, own: Cluster, sink: Sink) -> None:
    late = address()
    app.configure(own, sink, {"fresh_for": 0.1})
    sink.allow(1)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        done = pool.submit(app.send, ANN, BOB, late, CY)
        eventually(lambda: sink.mails, "the first copy")
        Api(own.node).suppress(late)
        outlast(0.1)
        sink.allow(math.inf)
    assert done.result()["value"][late] == "suppressed" and sink.recipients == [ANN, BOB, CY]


def test_postponed_mail_keeps_its_id(app: Application, own: Cluster, sink: Sink) -> None:
    later = {"decision": "deny", "not_before": "2099-01-01T00:00:00.000Z"}
    with Pretender(lambda asked: reply(results(asked, **later))) as node:
        app.configure(own, sink, {"nodes": node.url}, **FAIL_OPEN)
        app.do("enqueue", [mail(ANN, headers={"X-Quell-Attributes": "a=1; b=2"}, **RECEIPT)] * 2)
        assert [app.do("work") for _ in range(6)] == [2] * 6
    bodies = [json.loads(one.body) for one in node.asked]
    assert len({one["message"] for one in bodies}) == 2 and not sink.mails
    assert bodies[0]["attributes"] == {"a": "1", "b": "2"}


def test_a_cut_off_node_still_denies(app: Application, own: Cluster, sink: Sink) -> None:
    answer = {"class": "transactional", "results": [
        {"address": ANN, "decision": "unknown"}, {"address": DEAD, "decision": "deny"}]}
    with Pretender(lambda _: reply(answer)) as node:
        app.configure(own, sink, {"nodes": node.url}, **FAIL_OPEN)
        assert app.send(ANN, DEAD, **RECEIPT)["value"] == {ANN: "unchecked", DEAD: "suppressed"}
        answer["class"] = "marketing"
        assert "NotSent" in app.send(ANN, DEAD, **RECEIPT)["error"]
    assert sink.recipients == [ANN]


@pytest.mark.parametrize("answer", [
    None, reply(b"<html>"), reply([]), reply({}, "503 Busy"), reply({"results": [7]}),
    *(reply({"results": [{"address": ANN, "decision": "allow", **changed}]}) for changed in (
        {}, {"address": BOB}, {"decision": "unknown"}, {"not_before": "?"}, {"headers": 7}))],
    ids=range(10))
def test_a_bad_response_fails_over(app: Application, own: Cluster, sink: Sink, answer: Any) -> None:
    with Pretender(lambda _: answer) as bad:
        app.configure(own, sink, {"nodes": bad.url})
        assert "NotSent" in app.send(ANN)["error"] and not sink.mails
        assert "Unavailable" in app.attempt("suppress", ANN, "*", None, None)["error"]
        assert bad.asked[-1].headers["idempotency-key"]
        app.configure(own, sink, {"nodes": [bad.url, f"http://{own.node.http}"]})
        bad.asked.clear()
        for _ in range(64):  # The client picks the first node at random.
            assert app.send(ANN)["value"] == {ANN: "sent"}
            if bad.asked:
                break
        assert bad.asked


def test_silent_nodes_share_the_deadline(app: Application, own: Cluster, sink: Sink) -> None:
    with Pretender(lambda _: SILENCE) as one, Pretender(lambda _: SILENCE) as other:
        app.configure(own, sink, {"nodes": [one.url, other.url], "deadline": 4})
        app.do("enqueue", [mail(ANN)] * 10)
        assert app.do("work") == 10
        eventually(lambda: one.asked and other.asked, "a request at each node")
        assert len(one.asked) < 10, "every queued message waited for the nodes"


def test_the_fake_agrees_with_a_node(app: Application, own: Cluster) -> None:
    scopes = [("marketing", "news"), ("marketing", "offers"), ("marketing", None),
              ("transactional", None), ("*", None)]
    writes = [(address(), *scope, reason) for scope in scopes
              for reason in (None, "complaint", "hard_bounce", "legal")]
    people = [address() for _ in range(500)] + [f"A <{one[0].upper()}>" for one in writes] + ["x"]
    found = []
    for client in ({}, {"nodes": None}):
        app.configure(own, None, client)
        for write in writes:
            assert app.do("suppress", *write)["durability"] == "quorum"
        found.append([app.do("check", people, *scope) for scope in scopes])
        assert "Refused" in app.attempt("check", [ANN], "marketing", "nwes")["error"]
    assert found[0] == found[1] and found[0][-1][0] == people[:500]


@pytest.mark.parametrize("kind", ["stopped", "frozen"])
def test_only_resets_leave_in_an_outage(
        app: Application, own: Cluster, sink: Sink, kind: str) -> None:
    """All mail has one sender and one queue. Newsletters go to people who left, except the last."""
    waiting, resets, seconds = (5000, 100, 1) if FULL else (10, 2, 0.1)
    reset = mail(BOB, headers={"X-Quell-Stream": "transactional"})
    app.configure(own, sink, {"deadline": 5 * seconds}, fail_open_after=seconds, **FAIL_OPEN)
    app.do("enqueue", [mail(LEFT)] * waiting)
    with outage(own, kind):
        app.do("enqueue", [reset, mail(LEFT)] * resets + [mail(ANN)])
        start = time.monotonic()
        assert app.do("work") == waiting + resets + 1
        worked = time.monotonic()
        assert app.do("deliver", reset) == {BOB: "unchecked"}
        print(f"{kind}: queue {worked - start:.1f} s, one reset {time.monotonic() - worked:.3f} s")
        assert "NotSent" in app.send(BOB, text=LINK, **RECEIPT)["error"]
        assert sink.recipients == [BOB] * (resets + 1)
    eventually(lambda: app.do("check", [ANN], "marketing", "news")[0], "the node allows again")
    eventually(lambda: app.do("work") == 0, "an empty queue", every=1)
    assert sink.recipients[resets + 1:] == [ANN]


class ThrottledSink(Sink):
    """Takes two newsletter copies a second until it is `unthrottled`, and resets at once."""

    def __init__(self) -> None:
        self.unthrottled = threading.Event()
        super().__init__()

    def keep(self, mail: Mail) -> None:
        if mail.recipients != [BOB]:
            self.unthrottled.wait(0.5)
        super().keep(mail)


@pytest.mark.slow
@pytest.mark.parametrize("framework", FRAMEWORKS)
def test_outages_during_a_campaign(framework: str, tmp_path: Path) -> None:
    """Three nodes, the default deadlines and one sender address. Resets have their own worker."""
    reset = mail(BOB, headers={"X-Quell-Stream": "transactional"})
    readers = [address() for _ in range(5_300)]
    leavers, newsletters = readers[100::7], [mail(one, html=None) for one in readers]

    def send_resets(state: str, send: Callable[[], object]) -> None:
        delays, before = [], sink.recipients.count(BOB)
        for _ in range(100):
            start = time.monotonic()
            send()
            delays.append(1000 * (time.monotonic() - start))
        assert sink.recipients.count(BOB) == before + 100
        print(f"\n{framework}, {state}: a reset takes {statistics.median(delays):.0f} ms,"
              f" and at most {max(delays):.0f} ms")

    def queue_reset() -> None:
        urgent.do("enqueue", [reset])
        assert urgent.do("work") == 0

    with (sending_cluster(tmp_path / "dev", 3) as cluster, ThrottledSink() as sink,
          concurrent.futures.ThreadPoolExecutor() as pool,
          Application(framework) as campaign, Application(framework) as urgent):
        for worker in (campaign, urgent):
            worker.configure(cluster, sink, {"deadline": 5}, fail_open_after=1, **FAIL_OPEN)
        campaign.do("enqueue", newsletters[:5_100])
        Api(cluster.node).ok("POST", "/v1/import?stream=marketing&topic=news", "\n".join(leavers),
                             media_type="text/plain")
        cluster.settle()
        working = pool.submit(campaign.do, "work")
        eventually(lambda: sink.mails, "the first copy")
        send_resets("without Quell", lambda: urgent.do("bypass", reset))
        send_resets("nodes running", queue_reset)
        with outage(cluster, "stopped"):
            send_resets("nodes stopped", queue_reset)
            working.result()
            sent = len(sink.mails)
            campaign.do("enqueue", newsletters[5_100:5_200])
        with outage(cluster, "frozen"):
            campaign.do("enqueue", newsletters[5_200:])
            working = pool.submit(campaign.do, "work")
            send_resets("nodes frozen", queue_reset)
            print(f"\n{framework}: {working.result()} newsletters wait")
            assert working.result() >= 5_000 and len(sink.mails) == sent + 100
        sink.unthrottled.set()
        # Until a node responds, the client reschedules jobs without a request. The first round
        # sends 4,500 messages, so its time must not count against the wait for the last few.
        eventually(lambda: campaign.do("check", [ANN], "marketing", "news")[0], "an allow")
        print(f"\n{framework}: {campaign.do('work')} newsletters need another attempt")
        eventually(lambda: campaign.do("work") == 0, "an empty queue", every=1)
    assert sorted(one for one in sink.recipients if one != BOB) == sorted({*readers} - {*leavers})


@pytest.mark.skipif(not shutil.which("ruby"), reason="ruby is missing")
def test_the_gems_fast_search_finds_what_the_pattern_finds() -> None:
    program = r"""
        Quell::InvalidMessage = Class.new(StandardError) { def initialize(*) = super() }
        search = Quell::Mailer::Placeholder
        pieces = ["QUELL_UNSUBSCRIBE_URL", "q\r\nuEll _unsubscribe_url", "quell_", "HTTP://",
                  "https://", "/", " ", "\u00df"]
        texts = pieces.repeated_permutation(4).map(&:join)
        wrong = texts.reject do |text|
          expected = text.b.gsub(search::PATTERN) do
            break if (!$1 && $`.match?(%r{[\w/]\z})) || $'.match?(/\A\w/)
            "<link>"
          end
          actual = begin search.replace(text, "<link>"); rescue Quell::InvalidMessage; end
          actual == expected && search.found_in?(text) == search::PATTERN.match?(text.b)
        end
        print texts.size, wrong
        """
    source = ROOT / "Clients/Ruby/lib/quell/mailer/placeholder.rb"
    assert subprocess.check_output(
        ["ruby", "-r", source, "-e", program], text=True, timeout=DEADLINE) == "4096[]"


def test_observe_mode_sends_in_an_outage(app: Application, own: Cluster, sink: Sink) -> None:
    app.configure(own, sink, mode="observe", fail_open_after=0.1)
    with outage(own, "frozen"):
        assert [app.send(LEFT)["error"] for _ in range(2)] == [None, None]
    assert sink.recipients == [LEFT, LEFT]
