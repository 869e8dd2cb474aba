"""DESIGN 10.2: `/readyz` and `/readyz?for=unsubscribe` tell a balancer the truth, on both ports.

The truth is what the node would do with the next request: answer `allow`, take an opt-out.
"""

import shutil
import signal
import subprocess
import sys
import time

import pytest

from api import Api, one_click
from cluster import (
    BINARY, DEADLINE, ROOT, address, call, eventually, exchange, free_block, quell, split)

import http.client

sys.path.append(str(ROOT / "Tests" / "Live"))
from faults import SEGMENTS, Fault, built
from stall import may_trace, stalled

BOUND = 5
CHECKS, OPT_OUTS = "/readyz", "/readyz?for=unsubscribe"
VOTER = "/readyz?for=voter"


def said(node, path):
    """Status and words; both doors must say the same within a tick."""
    def agreed():
        doors = [call(door, "GET", path) for door in (node.admin, node.http)]
        told = {(answer.status, answer.text) for answer in doors}
        return told.pop() if len(told) == 1 else None
    return eventually(agreed, f"one answer to {path} on both ports")


def becomes(node, path, status, word, seconds=DEADLINE):
    """Waits until both doors say this status, in these words."""
    def is_said():
        answer = said(node, path)
        return answer[0] == status and word in answer[1]
    eventually(is_said, f"{path}: {status} {word!r}, not {said(node, path)}", seconds, every=0.05)


def test_voter_without_a_lease(fresh):
    """No majority confirms: past S checks are refused to the balancer, opt-outs are not."""
    three = fresh("--staleness-bound", f"{BOUND}s", nodes=3)
    node, others = three.nodes[0], three.nodes[1:]
    for path in (CHECKS, OPT_OUTS):
        assert said(node, path) == (200, "ready\n")
    for other in others:
        other.pause()
    try:
        becomes(node, CHECKS, 503, "older than the staleness bound", BOUND + 5)
        assert Api(node).decision(address()) == "unknown"
        assert said(node, OPT_OUTS) == (200, "ready\n")
        assert one_click(node, Api(node).token(address())).status == 200
        # Started again alone, it has no proof at all.
        node.kill()
        node.run(wait=False)
        eventually(lambda: quiet(node), "the node's ports")
        becomes(node, CHECKS, 503, "no lease")
        becomes(node, OPT_OUTS, 200, "ready")
    finally:
        for other in others:
            other.signal(signal.SIGCONT)
    becomes(node, CHECKS, 200, "ready")
    eventually(lambda: Api(node).decision(address()) == "allow", "an allow again")


def quiet(node):
    """True once both ports answer."""
    try:
        return all(call(door, "GET", "/livez").status == 200 for door in (node.admin, node.http))
    except OSError:
        return False


def test_learner_and_empty_node(fresh):
    """A wiped voter takes nothing before it has the catalog, and says ready only when it allows."""
    three = fresh("--staleness-bound", f"{BOUND}s", nodes=3)
    node = three.nodes[2]
    opted_out = [address() for _ in range(50)]
    for reader in opted_out:
        Api(three.nodes[0]).suppress(reader)
    node.kill()
    shutil.rmtree(node.data)
    for other in three.nodes[:2]:
        other.pause()
    try:
        node.run(wait=False)
        eventually(lambda: quiet(node), "the node's ports")
        for path in (CHECKS, OPT_OUTS):
            becomes(node, path, 503, "no tenant")
    finally:
        for other in three.nodes[:2]:
            other.signal(signal.SIGCONT)
    api = Api(node)
    end = time.monotonic() + DEADLINE
    while said(node, CHECKS)[0] != 200:
        assert time.monotonic() < end, said(node, CHECKS)
        answer = api.send("GET", f"/v1/check?stream=marketing&topic=news&address={opted_out[0]}")
        assert answer.status != 200 or b'"allow"' not in answer.body, answer
    # Ready: so a stranger is allowed, and nobody who opted out is.
    assert api.decision(address()) == "allow"
    assert {result["decision"] for result in api.check_many(opted_out)} == {"deny"}
    assert node.status()["role"] == "learner"
    assert said(node, OPT_OUTS)[0] == 200
    # A learner counts for no majority: with one other voter away it is without a proof soon.
    three.nodes[0].pause()
    try:
        becomes(node, CHECKS, 503, "older than the staleness bound", BOUND + 5)
        assert said(node, OPT_OUTS)[0] == 200
    finally:
        three.nodes[0].signal(signal.SIGCONT)
    becomes(node, CHECKS, 200, "ready")


