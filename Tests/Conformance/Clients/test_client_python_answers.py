"""quell_client against answers that no node gives: nothing but a whole, fresh `allow` is a yes."""

import asyncio
import json
import multiprocessing
import pickle
import socket
from concurrent.futures import CancelledError, ThreadPoolExecutor
from datetime import datetime, timezone

import pytest

from cluster import eventually
from pretender import SILENCE, Last, Pretender, reply, results
from quell_client import Answer, AsyncClient, Client, QuellError
from quell_client.connection import ReplyReader

ADA, BOB = "ada@example.com", "bob@example.com"
NEWS = {"stream": "marketing", "topic": "news"}
# Longer than anything takes: only what waits for it in vain notices.
PATIENT = 60.0


@pytest.fixture
def nodes():
    """Starts servers of this test's own; each is given by what it answers."""
    started = []

    def start(*answers):
        for answer in answers:
            started.append(Pretender(answer).__enter__())
        return started[-len(answers):]
    yield start
    for node in started:
        node.__exit__()


@pytest.fixture
def client():
    """Makes clients that end with the test."""
    made = []

    def make(nodes, **options):
        urls = [node if isinstance(node, str) else node.url for node in nodes]
        made.append(Client(urls, "qk_test", **{"deadline": PATIENT, **options}))
        return made[-1]
    yield make
    for one in made:
        one.close()


def yes(asked):
    """A good answer."""
    return reply(results(asked))


def edited(change):
    """A good answer with its JSON changed."""
    def answer(asked):
        body = results(asked)
        change(body)
        return reply(body)
    return answer


def plain(head):
    """A good answer behind another head."""
    return lambda asked: Last(
        head.encode() + b"\r\n\r\n" + json.dumps(results(asked)).encode() + b"\r\n")


def chunked(answer):
    """The same answer in chunks of 50 bytes."""
    body = answer.partition(b"\r\n\r\n")[2]
    parts = [body[at:at + 50] for at in range(0, len(body), 50)] + [b""]
    return b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n" + b"".join(
        b"%x;a=b\r\n%s\r\n" % (len(part), part) for part in parts)


ODD = {
    "about somebody else": (
        lambda asked: reply(results(asked, address=BOB)), "somebody else"),
    "an address is missing": (edited(lambda body: body["results"].pop()), "1 answers to 2"),
    "one too many": (
        edited(lambda body: body["results"].append(body["results"][0])), "3 answers to 2"),
    "in another order": (edited(lambda body: body["results"].reverse()), "somebody else"),
    "no results": (edited(lambda body: body.pop("results")), "no list"),
    "results of another type": (
        edited(lambda body: body.update(results={"0": "allow"})), "no list"),
    "a result of another type": (
        edited(lambda body: body.update(results=["allow"] * 2)), "somebody else"),
    "another word": (lambda asked: reply(results(asked, decision="Allow")), "none of allow"),
    "a truth value": (lambda asked: reply(results(asked, decision=True)), "none of allow"),
    "no decision": (lambda asked: reply(results(asked, decision=None)), "none of allow"),
    "unknown": (lambda asked: reply(results(asked, decision="unknown")), "cannot confirm"),
    "a time that is none": (lambda asked: reply(results(asked, not_before="soon")), "a time"),
    "broken JSON": (lambda asked: reply(json.dumps(results(asked)).encode()[:-1]), "no JSON"),
    "deep JSON": (lambda _: reply(b"[" * 100_000), "no JSON"),
    "no bytes": (lambda _: reply(b""), "no JSON"),
    "a page": (lambda _: reply(b"<html>allow</html>"), "no JSON"),
    "503": (
        lambda asked: reply({**results(asked), "detail": "Busy."}, "503 Busy"), "503 Busy."),
    "another success": (lambda asked: reply(results(asked), "206 Partial"), "206"),
    "a redirect": (
        lambda asked: reply(results(asked), "302 Found", f"Location: /{NEWS}\r\n"), "302"),
    "half a body": (lambda asked: Last(yes(asked)[:-9]), "ended before"),
    "half a head": (lambda asked: Last(yes(asked)[:20]), "ended before"),
    "closed at once": (lambda asked: None, "ended before"),
    "silence": (lambda asked: SILENCE, "no answer in time"),
    "another protocol": (lambda asked: b"-ERR unknown command\r\n\r\n", "no HTTP/1.1"),
    "no end": (plain("HTTP/1.1 200 OK"), "where the answer ends"),
    "two ends": (
        plain("HTTP/1.1 200 OK\r\nContent-Length: 9\r\nContent-Length: 9"), "the answer ends"),
    "a length and chunks": (
        lambda asked: reply(results(asked), head="transfer-encoding: chunked\r\n"), "answer ends"),
    "a length in a folded line": (
        plain("HTTP/1.1 200 OK\r\nX-A: b\r\n Content-Length: 9"), "the answer ends"),
    "a length in another header": (
        plain("HTTP/1.1 200 OK\r\nX-Content-Length: 9\r\nX-A: Content-Length: 9"), "answer ends"),
    "a folded length": (
        plain("HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\t9"), "the answer ends"),
    "an end behind zero": (plain("HTTP/1.1 200 OK\r\nContent-Length: -1"), "the answer ends"),
    "two answers": (lambda asked: yes(asked) * 2, "more than one answer"),
    "half a chunk": (
        lambda asked: Last(chunked(yes(asked)).rstrip(b"0\r\n")), "ended before"),
    "a chunk without a size": (
        plain("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked"), "chunk"),
}


