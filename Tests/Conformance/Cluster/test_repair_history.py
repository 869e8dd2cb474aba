"""Repair copies history and consent evidence, and never what erasure or retention deleted."""

import json
import shutil
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import lmdb
import pytest

from api import Api
from clock import clock_at
from cluster import address, eventually, quell
from ledgers import DAY, edit, events, flipped, lift, retention, seal
from personal_data import history, known, report, rows
from planted import linked, repair, repair_at, sealed
from samples import upgraded

pytestmark = pytest.mark.slow
TABLES = (b"history", b"evidence")


@pytest.fixture
def three(fresh):
    """Three voters that compare only when told, and begin with the same audit log."""
    cluster = fresh("--staleness-bound", "5s", "--repair-interval", "0", nodes=3)
    assert repair(cluster)[0] == 0
    return cluster


def stored(node):
    """All rows of both tables of a stopped node."""
    with lmdb.open(str(node.data / "state.mdb"), subdir=False, max_dbs=64, readonly=True) as state:
        tables = {name: state.open_db(name, create=False) for name in TABLES}
        with state.begin() as reading:
            return {(name, bytes(key)): bytes(value) for name, table in tables.items()
                    for key, value in reading.cursor(table)}


def plant(node, values):
    """Writes such rows to a node's tables."""
    with lmdb.open(str(node.data / "state.mdb"), subdir=False, max_dbs=64,
                   map_size=1 << 36) as state:
        tables = {name: state.open_db(name, create=False) for name in TABLES}
        with state.begin(write=True) as writing:
            for (name, key), value in values.items():
                writing.put(key, value, db=tables[name])


def start(cluster, *nodes, env=None):
    """Starts stopped nodes, and waits until all are connected and have the same records."""
    for node in nodes:
        node.run(env=env, wait=False)
    linked(*cluster.nodes)
    cluster.settle()


def stop(*nodes):
    """Stops nodes in good order."""
    for node in nodes:
        node.stop()


def differences(answer):
    """History differences by peer."""
    return {row["peer"]: row["history"]["differences"] for row in answer["peers"]}


def replace_disk(cluster, node):
    """The documented procedure; returns as soon as the node is a ready voter."""
    node.stop()
    shutil.rmtree(node.data)
    node.run(wait=False)
    eventually(lambda: quell("voters", "replace", node.name, "--cluster", cluster.file
                             ).returncode == 0, "the replacement", every=0.2)
    eventually(lambda: node.is_ready() and node.role() == "voter", "a voter")


def test_three_disks_replaced_in_turn(three, tmp_path):
    """Without any repair command; the audit log and `whole_since` survive too."""
    api, reader, returned = Api(three.node), address(), address()
    known(three, reader)
    for _ in range(3):
        api.suppress(reader)
    known(three, returned)
    assert quell("erase", returned, "--cluster", three.file).returncode == 0
    ids = api.ids(returned, "*", "erasure")
    assert api.consent(returned, ids, "*", "*", "erasure", "sign-up").status == 200
    three.settle()
    assert repair_at(three, three.node)[0] == 0

    def told(node):
        reports = [report(node, one) for one in (reader, returned)]
        return [(one["history"], one["marks"]) for one in reports]

    def trail():
        return set(quell("trail", "--json", "--cluster", three.file).stdout.splitlines())

    before, acts = told(three.node), trail()
    since = report(three.node, reader)["whole_since"]
    assert [len(lines) for lines, _ in before] == [5, 2] and any(json.loads(a)["at"] for a in acts)
    seal(three, tmp_path / "ledger")
    for node in reversed(three.nodes):
        replace_disk(three, node)
    for node in three.nodes:
        assert told(node) == before, node.name
        assert report(node, reader)["whole_since"] <= since, node.name
    assert acts <= trail()
    assert "No tampering found" in seal(three, tmp_path / "ledger")


@pytest.fixture
def with_gap(tmp_path):
    """Three voters of format 6, which lists no gaps. The third has missed writes."""
    with upgraded("unfinalized/format6-gap", tmp_path, "--repair-interval", "0") as sample:
        yield sample


