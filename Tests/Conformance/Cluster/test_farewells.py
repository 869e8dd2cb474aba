"""`leave` and `evict` (DESIGN 7 and 10.1): explicit, and never of a voter."""

import json
import re
import shutil
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import lmdb
import pytest

from api import Api, one_click
from cluster import DEADLINE, Dialed, address, call, eventually, is_running, quell, split
from dark import admin, alive, decisions
from node_states import seated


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


def kill_once_known(nodes, member):
    """Kills nodes once their stored member lists name a member, so that they can evict it later."""
    member_id = bytes.fromhex(member.status()["node_id"])
    for node in nodes:
        with lmdb.open(str(node.data / "state.mdb"), subdir=False, max_dbs=64, readonly=True) as db:
            def is_stored(db=db):
                with db.begin() as reading:
                    meta = db.open_db(b"meta", reading, create=False)
                    return member_id in reading.get(b"members", b"", db=meta)
            eventually(is_stored, f"{node.name} has stored {member.name}")
    for node in nodes:
        node.kill()


def test_a_voter_is_refused(four):
    """`evict` of a voter is refused."""
    for verb in ("evict", "leave"):
        refused = run(four, verb, "n2")
        assert refused.returncode != 0 and "is a voter" in refused.stderr, refused
    eventually(lambda: state(four, "n2") == "alive", "n2 stays")


@pytest.mark.parametrize("asked_node", [None, 1], ids=["itself", "another"])
def test_leave(four, asked_node):
    """`left` is explicit: the node tells the others and ends, exit 0; nothing of it is lost."""
    reader = address()
    answer = one_click(four.nodes[3], Api(four.nodes[3]).token(reader))
    assert answer.header("quell-durability") == "quorum"
    child = four.children.get(four.nodes[3].pid)
    if asked_node is None:
        done = run(four, "leave", "n4")
    else:
        only = admin(four.nodes[asked_node], four.admin_key)
        for name, code, words in (("n3", 64, "is a voter"), ("n9", 69, "no member is called n9")):
            refused = quell("leave", name, env=only)
            assert refused.returncode == code and words in refused.stderr, refused
        done = quell("leave", "n4", env=only)
    assert done.returncode == 0 and "has left" in done.stdout, done
    eventually(lambda: not is_running(four.nodes[3].pid), "the end of n4")
    assert child is None or child.wait(DEADLINE) == 0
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
    down = run(four, "leave", "n4")
    assert down.returncode == 69 and "quell evict" in down.stderr, down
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
        assert answer.header("quell-code") == "evicted"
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


def test_an_evicted_node_hands_over_only_suppressions(four):
    """It took writes while it reached no voter. Monitoring still shows that after a restart."""
    *voters, last = four.nodes
    first, api = Api(four.node), Api(last)
    clicked, listed, resubscribed, erased, later = (address() for _ in range(5))
    api.suppress(resubscribed)
    ids, token = eventually(lambda: api.ids(resubscribed), "its write ID"), api.token(clicked)
    four.settle()
    assert last.metric("quell_write_local_age_seconds") == float("inf")
    kill_once_known(voters, last)
    with ThreadPoolExecutor(4) as pool:
        click = pool.submit(one_click, last, token)
        others = [
            pool.submit(api.consent, resubscribed, ids),
            pool.submit(api.send, "POST", "/v1/suppressions",
                        {"address": erased, "stream": "*", "reason": "erasure"}),
            pool.submit(call, last.admin, "POST", "/v1/tenants", '{"name":"late"}', {
                "Authorization": f"Bearer {four.admin_key}", "Content-Type": "application/json"})]
    assert click.result().header("quell-durability") == "local"
    assert [other.result().status for other in others] == [503] * 3
    with closing(Dialed(*split(last.http))) as importer:  # an import keeps waiting for the voters
        importer.request("POST", "/v1/import?stream=marketing", f"{listed}\n{address()}\n", {
            "Authorization": f"Bearer {four.api_key}", "Content-Type": "text/plain"})
        eventually(lambda: api.decision(listed) == "deny", "the list is on n4")
    last.stop()
    for voter in voters:
        voter.run(wait=False)
    for voter in voters:
        voter.wait_ready()
    eventually(lambda: run(four, "evict", "n4").returncode == 0, "the eviction")
    for asked in range(3):
        eventually(lambda n=asked: state(four, "n4", n) == "evicted", "n4 is out")
    first.suppress(later)

    def hand_over(times):
        alive(last)
        eventually(lambda: last.log.read_text().count("handed over all") == times, "the handover")
        assert last.status()["owed"] == 1, "the erasure"

    hand_over(1)
    for voter in voters:
        eventually(lambda v=voter: decisions(v, [clicked, listed]) == {"deny"}, "the suppressions")
    assert first.decision(resubscribed) == "deny" and first.marks(erased) == []
    assert "late" not in run(four, "tenant", "list").stdout
    assert api.marks(later) == [] and not last.is_ready(), "it receives nothing"
    assert last.metric("quell_write_local_count") == 1
    assert last.metric("quell_write_local_age_seconds") < 600

    assert first.consent(clicked, first.ids(clicked)).status == 200
    last.stop()
    hand_over(2)
    assert first.decision(clicked) == "allow", "a second handover does not undo the consent"
    assert run(four, "repair", "--dry-run").returncode == 0


def test_the_old_disk_of_a_replaced_voter_serves_nobody(fresh):
    """Its own register still calls it a voter, and no link brings a newer one: everybody's refusal
    is what it goes by. It still hands over the click that it alone has."""
    three = fresh(nodes=3)
    node, token = three.nodes[2], Api(three.node).token(address())
    reader = address()
    stranded = Api(node).token(reader)
    kill_once_known(three.nodes[:2], node)
    assert one_click(node, stranded).header("quell-durability") == "local"
    node.kill()
    for other in three.nodes[:2]:
        other.run(wait=False)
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
    for other in three.nodes[:2]:
        eventually(lambda o=other: Api(o).decision(reader) == "deny", "the stranded click")
    eventually(lambda: node.status()["owed"] == 0, "nothing is owed")
