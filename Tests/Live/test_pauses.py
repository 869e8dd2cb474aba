"""SIGSTOP: nodes that stand still, with questions waiting in their sockets, under load or idle."""

import contextlib
import select
import signal
import time

import pytest

import dial
import stall
from api import Api, one_click
from clients import Crowd, People
from clock import Pauses
from cluster import DEADLINE, address, eventually, outlast, split
from outcome import BOUND, checked
from under_load import resp

FLAGS = ("--staleness-bound", f"{BOUND}s")


@pytest.mark.slow
@pytest.mark.parametrize("policy", ["available", "strict"])
def test_two_stopped_under_load(fresh, history, figure, policy):
    """Two of three voters stopped (SIGSTOP), S = 5 s: the remaining node answers one-click 200
    `local` (`available`) or 503 (`strict`); check turns `unknown` for unmarked people after S;
    after healing all durable, digests equal, nothing lost."""
    cluster = fresh(*FLAGS, "--write-policy", policy, nodes=3)
    crowd = Crowd(cluster, history, People(Api(cluster.node), 20_000))

    def strike():
        crowd.wait_for(500)
        for node in cluster.nodes[1:]:
            node.pause()
        try:
            outlast(BOUND + 2)
            assert Api(cluster.node).decision(address()) == "unknown"
        finally:
            for node in cluster.nodes[1:]:
                node.signal(signal.SIGCONT)
        api = Api(cluster.node)
        eventually(lambda: api.decision(address()) == "allow", "a lease again")
        eventually(lambda: sum(one["op"] == "optout" and one.get("durability") == "quorum"
                               for one in history.operations) > 500, "enough opt-outs", every=0.2)

    crowd.run(32, 6, strike)
    cluster.settle()
    crowd.finish()
    checker = checked(history, cluster, BOUND, figure)
    # A stopped node wakes long after its deadline and may refuse; the one that went on may not.
    local = checker.count("optout", "200", "local", node="n1")
    refused = checker.count("optout", "503", node="n1")
    if policy == "available":
        assert local and not refused
    else:
        assert refused and not local
    assert checker.count("optout", "200", "quorum") > 500 and checker.count("check", "unknown")


QUESTIONS = {
    "GET": lambda reader: resp("GET", f"allow:marketing:news:{reader}"),
    "EXISTS": lambda reader: resp("EXISTS", f"allow:marketing:news:{reader}"),
    "MGET": lambda reader: resp("MGET", f"allow:marketing:news:{reader}"),
    "SISMEMBER": lambda reader: resp("SISMEMBER", "marketing:news", reader),
    "SMISMEMBER": lambda reader: resp("SMISMEMBER", "marketing:news", reader),
}
# What would mean: send.
ALLOWS = {
    "GET": b"$1\r\n1\r\n", "EXISTS": b":1\r\n", "MGET": b"*1\r\n$1\r\n1\r\n",
    "SISMEMBER": b":0\r\n", "SMISMEMBER": b"*1\r\n:0\r\n"}


def connected(cluster, node):
    """A RESP connection with its key shown."""
    link = dial.connect(*split(node.resp), DEADLINE)
    link.sendall(resp("AUTH", "demo", cluster.api_key))
    assert link.recv(64) == b"+OK\r\n"
    return link


@pytest.mark.parametrize("clocks", ["go on", "stand still"])
def test_resp_waits_longer_than_the_bound(fresh, tmp_path, figure, clocks):
    """SIGSTOP longer than S with checks waiting in the socket: no allow, in RESP either. Nor where
    the clocks stood as well, as in a virtual machine that was paused."""
    cluster = fresh(*FLAGS, nodes=3)
    node, reader, stranger = cluster.nodes[2], address(), address()
    if clocks == "stand still":
        pauses = Pauses(tmp_path)
        assert node.stop() in (0, None)
        node.run(env=pauses.env)
    links = [(word, connected(cluster, node)) for word in QUESTIONS for _ in range(4)]
    for word, link in links:
        link.sendall(QUESTIONS[word](stranger))
        assert link.recv(64) == ALLOWS[word], f"the form that allows has changed: {word}"
    node.pause()
    paused = time.monotonic()
    try:
        for word, link in links:
            link.sendall(QUESTIONS[word](reader))
        answer = one_click(cluster.node, Api(cluster.node).token(reader))
        assert answer.header("quell-durability") == "quorum"
        outlast(BOUND + 1)
        if clocks == "stand still":
            pauses.lose(time.monotonic() - paused)
    finally:
        node.signal(signal.SIGCONT)
    said = {}
    for word, link in links:
        reply = link.recv(256)
        said[reply] = said.get(reply, 0) + 1
        assert reply and reply != ALLOWS[word], (word, reply)
        link.close()
    figure(str(said))
    eventually(lambda: Api(node).decision(reader) == "deny", "the opt-out on the paused node")


