"""A cache node that is cut off keeps recipients' opt-outs (Docs/operating/edge-sites.md)."""

import datetime
import json
import resource
import shutil
import signal
import time

import pytest

from api import Api, Page, one_click, submit, visit
from cluster import DEADLINE, Cluster, address, call, eventually, outlast, quell, replaced
from joining import joiner
from personal_data import history, report
from relay import Wire

PERSISTENT = {"QUELL_CACHE_DISK": "persistent"}
ENTRIES = "quell_cache_outbox_entries"


@pytest.fixture(scope="module")
def home(tmp_path_factory):
    """One voter."""
    with Cluster(tmp_path_factory.mktemp("outbox") / "dev", "--worker-threads", "2") as cluster:
        yield cluster


@pytest.fixture
def site(home):
    """Starts cache nodes that reach their voter through a wire, and kills them at the end."""
    started = []

    def start(env=None, cluster=home):
        wire = Wire(cluster.node)
        node = joiner(cluster, f"c{time.monotonic_ns()}", "z1", wire.address,
                      flags=(("--storage-mode", "cache"),), run=False)
        started.append((node, wire))
        node.run(env=env)
        return node, wire

    yield start
    for node, wire in started:
        node.kill()
        wire.held = set()
        wire.listener.close()


def cut(node, wire):
    """Cuts the wire, and waits until the node has closed the connection."""
    wire.held = {"up", "down"}
    eventually(lambda: not node.status()["peers"], "no upstream node")


def heal(node, wire):
    """Mends the wire, and waits until the outbox is empty."""
    wire.held = set()
    node.wait_ready()
    eventually(lambda: node.metric(ENTRIES) == 0, "an empty outbox")


def millis(text):
    """An RFC 3339 time in milliseconds since 1970."""
    return datetime.datetime.fromisoformat(text.replace("Z", "+00:00")).timestamp() * 1000


def test_a_click_survives_a_crash_and_keeps_its_time(home, site):
    """Repeats share one entry; `since` is the first click, unless a consent came later."""
    node, wire = site()
    voter, reader, returned = Api(home.node), address(), address()
    voter.suppress(returned)
    cut(node, wire)
    for token in [voter.token(reader)] * 2 + [voter.token(returned)]:
        assert one_click(node, token).status == 503
    assert node.metric(ENTRIES) == 2 and Api(node).decision(reader) == "deny"
    eventually((node.data / "outbox.mdb").exists, "the file")
    clicked = time.time() * 1000
    assert node.stop() == 0 and "still has opt-outs" in node.log.read_text()
    assert voter.consent(returned, voter.ids(returned)).status == 200
    node.run(wait=False)
    eventually(lambda: node.log.read_text().count("opt-outs to resend") == 1, "the file is read")
    node.kill()
    node.run(wait=False)
    heal(node, wire)
    first, second = voter.check(reader), voter.check(returned)
    assert first["decision"] == second["decision"] == "deny"
    assert millis(first["since"]) < clicked < millis(second["since"]) + 1000
    eventually(lambda: not list(node.data.glob("outbox*")), "the empty file is deleted")


def test_a_replayed_click_keeps_its_time_in_the_evidence(home, site):
    """A balancer repeats the click at the voter, where the recipient undoes it."""
    node, wire = site()
    voter, reader, resubscribed = Api(home.node), address(), address()
    token = voter.token(reader)
    cut(node, wire)
    assert {one_click(node, one).status for one in (token, voter.token(resubscribed))} == {503}
    done = submit(home.node, Page(visit(home.node, "GET", token).text).form(), f"/u/{token}")
    assert submit(home.node, Page(done.text).form("undo"), f"/u/{token}").status == 200
    heal(node, wire)
    assert voter.decision(reader) == "deny", "no comparison of clocks discards an opt-out"
    assert voter.consent(resubscribed, voter.ids(resubscribed)).status == 200
    home.settle()

    replay, repeat, undo = events = history(voter, reader)
    assert [(one["event"], one.get("stands")) for one in events] == [
        ("suppressed", True), ("suppressed", False), ("lifted", None)]
    assert replay["at"] < repeat["at"] < undo["at"] < replay["written"] and "key" not in replay
    assert report(home.node, reader)["history"] == events
    text = quell("report", reader, "--cluster", home.file).stdout
    assert f"allowed again from {undo['at']} to {replay['written']}" in text

    # After the click, between the undo and the replay, after the replay; and a removed click.
    past = history(voter, resubscribed)[0]
    rows = [(reader, replay["at"]), (reader, undo["at"]), (reader, replay["written"]),
            (resubscribed, past["at"])]
    log = "address,sent\n" + "".join(f"{who},{round(millis(at)) + 2}\n" for who, at in rows)
    found = quell("audit", "--sent", "-", "--stream", "marketing", "--topic", "news", "--json",
                  "--grace", "0s", "--cluster", home.file, stdin=log).stdout.splitlines()[:-1]
    assert [(one["line"], one["since"]) for one in map(json.loads, found)] == [
        (2, replay["at"]), (4, replay["written"]), (5, past["at"])]
    assert past["at"] < undo["at"] < past["written"]


