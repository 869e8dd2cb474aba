"""Corrupt suppression records never allow a recipient, and are found and mended in place."""

import contextlib
import json
import shutil
import socket
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest

from api import Api
from cluster import address, call, eventually, quell, split
from corruption import flip_bit, row_of, rows
from joining import joiner
from planted import delete, fill, linked, marks_of, put, repair, repair_at, sealed

pytestmark = pytest.mark.slow
NO_REPAIR = ("--repair-interval", "0")
# Offsets in a record's key.
TENANT, RECIPIENT, LAST_OF_RECIPIENT, TOPIC, REASON = 0, 8, 23, 31, 32
# The offset of the first write ID in its value.
WRITE_ID = 6


def hash_of(node, person):
    return Api(node).ok("POST", "/v1/people", {"addresses": [person]})["people"][0]


def wait_mended(cluster, node):
    eventually(lambda: node.metric("quell_verify_corruptions_total") > 0, "the finding")
    eventually(lambda: node.metric("quell_repair_damaged_state") == 0 and node.is_ready(),
               f"{node.name} ready again")
    cluster.settle()


def decisions(node, people, topic="*"):
    return {result["decision"] for result in Api(node).check_many(people, topic=topic)}


@pytest.mark.parametrize("byte", [TENANT, RECIPIENT, LAST_OF_RECIPIENT, TOPIC, REASON])
def test_a_corrupt_key_on_a_running_node(fresh, byte):
    """A check without a topic, and one of a paused recipient, both depend on the lookup."""
    cluster = fresh(nodes=3)
    victim, left, paused = cluster.node, address(), address()
    Api(victim).suppress(left)
    Api(victim).suppress(paused, reason="pause")
    cluster.settle()
    for row in rows(victim)[1]:
        flip_bit(victim, row.key_at[byte], 6)
    assert Api(victim).decision(left, topic="*") != "allow"
    assert Api(victim).decision(paused) != "allow"
    wait_mended(cluster, victim)
    assert decisions(victim, [left, paused]) == {"deny"}


@pytest.mark.parametrize("name", [b"admin", b"tenant"])
def test_a_corrupt_setting_is_named(fresh, name):
    """Without its admin key the node refuses `quell status`, so /readyz must give the cause."""
    cluster = fresh(nodes=3)
    cluster.settle()
    victim = cluster.nodes[2]
    for node in cluster.nodes:  # a running peer would mend it at once
        node.stop()
    row = next(row for row in rows(victim, b"registers")[1] if row.key.startswith(name))
    flip_bit(victim, row.value_at[-1])
    victim.run(wait=False)

    def why():
        with contextlib.suppress(OSError):
            return "stored settings are damaged" in call(victim.admin, "GET", "/readyz").text
        return False
    eventually(why, "the cause")


def test_a_cache_node_is_not_told_of_an_incomplete_lookup(fresh):
    cluster = fresh(caches=1)
    person = address()
    Api(cluster.node).suppress(person)
    cluster.settle()
    cluster.caches[0].wait_ready()
    flip_bit(cluster.node, rows(cluster.node)[1][0].key_at[LAST_OF_RECIPIENT])
    assert Api(cluster.caches[0]).decision(person) != "allow"


def test_corruption_is_found_without_a_request(fresh, tmp_path):
    """No check touches the record, and only its checksum is wrong."""
    cluster = fresh(nodes=3)
    people = fill(cluster, 500, tmp_path)
    victim = cluster.nodes[1]
    flip_bit(victim, row_of(victim, hash_of(victim, people[7])).value_at[-1])
    wait_mended(cluster, victim)
    assert victim.metric("quell_verify_age_seconds") < 30
    assert victim.status()["marks"]["count"] == 500
    assert repair(cluster, "--deep")[0] == 0


def test_a_write_for_a_corrupt_record_is_kept(fresh):
    """It waits in the table `aside`. With one node there is no other copy."""
    cluster = fresh()
    node, person = cluster.node, address()
    Api(node).suppress(person)
    cluster.settle()
    flip_bit(node, rows(node)[1][0].value_at[20])
    Api(node).suppress(person)
    eventually(lambda: "every node" in (node.status()["why"] or ""), "the finding")
    assert repair(cluster, "--deep")[1]["deep"]["marks_damaged"] == 1
    assert Api(node).decision(person, topic="*") == "deny"


