"""What a member shows of cache nodes and sites."""

import json

import pytest

from api import Api
from cluster import Cluster, address, eventually, quell
from fn import admin
from rekeying import verb


@pytest.fixture(scope="module")
def fleet(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("fleet") / "dev", "--worker-threads", "1", "--site",
                 nodes=3, caches=1) as made:
        yield made


def test_upgrade_status_lists_cache_nodes(fleet):
    """Also on a member that is not their upstream node."""
    names = sorted([fleet.caches[0].name, fleet.site.name])
    for node in fleet.nodes:
        def is_listed(node=node):
            shown = json.loads(verb(node, "upgrade", "status", "--json"))
            return shown["caches"] == [{"name": name, "runs": shown["runs"]} for name in names]
        eventually(is_listed, f"the list of {node.name}")
    assert verb(fleet.node, "upgrade", "status").count("\tcache node") == 2


def test_every_member_counts_each_check_once(fleet):
    """A cache node reports through two upstream nodes."""
    for node in fleet.nodes:
        eventually(lambda node=node: "unknown" not in verb(node, "upgrade", "status"), "reports")
    reader = address()
    Api(fleet.node).suppress(reader)
    fleet.settle()
    for node, count in ((fleet.site, 40), (fleet.caches[0], 20), (fleet.nodes[1], 3)):
        assert {Api(node).decision(reader) for _ in range(count)} == {"deny"}
    for node in fleet.nodes:
        eventually(lambda node=node: sum(
            admin(fleet, node, path="/v1/traffic").json()["minutes"]["denied"]) == 63, node.name)


def test_doctor_calls_a_revoked_site_revoked(fleet):
    verb(fleet.node, "site-key", "rm", "demo")

    def causes():
        return [row["cause"] for row in fleet.node.status()["notes"]]
    eventually(lambda: causes() == ["site_revoked"], "the note")
    assert "its site demo was revoked" in quell("doctor", "--cluster", fleet.file).stdout


def test_a_site_key_needs_a_site_listener_on_some_member(fresh):
    three = fresh(nodes=3)
    names = iter(range(10_000))

    def add():
        return quell("site-key", "add", f"s{next(names)}", "--cluster", three.file)
    refused = eventually(lambda: (done := add()).returncode == 64 and done, "all profiles")
    assert "`site_listen`" in refused.stderr
    three.nodes[2].stop()
    three.nodes[2].run(env={"QUELL_SITE_LISTEN": "127.0.0.1"})
    eventually(lambda: len(admin(three, three.node, path="/v1/doctor").json()["nodes"]) == 3,
               "the new profile")
    assert verb(three.node, "site-key", "add", "tokyo")


def test_init_writes_the_region(tmp_path):
    done = quell("init", "--config", tmp_path / "quell.yaml", "--region", "tokyo",
                 "--public-url", "https://unsubscribe.example.com", cwd=tmp_path)
    assert done.returncode == 0, done
    assert "region: tokyo" in (tmp_path / "quell.yaml").read_text().splitlines()