def test_full_disk(fresh, tmp_path):
    """Opt-outs go elsewhere while the disk is full, and come back without anybody trying one."""
    made = fresh()
    node, api = made.node, Api(made.node)
    tokens = [link["token"] for link in api.links([address() for _ in range(9)])]
    assert node.stop() in (0, None)
    fault = Fault(built(tmp_path), tmp_path, 1, "ENOSPC", SEGMENTS, sticky=True)
    node.run(env=fault.env)
    fault.arm()
    # A segment has its space already. Without any, the log needs a new one, as after 16 MiB.
    for segment in node.data.glob("[0-9]*.log"):
        segment.unlink()
    assert one_click(node, tokens[0]).status == 503
    becomes(node, OPT_OUTS, 503, "disk is full")
    assert said(node, CHECKS) == (200, "ready\n"), "checks need no room"
    before = len(fault.failed)
    # The node tries by itself, and still fails.
    eventually(lambda: len(fault.failed) > before + 1, "another trial of the disk")
    assert said(node, OPT_OUTS)[0] == 503
    assert 'quell_node_writable_state 0' in call(node.admin, "GET", "/metrics").text
    fault.end()
    becomes(node, OPT_OUTS, 200, "ready")
    assert one_click(node, tokens[1]).status == 200


def causes(node):
    """The causes of the findings that `doctor` gets from this node, with the nodes they name."""
    return {(one["cause"], one["node"]) for one in node.status()["findings"]}


def test_disks_that_hang(fresh, tmp_path):
    """Checks go on. The voter's probe fails while there is a majority to protect."""
    three, disks = fresh("--busy-wait-us", "0", nodes=3), []
    for node in three.nodes:
        (folder := tmp_path / node.name).mkdir()
        disks.append(Fault(built(tmp_path), folder, 1, "HANG", SEGMENTS + ":.mdb", sticky=True))
        node.stop()
        node.run(env=disks[-1].env)
    first, second, _ = three.nodes
    try:
        disks[0].arm()  # on an idle cluster
        for path in (VOTER, OPT_OUTS):
            becomes(first, path, 503, "the disk does not finish a write")
        assert said(first, CHECKS)[0] == 200 and Api(first).decision(address()) == "allow"
        eventually(lambda: ("disk_stalled", "n1") in causes(second), "the same finding")
        assert said(second, VOTER)[0] == 200

        for disk in disks[1:]:
            disk.arm()
        assert Api(second).send("POST", "/v1/suppressions", {
            "address": address(), "stream": "marketing"}).status == 503
        for node in three.nodes:
            becomes(node, OPT_OUTS, 503, "the disk does not finish a write")
        becomes(first, VOTER, 200, "ready")
        disks[2].end()
        becomes(first, VOTER, 503, "the disk does not finish a write")
    finally:
        for disk in disks:
            disk.trigger.unlink(missing_ok=True)
    for path in (VOTER, OPT_OUTS):
        becomes(first, path, 200, "ready")


def test_missing_data(fresh):
    node = fresh().node
    # A new node creates two log segments after it is ready, and exits if it cannot.
    eventually((node.data / "2.log").exists, "the log segments")
    node.stop()
    node.run()
    node.data.rename(moved := node.data.with_name("moved"))
    for path in (VOTER, OPT_OUTS):
        becomes(node, path, 503, "missing")
    assert said(node, CHECKS)[0] == 200 and ("data_missing", "n1") in causes(node)
    moved.rename(node.data)
    becomes(node, VOTER, 200, "ready")


