"""A cluster that a released version wrote is upgraded in place, and keeps every opt-out."""

import pytest

from api import Api, one_click
from clock import clock_at
from cluster import address, eventually
from samples import SAMPLE_DAY, denies, exported, in_place, once_per_format, running, start


@pytest.mark.parametrize("name", once_per_format(1))
def test_a_start_raises_its_format_and_loses_nothing(name, tmp_path):
    """Opt-outs from before and after `quell upgrade finalize` outlive a kill of all nodes."""
    told, clock = in_place(name, tmp_path), clock_at(SAMPLE_DAY, tmp_path)
    with running(tmp_path, told, clock) as cluster:
        first, readers = cluster.nodes[0], [address() for _ in range(20)]
        assert {node.status()["format"]["disk"] for node in cluster.nodes} == {9}
        for reader in readers[:10]:
            assert one_click(first, Api(first).token(reader)).status == 200
        eventually(lambda: all(len(list(node.data.glob("*.log"))) >= 2 for node in cluster.nodes),
                   "segments on every node")
        cluster.finalize("--force")
        for reader in readers[10:]:
            assert one_click(first, Api(first).token(reader)).status == 200
        for node in cluster.nodes:
            node.kill()
        start(cluster, clock)
        for node in cluster.nodes:
            eventually(lambda node=node: denies(node, readers), f"{node.name} denies all")
            eventually(lambda node=node: len(exported(Api(node), told))
                       >= len(told["marks"]) + len(readers), f"{node.name} exports all")
            rows = exported(Api(node), told)
            assert set(told["marks"]) <= set(rows)
            assert len(rows) == len(told["marks"]) + len(readers)