def test_a_corrupt_branch_key_loses_nothing(fresh, tmp_path):
    """It hides intact records from lookups. A single node moves them, and needs no operator."""
    cluster = fresh()
    people = fill(cluster, 2_000, tmp_path)
    branches, _ = rows(cluster.node)
    flip_bit(cluster.node, branches[len(branches) // 2].key_at[RECIPIENT], 6)
    assert "allow" not in decisions(cluster.node, people)
    wait_mended(cluster, cluster.node)
    assert decisions(cluster.node, people) == {"deny"}


def test_an_unverified_node_is_never_all_equal():
    """A node responds like this if a reset has lost its request to verify, but not the rest."""
    body = json.dumps({
        "equal": True, "verdict": "unknown", "deep": {"marks_damaged": 0, "memory_equal": True},
        "peers": [{"peer": "site", "differences": 0, "failure": "did not answer"}]}).encode()

    class Admin(BaseHTTPRequestHandler):
        def do_POST(self):
            self.rfile.read(int(self.headers["Content-Length"]))
            self.send_response(200)
            self.end_headers()
            self.wfile.write(body)

    with HTTPServer(("127.0.0.1", 0), Admin) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        done = quell("repair", "--deep", env={
            "QUELL_ADMIN_URL": f"http://127.0.0.1:{server.server_port}", "QUELL_ADMIN_KEY": "qa_a"})
        server.shutdown()
    assert done.returncode == 2, done
    *_, unverified, totals, verdict = done.stdout.splitlines()
    assert unverified == "site was not verified" and totals.startswith("compared with 0 peers")
    assert verdict == "Not all nodes could be compared. Next: run `quell doctor`."


def test_deep_verifies_every_node(fresh, tmp_path):
    cluster = fresh(*NO_REPAIR, nodes=3)
    fill(cluster, 300, tmp_path)
    victim = cluster.nodes[2]
    flip_bit(victim, rows(victim)[1][100].key_at[RECIPIENT], 7)
    code, answer = repair_at(cluster, cluster.node, "--deep")
    found = {row["peer"]: row["deep"]["marks_damaged"] for row in answer["peers"]}
    assert (code, answer["verdict"], found) == (1, "differs", {"n2": 0, "n3": 1}), answer
    wait_mended(cluster, victim)
    assert repair_at(cluster, cluster.node, "--deep")[0] == 0


def test_two_damaged_voters_recover(fresh, tmp_path):
    cluster = fresh(nodes=3)
    people = fill(cluster, 200, tmp_path)
    for every, node in zip((7, 9), cluster.nodes[1:]):
        assert node.stop() in (0, None)
        delete(node, every=every)
    for node in cluster.nodes[1:]:
        node.run(wait=False)
    for node in cluster.nodes:
        node.wait_ready()
        assert decisions(node, people) == {"deny"}


def test_no_trust_from_a_peer_that_has_lost_the_same_record(fresh):
    """The peer's loss is still unnoticed: its sketch has the record, and no lookup finds it."""
    cluster = fresh(*NO_REPAIR, nodes=3)
    first, second, _ = cluster.nodes
    person = address()
    Api(first).suppress(person)
    cluster.settle()
    assert first.stop() in (0, None)
    delete(first)
    assert second.stop() in (0, None)
    second.run(command=[*second.command, "--verify-rate", "0"])
    first.run(wait=False)
    linked(*cluster.nodes)
    assert repair_at(cluster, second, "--deep", "--dry-run", "--peer", "n3")[0] == 0
    flip_bit(second, rows(second)[1][0].key_at[RECIPIENT], 7)
    repair_at(cluster, first, "--peer", "n2")
    assert first.metric("quell_repair_damaged_state") == 1
    eventually(lambda: second.metric("quell_verify_corruptions_total") > 0, "n2's finding")
    assert Api(first).decision(person) != "allow"


def test_a_false_consent_is_dropped(fresh):
    """Its checksum is right, so only the comparison with a healthy node can tell."""
    cluster = fresh(nodes=3)
    victim, person = cluster.nodes[2], address()
    Api(cluster.node).suppress(person)
    cluster.settle()
    assert victim.stop() in (0, None)
    ((key, value),) = marks_of(victim).items()
    write_id = value[WRITE_ID:WRITE_ID + 24]
    put(victim, {key: sealed(key, bytes([1, 0, 0, 0, 1]) + write_id)})
    victim.run()
    assert "removing consents" in victim.log.read_text()
    assert {Api(node).decision(person, topic="*") for node in cluster.nodes} == {"deny"}


@pytest.fixture
def lone(fresh, tmp_path):
    """A single node that has a backup of 20 recipients, 1 more since, and has lost the first."""
    cluster = fresh()
    people = fill(cluster, 20, tmp_path)
    assert quell("backup", "--to", tmp_path / "old.qbk", "--cluster", cluster.file).returncode == 0
    people.append(address())
    Api(cluster.node).suppress(people[-1])
    cluster.settle()
    flip_bit(cluster.node, row_of(cluster.node, hash_of(cluster.node, people[0])).value_at[9])
    assert repair(cluster, "--deep")[0] == 1
    return cluster, people


def test_a_single_node_needs_an_operator(lone):
    cluster, people = lone
    code, answer = repair(cluster)
    assert (code, answer["damaged"], answer["verdict"]) == (1, True, "differs")
    assert cluster.node.stop() in (0, None)
    cluster.node.run(wait=False)
    eventually(lambda: cluster.node.role() and "quell recover" in cluster.node.status()["why"],
               "the advice")
    assert Api(cluster.node).decision(people[0]) == "unknown"
    told = quell("recover", "--cluster", cluster.file)
    assert told.returncode == 1 and "DAMAGED" in told.stdout
    assert quell("recover", "accept", "--cluster", cluster.file).returncode == 0
    cluster.node.wait_ready()
    assert cluster.node.stop() in (0, None)
    cluster.node.run()
    assert decisions(cluster.node, people[1:]) == {"deny"}


def test_a_node_joins_after_a_loss_was_accepted(fresh):
    """The write of the lost record is still held, and a new node must not wait for it."""
    cluster = fresh()
    for _ in range(3):
        Api(cluster.node).suppress(address())
    cluster.settle()
    flip_bit(cluster.node, rows(cluster.node)[1][1].value_at[9])
    assert repair(cluster, "--deep")[0] == 1
    assert quell("recover", "accept", "--cluster", cluster.file).returncode == 0
    second = joiner(cluster, "n2", "z2", cluster.node.entry["peer"])
    eventually(lambda: second.status()["marks"]["count"] == 2, "both records")


def test_a_damaged_node_is_backed_up_and_restored(lone, tmp_path):
    """The old backup has the lost record, and the damaged node has the newer one."""
    cluster, _ = lone
    made = quell("backup", "--to", tmp_path / "damaged.qbk", "--cluster", cluster.file)
    assert "may be missing" in made.stderr and (tmp_path / "damaged.qbk").exists(), made
    assert cluster.node.stop() in (0, None)
    keys = cluster.dir / "keys"
    for source, code in ((tmp_path / "damaged.qbk", 0), (cluster.node.data, 2)):
        done = quell("restore", tmp_path / "old.qbk", source, "--data", tmp_path / "new",
                     "--keys", tmp_path / "keys", "--old-cluster-key", keys / "cluster.key",
                     "--recovery-key", keys / "recovery.key", "--json")
        assert done.returncode == code and json.loads(done.stdout)["marks"] == 21, done
        shutil.rmtree(tmp_path / "new")
        shutil.rmtree(tmp_path / "keys")


def test_accepting_waits_for_the_other_nodes(fresh, tmp_path):
    """With every node damaged, they exchange what they have before an operator may accept."""
    cluster = fresh(nodes=3)
    people = fill(cluster, 60, tmp_path)
    for node in cluster.nodes:
        assert node.stop() in (0, None)
    for every, node in zip((7, 11, 13), cluster.nodes):
        delete(node, every=every)
    for node in cluster.nodes[:2]:
        node.run(wait=False)
    eventually(lambda: all(node.role() for node in cluster.nodes[:2]), "two nodes")
    refused = quell("recover", "accept", "--cluster", cluster.file)
    assert refused.returncode != 0 and "another node may" in refused.stderr
    cluster.nodes[2].run(wait=False)
    linked(*cluster.nodes)
    eventually(lambda: all("every node" in node.status()["why"] for node in cluster.nodes),
               "all have compared")
    assert quell("recover", "accept", "--cluster", cluster.file).returncode == 0
    for node in cluster.nodes:
        node.wait_ready()
        found = [result["decision"] for result in Api(node).check_many(people)]
        assert found.count("deny") == 59, "all three had lost the first record"


def test_a_refused_accept_ends_no_quarantine(fresh, tmp_path):
    """All voters are held and have lost one record; the acceptance needs two of them."""
    cluster = fresh(nodes=3)
    fill(cluster, 5, tmp_path)
    first, *others = cluster.nodes
    assert quell("recover", "hold", "--cluster", cluster.file).returncode == 0
    for node in cluster.nodes:
        assert node.stop() in (0, None)
    for node in cluster.nodes:
        delete(node, count=1)
        node.run(wait=False)

    def is_damaged():
        done = quell("recover", "--json", "--cluster", cluster.file)
        return done.stdout and json.loads(done.stdout)["damaged"]
    linked(*cluster.nodes)
    eventually(is_damaged, "no other node can help", every=0.2)
    for node in others:
        node.kill()
    eventually(lambda: sum(voter["linked"] for voter in json.loads(quell(
        "voters", "list", "--json", "--cluster", cluster.file).stdout)["voters"]) == 1,
        "the connections end", every=0.2)
    refused = quell("recover", "accept", "--cluster", cluster.file)
    assert refused.returncode != 0 and "majority" in refused.stderr, refused
    assert is_damaged()
    for node in others:
        node.run(wait=False)
    linked(*cluster.nodes)
    eventually(lambda: quell("recover", "accept", "--cluster", cluster.file).returncode == 0,
               "the acceptance", every=0.2)
    first.wait_ready()


def test_new_damage_discards_the_earlier_comparisons(fresh, tmp_path):
    """Both nodes have lost one record. After they have compared, n1 loses one that n2 still has."""
    cluster = fresh(*NO_REPAIR, nodes=2)
    people = fill(cluster, 5, tmp_path)
    first, second = cluster.nodes
    for node in cluster.nodes:
        assert node.stop() in (0, None)
    for node in cluster.nodes:
        delete(node, count=1)
        node.run(wait=False)
    linked(*cluster.nodes)

    def compare():
        repair_at(cluster, first)
        eventually(lambda: "every node" in first.status()["why"], "no other node can help")
    compare()
    flip_bit(first, rows(first)[1][0].value_at[9])
    # The first pass finds the damage, and the second ends after the node has dealt with it.
    second.kill()
    for _ in range(2):
        repair_at(cluster, first, "--deep", "--dry-run")
    refused = quell("recover", "accept", "--cluster", cluster.file)
    assert refused.returncode != 0 and "another node may" in refused.stderr, refused
    second.run(wait=False)
    linked(*cluster.nodes)
    compare()
    assert [result["decision"] for result in Api(first).check_many(people)].count("deny") == 4


def test_a_collision_denies_no_receipt(fresh):
    """The filter ignores a hash's first byte, so this record shares the person's fingerprint."""
    cluster = fresh()
    api, person = Api(cluster.node), address()
    api.suppress(address())
    cluster.settle()
    row = json.loads(api.send("GET", "/v1/export").text.splitlines()[0])
    own = hash_of(cluster.node, person)
    row.update(recipient=f"{int(own[:2], 16) ^ 128:02x}{own[2:]}", stream="transactional",
               topic="receipts", reason="hard_bounce")
    api.ok("POST", "/v1/import", json.dumps(row) + "\n", media_type="application/x-ndjson")
    cluster.settle()
    for topic in ("receipts", "*"):
        eventually(lambda topic=topic: api.decision(person, "transactional", topic) == "allow",
                   "the receipt is allowed")
    with socket.create_connection(split(cluster.node.resp)) as resp:
        resp.sendall(f"AUTH {api.key}\r\nSISMEMBER transactional:receipts {person}\r\n".encode())
        replies = resp.makefile()
        assert [replies.readline().strip() for _ in range(2)] == ["+OK", ":0"]
    assert cluster.node.metric("quell_verify_corruptions_total") == 0
