"""A node tells systemd that it has started and that it still works, as sd_notify(3) describes."""

import contextlib
import re
import socket
import sys
import uuid

import pytest

from api import Api
from cluster import BINARY, DEADLINE, ROOT, address, background, eventually, outlast
from dark import why_unready

sys.path.append(str(ROOT / "Tests" / "Live"))
from faults import Fault, built  # noqa: E402
from stall import may_trace, stalled  # noqa: E402

READY, ALIVE = b"READY=1", b"WATCHDOG=1"
SILENCE_SECONDS = 1
"""Twice the longest time between two messages."""


class Manager:
    """The socket on which systemd would listen."""

    def __init__(self):
        name = f"quell-test-{uuid.uuid4().hex}"
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.bind(f"\0{name}")
        self.env = {"NOTIFY_SOCKET": f"@{name}", "WATCHDOG_USEC": "60000000"}

    def next(self):
        self.socket.settimeout(DEADLINE)
        return self.socket.recv(64)

    def pending(self):
        self.socket.setblocking(False)
        messages = []
        with contextlib.suppress(BlockingIOError):
            while True:
                messages.append(self.socket.recv(64))
        return messages

    def is_silent(self):
        self.pending()
        outlast(SILENCE_SECONDS)
        return not self.pending()


@pytest.fixture
def manager():
    made = Manager()
    with made.socket:
        yield made


def test_a_long_start_and_a_long_repair(fresh, manager, tmp_path):
    """Both wait for the disk. The first message starts systemd's timer."""
    cluster = fresh()
    node, disk = cluster.node, Fault(built(tmp_path), tmp_path, 1, "HANG", sticky=True)
    node.stop()
    disk.arm()
    node.run(env=manager.env | disk.env, wait=False)
    eventually(lambda: disk.failed, "a start that waits for the disk")
    outlast(SILENCE_SECONDS)
    assert manager.pending() == []
    disk.end()
    assert [manager.next(), manager.next()] == [READY, ALIVE]

    node.wait_ready()
    disk.arm()
    try:
        earlier = len(disk.failed)
        Api(node).suppress(address())  # the log still works, so a checkpoint is due
        # The repair reads the disk on the checkpoint's thread, and must come second.
        eventually(lambda: disk.failed[earlier:], "a checkpoint that hangs")
        with background([BINARY, "repair", "--deep", "--cluster", cluster.file]) as repair:
            manager.pending()
            assert [manager.next() for _ in range(4)] == [ALIVE] * 4
            assert repair.poll() is None
    finally:
        disk.end()


@pytest.mark.skipif(not may_trace(), reason="only root may stop a thread of a node")
def test_a_thread_that_stands_still(fresh, manager):
    node = fresh().node
    node.stop()
    node.run(env=manager.env)
    assert [manager.next(), manager.next()] == [READY, ALIVE]
    with stalled(node.pid, "serving-1"):
        eventually(lambda: "stalled" in why_unready(node), "a stalled worker thread")
        assert manager.is_silent()
    assert manager.next() == ALIVE
    with stalled(node.pid, "quell"):
        assert manager.is_silent()
    assert manager.next() == ALIVE


@pytest.mark.parametrize("change", [{"WATCHDOG_USEC": ""}, {"WATCHDOG_PID": "1"}])
def test_without_a_watchdog_of_its_own(fresh, manager, change):
    node = fresh().node
    node.stop()
    node.run(env=manager.env | change)
    assert manager.next() == READY
    assert manager.is_silent()


def test_the_unit():
    """SIGABRT, the default, would make the next start verify all data."""
    unit = (ROOT / "Deploy" / "systemd" / "quell.service").read_text()
    assert {"Type=notify", "TimeoutStartSec=infinity", "WatchdogSignal=SIGKILL",
            "Restart=on-failure"} <= set(unit.splitlines())
    assert re.search(r"^WatchdogSec=[1-9]", unit, re.M)
