"""`leave` and `evict` (DESIGN 7 and 10.1): explicit, and never of a voter."""

import json
import re
import shutil

import pytest

from api import Api, one_click
from cluster import address, call, eventually, is_running, quell
from test_voters import seated


def answers(node, reader):
    """Its decision; None while it does not listen yet."""
    try:
        return Api(node).decision(reader)
    except OSError:
        return None


@pytest.fixture
def four(fresh):
    """Three voters and an edge node."""
    made = fresh(nodes=4)
    for asked in range(3):
        eventually(lambda: state(made, "n4", asked) == "alive", "the voters know n4")
    return made


def run(cluster, *words):
    return quell(*words, "--cluster", str(cluster.file))


def state(cluster, name, asked=0):
    node = cluster.nodes[asked]
    return {peer["name"]: peer["state"] for peer in node.status()["peers"]}.get(name)


def test_a_voter_is_refused(four):
    """`evict` of a voter is refused."""
    for verb in ("evict", "leave"):
        refused = run(four, verb, "n2")
        assert refused.returncode != 0 and "is a voter" in refused.stderr, refused
    eventually(lambda: state(four, "n2") == "alive", "n2 stays")


def test_leave(four):
    """`left` is explicit: the node tells the others and ends, exit 0; nothing of it is lost."""
    reader = address()
    answer = one_click(four.nodes[3], Api(four.nodes[3]).token(reader))
    assert answer.header("quell-durability") == "quorum"
    child = four.children.get(four.nodes[3].pid)
    done = run(four, "leave", "n4")
    assert done.returncode == 0 and "has left" in done.stdout, done
    eventually(lambda: not is_running(four.nodes[3].pid), "the end of n4")
    assert child is None or child.wait(10) == 0
    for asked in range(3):
        eventually(lambda n=asked: state(four, "n4", n) == "left", "n4 has left")
        eventually(lambda: Api(four.nodes[asked]).decision(reader) == "deny", "its opt-out")
    repaired = run(four, "repair", "--json")
    assert json.loads(repaired.stdout)["equal"], "a node that left is not waited for"


def test_evict(four):
    """`evicted` is explicit, and lists what is owed."""
    unknown = run(four, "evict", "n9")
    assert unknown.returncode != 0 and "No member is called n9" in unknown.stderr
    four.nodes[3].kill()
    done = run(four, "evict", "n4", "--json")
    assert done.returncode == 0, done.stderr
    said = json.loads(done.stdout)
    assert said["state"] == "evicted" and said["owed"] == 0 and said["name"] == "n4"
    for asked in range(3):
        eventually(lambda n=asked: state(four, "n4", n) == "evicted", "n4 is out")
    said = run(four, "status")
    assert said.returncode == 0 and "n4" not in said.stdout, said


def test_an_evicted_node_that_still_runs_serves_nobody(four):
    """It learns of it from the others, says so, and neither allows nor takes writes any more."""
    last, reader, other = four.nodes[3], address(), address()
    eventually(lambda: Api(last).decision(reader) == "allow", "n4 allows")
    token = Api(last).token(other)
    assert run(four, "evict", "n4").returncode == 0
    eventually(lambda: not last.is_ready(), "n4 is not ready")
    for path in ("/readyz", "/readyz?for=unsubscribe"):
        answer = call(last.admin, "GET", path)
        assert answer.status == 503 and "evicted from the cluster" in answer.text
    eventually(lambda: Api(last).decision(reader) == "unknown", "n4 allows nobody")
    assert one_click(last, token).status == 503
    for refused in (
            Api(last).send("POST", "/v1/suppressions", {"address": other, "stream": "marketing"}),
            call(last.http, "POST", "/v1/import?stream=marketing", other,
                 {"Authorization": f"Bearer {four.api_key}", "Content-Type": "text/plain"}),
            call(last.admin, "POST", "/v1/tenants", '{"name":"late"}',
                 {"Authorization": f"Bearer {four.admin_key}",
                  "Content-Type": "application/json"})):
        assert refused.status == 503 and "This node was evicted" in refused.text, refused
    assert "late" not in run(four, "tenant", "list").stdout
    said = run(four, "status")
    assert said.returncode == 0 and "n4\tEVICTED" in said.stdout, "it counts no more"
    places = f"{last.admin},{four.node.admin}", {"QUELL_ADMIN_KEY": four.admin_key}
    members = quell("members", env={"QUELL_ADMIN_URL": places[0], **places[1]}).stdout
    assert re.search("^n1\talive", members, re.M), "an evicted node speaks for nobody"
    checked = quell("check", reader, "--stream", "marketing", "--topic", "news", env={
        "QUELL_URL": f"{last.http},{four.node.http}", "QUELL_API_KEY": four.api_key})
    assert checked.returncode == 0, checked
    eventually(lambda: "this node was evicted" in last.log.read_text(), "its log line")
    assert one_click(four.node, token).status == 200
    last.stop()
    last.run(wait=False)
    eventually(lambda: last.log.read_text().count("this node was evicted") == 2, "told again")
    eventually(lambda: answers(last, reader) == "unknown", "n4 answers again")
    assert not last.is_ready()
    assert is_running(last.pid) and Api(four.node).decision(reader) == "allow"


def test_the_old_disk_of_a_replaced_voter_serves_nobody(fresh):
    """Its own register still calls it a voter, and no link brings a newer one: everybody's refusal
    is what it goes by."""
    three = fresh(nodes=3)
    node, token = three.nodes[2], Api(three.node).token(address())
    node.kill()
    old = three.dir / "old"
    shutil.move(node.data, old)
    node.run(wait=False)
    eventually(lambda: run(three, "voters", "replace", "n3").returncode == 0, "the change")
    eventually(lambda: seated(three, 3, 2), "three seated voters")
    node.stop()
    shutil.rmtree(node.data)
    shutil.move(old, node.data)
    node.run(wait=False)

    def refuses():
        try:
            answer = call(node.admin, "GET", "/readyz?for=unsubscribe")
        except OSError:
            return False
        return answer.status == 503 and "evicted from the cluster" in answer.text

    eventually(refuses, "the old disk is ruled out")
    assert one_click(node, token).status == 503
    eventually(lambda: "this node was evicted" in node.log.read_text(), "its log line")
    assert one_click(three.node, token).status == 200
