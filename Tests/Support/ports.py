"""Ports for the nodes of tests, chosen so that two runs side by side do not meet."""

import collections
import fcntl
import random
import socket
import tempfile
from pathlib import Path

RESERVED = collections.deque()


def free_block(count=1):
    """A base port with ten free ports for each of `count` nodes, TCP and UDP.

    Runs of tests go side by side, and a port is bound only when its node starts: the blocks chosen
    last are reserved among them.
    """
    for _ in range(200):
        base = random.randrange(15_000, 31_000, 10)
        if not all(free_port(base + offset) for offset in range(10 * count)):
            continue
        claims = [claim(base + 10 * node) for node in range(count)]
        if all(claims):
            RESERVED.extend(claims)
            while len(RESERVED) > 30:
                RESERVED.popleft().close()
            return base
        for held in filter(None, claims):
            held.close()
    raise AssertionError("no free block of ports between 15000 and 31000")


def claim(base):
    """A block's file, locked until it is closed; None when another run has it."""
    held = open(Path(tempfile.gettempdir()) / f"quell-ports-{base}", "a", encoding="utf-8")
    try:
        fcntl.flock(held, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except OSError:
        held.close()
        return None
    return held


def free_port(port):
    """True when nobody holds the port on loopback."""
    for kind in (socket.SOCK_STREAM, socket.SOCK_DGRAM):
        with socket.socket(socket.AF_INET, kind) as probe:
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                return False
    return True
