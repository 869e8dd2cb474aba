"""A deleted database file, a killed reader and a reset connection cost no record."""

import contextlib
import signal
import subprocess
import sys

from api import Api
from backups import backed_up, restored
from cluster import DEADLINE, address, eventually, quell
from dark import alive
from relay import Resetting

READER = """
import lmdb, os, sys
reading = lmdb.open(sys.argv[1], subdir=False, readonly=True).begin()
os.kill(os.getpid(), 9)
"""


def test_a_node_whose_state_was_deleted_can_be_backed_up(fresh, tmp_path):
    cluster, reader = fresh(), address()
    node = cluster.node
    Api(node).suppress(reader)
    (node.data / "state.mdb").unlink()
    advice, = eventually(lambda: [one["next"] for one in node.status()["findings"]
                                  if one["cause"] == "data_missing"], "the finding")
    assert "quell backup" in advice.partition("restart")[0]
    backup = backed_up(cluster, tmp_path / "backups")
    node.kill()
    node.data.rename(tmp_path / "broken")
    restored(cluster, node, backup, tmp_path / "keys")
    alive(node)
    eventually(lambda: Api(node).decision(reader) == "deny", "the restored record")


def test_a_killed_reader_does_not_make_the_file_grow(fresh):
    cluster = fresh()
    state = cluster.node.data / "state.mdb"

    def growth():
        before = state.stat().st_size
        for _ in range(20):
            Api(cluster.node).suppress(address())
            cluster.settle()
        return state.stat().st_size - before

    growth()
    killed = subprocess.run([sys.executable, "-c", READER, state], timeout=DEADLINE, check=False)
    assert killed.returncode == -signal.SIGKILL
    assert growth() < 400_000, "without reused pages, each checkpoint adds about 50 kB"


class CutsEveryPieceOnce(Resetting):
    """Each connection carries one whole response, and is closed within the next."""

    def is_due(self, part, carried_bytes):
        return carried_bytes > 0 and part.startswith(b"HTTP/1.1 ")


def test_a_remote_backup_repeats_a_piece_that_was_cut(fresh, tmp_path):
    cluster = fresh()
    Api(cluster.node).suppress(address())
    wire = CutsEveryPieceOnce(cluster.node, "admin", 0)
    with contextlib.closing(wire.listener):
        done = quell("backup", "--to", tmp_path / "a.qbk", env={
            "QUELL_ADMIN_URL": f"http://{wire.address}", "QUELL_ADMIN_KEY": cluster.admin_key})
    assert done.returncode == 0 and wire.resets_count >= 3, done
    assert quell("backup", "--check", tmp_path / "a.qbk").returncode == 0
