"""redis-py's own cache, as it comes: how soon it is told, and what it believes when it is not.

The table of Docs/reference/resp.md; the short form has its first row alone, with 20 opt-outs.
"""

import contextlib
import signal
import time

import pytest

from api import Api
from cluster import address, eventually
from resp_clients import Asker

pytestmark = [pytest.mark.alone, pytest.mark.slow]


def kept(asker):
    """Somebody whose allow it keeps, and the key."""
    who = address("kept")
    key = f"allow:marketing:news:{who}"
    eventually(lambda: asker.ask("get", key) == "1", "it allows", every=0.1)
    return who, key


def believed(asker, key):
    """For how many more seconds it allows."""
    began = time.monotonic()
    eventually(lambda: asker.ask("get", key) != "1", "it allows no more", every=0.000_2)
    return time.monotonic() - began


def test_what_redis_py_believes(fresh, full, figure):
    """Behind an opt-out at another node, a node that stands still, a lease, a connection."""
    cluster = fresh("--staleness-bound", "5s", nodes=3)
    first, second, third = cluster.nodes
    with contextlib.closing(Asker(
            second, cluster.api_key, health_check_interval=1, socket_timeout=1)) as asker:
        waits = []
        for _ in range(1_000 if full else 20):
            who, key = kept(asker)
            Api(first).suppress(who)
            waits.append(1_000 * believed(asker, key))
        waits.sort()
        figure(f"from the answer to an opt-out until it is told, {len(waits)} times: "
               f"p50 {waits[len(waits) // 2]:.1f} ms, p99 {waits[len(waits) * 99 // 100]:.1f} ms")
        if not full:
            return
        assert waits[len(waits) // 2] < 50, "an idle loop tells it only with its next lease"

        _, key = kept(asker)
        second.pause()
        try:
            began = time.monotonic()
            while time.monotonic() < began + 30:
                assert asker.ask("get", key) == "1", "the manual says that it goes on believing"
                time.sleep(0.1)
            figure(f"its node stands still: it allows after {time.monotonic() - began:.0f} s")
        finally:
            second.signal(signal.SIGCONT)

        _, key = kept(asker)
        first.kill()
        third.kill()
        figure(f"its node is alone, with a lease of 5 s: {believed(asker, key):.1f} s")
        first.run()

        _, key = kept(asker)
        second.kill()
        said = asker.ask("get", key)
        assert str(said).startswith("error ")
        figure(f"its node is killed: the next question gets {said!r}")
