"""Ports for the nodes of tests, chosen so that two runs side by side do not meet."""

import collections
import random
import socket

# Below the ports that Linux gives to outgoing connections.
FIRST_PORT, LAST_PORT, RANGE_PORTS = 15_000, 32_000, 1_000
# The nodes of a sample in Tests/Released still connect to the ports on which they were written.
# If a second copy of that sample listened there, both copies would refuse writes as clones.
SAMPLE_BASES = (18_000, 18_100, 21_000, 21_900, 22_900, 26_000, 26_300, 28_000, 29_000, 29_600)
SAMPLE_PORTS = {base + offset for base in SAMPLE_BASES for offset in range(30)}
CLAIMS = []
# The blocks of ten ports in this process's ranges, the one used longest ago first.
BLOCKS = collections.deque()


def free_block(count=1):
    """A base port with ten free ports for each of `count` nodes, TCP and UDP.

    A port is bound only while its node runs, so each process takes its ports from ranges that no
    other process uses. It claims another range when none of its blocks is free.
    """
    while True:
        for _ in range(len(BLOCKS)):
            base = BLOCKS[0]
            BLOCKS.rotate(-1)
            if base % RANGE_PORTS + 10 * count <= RANGE_PORTS and all(
                    port not in SAMPLE_PORTS and free_port(port)
                    for port in range(base, base + 10 * count)):
                BLOCKS.rotate(1 - count)
                return base
        first = claim_range()
        BLOCKS.extendleft(reversed(range(first, first + RANGE_PORTS, 10)))


def claim_range():
    """The first port of a range that belongs to this process until it exits."""
    firsts = range(FIRST_PORT, LAST_PORT, RANGE_PORTS)
    for first in random.SystemRandom().sample(firsts, len(firsts)):
        claim = socket.socket(socket.AF_UNIX)
        try:
            # An abstract name leaves no file behind that another user could not open.
            claim.bind(f"\0quell-test-ports-{first}")
        except OSError:
            claim.close()
            continue
        CLAIMS.append(claim)
        return first
    raise AssertionError(f"other tests use all ports from {FIRST_PORT} to {LAST_PORT}")


def free_port(port):
    """True when nobody holds the port on loopback."""
    for kind in (socket.SOCK_STREAM, socket.SOCK_DGRAM):
        with socket.socket(socket.AF_INET, kind) as probe:
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                return False
    return True
