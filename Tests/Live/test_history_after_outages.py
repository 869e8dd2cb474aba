"""After restarts and partitions under writes, repair makes the history complete again."""

import json
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from api import Api, one_click
from cluster import Node, address, eventually
from personal_data import history


def change_minds(node: Node, stop: threading.Event) -> dict[str, int]:
    """Each new recipient opts out twice and resubscribes; returns the acknowledged events."""
    api, readers = Api(node), {}
    while not readers or not stop.wait(0.1):
        reader = address()
        api.suppress(reader)
        api.suppress(reader)
        # A node refuses consents while it is out of contact.
        answer = api.consent(reader, api.ids(reader))
        assert answer.status in (200, 503), answer
        readers[reader] = 3 if answer.status == 200 else 2
    return readers


@pytest.mark.slow
def test_ten_rolling_restarts_and_ten_partitions(networked, figure, tmp_path):
    """`audit --strict` judges every message, and each node has every event."""
    cluster = networked("--repair-interval", "0", kind="proxies")
    nodes, readers, messages = cluster.nodes, {}, []

    def restart(index):
        nodes[index].stop()
        nodes[index].run()

    def partition(index):
        tokens = [Api(nodes[index]).token(address()) for _ in range(2)]
        for other in {0, 1, 2} - {index}:
            cluster.network.cut(index, other)
        for token in tokens:
            assert one_click(nodes[index], token).status == 200
        eventually(lambda: nodes[index].metric("quell_peer_linked_nodes") == 0,
                   "the end of its connections", every=0.1)
        cluster.network.heal()

    def audit():
        done = cluster.cli(nodes[0], "audit", "--sent", log, "--stream", "marketing", "--strict",
                           "--json", QUELL_URL=",".join(node.http for node in nodes))
        return json.loads(done.stdout.splitlines()[-1])

    def whole_since():
        return [Api(node).ok("GET", "/v1/history?address=a@b.example")["whole_since"]
                for node in nodes]

    assert cluster.cli(nodes[0], "repair").returncode == 0
    before = max(whole_since())
    for turn in range(10):
        for fault, index in (restart, 0), (restart, 1), (restart, 2), (partition, turn % 3):
            sent, stop = int(time.time() * 1_000), threading.Event()
            with ThreadPoolExecutor(1) as pool:
                writing = pool.submit(change_minds, nodes[(index + 1) % 3], stop)
                try:
                    fault(index)
                finally:
                    stop.set()
            readers |= writing.result()
            messages += [f"{reader},{sent}\n" for reader in writing.result()]
            cluster.wait_linked()
            for node in nodes:
                node.wait_ready()
    cluster.settle()
    log = tmp_path / "sent.csv"
    log.write_text("address,sent\n" + "".join(messages))
    unjudged = audit()["unjudged"]
    assert unjudged > 0
    assert cluster.cli(nodes[0], "repair").returncode == 0
    eventually(lambda: max(whole_since()) <= before, "the earlier time on every node")
    summary = audit()
    assert (summary["messages"], summary["unjudged"], summary["violations"]) == (len(readers), 0, 0)
    for reader, count in readers.items():
        first, *others = (history(Api(node), reader) for node in nodes)
        assert len(first) >= count and others == [first, first]
    figure(f"of {len(readers)} messages, {unjudged} unjudged before the repair and 0 after it")
