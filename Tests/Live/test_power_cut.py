"""A power cut: what was not flushed is gone, what was acknowledged is not.

A loop-mounted ext4 is shut down without flushing its journal (EXT4_IOC_SHUTDOWN, no-log-flush), as
if the machine had lost power: unsynced pages vanish. It does not model a drive that lies about
flushes.
"""

import os
import random

import pytest

from api import Api
from disks import Disk, run
from load import lost, readers_with_tokens
from under_load import stormed


@pytest.fixture
def disk(tmp_path):
    """A mounted disk, or a loud skip."""
    made = Disk(tmp_path)
    problem = "not root" if os.geteuid() != 0 else made.format()
    if problem:
        pytest.skip(f"no loop-mounted ext4 here: {problem}")
    yield made
    if not run("mountpoint", "-q", made.mount):
        made.unplug()


def test_the_rig_loses_unsynced_bytes(disk):
    """The rig itself: a synced file stays, an unsynced one is gone; else it would prove nothing."""
    for name, is_synced in (("kept", True), ("lost", False)):
        file = os.open(disk.mount / name, os.O_CREAT | os.O_WRONLY)
        os.write(file, b"x" * 10_000)
        if is_synced:
            os.fsync(file)
        os.close(file)
    disk.cut()
    disk.unplug()
    assert disk.plug() == ""
    assert (disk.mount / "kept").read_bytes() == b"x" * 10_000
    assert not (disk.mount / "lost").exists() or (disk.mount / "lost").stat().st_size == 0


def test_power_cut(disk, fresh, full, figure):
    """One power-cut round as in the reliability notes: lost 0."""
    made = fresh(directory=disk.mount)
    node, everyone, dice = made.node, [], random.Random(1)
    try:
        for _ in range(10 if full else 1):
            os.sync()  # the directory that `dev` made is not what is cut here
            readers, tokens = readers_with_tokens(Api(node), 4_000)
            storm = stormed(node, tokens, 32, dice.uniform(0.3, 1.0), disk.cut)
            everyone += [readers[person] for person in storm.acknowledged]
            node.kill()
            disk.unplug()
            assert disk.plug() == ""
            node.run()
            missing = lost(node, everyone)
            assert missing == 0, f"{missing} of {len(everyone)} acknowledged are lost"
        figure(f"{len(everyone)} acknowledged, {lost(node, everyone)} lost")
        assert len(everyone) >= 20
    finally:
        made.stop()
