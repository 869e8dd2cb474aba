"""Cache nodes under fire: killed, stopped, cut off in one direction, answered late.

Clients opt people out there, and others ask about the same people, before and after. Nobody is
allowed later than S after the yes. A request may fail only at a node that was killed, stopped or
cut off from all holders itself.
"""

import asyncio
import contextlib
import itertools
import random
import shutil
import signal
import threading
import time

import pytest

from api import Api
from clients import Connection
from cluster import eventually, outlast
from joining import joiner
from load import one_click_bytes
from relay import Wire

pytestmark = pytest.mark.slow

BOUND = 5
STILL = BOUND + 0.5
"""Seconds for which something stands still: longer than S."""
LATE = 0.2
"""Seconds that an answer of a slow holder takes."""
BATCH = 1_000
"""People in one question."""


class Post:
    """A cache node with a relay to each voter."""

    def __init__(self, cluster, name):
        self.wires = {node.name: Wire(node) for node in cluster.nodes}
        self.node = joiner(
            cluster, name, "z1", *[wire.address for wire in self.wires.values()],
            flags=(("--storage-mode", "cache"),))
        # Odd while its requests may fail.
        self.turn = 0
        self.chance = random.Random(name)

    def is_well(self, turn):
        """Whether a request that began in this turn may not fail."""
        return turn % 2 == 0 and turn == self.turn

    @contextlib.contextmanager
    def broken(self):
        """For the length of a block, and until it allows somebody again."""
        self.turn += 1
        yield
        eventually(self.allows, "an allow")
        self.turn += 1

    def allows(self):
        """Whether somebody without a mark is allowed."""
        with contextlib.suppress(OSError, AssertionError):
            return Api(self.node).decision("nobody@people.example") == "allow"

    def holder(self):
        """The relay to a voter that it is linked to."""
        peers = eventually(lambda: self.node.status()["peers"], "a holder")
        return self.wires[self.chance.choice(peers)["name"]]

    @contextlib.contextmanager
    def held(self, way, *wires):
        """Nothing comes through in one direction."""
        for wire in wires:
            wire.held = {way}
        yield
        for wire in wires:
            wire.held = set()


class Siege:
    """The clients, and what they were told."""

    def __init__(self, cluster, posts, count):
        self.posts, self.is_over = posts, False
        self.readers = [f"siege.{n}@people.example" for n in range(count)]
        self.links = Api(cluster.node).links(self.readers)
        self.order, self.reached = itertools.cycle(range(count)), 0
        self.taken, self.lock = {}, threading.Lock()
        self.told = {"allow": 0, "deny": 0, "unknown": 0}
        self.late, self.failed, self.unsure = [], [], 0
        self.fault = None

    def fail(self, post, turn, why):
        """Counts what a node that is well did not answer."""
        if post.is_well(turn):
            self.failed.append(f"{post.node.name}, {self.fault}: {why}")

    async def click(self, post, pause):
        """Opts people out, one after the other; a repeat after an error, as providers do."""
        connection, opened = Connection(post.node), post.turn
        while not self.is_over:
            at = next(self.order)
            self.reached = max(self.reached, at)
            while not self.is_over:
                turn = post.turn
                if turn != opened:
                    connection.close()
                    opened = turn
                try:
                    status = (await connection.ask(one_click_bytes(self.links[at]["token"])))[0]
                except OSError as error:
                    status = repr(error)
                if status == 200:
                    self.taken.setdefault(at, time.monotonic())
                    break
                self.fail(post, turn, f"a click: {status}")
                await asyncio.sleep(0.02)
            await asyncio.sleep(pause)
        connection.close()

    def check(self, post, chance, pause):
        """Asks about those who were opted out lately, and about the next ones."""
        api = Api(post.node)
        while not self.is_over:
            near = range(max(0, self.reached - 20_000), min(self.reached + 500, len(self.links)))
            some = chance.sample(near, min(BATCH, len(near)))
            since = [self.taken.get(at) for at in some]
            turn, asked = post.turn, time.monotonic()
            try:
                results = api.check_many([self.readers[at] for at in some])
            except (OSError, AssertionError) as error:
                self.fail(post, turn, f"a check: {error!r}")
                time.sleep(0.02)
                continue
            with self.lock:
                if post.is_well(turn):
                    self.unsure += sum(one["decision"] == "unknown" for one in results)
                for taken, result in zip(since, results):
                    decision = result["decision"]
                    self.told[decision] += 1
                    if decision == "allow" and taken and asked > taken + BOUND:
                        self.late.append(asked - taken)
            time.sleep(pause)

    def run(self, clicks, checks, pause, strike):
        """Runs the clients until `strike()` has returned."""
        threads = [
            threading.Thread(
                target=self.check,
                args=(self.posts[n % len(self.posts)], random.Random(n), pause / 2))
            for n in range(checks)]

        async def whole():
            tasks = [
                asyncio.create_task(self.click(self.posts[n % len(self.posts)], pause))
                for n in range(clicks)]
            try:
                await asyncio.get_running_loop().run_in_executor(None, strike)
            finally:
                self.is_over = True
                await asyncio.gather(*tasks)
        for thread in threads:
            thread.start()
        try:
            asyncio.run(whole())
        finally:
            self.is_over = True
            for thread in threads:
                thread.join()