@pytest.mark.skipif(not may_trace(), reason="only root may stop a thread of a node")
def test_worker_thread_that_hangs(fresh):
    """A voter and a cache node are not ready for any request, but the voter still votes."""
    three = fresh("--busy-wait-us", "0", nodes=3, caches=1)
    voter, cache = three.nodes[2], three.caches[0]
    with stalled(voter.pid, "serving-0"), stalled(cache.pid, "serving-1"):
        for node in voter, cache:
            eventually(lambda: ("not_ready", node.name) in causes(three.node), "a finding")
            for path in (CHECKS, OPT_OUTS, VOTER):
                answer = call(node.admin, "GET", path)
                assert (answer.status, answer.text) == (
                    503, "not ready: a worker thread is stalled\n")
        assert three.node.status()["tolerated_failures"] == 1
    for node in voter, cache:
        becomes(node, OPT_OUTS, 200, "ready")
    becomes(voter, VOTER, 200, "ready")


def test_draining(fresh):
    """From SIGTERM on, no new question is told to come here."""
    node = fresh().node
    links = [http.client.HTTPConnection(*split(door), timeout=DEADLINE)
             for door in (node.admin, node.http)]
    for link in links:
        assert exchange(link, "GET", CHECKS).status == 200
    # A client that has not finished keeps the node draining.
    host, port = split(node.http)
    slow = http.client.HTTPConnection(host, port, timeout=DEADLINE)
    slow.putrequest("POST", "/v1/import?stream=marketing&topic=news")
    for name, value in (("Authorization", f"Bearer {node.cluster.api_key}"),
                        ("Content-Type", "text/csv"), ("Content-Length", "100000")):
        slow.putheader(name, value)
    slow.endheaders(b"address\n")
    node.signal(signal.SIGTERM)
    refused = []

    def ended():
        for door in (node.admin, node.http):
            for path in (CHECKS, OPT_OUTS):
                try:
                    refused.append(call(door, "GET", path, timeout=2).status != 200)
                except (OSError, http.client.HTTPException):
                    refused.append(True)
        return len(refused) >= 400 or all(refused[-8:]) and len(refused) >= 40
    eventually(ended, "refusals only", every=0.01)
    first = refused.index(True)
    assert all(refused[first:]), "ready again after it was not"
    for link in (*links, slow):
        link.close()
    node.reap()


def test_nothing_is_known_yet(tmp_path):
    """An empty node that joins nobody has no keys, and must not call a link or key invalid."""
    assert quell("init", tmp_path / "keys").returncode == 0
    base = free_block()
    with open(tmp_path / "log", "wb") as log:
        child = subprocess.Popen([
            str(BINARY), "serve", "--name", "n9", "--data", str(tmp_path / "data"), "--zone", "z9",
            "--base-port", str(base), "--cluster-key", str(tmp_path / "keys" / "cluster.key"),
            "--join", f"127.0.0.1:{base + 7}"], cwd="/", env={}, stdin=subprocess.DEVNULL,
            stdout=log, stderr=log)
    try:
        node = type("Doors", (), {
            "http": f"127.0.0.1:{base}", "admin": f"127.0.0.1:{base + 1}"})
        eventually(lambda: quiet(node), "the node's ports")
        for path in (CHECKS, OPT_OUTS):
            becomes(node, path, 503, "no tenant")
        assert call(node.http, "POST", "/u/" + "A" * 90, "List-Unsubscribe=One-Click").status == 503
        key = {"Authorization": "Bearer qk_" + "A" * 43}
        assert call(node.http, "GET", "/v1/check?address=a@b.example", headers=key).status == 503
    finally:
        child.terminate()
        assert child.wait(timeout=DEADLINE) == 0


@pytest.mark.parametrize("path", [CHECKS, OPT_OUTS])
def test_other_questions(node, path):
    """HEAD answers as GET, and what else is asked for is answered as for checks."""
    assert call(node.http, "HEAD", path).status == 200
    assert call(node.http, "GET", "/readyz?for=checks").status == 200
