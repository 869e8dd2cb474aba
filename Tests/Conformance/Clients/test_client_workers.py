"""The Python client in sending workers: signals, forks, exits, and connections that have died."""

import asyncio
import json
import os
import socket
import subprocess
import sys

import pytest

from cluster import DEADLINE, ROOT
from installing import libraries, with_django
from pretender import SILENCE, Pretender, reply, results
from quell_client import AsyncClient, Client, nodes

ANN, BOB = "ann@example.com", "bob@example.com"
LINK = {"url": "https://u.example/u/A", "headers": {"List-Unsubscribe": "<https://u.example/u/A>"}}
RESET = {"stream": "transactional", "fail_open_after": DEADLINE}
START = """
import asyncio, atexit, os, random, signal, sys, threading, quell_client
connect = lambda kind=quell_client.Client: kind([sys.argv[1]], "key", deadline=float(sys.argv[2]))
def is_right(quell, stream="no"):
    one = quell.check("ann@example.com", stream=stream)
    return not one.is_unknown and one.may_send == (stream == "yes")
"""


def allow(asked):
    return reply(results(asked, **LINK))


def deny(asked):
    return reply(results(asked, decision="deny"))


def unknown(asked):
    return reply(results(asked, decision="unknown"))


def busy(_):
    return reply({"detail": "Busy."}, "503 Busy")


def silent(_):
    return SILENCE


def patient(failure):
    """Settings with which a client repeats nothing only because the machine is slow."""
    return {"deadline": DEADLINE, "hedge_after": 1 if failure is silent else DEADLINE}


def in_turn(*answers):
    """The last answer repeats."""
    left = list(answers)
    return lambda asked: (left.pop(0) if len(left) > 1 else left[0])(asked)


def field(node, name):
    return [json.loads(asked.body).get(name) for asked in node.asked]


def output_of(code, python=sys.executable, paths=()):
    """Runs a program against a node that allows only the stream `yes`, and has a host name."""
    with Pretender(lambda asked: (allow if b'"yes"' in asked.body else deny)(asked)) as node:
        url = node.url.replace("127.0.0.1", "localhost")
        path = os.pathsep.join(map(str, [ROOT / "Clients" / "Python", *paths]))
        done = subprocess.run([python, "-c", START + code, url, str(DEADLINE)], text=True,
                              env={"PYTHONPATH": path}, capture_output=True, timeout=DEADLINE)
    assert done.returncode == 0, done.stderr
    return (done.stdout + done.stderr).strip()


@pytest.mark.parametrize("handler", ["raise Limit", "assert is_right(quell)"])
def test_a_signal_at_any_point_of_a_call(handler):
    """A profiler runs the handler at each place in turn at which Python checks for signals."""
    assert output_of(f"""
class Limit(Exception): pass
quell, places = connect(), 0
def profile(frame, event, _):
    global left
    if event in ("call", "c_return") and (left := left - 1) == 0:
        {handler}
while places == 0 or left <= 0:
    left = places = places + 1
    try:
        sys.setprofile(profile)
        assert is_right(quell, "yes")
    except Limit:
        pass
    finally:
        sys.setprofile(None)
    other = threading.Thread(target=is_right, args=[quell])
    other.start(), other.join()
    assert is_right(quell)
print(places > 20)""") == "True"


LATE = {
    "a thread": "threading.Thread(target=lambda: threading.main_thread().join() or send()).start()",
    "an exit handler": "atexit.register(send)"}
SENDS = {
    "an earlier client": "quell = connect(); send = lambda: print(is_right(quell))",
    "a new client": "send = lambda: print(is_right(connect()))",
    "asyncio": """
async def check():
    async with connect(quell_client.AsyncClient) as quell:
        print((await quell.check("ann@example.com", stream="yes")).may_send)
send = lambda: asyncio.run(check())"""}


@pytest.mark.slow
@pytest.mark.parametrize("newer", [False, pytest.param(True, marks=pytest.mark.integration)])
@pytest.mark.parametrize("sends", SENDS)
@pytest.mark.parametrize("late", LATE)
def test_after_the_main_thread_has_ended(late, sends, newer):
    """The handler is registered before the client exists, and so runs after the client's own."""
    code = LATE[late].replace("(send)", "(lambda: send())") + "\n" + SENDS[sends]
    assert output_of(code, with_django(6)[0] if newer else sys.executable) == "True"


@pytest.mark.integration
def test_an_exit_handler_under_gevent():
    assert output_of("""
from gevent import monkey; monkey.patch_all(ssl=False)
atexit.register(lambda: print(is_right(quell)))
quell = connect()""", paths=[libraries("site")]) == "True"


def test_closing_while_python_finalizes_does_not_hang():
    assert output_of("""
class Mailer:
    quell = connect()
    def __del__(self, write=os.write): self.quell.close(), write(1, b"closed")
sys.modules["mailer"] = Mailer()""") == "closed"


def test_a_fork_that_keeps_its_parents_event_loop_gets_an_own_connection():
    """The parent waits meanwhile, because both processes share the loop's selector."""
    assert output_of("""
import selectors
loop = asyncio.SelectorEventLoop(selectors.PollSelector())
quell = quell_client.AsyncClient([sys.argv[1].replace("localhost", "127.0.0.1")], "key")
async def sockets():
    assert (await quell.check("ann@example.com", stream="yes")).may_send
    return len(os.listdir("/proc/self/fd"))
before = loop.run_until_complete(sockets())
if not os.fork():
    print(loop.run_until_complete(sockets()) - before, flush=True)
    os._exit(0)
os.wait()
print(loop.run_until_complete(sockets()) - before)""").split() == ["1", "0"]


