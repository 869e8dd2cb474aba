"""Round-trip times and NAT for network namespaces, also on kernels without netem.

    node ── far bridge ── TAP ═ a thread that holds each frame ═ TAP ── the hub's bridge

Unlike a proxy, this also delays TCP's handshake, and covers every address that a node can learn.
"""

import collections
import fcntl
import os
import select
import struct
import threading
import time

import dial
from namespaces import FOLDER, Namespaces, Unavailable, run

TUNSETIFF, TAP_WITHOUT_HEADER = 0x400454CA, 0x1002
HELD_FRAMES = 16_384
"""A line drops further frames, as a router with a full queue does."""


class Line(threading.Thread):
    """Carries frames between two TAP devices, each after the same delay."""

    def __init__(self, ends, seconds):
        super().__init__(daemon=True)
        self.ends, self.seconds, self.is_open = ends, seconds, True

    def run(self):
        held = collections.deque()
        while self.is_open:
            wait = max(0, held[0][0] - time.monotonic()) if held else 0.5
            for end in select.select(self.ends, [], [], wait)[0]:
                frame, other = os.read(end, 65_536), self.ends[end == self.ends[0]]
                if len(held) < HELD_FRAMES:
                    held.append((time.monotonic() + self.seconds, other, frame))
            while held and held[0][0] <= time.monotonic():
                os.write(*held.popleft()[1:])

    def close(self):
        self.is_open = False
        self.join()
        for end in self.ends:
            os.close(end)


class Distances(Namespaces):
    """Namespaces whose hosts can be far from the switch."""

    def __init__(self, count):
        self.lines = []
        if not os.access("/dev/net/tun", os.R_OK | os.W_OK):
            raise Unavailable("/dev/net/tun cannot be opened")
        super().__init__(count)

    def set_round_trip(self, index, millis):
        """Adds this round-trip time between one host and all others. Call it once for a host."""
        self.attach(index, Line, millis / 2_000)

    def attach(self, index, kind, *arguments):
        """Puts a line of this class between one host and all others, and returns it."""
        hub, ends = f"{self.base}-hub", []
        with dial.inside(FOLDER / hub):
            for name in (f"near{index}", f"away{index}"):
                ends.append(os.open("/dev/net/tun", os.O_RDWR))
                fcntl.ioctl(
                    ends[-1], TUNSETIFF, struct.pack("16sH22x", name.encode(), TAP_WITHOUT_HEADER))
        run("ip", "-n", hub, "-batch", "-", text=(
            f"link add far{index} up type bridge\n"
            f"link set p{index + 1} master far{index}\n"
            f"link set away{index} master far{index} up\n"
            f"link set near{index} master br0 up\n"))
        self.lines.append(kind(ends, *arguments))
        self.lines[-1].start()
        return self.lines[-1]

    def close(self):
        while self.lines:
            self.lines.pop().close()
        super().close()


def put_behind_nat(network, index):
    """A host of `Namespaces` gets no datagram and no new connection from the others."""
    run("ip", "netns", "exec", network.name(index), "nft", "-f", "-", text=(
        "table inet nat_router {\nchain inbound { type filter hook input priority 0;\n"
        'iifname "eth0" meta l4proto udp drop\n'
        'iifname "eth0" tcp flags & (syn | ack) == syn drop\n}\n}\n'))
