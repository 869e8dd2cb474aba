"""What releases wrote besides data directories still works (Tests/Released/README.md)."""

import json
import shutil

import pytest

from api import Api, visit
from backups import restored
from cluster import Cluster, address, call, eventually, quell
from dark import alive
from feeds import changes
from fn import deploy, fn
from joining import joiner
from samples import accept, described, exported, since, unpack, upgraded
from site_nodes import as_site, site_port

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module", params=since(3))
def sample(request, tmp_path_factory):
    with upgraded(request.param, tmp_path_factory.mktemp("released")) as made:
        yield made


def test_the_receipt_verifies_with_the_same_public_key(sample):
    cluster, extra, told = sample
    assert told["public_key"] in quell("proof", "--cluster", cluster.file).stdout
    done = quell("verify", extra / "receipt.txt", "--key", told["public_key"], "--json")
    assert done.returncode == 0, done
    assert json.loads(done.stdout)["address"] == "back@example.com"


def test_the_ledger_agrees_with_the_history_and_can_be_continued(sample):
    cluster, extra, _ = sample
    for flags in (["--check"], [], ["--check"]):
        done = quell("seal", extra / "ledger", *flags, "--cluster", cluster.file)
        assert done.returncode == 0, done
    assert len(list((extra / "ledger").glob("*.seal"))) == 2


def test_the_feed_continues_at_the_cursor(sample):
    cluster, _, told = sample
    feed = told["feed"]
    later = feed["then"] + told["not_in_backups"]
    expected = Api(cluster.node).ok("POST", "/v1/people", {"addresses": later})["people"]
    found, _ = changes(cluster.node, feed["key"], feed["cursor"])
    assert {change["person"] for change in found} == set(expected)


def test_pages_keep_the_settings_of_the_tenant(sample):
    cluster, _, told = sample
    for node in cluster.nodes:
        assert told["pages"]["name"] in visit(node, "GET", told["link"].removeprefix("/u/")).text


@pytest.mark.parametrize("form", ["greet.qfn", "greet"], ids=["built", "source"])
def test_the_function_deploys_to_a_new_cluster(sample, fresh, form):
    _, extra, told = sample
    cluster = fresh()
    if form == "greet":
        assert "passed" in fn(None, "test", str(extra / form))
        deploy(cluster, extra / form)
    else:
        fn(cluster, "deploy", str(extra / form))
    function = told["function"]
    eventually(lambda: call(cluster.node.http, "GET", function["path"]).text == function["body"],
               "the function answers")


@pytest.mark.parametrize("name", since(6))
def test_a_cache_node_delivers_the_outbox_of_its_release(tmp_path, name):
    with upgraded(name, tmp_path) as (cluster, extra, told):
        asked, = told["outbox"]["checks"]
        (reader, decision), = asked["decisions"].items()

        def decisions():
            return {Api(node).decision(reader, asked["stream"], asked["topic"])
                    for node in cluster.nodes}

        assert decisions() == {"allow"}
        (extra / told["outbox"]["data"]).rename(tmp_path / "c1")
        joiner(cluster, "c1", "z1", cluster.node.entry["peer"], flags=[("--storage-mode", "cache")])
        eventually(lambda: decisions() == {decision}, "every voter has the click")


@pytest.mark.parametrize("name", since(9))
def test_a_site_delivers_its_outbox_only_with_the_valid_key(tmp_path, name):
    with upgraded(name, tmp_path, "--site-listen", "127.0.0.1") as (cluster, extra, told):
        asked, = told["site"]["checks"]
        (reader, decision), = asked["decisions"].items()

        def decisions():
            return {Api(node).decision(reader, asked["stream"], asked["topic"])
                    for node in cluster.nodes}

        (extra / told["site"]["data"]).rename(tmp_path / "s1")
        site = joiner(cluster, "s1", "z9", *map(site_port, cluster.nodes),
                      flags=[("--storage-mode", "cache")], run=False)
        site.run(command=as_site(site.command, extra / told["site"]["revoked"]), wait=False)
        eventually(lambda: "revoked" in site.log.read_text(), "the refusal")
        assert not site.is_ready() and site.metric("quell_cache_outbox_entries") == 1
        check = Api(site).send("GET", f"/v1/check?stream=marketing&address={address()}")
        assert check.status == 503 and decisions() == {"allow"}, check
        site.stop()

        site.run(command=as_site(site.command, extra / told["site"]["key"]))
        eventually(lambda: decisions() == {decision}, "every voter has the click")
        eventually(lambda: site.metric("quell_cache_outbox_entries") == 0, "an empty outbox")
        assert Api(site).decision(reader, asked["stream"], asked["topic"]) == decision
        assert Api(site).decision(address()) == "allow"


@pytest.mark.parametrize("name", since(3))
def test_the_backup_and_its_increment_restore(tmp_path, name):
    told = unpack(name, tmp_path)
    backups = tmp_path / "extra" / "backups"
    checked = quell("backup", "--check", backups)
    assert checked.returncode == 0 and checked.stdout.count("\n") == 2, checked
    cluster = Cluster(tmp_path, base=described(tmp_path, told), nodes=3)
    cluster.read()
    node = cluster.node
    shutil.rmtree(node.data)
    restored(cluster, node, backups, tmp_path / "restored-keys")
    cluster.file.write_text(json.dumps(
        {**cluster.description, "admin_key": cluster.admin_key, "nodes": [node.entry]}))
    try:
        alive(node)
        accept(cluster)
        node.wait_ready()
        api = Api(node)
        for asked in told["checks"]:
            expected = asked["decisions"] | dict.fromkeys(told["not_in_backups"], "allow")
            found = api.check_many(list(expected), asked["stream"], asked["topic"])
            assert [result["decision"] for result in found] == list(expected.values())
        late = api.ok("POST", "/v1/people", {"addresses": told["not_in_backups"]})["people"]
        assert exported(api, told) == sorted(
            row for row in told["marks"] if json.loads(row)["recipient"] not in late)
    finally:
        cluster.stop()