def test_eventlet_gets_one_warning():
    said = output_of("""
class Patcher: is_monkey_patched = lambda module: module == "thread"
sys.modules["eventlet.patcher"] = Patcher
assert is_right(connect()) and is_right(connect())""")
    assert said.count("eventlet") == 1 and "gevent" in said


@pytest.mark.parametrize("failure, tags", [
    (silent, ["a", None]), (lambda _: None, ["a", None]),
    (lambda _: reply(b"", "504 Late"), ["a", None]), (unknown, ["a", "a"]), (busy, ["a", "a"])])
def test_a_repeat_has_a_new_connection_and_counts_once(failure, tags):
    async def program():
        async with AsyncClient([node.url], "key", **patient(failure)) as quell:
            await quell.prepare(ANN, stream="transactional")
            return await quell.prepare_many([ANN, BOB], tag="a", **RESET)
    with Pretender(in_turn(allow, failure, deny)) as node:
        assert [one.reason for one in asyncio.run(program())] == ["function"] * 2
    earlier, first, second = field(node, "message")
    assert earlier != first == second and len(node.talks) == 2
    assert field(node, "tag")[1:] == tags
    assert field(node, "uncounted_tag")[1:] == [None if tag else "a" for tag in tags]


@pytest.mark.parametrize("failure", [silent, lambda _: None, lambda _: reply(b"", "502 Down")])
def test_a_bad_first_connection_is_no_outage(failure):
    with Pretender(in_turn(failure, deny)) as node, Client([node.url], "key") as quell:
        assert not quell.prepare(ANN, **RESET).may_send


@pytest.mark.parametrize("addresses, has_id", [
    (["änn@example.com"], True), ([ANN, f"Bob <{BOB}>", "nobody"], True),
    ([ANN, f"Ann <{ANN.upper()}>"], False), ([ANN, '"ann"@example.com'], False),
    ([ANN, "jörg@example.com", "r&d@bücher.example"], True),
    (["jörg@example.com", "JO\u0308RG@example.com"], False),
    ([ANN, ANN + "."], False), (["a@bücher.example", "a@xn--bcher-kva.example"], False)])
def test_two_messages_to_one_recipient_share_no_id(addresses, has_id):
    with Pretender(allow) as node, Client([node.url], "key", deadline=DEADLINE) as quell:
        quell.check_many(addresses, stream="marketing")
    assert [bool(one) for one in field(node, "message")] == [has_id]


@pytest.mark.parametrize("failure", [unknown, busy])
def test_an_outage_causes_few_handshakes(failure, monkeypatch):
    monkeypatch.setattr(nodes, "RENEWAL_SECONDS", DEADLINE)
    monkeypatch.setattr(nodes, "OUTAGE_SECONDS", DEADLINE)
    with Pretender(failure) as node, Client([node.url], "key", **patient(failure)) as quell:
        assert all(quell.prepare(ANN, stream="marketing").is_unknown for _ in range(10))
        assert (len(node.asked), len(node.talks)) == (10, 2)
        assert all(quell.prepare(ANN, **RESET).is_unchecked for _ in range(10))
        assert (len(node.asked), len(node.talks)) == (23, 5)
        node.answer = in_turn(allow, failure, failure, deny)
        assert [quell.prepare(ANN, **RESET).may_send for _ in range(2)] == [True, False]


def test_a_write_is_repeated_with_its_key_and_an_observation_is_not():
    def stored(_):
        return reply({"id": "AQ", "durability": "quorum"})
    with Pretender(in_turn(stored, silent, stored, silent)) as node, \
            Client([node.url], "key", deadline=6) as quell:
        quell.suppress(ANN, stream="marketing")
        quell.suppress(BOB, stream="marketing")
        _, lost, repeated = node.asked
        assert (lost.body, lost.headers) == (repeated.body, repeated.headers)
        quell.observe([ANN], stream="marketing")
    assert len(node.talks) == 2


@pytest.mark.parametrize("fault", ["drops packets", "refuses", "is frozen", "is cut off"])
def test_another_address_of_the_name(fault, monkeypatch):
    """A listener whose backlog is full drops packets."""
    with Pretender(deny) as good, socket.socket() as first, socket.socket() as filler, \
            Pretender(unknown if fault == "is cut off" else silent) as bad:
        first.bind(("127.0.0.1", 0))
        if fault == "drops packets":
            first.listen(0)
            filler.connect(first.getsockname())
        found = [bad.server_address if fault.startswith("is") else first.getsockname(),
                 good.server_address]
        monkeypatch.setattr(socket, "getaddrinfo", lambda *_, **__: [
            (socket.AF_INET, socket.SOCK_STREAM, 0, "", one) for one in found])
        with Client(["quell.test"], "key", **patient(fault == "is frozen" and silent)) as quell:
            assert not any(quell.prepare(ANN, tag="a", **RESET).may_send for _ in range(3))
    assert field(good, "tag")[0] == (None if fault == "is frozen" else "a")
