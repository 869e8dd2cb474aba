"""DESIGN 6 with real nodes: voters are slots; a lost disk is a learner until it has caught up."""

import concurrent.futures
import json
import shutil
import time

import pytest

from api import Api, call, one_click
from cluster import address, eventually
from node_states import listing, seated, voters

BOUND = 5


@pytest.fixture
def three(fresh):
    return fresh("--staleness-bound", f"{BOUND}s", nodes=3)


@pytest.fixture
def five(fresh):
    return fresh("--staleness-bound", f"{BOUND}s", nodes=5)


def opt_out(node):
    reader = address()
    answer = one_click(node, Api(node).token(reader))
    assert answer.status == 200 and answer.header("quell-durability") == "quorum"
    return reader


def sees(node, other):
    """True once a node believes the other's present id alive."""
    rows = call(node.admin, "GET", "/v1/members", headers={
        "Authorization": f"Bearer {node.cluster.admin_key}"}).json()["members"]
    return (other.status()["node_id"], "alive") in [(row["node_id"], row["state"]) for row in rows]


def put_back(node, copy):
    shutil.rmtree(node.data)
    shutil.copytree(copy, node.data, symlinks=True)


def test_wiped_voter_is_replaced(three):
    """An empty voter is a learner: `quell voters replace` binds it, it catches up, and only then
    does its word count."""
    readers = [opt_out(three.nodes[n % 3]) for n in range(30)]
    three.nodes[1].kill()
    shutil.rmtree(three.nodes[1].data)
    three.nodes[1].run(wait=False)
    eventually(lambda: three.nodes[1].role() == "learner", "the empty node is a learner")
    before = listing(three)
    assert before["generation"] == 1
    done = eventually(lambda: replaced(three, "n2"), "the change")
    assert done
    eventually(lambda: seated(three, 3, 2), "three seated voters")
    assert listing(three)["generation"] == 2
    three.nodes[1].wait_ready()
    eventually(lambda: three.nodes[1].status()["role"] == "voter", "n2 votes")
    # Its disk counts now: with n1 lost it and n3 know everything.
    three.nodes[0].kill()
    for node in three.nodes[1:]:
        api = Api(node)
        eventually(lambda api=api: api.decision(address()) == "allow", "a lease")
        assert {r["decision"] for r in api.check_many(readers)} == {"deny"}


def replaced(cluster, name):
    return voters(cluster, "replace", name).returncode == 0


def restart_empty(cluster, peers=None):
    """Restarts n2 with an empty disk, and waits until it has joined as a learner."""
    node = cluster.nodes[1]
    node.kill()
    shutil.rmtree(node.data)
    node.run(wait=False)
    eventually(lambda: node.role() == "learner", "a learner")
    node.wait_ready()
    others = peers or cluster.nodes[::2]
    eventually(lambda: all(sees(other, node) for other in others), "the new n2")


def test_replace_returns_once_the_node_has_a_lease(three):
    """Or it says that it has stopped waiting, as it may on a busy machine."""
    restart_empty(three)
    done = voters(three, "replace", "n2")
    status = three.node.status()
    assert (done.returncode, done.stdout) == (
        0, "the new n2 replaces the voter n2, and votes once it has caught up\n")
    assert status["lease"]["valid"] or "not all nodes are ready yet" in done.stderr, status
    assert listing(three)["confirmed"] or "not all nodes are ready yet" in done.stderr


def test_remove_and_add_return_once_the_change_is_complete(three):
    for action in ("remove", "add"):
        done = voters(three, action, "n2", "n3")
        assert done.returncode == 0, done
        assert not listing(three)["joint"] or "not all nodes are ready yet" in done.stderr
        eventually(lambda: not listing(three)["joint"], "the end of the change")


@pytest.mark.alone
def test_a_change_does_not_wait_for_a_voter_that_is_down(five):
    """It runs alone, because a busy machine could use up the command's five seconds."""
    five.nodes[4].kill()
    restart_empty(five, peers=(five.nodes[0], five.nodes[2], five.nodes[3]))

    def advice():
        return [finding["next"] for finding in five.node.status()["findings"]
                if finding["cause"] == "tolerance"]

    eventually(lambda: any(step.startswith("bring back n5,") for step in advice()), "only n5")
    done = voters(five, "replace", "n2")
    assert (done.returncode, done.stderr) == (0, ""), done