def strike(siege, cluster, post, turn):
    """One thing after the other breaks: a cache node, a holder, the links between them."""
    voter, node = cluster.nodes[turn % len(cluster.nodes)], post.node
    way = ("up", "down")[turn % 2]
    siege.fault = "cache node killed, and its disk lost"
    with post.broken():
        node.kill()
        shutil.rmtree(node.data)
        node.run()
    siege.fault = "holder killed"
    voter.kill()
    voter.run()
    siege.fault = "cache node stopped"
    with post.broken():
        stop(node)
    siege.fault = "holder stopped"
    stop(voter)
    siege.fault = f"one link cut, {way}"
    with post.held(way, post.holder()):
        outlast(STILL)
    siege.fault = f"all links cut, {way}"
    with post.broken(), post.held(way, *post.wires.values()):
        outlast(STILL)
    siege.fault = "holder answers late"
    slow = post.holder()
    slow.delay = LATE
    outlast(5 * LATE)
    slow.delay = 0


def stop(node):
    """A process stands still for longer than S."""
    node.pause()
    outlast(STILL)
    node.signal(signal.SIGCONT)


def test_under_fire(fresh, full, figure):
    """0 allows later than S, 0 opt-outs lost, 0 failed requests at nodes that are well."""
    cluster = fresh("--staleness-bound", f"{BOUND}s", nodes=3)
    posts = [Post(cluster, name) for name in ("c1", "c2")]
    siege = Siege(cluster, posts, 150_000 if full else 5_000)
    turns = itertools.count()

    def work():
        for turn in turns:
            strike(siege, cluster, posts[turn % 2], turn)
            if not full or turn > 2 and sum(siege.told.values()) > 1_000_000:
                return
    if full:
        siege.run(64, 8, 0.1, work)
    else:
        siege.run(8, 2, 0.05, work)
    taken = [siege.readers[at] for at in siege.taken]
    figure(
        f"{next(turns)} rounds of faults, {len(taken)} opt-outs, checks {siege.told}, allowed "
        f"later than S {len(siege.late)}; at nodes that were well {len(siege.failed)} failed, "
        f"{siege.unsure} checks unknown")
    assert siege.told["allow"] and siege.told["deny"] and len(taken) > 100
    assert not siege.late and not siege.failed, (siege.late[:5], siege.failed[:5])
    for node in [*cluster.nodes, *[post.node for post in posts]]:
        eventually(
            lambda node=node: {
                result["decision"] for result in Api(node).check_many(taken)} == {"deny"},
            f"every opt-out that was answered yes at {node.name}")
