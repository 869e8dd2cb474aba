"""A campaign that the Python client checks against three nodes."""

import collections
import os
import signal
import uuid
from concurrent.futures import ThreadPoolExecutor

import pytest

from api import Api
from cluster import DEADLINE, Cluster, eventually
from quell_client import Client

FULL = os.environ.get("QUELL_LIVE") == "full"
NEWS = {"stream": "marketing", "topic": "news"}
PARTS = 5


class Campaign:
    """People who get one message each, some of whom have said stop."""

    def __init__(self, cluster, count):
        self.cluster, self.client = cluster, Client(
            [node.http for node in cluster.nodes], cluster.api_key)
        run = uuid.uuid4().hex[:8]
        self.people = [f"reader{number}.{run}@example.org" for number in range(count)]
        self.parts = [self.people[part::PARTS] for part in range(PARTS)]
        self.stopped = set(self.people[::10])
        self.wavering = self.parts[4][1:1_000:10]
        answer = Api(cluster.node).send(
            "POST", "/v1/import?stream=marketing&topic=news", "\n".join(self.stopped),
            media_type="text/plain")
        assert answer.json()["accepted"] == len(self.stopped), answer
        self.spread()

    def spread(self):
        """Waits until every node denies who has stopped: digests are equal before that, too."""
        people = list(self.stopped)
        for node in self.cluster.nodes:
            eventually(
                lambda: {one["decision"] for one in Api(node).check_many(people)} == {"deny"},
                f"the opt-outs at {node.name}", every=0.1)
        self.cluster.settle()

    def run(self, feed, is_done, is_short=False):
        """Feeds the parts, and breaks nodes while they are sent; each time two of three are left.

        The short form kills a node and starts it again.
        """
        first, second, third = self.cluster.nodes

        def sent(number):
            part = self.parts[number]
            eventually(lambda: is_done(part), f"part {number} is decided", 2 * DEADLINE, every=0.05)

        def amid(number, fault):
            part = self.parts[number]
            feed(part[:len(part) // 2])
            eventually(lambda: is_done(part[:1]), f"part {number} has begun", 2 * DEADLINE,
                       every=0.05)
            fault()
            feed(part[len(part) // 2:])
        amid(0, first.kill)
        sent(0)
        feed(self.parts[1])
        first.run()
        sent(1)
        if is_short:
            self.people = self.parts[0] + self.parts[1]
            self.stopped &= set(self.people)
            return
        try:
            amid(2, second.pause)
            self.change_minds(self.wavering)
            sent(2)
        finally:
            second.signal(signal.SIGCONT)
        amid(3, third.stop)
        third.run()
        sent(3)
        self.spread()
        feed(self.parts[4])
        sent(4)

    def change_minds(self, people):
        """Some say stop while a node stands still; each call returns once that is durable."""
        with ThreadPoolExecutor(8) as pool:
            for done in pool.map(lambda one: self.client.suppress(one, **NEWS), people):
                assert done.durability == "quorum"
        self.stopped |= set(people)

    def judge(self, sent):
        """Nobody got it wrongly or twice, and nobody was left out."""
        times = collections.Counter(sent)
        assert not self.stopped & set(times), "sent wrongly"
        assert max(times.values()) == 1, "sent twice"
        assert set(times) | self.stopped == set(self.people), "left out"


@pytest.fixture(scope="module", name="three")
def _three(tmp_path_factory):
    """Three nodes."""
    with Cluster(tmp_path_factory.mktemp("three") / "dev", "--worker-threads", "2",
                 nodes=3) as made:
        yield made
