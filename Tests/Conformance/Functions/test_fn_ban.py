"""A banned version never serves again: on no node, by no rollback, revert or restart."""

import json
import shutil

import pytest

from api import Api, problem
from check_functions import check_function
from cluster import Cluster, address, call, eventually, quell
from dark import put_back, snapshot
from fn import admin, deploy, deploy_shipped, fn, function, get, greet, greets, has_noted, runs


@pytest.fixture(scope="module")
def three(tmp_path_factory):
    """Three voters of this file's own."""
    with Cluster(tmp_path_factory.mktemp("fn") / "dev", "--worker-threads", "1",
                 nodes=3) as cluster:
        yield cluster


def told(cluster, *arguments, code=0):
    """`quell fn ... --json`, decoded."""
    return json.loads(fn(cluster, *arguments, "--json", code=code))


def versions(cluster, folder, *words):
    """Deploys greetings one after the other; their digests."""
    digests = []
    for word in words:
        folder.joinpath(word).mkdir()
        digests.append(deploy(cluster, greet(folder / word, word))["digest"])
    return digests


@pytest.mark.slow
def test_a_banned_version_never_serves_again(three, tmp_path):
    """`fn ban DIGEST`: the version before serves, whatever is asked for or restarted."""
    first, second = versions(three, tmp_path, "First", "Second")
    node = three.nodes[2]
    has_noted(node, second)
    shutil.copytree(f"{node.data}/functions", tmp_path / "functions")
    done = told(three, "ban", second[:8])
    assert (done["name"], done["digest"], done["banned"]) == ("greet", second, True)
    assert done["serves"] == {"name": "greet", "digest": first, "source": "deployed"}
    for each in three.nodes:
        runs(each, "greet", first)
        assert greets(each, "First, Ada!\n")
    assert f"greet\tbanned\t\t{second}" in fn(three, "list")
    assert {"name": "greet", "digest": second} in admin(three, node).json()["banned"]
    # Again is harmless.
    assert told(three, "ban", second)["digest"] == second
    # Nothing brings it back: no activation, no trial, no rollback, no second publication.
    for path, body in (("activate", {"digest": second}), ("rollback", {"to": second[:10]}),
                       ("canary", {"digest": second, "percent": 10})):
        answer = admin(three, node, "POST", f"/v1/functions/{path}", {"name": "greet", **body})
        assert "banned" in problem(answer, 409)["detail"]
    assert "banned" in deploy(three, tmp_path / "Second" / "greet", code=64)
    # Nor does a node that finds it on its disk as what served.
    node.stop()
    shutil.rmtree(f"{node.data}/functions")
    shutil.copytree(tmp_path / "functions", f"{node.data}/functions")
    node.run(wait=False)
    said = set()

    def is_back():
        try:
            said.add(get(node, "/f/greet/Ada").text)
            return (function(node, "greet") or {}).get("digest") == first
        except OSError:
            return False

    eventually(is_back, "the version before", every=0.005)
    assert greets(node, "First, Ada!\n")
    assert not any("Second" in text for text in said), said
    eventually(lambda: "it was banned" in node.log.read_text(), "its log line")


@pytest.mark.slow
def test_a_rollback_passes_over_it(three, tmp_path):
    """What stood between is skipped; the last one gone, the function is gone."""
    digests = versions(three, tmp_path, "One", "Two", "Three")
    assert "serves" not in told(three, "ban", digests[1])
    assert told(three, "rollback", "greet")["digest"] == digests[0]
    assert all(greets(node, "One, Ada!\n") for node in three.nodes)
    for digest in (digests[0], digests[2]):
        told(three, "ban", digest)
    for row in admin(three, three.node).json()["activations"]:
        assert row["name"] != "greet" or row["digest"] not in digests


@pytest.mark.slow
def test_another_message_is_no_other_version(three, tmp_path):
    """Neither the same code that served before comes back, nor the same deployed anew."""
    good, = versions(three, tmp_path, "Good")
    folder = greet(tmp_path, "Bad")
    digests = [told(three, "deploy", str(folder), "--message", text)["digest"] for text in "ab"]
    assert told(three, "shadow", "greet", good[:8])["shadow"] == good
    told(three, "rollback", "greet")
    assert told(three, "ban", digests[1])["serves"]["digest"] == good
    assert "banned" in deploy(three, folder, "--message", "c", code=64)


