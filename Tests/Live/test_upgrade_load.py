"""A rolling upgrade from the release before to this one, under load: no failed request.

The clients do what a balancer does: whoever gets no answer, or 503, from one node asks the next.
A request has failed when no node has served it. The clients of a cache node or a site have no other
node, except while their own is being upgraded.
"""

import http.client
import random
import signal
import threading
import time

import pytest

from api import Api, FORM, ONE_CLICK, one_click
from cluster import (
    BINARY, RELEASE, Dialed, address, call, eventually, exchange, outlast, quell, split)
from fn import admin
from releases import NEWEST, RELEASED, needs_released, released_format

pytestmark = pytest.mark.alone
THREADS = 6


class Balanced(threading.Thread):
    """One client behind a balancer: opt-outs and checks, one after the other."""

    def __init__(self, cluster, tokens, queries, seed, nodes):
        super().__init__()
        self.nodes, self.tokens, self.queries = nodes, tokens, queries
        self.key, self.chance = cluster.api_key, random.Random(seed)
        self.stopping = False
        self.served = self.retried = 0
        self.failed, self.done = [], set()
        self.links = {}

    def run(self):
        while not self.stopping:
            person = self.chance.randrange(len(self.tokens))
            if self.chance.random() < 0.5:
                served = self.ask(
                    "POST", f"/u/{self.tokens[person]}", ONE_CLICK, {"Content-Type": FORM})
                if served:
                    self.done.add(person)
            else:
                self.ask(
                    "GET", f"/v1/check?{self.queries[person]}", None,
                    {"Authorization": f"Bearer {self.key}"})

    def ask(self, method, path, body, headers):
        """True when some node has served it; each is asked once, beginning anywhere."""
        said, nodes = [], self.nodes
        first = self.chance.randrange(len(nodes))
        for step in range(len(nodes)):
            node = nodes[(first + step) % len(nodes)]
            try:
                link = self.links.get(node.name) or Dialed(*split(node.http), timeout=10)
                self.links[node.name] = link
                answer = exchange(link, method, path, body, headers)
                if answer.status == 200:
                    self.served += 1
                    self.retried += step > 0
                    return True
                said.append(f"{node.name} {answer.status}")
            except (OSError, http.client.HTTPException) as error:
                said.append(f"{node.name} {type(error).__name__}")
                self.links.pop(node.name).close()
        self.failed.append(f"{method} {said}")
        return False


def become(node, release=None, program=BINARY):
    """Stops a node as an operator would, and starts it as another release."""
    node.signal(signal.SIGTERM)
    node.reap()
    node.command = [str(program), *node.command[1:]]
    node.run(env={RELEASE: str(release)} if release else {}, wait=False)
    node.cluster.node_pids.add(node.pid)


def drain(node):
    """The first step of the upgrade guide."""
    node.signal(signal.SIGUSR1)
    eventually(lambda: call(node.admin, "GET", "/readyz?for=stop").text.startswith("may stop"),
               f"{node.name} may stop")


def change_a_setting_at_each_node(cluster):
    """Each command replaces the one before, on old and new nodes."""
    path = "/v1/functions/prefixes"
    for node in cluster.nodes:
        for request, count in (("POST", path, {"prefix": "/pages"}), 1), (
                ("DELETE", f"{path}?prefix=/pages"), 0):
            eventually(lambda: admin(cluster, node, *request).status == 200, "the command")
            eventually(lambda: all(len(admin(cluster, one, "GET", path).json()["prefixes"]) == count
                                   for one in cluster.nodes), "its effect on every node")


def test_rolling_upgrade(fresh, full, figure):
    """Three nodes from N - 1 to N, one by one, then `finalize`: failed requests 0."""
    upgrade_under_load(fresh, full, figure, NEWEST - 1, release=NEWEST - 1)


@needs_released
def test_rolling_upgrade_from_a_release(fresh, figure):
    """The same from the real release, by the guide and with a cache node and a site. Its command
    line then works with the upgraded nodes."""
    cluster = upgrade_under_load(
        fresh, True, figure, released_format(), has_edge=True, program=RELEASED)

    def run(*words):
        return quell(*words, "--cluster", cluster.file, program=RELEASED)

    mail = (address(), "--stream", "marketing", "--topic", "news")
    assert run("check", *mail).stdout == f"allow\t{mail[0]}\n"
    token = run("link", *mail).stdout.split()[0].rpartition("/")[2]
    assert one_click(cluster.node, token).status == 200
    cluster.settle()
    denied = run("check", *mail)
    assert denied.returncode == 1 and denied.stdout.startswith("deny\t"), denied
    for command in ("status", "repair", "members"):
        done = run(command)
        assert done.returncode == 0, done


def upgrade_under_load(fresh, full, figure, old_format, has_edge=False, **old):
    """Upgrades every node, takes the first one back and forward again, and finalizes."""
    cluster = fresh("--staleness-bound", "5s", *["--site"] * has_edge, nodes=3,
                    caches=int(has_edge), **old)
    edge = [*cluster.caches, cluster.site] if has_edge else []
    assert {node.status()["format"]["runs"] for node in cluster.nodes} == {old_format}
    # The cache node is upgraded before the voters, and the site after them.
    steps = [(node, {}) for node in (*edge[:1], *cluster.nodes, *edge[1:])]
    steps += [(node, version) for version in (old, {}) for node in (cluster.node, *edge)]
    readers = [address() for _ in range(2_000)]
    tokens = [link["token"] for link in Api(cluster.node).links(readers)]
    queries = [f"stream=marketing&topic=news&address={reader}" for reader in readers]
    homes = [cluster.nodes] * THREADS + [[node] for node in edge]
    clients = [Balanced(cluster, tokens, queries, seed, home) for seed, home in enumerate(homes)]
    for client in clients:
        client.start()

    def serve_more():
        wanted = sum(client.served for client in clients) + (5_000 if full else 500)
        eventually(lambda: sum(client.served for client in clients) > wanted, "more requests")

    begun = time.monotonic()
    try:
        for node, version in steps:
            for client, home in zip(clients, homes):
                client.nodes = edge if home == [node] else home
            serve_more()
            if has_edge:
                drain(node)
            become(node, **version)
            node.wait_ready()
            if has_edge:
                outlast(2)
            if node not in edge:
                assert node.status()["format"]["runs"] == (old_format if version else NEWEST)
            # A connection to the old process would fail the first request at its only node.
            serve_more()
            change_a_setting_at_each_node(cluster)
        serve_more()
        eventually(
            lambda: quell("upgrade", "finalize", "--cluster", cluster.file).returncode == 0,
            "finalized", every=0.5)
        change_a_setting_at_each_node(cluster)
        serve_more()
    finally:
        for client in clients:
            client.stopping = True
        for client in clients:
            client.join()
    seconds = time.monotonic() - begun
    failed = [line for client in clients for line in client.failed]
    served = sum(client.served for client in clients)
    retried = sum(client.retried for client in clients)
    figure(
        f"{served} requests in {seconds:.0f} s, {retried} of them by the second or third node; "
        f"failed {len(failed)}")
    assert not failed, failed[:5]
    assert retried and served > 1_000
    for node in cluster.nodes:
        eventually(
            lambda node=node: node.status()["format"]["disk"] == NEWEST, "the new format")
    cluster.settle()
    opted_out = sorted(set().union(*(client.done for client in clients)))
    for node in cluster.nodes:
        found = Api(node).check_many([readers[person] for person in opted_out])
        assert {result["decision"] for result in found} == {"deny"}
    return cluster