def test_findings_while_a_replacement_catches_up(three):
    """They neither ask for the replaced voter nor say that a cluster without leases works."""
    restart_empty(three)
    answer = call(three.node.admin, "POST", "/v1/voters", '{"action":"replace","name":"n2"}', {
        "Authorization": f"Bearer {three.admin_key}", "Content-Type": "application/json"})
    assert answer.status == 200

    def is_complete():
        status = three.node.status()
        text = json.dumps(status["findings"])
        assert "bring back" not in text
        assert "n1 is not ready" not in text or "the cluster works" not in text
        return status["ready"] and status["tolerated_failures"] == 1

    eventually(is_complete, "three voters")


def test_two_commands_at_once(three):
    """Two conflicting `quell voters` commands at once: one generation."""
    restart_empty(three)

    def ask(node):
        wanted = {"action": "replace", "name": "n2"}
        return call(node.admin, "POST", "/v1/voters", json.dumps(wanted), {
            "Authorization": f"Bearer {three.admin_key}",
            "Content-Type": "application/json"}).status

    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        answers = sorted(pool.map(ask, [three.nodes[0], three.nodes[2]]))
    assert answers in ([200, 200], [200, 409], [200, 503]), answers
    eventually(lambda: seated(three, 3, 2), "three seated voters")
    assert listing(three)["generation"] == 2


def test_old_copy_of_a_disk(three, tmp_path):
    """An old copy of the disk that held a write, the third voter lost: no allow anywhere; when the
    lost one is back the node is bound again by itself and knows everything."""
    opt_out(three.nodes[0])
    three.nodes[1].kill()
    copy = tmp_path / "copy"
    shutil.copytree(three.nodes[1].data, copy)
    three.nodes[1].run()
    three.nodes[1].wait_ready()
    three.nodes[2].kill()
    reader = opt_out(three.nodes[0])  # on n1 and n2
    three.nodes[0].kill()
    three.nodes[1].kill()
    put_back(three.nodes[1], copy)
    three.nodes[2].run(wait=False)
    three.nodes[1].run(wait=False)
    deadline = time.monotonic() + BOUND + 2
    answers = set()
    while time.monotonic() < deadline:
        for node in three.nodes[1:]:
            try:
                answers.add(Api(node).decision(reader))
            except OSError:
                continue
        time.sleep(0.1)
    assert "allow" not in answers and "unknown" in answers, answers
    assert three.nodes[1].role() == "learner"
    three.nodes[0].run(wait=False)
    eventually(lambda: seated(three, 3, 2), "the copy is bound again")
    assert listing(three)["generation"] == 2
    for node in three.nodes:
        node.wait_ready()
        assert Api(node).decision(reader) == "deny"
        eventually(lambda node=node: node.role() == "voter", f"{node.name} votes")


def test_adding_and_removing(five):
    """Adding or removing a slot passes a joint generation, and needs an odd size."""
    cluster = five
    assert listing(cluster)["generation"] == 1
    assert len(listing(cluster)["voters"]) == 5
    readers = [opt_out(cluster.nodes[n % 5]) for n in range(20)]
    wrong = voters(cluster, "remove", "n5")
    assert wrong.returncode != 0 and "1, 3 or 5" in wrong.stderr
    done = voters(cluster, "remove", "n4", "n5")
    assert done.returncode == 0, done.stderr
    eventually(lambda: seated(cluster, 3, 3), "three voters")
    assert listing(cluster)["generation"] == 3
    eventually(lambda: cluster.nodes[4].status()["role"] == "edge", "n5 has heard of it")
    done = voters(cluster, "add", "n4", "n5")
    assert done.returncode == 0, done.stderr
    eventually(lambda: seated(cluster, 5, 5), "five voters")
    assert listing(cluster)["generation"] == 5
    for node in cluster.nodes:
        api = Api(node)
        eventually(lambda api=api: api.decision(address()) == "allow", "a lease")
        assert {r["decision"] for r in api.check_many(readers)} == {"deny"}


def test_commands_say_what_is_wrong(three):
    eventually(lambda: seated(three, 3, 1), "three seated voters")
    unknown = voters(three, "replace", "n9")
    assert unknown.returncode != 0 and "No voter is called n9" in unknown.stderr
    bound = voters(three, "replace", "n2")
    assert bound.returncode != 0 and "already a voter" in bound.stderr
    text = voters(three, "list")
    assert text.returncode == 0 and text.stdout.count("seated") == 3