def test_repair_restores_whole_since_unless_rows_are_lost(with_gap):
    """After a rolling restart, no node has seen every write, but together they have every row."""
    cluster, _, told = with_gap
    first, second, third = cluster.nodes
    reader = told["resubscribed"]

    def whole_since():
        return [report(node, reader)["whole_since"] for node in cluster.nodes]

    def restart_and_miss_writes(node, writer):
        stop(node)
        lift(Api(writer), reader)
        start(cluster, node)

    def audit():
        return quell("audit", "--sent", "-", "--stream", "marketing", "--strict", "--cluster",
                     cluster.file, stdin=f"address,sent\n{address()},{sent}\n").returncode

    assert whole_since()[2] > max(whole_since()[:2])
    assert repair_at(cluster, third)[0] == 0
    eventually(lambda: whole_since()[2] <= max(whole_since()[:2]), "a peer's time")
    before, sent = whole_since(), int(time.time() * 1_000)
    for node, writer in (first, second), (second, third), (third, first):
        restart_and_miss_writes(node, writer)
    assert min(whole_since()) > max(before) and audit() == 2
    assert repair(cluster)[0] == 0
    eventually(lambda: max(whole_since()) <= max(before), "the earlier time on every node")
    assert audit() == 0

    # One node stores two opt-outs. The others get only the resulting record before its disk fails.
    lost = address()
    body = {"address": lost, "stream": "marketing", "topic": "news"}
    stop(second, third)
    with ThreadPoolExecutor(2) as pool:
        sending = [pool.submit(Api(first).send, "POST", "/v1/suppressions", body) for _ in range(2)]
    assert [one.result().status for one in sending] == [503, 503]
    stop(first)
    start(cluster, first, second, third)
    assert [len(history(Api(node), lost)) for node in cluster.nodes] == [2, 1, 1]
    replace_disk(cluster, first)
    for node in cluster.nodes:
        assert repair_at(cluster, node)[0] == 0
    assert min(whole_since()) > max(before) and audit() == 2


def test_an_offline_node_gets_what_it_missed(three, tmp_path):
    """A dry run counts it and changes nothing. The ledger accepts the times that repair adds."""
    api, away, reader = Api(three.node), three.nodes[2], address()
    api.suppress(reader)
    three.settle()
    away.stop()
    assert api.consent(reader, api.ids(reader)).status == 200
    lift(api, reader)
    three.add_key("check")
    start(three, away)
    seal(three, tmp_path / "ledger")
    for _ in range(2):
        code, answer = repair_at(three, three.node, "--dry-run")
        assert (code, answer["equal"], answer["verdict"]) == (1, False, "differs")
        assert differences(answer) == {"n2": 0, "n3": 5}, "an opt-out, 2 consents, 2 audit entries"
    text = quell("repair", "--dry-run", "--cluster", three.file).stdout
    assert "5 history differences" in text and "NOT EQUAL" in text
    assert history(Api(away), reader)[0]["lifted_unseen"]
    code, answer = repair_at(three, three.node)
    assert (code, answer["equal"], answer["verdict"]) == (0, True, "differs")
    assert history(Api(away), reader) == history(api, reader)
    assert repair(three, "--dry-run")[1]["verdict"] == "clean"
    assert "No tampering found" in seal(three, tmp_path / "ledger")


def test_lost_and_corrupt_rows(three):
    """Among thousands of rows, in values and in keys; one run at a third node mends them all."""
    digests = [known(three, address()) for _ in range(2)]
    listed = "".join(f"list.{n}@people.example,id-{n}\n" for n in range(3_000))
    done = quell("import", "-", "--stream", "marketing", "--ref-column", "id",
                 "--cluster", three.file, stdin="address,id\n" + listed)
    assert done.returncode == 0, done
    three.settle()
    assert repair_at(three, three.node)[0] == 0
    stop(*three.nodes)
    whole = stored(three.node)
    refs = sorted(key for _, key in whole if len(key) == 33 and key[8:24] not in digests)
    for node in three.nodes[:2]:
        edit(node, b"history", digests[0].hex(), lambda key, value: [])
    victim = three.nodes[1]
    with lmdb.open(str(victim.data / "state.mdb"), subdir=False, max_dbs=64,
                   map_size=1 << 36) as state:
        tables = {name: state.open_db(name, create=False) for name in TABLES}
        with state.begin(write=True) as writing:
            for key in refs[::30]:
                assert writing.delete(key, db=tables[b"evidence"])
            corrupt = [place for place in whole if place[1][8:24] == digests[1]]
            corrupt.append(min(place for place in whole if place[0] == b"history"))
            for name, key in corrupt:
                writing.put(key, bytes([whole[name, key][0] ^ 1]) + whole[name, key][1:],
                            db=tables[name])
    # In the file itself, so that the keys are out of order: some too high, some too low.
    file = victim.data / "state.mdb"
    content, moved = file.read_bytes(), refs[1::150]
    for key in moved:
        row = key + whole[b"evidence", key]
        assert row in content
        content = content.replace(row, row[:8] + bytes([row[8] ^ 0x80]) + row[9:])
    with file.open("r+b") as opened:
        opened.write(content)
    start(three, *three.nodes)

    code, answer = repair_at(three, three.node, "--dry-run")
    assert code == 1 and differences(answer) == {"n2": 100 + len(corrupt) + len(moved), "n3": 1}
    assert repair_at(three, three.node)[0] == 0
    assert repair_at(three, victim, "--dry-run")[1]["verdict"] == "clean"
    stop(*three.nodes)
    for node in three.nodes:
        assert whole.items() <= stored(node).items(), node.name
    assert all(sealed(key, value[:-8]) == value for (_, key), value in stored(victim).items())