@pytest.mark.parametrize("name", ODD)
def test_odd_answers_are_unknown(nodes, client, name):
    """Each says `allow` somewhere, and none of them may be believed."""
    answer, cause = ODD[name]
    node, = nodes(answer)
    deadline = 0.3 if name == "silence" else PATIENT
    found = client([node], deadline=deadline).check_many([ADA, "eve@example.com"], **NEWS)
    assert [one.address for one in found] == [ADA, "eve@example.com"]
    for one in found:
        assert not one.may_send and one.ask_again and one.is_unknown
        assert cause in one.reason, one.reason
        assert ADA not in repr(one)


def test_no_node(client):
    """Nobody listens there, or the name is none."""
    with socket.create_server(("127.0.0.1", 0)) as held:
        port = held.getsockname()[1]
    found = client([f"127.0.0.1:{port}", "http://" + "x" * 70]).check(ADA, **NEWS)
    assert found.is_unknown and not found.may_send, found
    assert f"127.0.0.1:{port}: Connect" in found.reason and "invalid host name" in found.reason


def test_a_whole_answer(nodes, client):
    """In one piece, in chunks, and with blanks in its head."""
    for answer in (yes, lambda asked: chunked(yes(asked)),
                   lambda asked: reply(results(asked), head="X-A: b\r\nConnection: close\r\n")):
        found = client(nodes(answer)).check(ADA, **NEWS)
        assert found.may_send and not found.ask_again and not found.is_unknown, found
        assert found.reason == "" and found.address == ADA


@pytest.mark.parametrize("head, keeps_connection, media_type", [
    ("content-LENGTH:2", True, ""),
    ("Content-Length: \t2 \r\nContent-Type: Application/JSON ; a=b", True, "application/json"),
    ("X-A: b\r\n\tConnection: close\r\nContent-Length:\r\n 2", True, ""),
    ("Connection: a\r\nX-A: \xe9\r\nConnection: b,\r\n Close\r\nContent-Length: 2", False, "")])
def test_headers_as_a_proxy_may_write_them(head, keeps_connection, media_type):
    answer = ReplyReader().take(f"HTTP/1.1 200 OK\r\n{head}\r\n\r\n{{}}".encode("latin-1"))
    assert answer == (200, b"{}", keeps_connection, media_type)


@pytest.mark.parametrize("misuse", [
    bool, lambda one: one == "allow", lambda one: one != "deny", lambda one: one == 1,
    lambda one: "deny" in [one], lambda one: not one])
def test_an_answer_is_no_truth_value(misuse):
    """What would read `unknown` as a yes is a TypeError, for every answer."""
    for answer in (
            Answer.allow(ADA), Answer.deny(ADA, "complaint"), Answer.unknown(ADA, "no node")):
        with pytest.raises(TypeError, match="may_send"):
            misuse(answer)


def test_an_answer_stays_as_it_is():
    """Nobody makes a yes of it by a slip of the keyboard."""
    with pytest.raises(AttributeError):
        Answer.unknown(ADA, "no node").may_send = True


def test_several_answers_are_no_truth_value(nodes, client):
    """`if check_many(...)` would be true for a list of refusals."""
    node, = nodes(edited(lambda body: body["results"][0].update(decision="deny")))
    for asked in ([ADA], []):
        with pytest.raises(TypeError, match="may_send"):
            bool(client([node]).check_many(asked, **NEWS))


def test_a_yes_grows_old(nodes, client):
    """Whoever keeps answers for longer than they are good for has to ask again."""
    found = client(nodes(yes), fresh_for=0).check(ADA, **NEWS)
    assert not found.may_send and found.ask_again and "expired" in found.reason
    assert not found.is_unknown
    kept = client(nodes(yes)).check(ADA, **NEWS)
    stored = pickle.loads(pickle.dumps(kept))
    assert kept.may_send and not stored.may_send and stored.ask_again