def test_a_banned_check_leaves_the_built_in(three, tmp_path):
    """Where no version is left, now runs what the nodes came with."""
    reader = address()
    digest = deploy(three, check_function(
        tmp_path, "        _ = item\n        return .deny"))["digest"]
    assert Api(three.node).decision(reader) == "deny"
    text = fn(three, "ban", digest)
    assert "is banned" in text and "now runs what the nodes came with" in text, text
    for node in three.nodes:
        eventually(lambda node=node: Api(node).decision(reader) == "allow", "the built-in")


def test_what_the_configuration_put_there(tmp_path):
    """A module of the node's own folder is banned like a deployed one; the built-in serves."""
    with Cluster(tmp_path / "dev", "--functions", "wasm", "--worker-threads", "1") as cluster:
        module = function(cluster.node, "unsubscribe")
        assert module["source"] == "deployed" and module["generation"] == 0
        text = fn(cluster, "ban", module["digest"][:12])
        assert "unsubscribe" in text and "now runs what the nodes came with" in text, text
        eventually(lambda: function(cluster.node, "unsubscribe")["source"] == "built-in", "the end")
        cluster.node.stop()
        cluster.node.run()
        assert function(cluster.node, "unsubscribe")["source"] == "built-in"


def test_nothing_is_left(tmp_path):
    """Where no version stood before, the answer says that nothing serves, and what would."""
    with Cluster(tmp_path / "dev", "--worker-threads", "1") as cluster:
        first, second = versions(cluster, tmp_path, "First", "Second")
        assert told(cluster, "rollback", "greet", "--to", first)["digest"] == first
        last = fn(cluster, "ban", first)
        assert "Nothing serves greet now" in last and "rollback greet --to" in last, last
        assert get(cluster.node, "/f/greet/Ada").status in (404, 503)
        assert told(cluster, "rollback", "greet", "--to", second)["digest"] == second
        assert greets(cluster.node, "Second, Ada!\n")
        assert "no such function" in fn(cluster, "logs", "greeet", code=1)


@pytest.mark.slow
def test_a_cache_node_drops_a_ban_that_the_voters_have_lost(fresh):
    """The voter's disk goes back to before the ban, while the cache node keeps running."""
    cluster = fresh(caches=1)
    voter, (cache,) = cluster.node, cluster.caches
    deploy_shipped(cluster, "webhook")

    def serving():
        return (function(cache, "webhook") or {}).get("digest")
    digest = eventually(serving, "the version at the cache node")
    voter.stop()
    disk = snapshot(voter)
    voter.run()
    assert quell("fn", "ban", digest, "--cluster", cluster.file).returncode == 0
    eventually(lambda: serving() != digest, "the ban at the cache node")
    voter.kill()
    put_back(voter, disk)
    voter.run(wait=False)
    for verb in "hold", "accept":
        eventually(lambda verb=verb: quell("recover", verb, "--cluster", cluster.file).returncode
                   == 0, verb, every=0.5)
    runs(cache, "webhook", digest)


def test_who_may_ban_and_what(three):
    """An admin, by 8 digits or more of a version that is known, or by all 64."""
    answer = call(three.node.admin, "POST", "/v1/functions/ban", '{"digest":"00"}',
                  {"Content-Type": "application/json"})
    problem(answer, 401)
    for digest, status in (("00", 400), ("0" * 8, 404), ("x" * 64, 400)):
        answer = admin(three, three.node, "POST", "/v1/functions/ban", {"digest": digest})
        problem(answer, status)
    done = admin(three, three.node, "POST", "/v1/functions/ban", {"digest": "ab" * 32})
    assert done.json() == {"name": "", "digest": "ab" * 32, "banned": True}
    text = fn(three, "ban", "cd" * 32)
    assert "cd" * 32 in text and "no node that was asked has such a version" in text, text
