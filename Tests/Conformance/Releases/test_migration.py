"""A cluster of format 1 to 8: each node raises its own files, and old nodes cannot connect.

test_released.py checks every sample's contents, and test_released_extras.py the old backups and
outboxes. Tests/Live/test_migration_faults.py interrupts the migration.
"""

import contextlib
import json

import pytest

from api import Api, one_click
from cluster import BINARY, RELEASE, Cluster, address, eventually, quell
from member import Ended, Member
from planted import is_linked
from releases import NEWEST, RELEASED, formats, needs_released, run_as
from samples import accept, denies, described, in_place, running

WAY_BACK = "install 0.9.0 here and on every other node, run `quell upgrade finalize`, and then"


def test_a_voter_that_comes_late_raises_its_files_and_catches_up(tmp_path):
    told = in_place("0.9.0-format2-killed", tmp_path)
    cluster = Cluster(tmp_path, base=described(tmp_path, told), nodes=3)
    cluster.read()
    first, second, late = cluster.nodes
    readers = [*told["checks"][-1]["decisions"], address()]
    try:
        for node in first, second:
            node.run(wait=False)
        # The sample has been offline for long, so two voters do not resume by themselves.
        accept(cluster)
        first.wait_ready()
        # An external ID needs format 3, and nobody has finalized.
        Api(first).ok("POST", "/v1/suppressions", {
            "address": readers[-1], "stream": "marketing", "ref": "customer-7"})
        assert formats(late) == [2, 2]
        late.run()
        assert "disk.format.before=2" in late.log.read_text()
        eventually(lambda: denies(late, readers), "the late voter has every opt-out")
        shown = json.loads(quell("upgrade", "status", "--json", "--cluster", cluster.file).stdout)
        assert (shown["format"], shown["finalized"]) == (9, False)
    finally:
        cluster.stop()
    assert [formats(node) for node in cluster.nodes] == [[9, 9]] * 3


def test_voters_that_stopped_in_the_middle_of_a_finalize_connect(tmp_path):
    told = in_place("unfinalized/format2-interrupted", tmp_path)
    with running(tmp_path, told) as cluster:
        for node in cluster.nodes:
            node.wait_ready()
            eventually(lambda node=node: is_linked(node), "all connections")
            eventually(lambda node=node: denies(node, told["opted_out"]), "every opt-out")
            assert node.status()["format"] == {"runs": NEWEST, "disk": 9, "refused": []}
        cluster.finalize().settle()


@pytest.mark.parametrize("name", ["0.1.0-format1", "0.9.0-format2-killed", "0.9.0-format3-killed"])
def test_a_restore_does_not_change_the_old_directory_that_it_reads(tmp_path, name):
    told = in_place(name, tmp_path)
    cluster = Cluster(tmp_path, base=described(tmp_path, told), nodes=3)
    cluster.read()
    source, target = cluster.node.data, tmp_path / "restored"

    def files():
        return {file.name: file.read_bytes() for file in source.iterdir()
                if file.suffix in (".mdb", ".log")}

    before = files()
    done = quell("restore", source, "--data", target, "--keys", tmp_path / "new-keys", "--json",
                 "--name", "n1", "--old-cluster-key", tmp_path / "keys/cluster.key")
    assert done.returncode == 0, done
    assert json.loads(done.stdout)["marks"] == len(told["marks"])
    assert files() == before
    assert not list(target.glob("salvage-*"))


def test_only_empty_nodes_and_cache_nodes_may_offer_old_versions(tmp_path):
    told = in_place("unfinalized/format4", tmp_path)
    key = bytes.fromhex((tmp_path / "keys/cluster.key").read_text().split()[-1])
    with running(tmp_path, told) as cluster:
        node = cluster.node
        node.wait_ready()

        def connects(**hello):
            with contextlib.closing(Member(key, **hello)) as member:
                try:
                    return member.link(node.entry["peer"]).peer_cluster
                except Ended:
                    return False

        own = connects(versions=(2, 9))
        assert own and connects(versions=(3, 9), cluster=own, is_cache=True)
        assert WAY_BACK not in node.log.read_text()
        for count, hello in enumerate([
                {"versions": (4, 9)}, {"versions": (4, 8)},
                {"versions": (3, 8), "is_cache": True}], 1):
            assert not connects(cluster=own, **hello), hello
            eventually(lambda count=count: node.log.read_text().count(WAY_BACK) == count,
                       f"the advice for {hello}")
        assert not connects(cluster=own, **hello)
        assert node.status()["format"]["refused"] == [
            {"address": "127.0.0.1:9", "speaks": "4 to 8"}, {"address": "m", "speaks": "3 to 8"}]
        eventually(lambda: WAY_BACK in quell("doctor", "--cluster", cluster.file).stdout,
                   "the advice of `quell doctor`")


