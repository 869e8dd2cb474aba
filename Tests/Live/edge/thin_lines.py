"""Replicas behind lines that are slow, lose packets and reset connections.

A line carries Ethernet frames at a fixed rate each way, and drops them when its queue is full, so
the kernel's TCP meets real back-pressure. Clients reach each node without crossing a line.
"""

import collections
import concurrent.futures
import dataclasses
import heapq
import itertools
import os
import random
import select
import socket
import struct
import time
from pathlib import Path

import dial
from api import Api
from cluster import DEADLINE, Node, address, eventually
from edge.distances import Distances, Line
from joining import joiner
from namespaces import run
from networked import Networked

VOTERS = 3
QUEUE_SECONDS = 0.3
"""A line queues this much, or one round trip if that is longer."""
IPV4, TCP, SYN, RST = b"\x08\x00", 6, 2, 4


@dataclasses.dataclass(frozen=True)
class Shape:
    """The rate of a line in each direction, its round trip and its faults."""

    kbits: int
    millis: int
    loss_percent: float = 0
    reset_seconds: float = 0

    def __str__(self) -> str:
        loss = f", {self.loss_percent:g}% loss" if self.loss_percent else ""
        resets = f", a reset every {self.reset_seconds:g} s" if self.reset_seconds else ""
        return f"{self.kbits / 1000:g} Mbit/s, {self.millis} ms{loss}{resets}"


def checksum(data: bytes) -> bytes:
    """The checksum of IP and TCP headers (RFC 1071)."""
    total = sum(struct.unpack(f"!{len(data) // 2}H", data))
    return struct.pack("!H", 0xFFFF - (total - 1) % 0xFFFF - 1)


def reset_for(frame: bytes) -> bytes:
    """The response of a NAT router that has forgotten this segment's connection."""
    hosts = frame[30:34] + frame[26:30]
    ip = struct.pack("!HHIBB", 0x4500, 40, 0, 64, TCP)
    tcp = frame[36:38] + frame[34:36] + frame[42:46] + struct.pack("!IHH", 0, 0x5000 | RST, 0)
    return (frame[6:12] + frame[:6] + IPV4 + ip + checksum(ip + hosts) + hosts
            + tcp + checksum(hosts + struct.pack("!HH", TCP, 20) + tcp) + bytes(2))


class ThinLine(Line):
    """Carries frames between two TAP devices, as its shape allows."""

    def __init__(self, ends: list[int], shape: Shape) -> None:
        super().__init__(ends, shape.millis / 2_000)
        self.shape = shape
        self.opened: dict[frozenset[bytes], float] = {}
        self.restart()

    def restart(self) -> None:
        """Restarts the counts of bytes to and from the site, and the schedule of resets."""
        self.since, self.bytes_down, self.bytes_up = time.monotonic(), 0, 0

    def is_forgotten(self, frame: bytes, now: float) -> bool:
        """Whether this is a segment of a connection from before the latest reset."""
        every = self.shape.reset_seconds
        if not every or frame[12:14] != IPV4 or frame[23] != TCP:
            return False
        flow = frozenset((frame[26:30] + frame[34:36], frame[30:34] + frame[36:38]))
        if frame[47] == SYN:
            self.opened[flow] = now
        passed = now - self.since
        return passed > every and self.opened.get(flow, 0) < now - passed % every

    def run(self) -> None:
        held: list[tuple[float, int, bytes]] = []
        free: dict[int, float] = collections.defaultdict(float)
        while self.is_open:
            wait = max(0, held[0][0] - time.monotonic()) if held else 0.5
            for end in select.select(self.ends, [], [], wait)[0]:
                frame, now = os.read(end, 65_536), time.monotonic()
                is_full = free[end] - now > max(QUEUE_SECONDS, 2 * self.seconds)
                if is_full or random.random() * 100 < self.shape.loss_percent:
                    continue
                if self.is_forgotten(frame, now):
                    if not frame[47] & RST:
                        os.write(end, reset_for(frame))
                    continue
                is_down = end == self.ends[0]
                self.bytes_down += len(frame) * is_down
                self.bytes_up += len(frame) * (not is_down)
                free[end] = max(free[end], now) + len(frame) * 8e-3 / self.shape.kbits
                heapq.heappush(held, (free[end] + self.seconds, self.ends[is_down], frame))
            while held and held[0][0] <= time.monotonic():
                os.write(*heapq.heappop(held)[1:])


class ThinSites(Networked):
    """Three voters, and a replica for each shape. The replicas cannot reach each other."""

    def __init__(self, directory: Path, network: Distances, shapes: list[Shape],
                 *flags: str, program: Path | None = None) -> None:
        resting = [] if program else ["--busy-wait-us", "0"]  # early releases lack this option
        super().__init__(directory, network, "--worker-threads", "1", *resting, *flags,
                         nodes=VOTERS)
        self.shapes, self.program = shapes, program
        self.lines: dict[Node, ThinLine] = {}

    def start(self) -> "ThinSites":
        super().start(self.program)
        for index in range(self.network.count):
            # With another congestion control, such as BBR, loss would cost far less.
            run("ip", "-n", self.network.name(index), "route", "replace",
                self.network.host(-1) + "/24", "dev", "eth0", "congctl", "cubic")
        for one, other in itertools.combinations(range(VOTERS, self.network.count), 2):
            self.network.cut(one, other)
        replicas = [joiner(self, f"r{number}", f"site{number}", run=False)
                    for number in range(1, len(self.shapes) + 1)]
        for index, replica in enumerate(replicas, VOTERS):
            self.move(index, replica)
            replica.run(wait=False)
        self.nodes += replicas
        for replica in replicas:
            replica.wait_ready()
        for index, shape in enumerate(self.shapes, VOTERS):
            self.lines[self.nodes[index]] = self.network.attach(index, ThinLine, shape)
        return self

    def disconnect(self) -> None:
        """Cuts every line, and waits until its connections have closed."""
        for site in range(VOTERS, self.network.count):
            for voter in range(VOTERS):
                self.network.cut(site, voter)
        counts = [VOTERS - 1] * VOTERS + [0] * len(self.lines)
        eventually(lambda: [one.metric("quell_peer_linked_nodes") for one in self.nodes] == counts,
                   "no connection to a site", every=0.2)

    def reconnect(self, site: Node) -> None:
        """Restores a site's line."""
        for voter in range(VOTERS):
            self.network.mend(self.nodes.index(site), voter)
        self.lines[site].restart()

    def copy_plainly(self, site: Node, size: int) -> tuple[float, int]:
        """Sends bytes to a site over one TCP connection: the seconds, and the bytes on its line."""
        index, line = self.nodes.index(site), self.lines[site]
        with dial.inside(dial.NAMESPACES[self.network.host(0)]):
            server = socket.create_server((self.network.host(0), 0))
        with dial.inside(dial.NAMESPACES[self.network.host(index)]):
            client = socket.socket()
        with server, client, concurrent.futures.ThreadPoolExecutor(1) as pool:
            client.settimeout(DEADLINE)
            line.restart()
            client.connect(server.getsockname())
            with server.accept()[0] as sender, client.makefile("rb") as received:
                sender.settimeout(DEADLINE)
                pool.submit(sender.sendall, bytes(size))
                assert len(received.read(size)) == size
                return time.monotonic() - line.since, line.bytes_down


def is_current(node: Node, since: float) -> bool:
    """Whether a node allows mail under a lease from after this time, and so has caught up."""
    asked = time.monotonic()
    lease = node.status()["lease"]
    return (lease["valid"] and asked - lease["staleness_ms"] / 1000 > since
            and Api(node).decision(address()) == "allow")