def test_a_click_that_waits_in_a_frozen_voters_socket_keeps_its_time(fresh, site):
    """The voter reads that copy first. A click that arrives in time has one time only."""
    cluster = fresh()
    node, _ = site(cluster=cluster)
    voter, prompt, delayed = Api(cluster.node), address(), address()
    token = voter.token(delayed)
    assert one_click(node, voter.token(prompt)).status == 200
    cluster.node.pause()
    try:
        assert one_click(node, token).status == 503
        refused = time.time() * 1000
    finally:
        cluster.node.signal(signal.SIGCONT)
    eventually(lambda: node.metric(ENTRIES) == 0, "an empty outbox")
    [event] = history(voter, delayed)
    assert millis(event["at"]) < refused <= millis(event["written"]) + 1
    [event] = history(voter, prompt)
    assert "written" not in event or millis(event["written"]) - millis(event["at"]) > 999


def test_a_replay_stores_no_address_after_addresses_off(fresh, site):
    """Switching the option on again does not bring it back; a later click is stored."""
    cluster = fresh()

    def switch(word):
        assert quell("addresses", word, "--cluster", cluster.file).returncode == 0

    switch("on")
    node, wire = site(cluster=cluster)
    voter, readers = Api(cluster.node), [address(), address()]
    tokens = [voter.token(reader) for reader in readers]
    cut(node, wire)
    assert one_click(node, tokens[0]).status == 503
    switch("off")
    switch("on")
    assert one_click(node, tokens[1]).status == 503
    heal(node, wire)
    assert [voter.decision(reader) for reader in readers] == ["deny", "deny"]
    assert [report(cluster.node, one).get("address_stored") for one in readers] == [None, True]


def test_a_persistent_disk_acknowledges_until_it_fails(home, site):
    """Without a commit the response is 503, and the click is resent from memory."""
    node, wire = site(PERSISTENT)
    voter, readers = Api(home.node), [address(), address()]
    cut(node, wire)

    def accepts():
        return call(node.http, "GET", "/readyz?for=unsubscribe").status == 200

    answer = one_click(node, voter.token(readers[0]))
    assert (answer.status, answer.header("Quell-Durability")) == (200, "local")
    eventually(accepts, "ready for opt-outs")
    resource.prlimit(node.pid, resource.RLIMIT_FSIZE, (100, resource.RLIM_INFINITY))
    assert one_click(node, voter.token(readers[1])).status == 503
    eventually(lambda: not accepts(), "not ready for opt-outs")
    assert "outbox_disk" in [row["cause"] for row in node.status()["findings"]]
    heal(node, wire)
    assert [voter.decision(reader) for reader in readers] == ["deny", "deny"]


@pytest.mark.parametrize("fault", ["another cluster's", "damaged"])
def test_a_file_that_cannot_be_used_is_set_aside(home, fresh, site, fault):
    """The node serves, and `doctor` names the file."""
    node, wire = site(PERSISTENT)
    cut(node, wire)
    assert one_click(node, Api(home.node).token(address())).status == 200
    node.kill()
    cluster = home if fault == "damaged" else fresh()
    other, _ = site(cluster=cluster)
    assert other.stop() == 0
    file = other.data / "outbox.mdb"
    shutil.copy(node.data / "outbox.mdb", file)
    if fault == "damaged":
        file.write_bytes(file.read_bytes()[:8192] + b"\xff" * (file.stat().st_size - 8192))
    other.run()
    eventually(lambda: "outbox.mdb.set-aside-" in quell("doctor", "--cluster", cluster.file).stdout,
               "the finding", every=0.5)
    outlast(1.5)
    assert other.metric(ENTRIES) == 0 and fault in other.log.read_text()
    assert fault == "damaged" or cluster.node.metric("quell_state_marks_count") == 0


def test_memory_is_no_persistent_disk(home):
    """The node refuses to start."""
    done = quell("serve", "--storage-mode", "cache", "--join", home.node.entry["peer"],
                 "--data", "/dev/shm/quell-outbox-test", env=PERSISTENT)
    assert done.returncode == 78 and "is in memory" in done.stderr, done


@pytest.mark.slow
@pytest.mark.parametrize("remedy", ["run as a cache node", "move the file", "a new cache node"])
def test_a_cache_node_becomes_a_replica_only_with_an_empty_outbox(fresh, remedy):
    """Each remedy that the refusal names delivers the click."""
    cluster = fresh(caches=2)
    (former, other), reader = cluster.caches, address()
    token, file = Api(cluster.node).token(reader), former.data / "outbox.mdb"
    cluster.node.stop()
    assert one_click(former, token).status == 503
    former.stop()
    cluster.node.run()
    as_replica = replaced(former.command, "--storage-mode", "all")
    if remedy == "a new cache node":  # for a directory that already has a replica's data
        aside = file.rename(former.data.with_name("aside.mdb"))
        former.run(command=as_replica)
        former.stop()
        aside.rename(file)
    assert former.run(command=as_replica, wait=False).wait(timeout=DEADLINE) == 78
    assert f"{file} has opt-outs" in former.log.read_text()
    if remedy != "run as a cache node":
        other.stop()
        if remedy == "a new cache node":
            shutil.rmtree(other.data)
            other.data.mkdir()
        shutil.move(file, other.data)
        other.run()
    else:
        former.run()
        eventually(lambda: not file.exists(), "an empty outbox")
        former.stop()
    former.run(command=as_replica)
    eventually(lambda: Api(former).decision(reader) == "deny", "the opt-out")