def test_a_message_that_waits(nodes, client):
    """`not_before` comes through; the message is neither sent nor dropped."""
    for decision in ("deny", "allow"):
        def held(asked, decision=decision):
            return reply(results(asked, decision=decision, not_before="2030-01-31T07:00:00.000Z"))
        found = client(nodes(held)).check(ADA, **NEWS)
        assert found.not_before == datetime(2030, 1, 31, 7, tzinfo=timezone.utc)
        assert found.ask_again and not found.may_send and not found.is_unknown


def test_a_no_is_final(nodes, client):
    """With its reason; one without a reason comes from a function."""
    for reason, said in (("complaint", "complaint"), (None, "function")):
        def no(asked, reason=reason):
            return reply(results(asked, decision="deny", reason=reason))
        found = client(nodes(no)).check(ADA, **NEWS)
        assert not found.may_send and not found.ask_again and found.reason == said


def test_the_next_node(nodes, client):
    """A node that fails, is silent or knows nothing costs a moment, and not the answer."""
    broken = nodes(lambda _: SILENCE, lambda _: None, ODD["503"][0], ODD["unknown"][0])
    asking = client([*broken, *nodes(yes)], hedge_after=0.05)
    for _ in range(6):
        assert asking.check(ADA, **NEWS).may_send
    for talk in broken[0].talks:
        eventually(lambda talk=talk: talk.request.fileno() < 0, "nobody waits there any more")


def test_the_next_node_for_whom_one_does_not_know(nodes, client):
    """A node that is cut off still denies whom it knows; another one is asked about the rest."""
    def cut_off(asked):
        body = results(asked, decision="unknown")
        body["results"][0].update(decision="deny", reason="complaint")
        return reply(body)
    first, second = nodes(cut_off, yes)
    found = client([first, second], hedge_after=PATIENT).check_many([ADA, BOB], **NEWS)
    assert [one.may_send for one in found] == [False, True] and found[0].reason == "complaint"
    assert second.asked[0].addresses == [BOB]


def test_an_answer_that_nobody_asked_for(nodes, client):
    """It comes behind the last one, late, and is not taken for that to the next question."""
    node, = nodes(yes)
    asking = client([node])
    assert asking.check(ADA, **NEWS).may_send
    talk = node.talks[0]
    talk.wfile.write(yes(node.asked[0]))
    eventually(lambda: talk.request.fileno() < 0, "the client has ended that connection")
    node.answer = lambda asked: reply(results(asked, decision="deny"))
    assert not asking.check(ADA, **NEWS).may_send


def test_connections_are_kept_and_shared(nodes, client):
    """Many threads: each gets the answer to its own question, over few connections."""
    node, = nodes(edited(lambda body: [
        one.update(decision="deny") for one in body["results"] if one["address"][:2] == "no"]))
    asking = client([node], hedge_after=PATIENT)

    def ask(number):
        word = ("yes", "no")[number % 2]
        found = asking.check(f"{word}{number}@example.com", **NEWS)
        return found.address.startswith(word) and found.may_send is (word == "yes")
    with ThreadPoolExecutor(8) as pool:
        assert all(pool.map(ask, range(400)))
    assert sum(len(asked.addresses) for asked in node.asked) == 400 and len(node.talks) <= 8


def test_a_connection_that_the_node_has_closed(nodes, client):
    """The next question opens another one, with a single node too."""
    node, = nodes(lambda asked: Last(yes(asked)))
    asking = client([node])
    assert all(asking.check(ADA, **NEWS).may_send for _ in range(5))


def test_a_connection_that_ends_with_the_question(nodes, client):
    """The node closes it just when the question comes: it is asked again over another one."""
    node, = nodes(yes)
    asking = client([node])
    for _ in range(2):
        assert asking.check(ADA, **NEWS).may_send

    def closes(_):
        node.answer = yes
    node.answer = closes
    assert asking.check(ADA, **NEWS).may_send
    assert len(node.talks) == 2


def ask_in_child(asking, answers):
    """In another process."""
    answers.put([asking.check(BOB, **NEWS).may_send for _ in range(3)])


def test_a_forked_process(nodes, client):
    """Parent and child go on with connections of their own."""
    asking, context = client(nodes(yes)), multiprocessing.get_context("fork")
    assert asking.check(ADA, **NEWS).may_send
    answers = context.SimpleQueue()
    child = context.Process(target=ask_in_child, args=(asking, answers))
    child.start()
    assert asking.check(ADA, **NEWS).may_send
    child.join(PATIENT)
    assert child.exitcode == 0 and answers.get() == [True] * 3
    assert asking.check(ADA, **NEWS).may_send


