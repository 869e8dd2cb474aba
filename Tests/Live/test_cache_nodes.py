"""Cache nodes in figures: how soon they hear, what a start costs, that they come and go for free.

Each figure is of this machine, and of what else it does; the tests assert none of them.
"""

import contextlib
import random
import threading
import time

import pytest
import redis

from api import Api, one_click
from cluster import address, anonymous_bytes, eventually
from joining import joiner
from planted import fill

pytestmark = [pytest.mark.alone, pytest.mark.slow]
SET = "marketing:news"


def cache_node(cluster, name):
    """One that knows all voters and has an empty directory."""
    peers = [node.entry["peer"] for node in cluster.nodes]
    return joiner(cluster, name, "z1", *peers, flags=(("--storage-mode", "cache"),), run=False)


def percentiles(seconds):
    """p50, p99 and the worst, in milliseconds."""
    ordered = sorted(seconds)
    return "/".join(
        f"{ordered[min(len(ordered) * share // 100, len(ordered) - 1)] * 1e3:.1f}"
        for share in (50, 99, 100))


def test_from_opt_out_to_deny(fresh, full, figure):
    """A voter has said yes to an opt-out: until a cache node denies whom it has just allowed."""
    cluster = fresh(nodes=3, caches=1)
    host, port = cluster.caches[0].resp.split(":")
    took = []
    with redis.Redis(host, int(port), username="demo", password=cluster.api_key) as asker:
        for n in range(1_000 if full else 50):
            reader = address()
            eventually(lambda reader=reader: asker.get(f"allow:{SET}:{reader}"), "an allow")
            Api(cluster.nodes[n % 3]).suppress(reader)
            began = time.monotonic()
            eventually(lambda reader=reader: asker.sismember(SET, reader), "a denial", every=0)
            took.append(time.monotonic() - began)
    figure(f"{len(took)} opt-outs, ms until denied p50/p99/max {percentiles(took)}")


def test_what_a_start_costs(fresh, full, figure, tmp_path):
    """An empty directory beside a holder with many marks: ready, memory, disk."""
    cluster = fresh()
    count = 10_000_000 if full else 20_000
    fill(cluster, count, tmp_path)
    node = cache_node(cluster, "c1")
    began = time.monotonic()
    node.run()
    ready = time.monotonic() - began
    eventually(lambda: Api(node).decision(address()) == "allow", "an allow")
    eventually(lambda: node.status()["format"]["disk"] == node.status()["format"]["runs"],
               "the newest format")
    disk = sum(path.stat().st_blocks * 512 for path in node.data.rglob("*") if path.is_file())
    figure(
        f"beside {count} marks ready after {ready:.2f} s, {anonymous_bytes(node.pid) >> 20} MiB of "
        f"memory, {disk >> 10} KiB on disk")


class Balancer:
    """Sends to the nodes that are in service, and lets requests end before one leaves."""

    def __init__(self, *nodes):
        self.lock, self.busy = threading.Lock(), {node: 0 for node in nodes}
        self.leaving, self.chance = {}, random.Random(1)

    def add(self, node):
        """It is ready."""
        with self.lock:
            self.busy[node] = 0

    def remove(self, node):
        """Nothing new is sent to it, and all that was sent is answered."""
        with self.lock:
            self.leaving[node] = self.busy.pop(node)
        eventually(lambda: self.leaving[node] == 0, "the last answer")

    @contextlib.contextmanager
    def node(self):
        """Any of them, for one request."""
        with self.lock:
            node = self.chance.choice(list(self.busy))
            self.busy[node] += 1
        try:
            yield node
        finally:
            with self.lock:
                (self.busy if node in self.busy else self.leaving)[node] -= 1


def denies(node, person, taker):
    """The node that took the opt-out denies at once, another when its holder has heard."""
    def is_denied():
        return Api(node).decision(person) == "deny"
    return is_denied() if node is taker else eventually(is_denied, "a denial")


class Load:
    """Clicks and checks, one after the other on each of eight threads."""

    def __init__(self, balancer, links):
        self.balancer, self.links, self.isOver = balancer, links, False
        self.count, self.failed, self.lock = 0, [], threading.Lock()
        self.threads = [threading.Thread(target=self.run, args=(n,)) for n in range(8)]

    def run(self, first):
        """Every second request opts somebody out, and the next asks about the same person."""
        at = first
        while not self.isOver:
            link, at = self.links[at % len(self.links)], at + len(self.threads)
            taker = None
            for ask in (
                    lambda node, _, link=link: one_click(node, link["token"]).status == 200,
                    lambda node, taker, link=link: denies(node, link["address"], taker)):
                with self.balancer.node() as node:
                    try:
                        fault = None if ask(node, taker) else f"{node.name}: another answer"
                    except (OSError, AssertionError) as error:
                        fault = f"{node.name}: {error!r}"
                taker = node
                with self.lock:
                    self.count += 1
                    self.failed += [fault] if fault else []


def test_they_come_and_go_one_by_one(fresh, full, figure):
    """An autoscaler adds nodes and takes them away under load: no request fails."""
    cluster = fresh(nodes=3, caches=1)
    people = [address() for _ in range(2_000)]
    links = Api(cluster.node).links(people)
    for person, link in zip(people, links):
        link["address"] = person
    balancer = Balancer(cluster.caches[0])
    load = Load(balancer, links)
    for thread in load.threads:
        thread.start()
    try:
        nodes = [cache_node(cluster, f"a{n}") for n in range(20 if full else 3)]
        for node in nodes:
            node.run()
            balancer.add(node)
        for node in nodes:
            balancer.remove(node)
            assert node.stop() == 0
    finally:
        load.isOver = True
        for thread in load.threads:
            thread.join()
    figure(f"{len(nodes)} came and went, {load.count} requests, {len(load.failed)} failed")
    assert load.count > len(nodes) and not load.failed, load.failed[:5]
