"""Healthy states of a cluster raise no alert, in a real Prometheus with the shipped rules.

With QUELL_LIVE=full, the test outlasts the longest delay of a page. The short form passes through
the main states under traffic, and waits until the pages that read a state are not even pending.
"""

import contextlib
import threading

import pytest

from api import Api
from cluster import DEADLINE, address, eventually, outlast, quell
from joining import joiner
from prometheus import prometheus

# These depend on the speed and the disk of the machine, and on backups being configured.
MACHINE = "Quell(.*Slow|.*Late|DiskFills|BackupOld|Budget.*|Node(Accused|DoubtsItself|Flaps))"
# Further routine work, in the full form.
CHORES = [("repair", "--deep"), ("export",), ("link-key", "add"), ("tenant", "add", "second"),
          ("fn", "deploy", "--shipped", "cap"), ("fn", "rm", "cap")]


@contextlib.contextmanager
def traffic(nodes):
    """Checks and opt-outs at each ready node, as a load balancer would send them."""
    done = threading.Event()

    def send():
        for _ in range(10_000):
            for node in nodes:
                with contextlib.suppress(OSError):
                    if node.is_ready():
                        body = {"address": address(), "stream": "marketing"}
                        Api(node).send("POST", "/v1/suppressions", body)
                        Api(node).send("GET", f"/v1/check?stream=marketing&address={address()}")
            if done.wait(0.2):
                return
    thread = threading.Thread(target=send)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()


@pytest.mark.slow
@pytest.mark.integration
def test_healthy_states_raise_no_page(fresh, tmp_path, full):
    """A cache node, an import, a repair, a backup, a join and a rolling restart."""
    cluster = fresh("--repair-interval", "1s", nodes=3, caches=1)
    cache = cluster.caches[0]
    fourth = joiner(cluster, "n4", "d", cluster.node.entry["peer"], run=False)
    nodes = [*cluster.nodes, cache]
    rows = 500_000 if full else 2_000
    (tmp_path / "list.txt").write_text("".join(f"r{n}@example.com\n" for n in range(rows)))

    with prometheus([*nodes, fourth], tmp_path) as query, traffic(nodes):
        eventually(lambda: len(query("quell_node_ready_state == 1")) == 4, "the first scrape")
        for words in (("import", tmp_path / "list.txt", "--stream", "marketing"), ("repair",),
                      ("backup", "--to", tmp_path / "backup.qbk"), *CHORES * full):
            done = quell(*words, "--cluster", cluster.file, timeout=2 * DEADLINE)
            assert done.returncode == 0, done
        fourth.run()
        for node in nodes:
            node.stop()
            node.run()
        cluster.settle()
        outlast(660 if full else 3)
        eventually(lambda: len(query("quell_node_ready_state == 1")) == 5, "five ready nodes")
        assert not query("quell_repair_unequal_peers > 0 and on (instance) "
                         f'up{{instance="{cache.admin}"}}')
        fired = 'last_over_time(ALERTS{{alertstate="firing", {}}}[1h])'
        assert not query(fired.format('severity="page"'))
        assert not query(fired.format(f'alertname!~"{MACHINE}"'))
        # A rate over two minutes may still be pending from a restart.
        pending = 'ALERTS{severity="page", alertname!~"Quell(ChecksUnknown|WritesNot.*|Budget.*)"}'
        eventually(lambda: not query(pending), "no pending page")