@needs_released
@pytest.mark.parametrize("old_format, runs", [(4, 4), (8, 8), (8, 9)])
def test_an_operator_who_rolls_anyway_loses_nothing_on_the_way_back(fresh, old_format, runs):
    """0.9.0 imitates the old release, or runs on the old format without `finalize`."""
    cluster = fresh("--staleness-bound", "5s", nodes=3, caches=1, release=old_format,
                    program=RELEASED)
    (first, second, third), (cache,) = cluster.nodes, cluster.caches
    everyone = [*cluster.nodes, cache]
    if runs != old_format:
        for node in everyone:
            run_as(node, RELEASED)
    readers = [address() for _ in range(40)]
    tokens = dict(zip(readers, (link["token"] for link in Api(first).links(readers))))
    acknowledged = []

    def opt_out(node):
        clicked = [readers.pop() for _ in range(5)]
        taken = [reader for reader in clicked if one_click(node, tokens[reader]).status == 200]
        acknowledged.extend(taken)
        return taken

    def is_unknown(node):
        return Api(node).check_many([address()])[0]["decision"] == "unknown"

    assert len(opt_out(first)) == 5
    run_as(first, BINARY, wait=False)
    eventually(lambda: WAY_BACK in first.log.read_text(), "the advice")
    cache.wait_ready()
    at_old_nodes = opt_out(third)
    assert len(at_old_nodes) == 5 and not first.is_ready()
    assert {each["decision"] for each in Api(first).check_many(at_old_nodes)} == {"unknown"}

    run_as(second, BINARY)
    first.wait_ready()
    assert denies(first, acknowledged) and len(opt_out(first)) == 5
    eventually(lambda: is_unknown(third), "the last old voter allows nothing")
    assert opt_out(third), "a voter that is cut off still takes clicks"
    # A cache node that is cut off cannot acknowledge a click, but keeps it in its outbox.
    acknowledged.append(readers.pop())
    one_click(cache, tokens[acknowledged[-1]])

    for node in cluster.nodes:
        run_as(node, RELEASED, wait=False)
    for node in cluster.nodes:
        node.wait_ready()
    eventually(lambda: {each["decision"] for each in Api(first).check_many(acknowledged)}
               == {"deny"}, "the old cache node has delivered its outbox")
    run_as(cache, RELEASED)
    eventually(lambda: quell("upgrade", "finalize", "--cluster", cluster.file,
                             program=RELEASED).returncode == 0, "finalized", every=0.5)
    for node in cluster.nodes:
        eventually(lambda node=node: node.status()["format"]["disk"] == 9, "format 9")
    for node in everyone:
        run_as(node, BINARY)
    cluster.finalize().settle()
    for node in everyone:
        node.wait_ready()
        assert denies(node, acknowledged)


@needs_released
def test_an_old_cache_node_keeps_its_outbox_until_it_is_upgraded(fresh):
    cluster, reader = fresh(caches=1, release=8, program=RELEASED), address()
    voter, (cache,) = cluster.node, cluster.caches
    token = Api(voter).token(reader)
    voter.stop()
    one_click(cache, token)
    cache.stop()
    run_as(voter, BINARY)
    cache.run({RELEASE: "8"}, wait=False)
    eventually(lambda: WAY_BACK in voter.log.read_text(), "the refusal")
    assert not cache.is_ready()
    assert voter.status()["format"]["refused"] == [{"address": "c1", "speaks": "3 to 8"}]
    run_as(cache, BINARY)
    eventually(lambda: Api(voter).decision(reader) == "deny", "the click from the outbox")
    assert voter.status()["format"]["refused"] == []