def test_an_altered_row_replaces_no_other(three):
    """With a right checksum, repair cannot tell which version is true, and keeps both."""
    digest = known(three, address())
    victim = three.nodes[2]
    victim.stop()
    edit(victim, b"history", digest.hex(), flipped(3))
    start(three, victim)
    done = quell("repair", "--cluster", three.file)
    assert done.returncode == 1 and "1 in conflict" in done.stdout, done
    stop(*three.nodes)
    first, second, third = (rows(node.data, digest) for node in three.nodes)
    assert first == second != third


def test_nothing_of_an_erased_person_returns(three):
    """From a node that was offline, also if the erasure has ended since or the tenant is gone."""
    api, away = Api(three.node), three.nodes[2]
    erased, returned, other = address(), address(), address()
    digests = [known(three, reader) for reader in (erased, returned, other)]
    api.suppress(returned, topic="offers")
    three.settle()
    away.stop()
    old = stored(away)
    # The offline node learns of this consent late, and then writes a row about the opt-out.
    assert api.consent(returned, api.ids(returned, "offers"), topic="offers").status == 200
    for reader in (erased, returned):
        assert quell("erase", reader, "--cluster", three.file).returncode == 2
    ids = api.ids(returned, "*", "erasure")
    assert api.consent(returned, ids, "*", "*", "erasure", "sign-up").status == 200
    after = history(api, returned)
    start(three, away)
    for node in reversed(three.nodes):
        assert repair_at(three, node)[0] == 0
        assert report(node, erased)["erased"]
    assert history(api, returned) == after
    assert history(Api(away), returned)[-1]["evidence"] == {"method": "sign-up"}

    # Even a node that has kept the rows beside the erasure gives none of them away.
    assert quell("tenant", "rm", "demo", "--cluster", three.file).returncode == 0
    away.stop()
    plant(away, old)
    start(three, away)
    for node in three.nodes:
        assert repair_at(three, node)[0] == 0
    stop(*three.nodes)
    for node in three.nodes[:2]:
        assert [len(rows(node.data, digest)) for digest in digests] == [0, 2, 3]


def test_nothing_of_an_erased_tenant_returns(three):
    """Nodes delete such rows in the background, so one may still have them during a repair."""
    digest, late = known(three, address()), three.nodes[2]
    late.stop()
    old = {place: value for place, value in stored(late).items() if place[1][8:24] == digest}
    start(three, late)
    assert quell("tenant", "rm", "demo", "--erase", "--cluster", three.file).returncode == 0
    eventually(lambda: not any(rows(node.data, digest) for node in three.nodes), "the erasure")
    for _ in range(3):
        plant(late, old)
        code, answer = repair_at(three, three.node)
        assert (code, answer["verdict"]) == (0, "clean"), answer
        assert rows(three.node.data, digest) == []


def test_nothing_that_expired_returns(three, tmp_path):
    """The offline node never saw when these rows ended, so it cannot delete them itself."""
    api, away, reader = Api(three.node), three.nodes[2], address()
    lift(api, reader)
    api.suppress(reader)
    retention(three, "unsubscribe=30d")
    eventually(lambda: len(events(away, reader)) == 3, "three changes on n3")
    away.stop()
    assert api.consent(reader, api.ids(reader)).status == 200
    eventually(lambda: len(events(three.nodes[1], reader)) == 4, "four changes on n2")
    stop(*three.nodes[:2])
    start(three, *three.nodes, env=clock_at(time.time() + 31 * DAY, tmp_path))
    for node in three.nodes[:2]:
        eventually(lambda node=node: events(node, reader) == ["lifted"], "retention")
    assert "suppressed" in events(away, reader)
    for node in three.nodes:
        assert repair_at(three, node)[0] == 0
    assert [events(node, reader) for node in three.nodes[:2]] == [["lifted"]] * 2
    assert repair(three, "--dry-run")[1]["verdict"] == "clean"


def test_rows_in_flight_are_no_differences(three):
    """Every node takes opt-outs and consents while the nodes are compared."""
    is_over, counts = threading.Event(), []

    def write(node):
        api = Api(node)
        while not is_over.is_set():
            lift(api, address())
            counts.append(node.name)

    writers = [threading.Thread(target=write, args=[node]) for node in three.nodes]
    for writer in writers:
        writer.start()
    try:
        for run in range(6):
            goal = len(counts) + 10
            eventually(lambda goal=goal: len(counts) >= goal, "more consents")
            code, answer = repair_at(three, three.nodes[run % 3], *["--dry-run"] * (run % 2))
            assert (code, answer["verdict"]) == (0, "clean"), answer
            assert set(differences(answer).values()) == {0}
    finally:
        is_over.set()
        for writer in writers:
            writer.join()


def test_scheduled_repair_copies_evidence(fresh):
    """No command is needed."""
    cluster = fresh("--repair-interval", "1s", nodes=3)
    api, away, reader = Api(cluster.node), cluster.nodes[2], address()
    away.stop()
    lift(api, reader)
    away.run()
    eventually(lambda: history(Api(away), reader) == history(api, reader), "the same history")