@pytest.mark.slow
def test_a_machine_that_lost_time_ends_its_life(fresh, tmp_path):
    """As one that was put back with its memory: its links are gone, and the first peer that it
    meets has a clock that went on. A process that was only stopped for as long goes on."""
    cluster = fresh(*FLAGS, nodes=5)
    stopped, node = cluster.nodes[3:]
    pauses = Pauses(tmp_path)
    node.stop()
    node.run(env=pauses.env)
    outlast(3)  # clocks are told every second, and must have gone there and back
    for one in (stopped, node):
        one.pause()
    paused = time.monotonic()
    try:
        Api(cluster.node).suppress(reader := address())
        outlast(15)
        pauses.lose(time.monotonic() - paused)
    finally:
        for one in (stopped, node):
            one.signal(signal.SIGCONT)
    assert node.reap() == 70 and "resumed from a memory snapshot" in node.log_end()
    node.run()
    for one in cluster.nodes:
        one.wait_ready()
        assert Api(one).decision(reader) == "deny"


def test_one_loop_stalled(fresh, figure):
    """One serving loop stalled while the node loop runs: what waits in it for longer than S is
    answered with what became durable meanwhile, never allowed; the other loop goes on."""
    if not stall.may_trace():
        pytest.skip("only root may trace a thread of a node")
    cluster = fresh(*FLAGS, "--worker-threads", "2", nodes=3)
    node, reader = cluster.nodes[2], address()
    idle = [connected(cluster, node) for _ in range(32)]
    with stall.stalled(node.pid, "serving-0"):
        answer = one_click(cluster.node, Api(cluster.node).token(reader))
        assert answer.header("quell-durability") == "quorum"
        for link in idle:
            link.sendall(QUESTIONS["GET"](reader))
        outlast(BOUND + 1)
        prompt = select.select(idle, [], [], 0)[0]
        waiting = [link for link in idle if link not in prompt]
        assert waiting, "no connection was on the stalled loop"
        assert prompt, "the other loop has answered nobody"
        for link in prompt:
            # Asked within S, a node that was not of the majority may still have allowed.
            link.settimeout(DEADLINE)
            assert link.recv(64) in (b"$-1\r\n", b"$1\r\n1\r\n")
            link.sendall(QUESTIONS["GET"](reader))
            assert link.recv(64) == b"$-1\r\n"
        assert Api(cluster.nodes[0]).decision(reader) == "deny"
    late = []
    for link in waiting:
        link.settimeout(DEADLINE)
        late.append(link.recv(64))
    assert set(late) == {b"$-1\r\n"}, late
    figure(f"one loop stalled for {BOUND + 1} s: {len(prompt)} answered at once, "
           f"{len(late)} after it, none of these allowed")
    for link in idle:
        link.close()


@pytest.mark.slow
def test_a_cache_node_acknowledges_only_what_every_thread_can_learn(fresh):
    """A stalled worker thread has room for 16,384 messages, and each opt-out needs one."""
    if not stall.may_trace():
        pytest.skip("only root may trace a thread of a node")
    cluster = fresh(caches=1)
    (cache,), room, count = cluster.caches, 16_384, 0
    with contextlib.ExitStack() as stack:
        links = [stack.enter_context(connected(cluster, cache)) for _ in range(128)]

        def is_acknowledged(link):
            """A missing reply is the expected end; on a slow machine, it only comes sooner."""
            return bool(select.select([link], [], [], 3)[0]) and link.recv(64) == b":1\r\n"

        with stall.stalled(cache.pid, "serving-0"):
            for link in links:
                link.sendall(resp("PING"))
            outlast(1)
            eventually(lambda: select.select(links, [], [], 0)[0], "the other thread's reply")
            served = [link for link in select.select(links, [], [], 0)[0] if link.recv(64)]
            while count <= room:
                for number, link in enumerate(served, count):
                    link.sendall(resp("SADD", "marketing:news", f"r{number}@example.org"))
                if not all(map(is_acknowledged, served)):
                    break
                count += len(served)
    assert count <= room
    eventually(lambda: one_click(cache, Api(cache).token(address())).status == 200, "a new click")
