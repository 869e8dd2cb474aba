"""Directories that released versions wrote open whole: what was there then is there now.

Tests/Released/README.md describes the samples.
"""

import collections
import gzip
import re

import pytest

import ports
from api import Api, call, one_click, visit
from clock import clock_at
from cluster import Cluster, address, eventually
from dark import alive
from joining import joiner
from samples import (
    SAMPLES, accept, denies, described, exported, forget_birth, in_place, running, since, start,
    unpack, upgraded)

# The time and method of each sample's consents, by commit. Release 0.1.0 stored no time.
CONSENTS = {
    "7c32178": [(None, "double-opt-in")],
    "e8ccb23": [("2026-12-26T18:43:28.439Z", "double-opt-in")],
    "219feb6": [("2026-12-28T09:30:42.885Z", "double-opt-in"),
                ("2026-12-28T09:31:16.278Z", "settings page")],
    "3de15da": [("2026-12-31T04:49:01.170Z", "double-opt-in"),
                ("2026-12-31T04:49:08.323Z", "settings page")],
    "538252a": [("2027-01-01T10:44:08.475Z", "double-opt-in"),
                ("2027-01-01T10:44:30.757Z", "settings page")],
    "656a973": [("2027-01-02T10:04:53.027Z", "double-opt-in"),
                ("2027-01-02T10:05:06.329Z", "settings page")],
    "1e75f19": [("2027-01-03T06:34:36.381Z", "double-opt-in"),
                ("2027-01-03T06:36:42.980Z", "settings page")],
    "4fac0d12": [("2027-01-04T13:16:21.104Z", "double-opt-in"),
                 ("2027-01-04T13:16:45.409Z", "settings page")],
    "47a15c22": [("2027-01-05T11:54:11.472Z", "double-opt-in"),
                 ("2027-01-05T11:54:31.177Z", "settings page")],
}
# Each of these continues the sample of an earlier commit.
KILLED = {"0.9.0-format2-killed": "7c32178", "0.9.0-format3-killed": "e8ccb23",
          "0.9.0-format8-killed": "4fac0d12"}
# The records of tenants that the sample's export does not cover, as that release counted them.
OTHER_RECORDS = {"3de15da": 3, "538252a": 3, "656a973": 3, "1e75f19": 4, "4fac0d12": 4,
                 "47a15c22": 4}
# 2027-01-06: every sample has been written, and none of their pauses has ended.
SAMPLE_DAY = 1_799_193_600


@pytest.fixture
def clock(tmp_path):
    """The environment of nodes for which it is SAMPLE_DAY."""
    return clock_at(SAMPLE_DAY, tmp_path)


@pytest.fixture(params=since(1))
def sample(request, tmp_path):
    """An unpacked sample: its directory, and what its nodes must answer."""
    told = unpack(request.param, tmp_path)
    return tmp_path, told | {"commit": KILLED.get(request.param, told["commit"]),
                             "is_killed": request.param in KILLED}


def consents(api, told):
    """Every consent of the people whom the sample names."""
    people = {person for asked in told["checks"] for person in asked["decisions"]}
    return [
        consent for person in people for mark in api.marks(person)
        for consent in mark.get("consents", ())]


def test_what_a_release_wrote_is_there(sample, clock):
    """Settings, marks, links and functions. Copied directories count as put back, so nobody is
    allowed before `quell recover accept`; whoever was denied is."""
    directory, told = sample
    with running(directory, told, clock) as cluster:
        if told["is_killed"]:
            cluster.settle()
        for node in cluster.nodes:
            answers(node, told)
        assert len(cluster.digests()) == 1
        accept(cluster)
        for node in cluster.nodes:
            node.wait_ready()
            for asked in told["checks"]:
                people = asked["decisions"]
                found = Api(node).check_many(list(people), asked["stream"], asked["topic"])
                assert [now["decision"] for now in found] == list(people.values())
        cluster.finalize("--force")  # Keeps the release's own webhook.
        for node in cluster.nodes:
            answers(node, told)


def answers(node, told):
    """A node says what its release would have said."""
    log = node.log.read_text()
    # Releases up to 0.2.0 log "not believed" where later ones log "not trusted".
    assert "not believed" not in log and "not trusted" not in log, log
    assert "cannot be used" not in log, log
    others = OTHER_RECORDS.get(told["commit"], 0)
    assert node.status()["marks"]["count"] == len(told["marks"]) + others
    api = Api(node)
    for asked in told["checks"]:
        people = asked["decisions"]
        found = api.check_many(list(people), asked["stream"], asked["topic"])
        for (person, then), now in zip(people.items(), found):
            allowed = ("allow", "unknown") if then == "allow" else (then,)
            assert now["decision"] in allowed, (person, asked["stream"], asked["topic"], now)
    assert exported(api, told) == sorted(told["marks"])
    assert sorted(consents(api, told), key=lambda consent: consent["at"]) == [
        {"at": at, "evidence": {"method": method}} for at, method in CONSENTS[told["commit"]]]
    assert visit(node, "GET", told["link"].removeprefix("/u/")).status == 200
    function = told["function"]
    eventually(
        lambda: call(node.http, "GET", function["path"]).text == function["body"],
        "the deployed function answers")


def test_a_start_raises_its_format_and_loses_nothing(sample, clock):
    """Opt-outs from before and after `quell upgrade finalize` outlive a kill of all nodes."""
    directory, told = sample
    for name in ("n1", "n2", "n3"):
        forget_birth(directory / name)
    with running(directory, told, clock) as cluster:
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


@pytest.mark.parametrize("name", [one for one in since(1) if one.values[0] in KILLED])
def test_each_killed_voter_gets_every_acknowledged_opt_out(name, tmp_path, clock):
    """A voter that runs alone can deny only what its own disk holds."""
    told = in_place(name, tmp_path)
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
