"""Single nodes of released versions: killed voters, a cache node, and their peers' ports."""

import collections
import gzip
import re

import pytest

import ports
from api import Api, one_click
from clock import clock_at
from cluster import Cluster, eventually
from dark import alive
from joining import joiner
from samples import KILLED, SAMPLE_DAY, SAMPLES, denies, described, in_place, since, start, upgraded


@pytest.mark.slow
@pytest.mark.parametrize("name", [one for one in since(1) if one.values[0] in KILLED])
def test_each_killed_voter_gets_every_acknowledged_opt_out(name, tmp_path):
    """A voter that runs alone can deny only what its own disk holds."""
    told, clock = in_place(name, tmp_path), clock_at(SAMPLE_DAY, tmp_path)
    clicked = list(told["checks"][-1]["decisions"])
    cluster = Cluster(tmp_path, base=described(tmp_path, told), nodes=3)
    cluster.read()

    def denied_by_each_alone():
        counts = []
        for node in cluster.nodes:
            alive(node, clock)
            found = [result["decision"] for result in Api(node).check_many(clicked)]
            assert "allow" not in found, node.name
            counts.append(found.count("deny"))
            node.kill()
        return counts

    try:
        assert denied_by_each_alone() == [40, 40, 20]
        # --force keeps the sample's own webhook.
        for step in (cluster.settle, lambda: cluster.finalize("--force")):
            start(cluster, clock)
            for node in cluster.nodes:
                eventually(lambda node=node: denies(node, clicked), f"{node.name} denies all")
            step()
            for node in cluster.nodes:
                node.kill()
            assert denied_by_each_alone() == [40, 40, 40]
    finally:
        cluster.stop()


def test_a_cache_node_of_format_5_starts_and_gets_an_outbox(tmp_path):
    with upgraded("unfinalized/format5-cache", tmp_path) as (cluster, _, told):
        cache = joiner(cluster, "c1", "z1", cluster.node.entry["peer"],
                       flags=[("--storage-mode", "cache")])
        api = Api(cache)
        assert (api.decision(told["opted_out"]), api.decision(told["allowed"])) == ("deny", "allow")
        token = api.token(told["allowed"])
        cluster.node.stop()
        assert one_click(cache, token).status == 503
        cache.kill()
        cluster.node.run()
        assert Api(cluster.node).decision(told["allowed"]) == "allow"
        cache.run()
        eventually(lambda: Api(cluster.node).decision(told["allowed"]) == "deny", "the click")


@pytest.mark.slow
def test_no_test_gets_a_port_that_a_sample_remembers(monkeypatch):
    remembered = {
        int(port) for archive in SAMPLES.rglob("*.tar.gz")
        for port in re.findall(rb"127\.0\.0\.1:(\d{5})", gzip.decompress(archive.read_bytes()))}
    assert remembered
    # Another process may own these ports, so they are not probed.
    monkeypatch.setattr(ports, "free_port", lambda port: True)
    for port in remembered:
        first = port - port % ports.RANGE_PORTS
        blocks = range(first, first + ports.RANGE_PORTS, 10)
        monkeypatch.setattr(ports, "BLOCKS", collections.deque(blocks))
        for _ in blocks:
            base = ports.free_block(3)
            assert port not in range(base, base + 30), "add its base port to ports.SAMPLE_BASES"
