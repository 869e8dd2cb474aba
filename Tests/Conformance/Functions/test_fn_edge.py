"""Cache nodes count in canaries, shadows and findings, also through another voter."""

import resource

import pytest

from api import Api
from cluster import Cluster, address, call, eventually, quell
from joining import joiner
from scripts import deploy, project

BLOCK = 'm.address.domain === "%s" ? "deny" : "allow"'


@pytest.fixture(scope="module")
def edge(tmp_path_factory):
    """Three voters, and a cache node whose `join` leaves out the first, which gets the commands."""
    flags = ("--worker-threads", "1", "--staleness-bound", "5s")
    with Cluster(tmp_path_factory.mktemp("edge") / "dev", *flags, nodes=3) as cluster:
        peers = [node.entry["peer"] for node in cluster.nodes[1:]]
        yield cluster, joiner(cluster, "c1", "z2", *peers, flags=(("--storage-mode", "cache"),))


def rule(folder, verdict):
    """A rule for marketing mail."""
    source = f"export default {{ check: (m) => {verdict} }};"
    return project(folder, "check", source, "sees: [address]\nclasses: [marketing]", "src/index.js")


def command(cluster, *words):
    """A command that reaches only the first voter."""
    return quell(*words, env={
        "QUELL_ADMIN_URL": f"http://{cluster.node.admin}", "QUELL_ADMIN_KEY": cluster.admin_key})


def test_a_shadow_that_allowed_more_on_a_cache_node_needs_force(edge, tmp_path):
    """No voter has seen a call."""
    cluster, cache = edge
    deploy(cluster, rule(tmp_path, BLOCK % "example.org"))
    deploy(cluster, rule(tmp_path, '"allow"'), "--shadow", "100")

    def is_reported():
        Api(cache).check(address())
        lines = command(cluster, "fn", "status", "check").stdout.splitlines()
        return any("c1 (cache)" in line and "compared" in line and " 0 would" not in line
                   for line in lines)

    eventually(is_reported, "the cache node's report", every=0.3)
    refused = command(cluster, "fn", "promote", "check")
    assert refused.returncode == 1 and "--force" in refused.stderr, refused
    assert command(cluster, "fn", "promote", "check", "--force").returncode == 0


def test_an_overdue_rule_postpones_its_classes_and_is_reported(edge, tmp_path):
    """The cache node cannot store the new version."""
    cluster, cache = edge
    api, reader = Api(cache), address()
    deploy(cluster, rule(tmp_path, BLOCK % "first.example"), "--no-compare")
    eventually(lambda: api.decision("ada@first.example") == "deny"
               and api.decision(reader) == "allow", "the first version")
    resource.prlimit(cache.pid, resource.RLIMIT_FSIZE, (100, resource.RLIM_INFINITY))
    deploy(cluster, rule(tmp_path, BLOCK % "second.example"), "--no-compare")
    eventually(lambda: "not_before" in api.check(reader), "marketing mail is postponed")
    eventually(lambda: api.decision(reader, "transactional", "receipts") == "allow", "other mail")
    eventually(lambda: call(cache.http, "GET", "/readyz").status == 503, "not ready")
    words = "c1 has not loaded the active version of check"
    eventually(lambda: words in command(cluster, "doctor").stdout, "the finding", every=0.5)
    for asked in (["fn", "status"], ["repair"]):
        assert words in command(cluster, *asked).stderr
    resource.prlimit(cache.pid, resource.RLIMIT_FSIZE, (resource.RLIM_INFINITY,) * 2)
    eventually(lambda: api.decision(reader) == "allow", "the second version")
    assert api.decision("ada@second.example") == "deny"


def test_a_cache_node_finds_a_voter_that_join_lacks(edge):
    """It learned the address from its upstream nodes."""
    cluster, cache = edge
    cluster.nodes[1].kill()
    eventually(lambda: {peer["name"] for peer in cache.status()["peers"]} == {"n1", "n3"}, "n1")
    cluster.nodes[1].run()
