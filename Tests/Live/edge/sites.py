"""Three voters, a replica and cache nodes, each of which the test can cut off from the others."""

import contextlib
import time

import dial
from api import Api
from cluster import Cluster, address, eventually, is_running, replaced, split
from networked import Networked

FULL_NODES = 4
FLAGS = ("--worker-threads", "2", "--busy-wait-us", "0",
         "--public-url", "https://unsubscribe.example.com",
         "--mail-domain", "m.example.com", "--milter-listen", "127.0.0.1")
CLOCK_TOLERANCE = 1.02
"""The nodes allow for clocks whose rates differ by 1%."""


def on_host_of(node):
    """Within this block, the calling thread's loopback address is the node's."""
    namespace = dial.NAMESPACES.get(split(node.http)[0])
    return dial.inside(namespace) if namespace else contextlib.nullcontext()


class Sites(Networked):
    """The voters n1 to n3, the replica n4, and the cache nodes from c1 on.

    With the flag `--site`, the last cache node is s1, which has only a site key.
    """

    def __init__(self, directory, network, *flags):
        Cluster.__init__(self, directory, *FLAGS, *flags, nodes=FULL_NODES,
                         caches=network.count - FULL_NODES - ("--site" in flags))
        self.network = network

    def read(self):
        super().read()
        self.caches += filter(None, [self.site])

    @property
    def everyone(self):
        return self.nodes + self.caches

    @property
    def replica(self):
        return self.nodes[3]

    def start(self):
        super().start()
        for index, node in enumerate(self.caches, FULL_NODES):
            self.move(index, node)
            node.run(wait=False)
        for node in self.caches:
            node.wait_ready()
        return self

    def stop(self):
        done = super().stop()
        for segment in self.dir.glob("*/[0-9]*.log"):
            segment.unlink()
        return done

    def join_only(self, node, peers):
        """From its next start on, the node's `--join` lists these nodes."""
        place = self.everyone.index
        node.command = replaced(node.command, "--join", ",".join(
            self.network.reach(place(node), place(peer), self.port_for(node, peer))
            for peer in peers))

    def isolate(self, *nodes):
        """Cuts each of these nodes off from every other node. Clients still reach it."""
        alone = {self.everyone.index(node) for node in nodes}
        for one in range(self.network.count):
            for other in range(one):
                if alone & {one, other}:
                    self.network.cut(one, other)

    def catch_up(self, *nodes):
        """Waits until these nodes have every write and setting that is durable now."""
        since = time.monotonic()

        def has_newer_lease(node):
            assert is_running(node.pid), f"{node.name} ended:\n{node.log_end()}"
            asked = time.monotonic()
            try:
                answer = Api(node).send("GET", f"/v1/check?stream=marketing&address={address()}")
            except OSError:
                return False
            age = answer.json()["staleness_ms"] if answer.status == 200 else None
            return age is not None and asked - (age + 1) / 1_000 > since

        for node in nodes:
            eventually(lambda: has_newer_lease(node), f"a new lease at {node.name}", every=0.1)