def test_long_lists_go_in_parts(nodes, client):
    """At most 10,000 addresses and 4 MiB at once; none is lost, and the order holds."""
    node, = nodes(yes)
    many = [f"{number}@example.com" for number in range(20_001)]
    assert [one.address for one in client([node]).check_many(iter(many), **NEWS)] == many
    assert [len(asked.addresses) for asked in node.asked] == [10_000, 10_000, 1]
    node.asked.clear()
    long = ["\x01" * 250 + str(number) for number in range(9_999)]
    assert len(client([node]).check_many(long, **NEWS)) == 9_999
    assert len(node.asked) > 2 and all(len(asked.body) < 4 << 20 for asked in node.asked)


def test_what_is_no_address(nodes, client):
    """One that cannot be sent is denied without spoiling the others; a mistake is an error."""
    asking = client(nodes(yes))
    found = asking.check_many([ADA, "\udc80@example.com"], **NEWS)
    assert [one.may_send for one in found] == [True, False] and found[1].reason == "invalid"
    for wrong in (ADA, [ADA, None], ADA.encode()):
        with pytest.raises(TypeError):
            asking.check_many(wrong, **NEWS)
    for wrong in ([ADA], None):
        with pytest.raises(TypeError):
            asking.check(wrong, **NEWS)


def test_a_suppression_is_repeated_as_it_was(nodes, client):
    """After a lost answer the next node gets the same bytes and the same key."""
    def stored(_):
        return reply({"id": "AQ", "durability": "quorum"})
    lost, good = nodes(lambda _: None, stored)
    done = client([lost, good]).suppress(ADA, **NEWS, reason="complaint")
    assert (done.id, done.durability, done.until, done.note) == ("AQ", "quorum", None, None)
    first, second = lost.asked[0], good.asked[0]
    assert first.body == second.body and json.loads(first.body)["reason"] == "complaint"
    assert len(first.headers["idempotency-key"]) > 30
    assert first.headers["idempotency-key"] == second.headers["idempotency-key"]


def test_a_suppression_that_may_be_lost(nodes, client):
    """It is an error, never a result, and has the key to repeat it with."""
    node, = nodes(lambda _: reply({"detail": "Busy."}, "503 Busy"))
    with pytest.raises(QuellError, match="503 Busy") as error:
        client([node]).suppress(ADA, **NEWS)
    assert error.value.status == 503
    assert error.value.idempotency_key == node.asked[0].headers["idempotency-key"]
    for odd in (lambda _: reply({}), lambda _: reply([]), lambda _: reply(b"ok")):
        with pytest.raises(QuellError, match="what was stored"):
            client(nodes(odd)).suppress(ADA, **NEWS, idempotency_key="mine")


@pytest.mark.parametrize("links", [[], [{"url": "x"}], [{"url": "x", "headers": []}], ["x"]])
def test_links_that_are_none(nodes, client, links):
    """A message gets a link of its own or none."""
    with pytest.raises(QuellError, match="link"):
        client(nodes(lambda _: reply({"links": links}))).links([ADA], **NEWS)


def test_settings_that_cannot_be():
    """They are errors at once, and do not show the key."""
    for nodes, key in (
            ([], "k"), (["ftp://x"], "k"), (["http://"], "k"), (["x"], "a\r\nb"), (["x"], "")):
        with pytest.raises(ValueError) as error:
            Client(nodes, key)
        assert key == "k" or not key or key not in str(error.value)
    with pytest.raises(TypeError):
        Client("http://127.0.0.1:1", "k")


def test_asyncio(nodes):
    """The same calls; without `await` an answer has no truth value either."""
    node, = nodes(yes)
    asking = AsyncClient([node.url], "qk_test", deadline=PATIENT)

    async def ask():
        async with asking:
            several = asyncio.gather(*(asking.check(ADA, **NEWS) for _ in range(20)))
            forgotten = asking.check(ADA, **NEWS)
            with pytest.raises(TypeError, match="await"):
                bool(forgotten)
            return [*await several, await forgotten, *await asking.check_many([BOB], **NEWS)]

    async def ask_once():
        return await asking.check(ADA, **NEWS)
    for _ in range(2):  # Each run has an event loop of its own.
        assert asyncio.run(ask_once()).may_send
        assert all(one.may_send for one in asyncio.run(ask()))


def test_whoever_waits_at_the_end(nodes):
    """`close` ends the wait of other threads; a closed client says so."""
    node, = nodes(lambda _: SILENCE)
    asking = Client([node.url], "qk_test", deadline=PATIENT)
    with ThreadPoolExecutor(1) as pool:
        waiting = pool.submit(asking.check, ADA, **NEWS)
        eventually(lambda: node.asked, "the question arrived")
        asking.close()
        with pytest.raises(CancelledError):
            waiting.result(PATIENT)
    with pytest.raises(RuntimeError, match="this client is closed"):
        asking.check(ADA, **NEWS)
