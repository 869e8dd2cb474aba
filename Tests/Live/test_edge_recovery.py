"""A hold, a rollback and an eviction, while a replica and a cache node keep running."""

import contextlib
import shutil

import pytest

from api import Api
from cluster import address, eventually, outlast
from dark import put_back, snapshot, why_unready
from edge import entrances
from edge.functions import Functions, forbidden
from edge.home import Home
from edge.protocols import ALLOW, DENY, DONE, LATER
from edge.sites import CLOCK_TOLERANCE, Sites
from edge.states import CONTACT_SECONDS
from edge.traffic import repeating
from networked import namespaces
from proxies import Proxies
from scripts import needs_engine

REPLICA = 3


@pytest.fixture
def sites(tmp_path):
    """The cache node uses the replica and the first voter. No lease expires during a test."""
    with contextlib.closing(namespaces(5)[0] or Proxies(5)) as network, Sites(
            tmp_path / "dev", network, "--staleness-bound", "600s") as made:
        (cache,) = made.caches
        cache.stop()
        made.join_only(cache, [made.replica, made.node])
        for voter in 1, 2:
            network.cut(4, voter)
        cache.run()
        eventually(lambda: len(cache.status()["peers"]) == 2, "two upstream nodes")
        yield made


def run(sites, *words):
    eventually(lambda: sites.cli(sites.node, *words).returncode == 0, " ".join(words), every=0.5)


def cut_replica_from_voters(sites):
    for voter in range(REPLICA):
        sites.network.cut(REPLICA, voter)


def decision(node, mail, who):
    return entrances.check_one(None, mail, who)(node).outcome


def await_decision(node, mail, who, expected):
    eventually(lambda: decision(node, mail, who) == expected, f"{expected} at {node.name}")


def test_hold_and_eviction(sites):
    home, replica, (cache,) = Home(sites), sites.replica, sites.caches
    mail, cached, left = home.add_tenant("acme"), address(), address()
    home.suppress(mail, left)
    sites.catch_up(replica, cache)

    # Only the cache node learns of this hold, and the replica keeps offering its lease.
    cut_replica_from_voters(sites)
    await_decision(cache, mail, cached, ALLOW)
    run(sites, "recover", "hold")
    eventually(lambda: "recover" in why_unready(cache), "the hold at the cache node")
    for who in cached, *(address() for _ in range(10)):
        assert decision(cache, mail, who) == LATER
        assert entrances.check_batch(None, mail, who)(cache).outcome == LATER
    await_decision(cache, mail, left, DENY)

    # During a hold, a replica removes suppressions only while it is in contact.
    sites.network.heal()
    name, key = home.add_key("acme")
    operator, stays = mail._replace(key=key), address()
    connected, cut_off = (entrances.consent(home, operator, who) for who in (address(), stays))
    await_decision(replica, operator, stays, DENY)
    eventually(lambda: connected(replica).outcome == DONE, "a consent during the hold")
    cut_replica_from_voters(sites)
    run(sites, "recover", "accept")
    home.revoke("acme", name)
    newer = mail._replace(key=home.add_key("acme")[1])
    outlast(CONTACT_SECONDS * CLOCK_TOLERANCE)
    assert "out of contact" in cut_off(replica).text
    assert decision(replica, newer, stays) == LATER
    sites.network.heal()
    sites.catch_up(replica, cache)
    for node in sites.node, replica, cache:
        await_decision(node, mail, cached, ALLOW)
        await_decision(node, mail, stays, DENY)

    # An evicted replica gives no lease to its own checks or to the cache node.
    run(sites, "evict", replica.name, "--yes")
    eventually(lambda: replica.status()["evicted"], "the eviction at the replica")
    await_decision(replica, mail, address(), LATER)
    await_decision(cache, mail, address(), ALLOW)
    for voter in range(REPLICA):
        sites.network.cut(4, voter)
    eventually(lambda: not cache.is_ready(), "no lease at the cache node")
    assert decision(cache, mail, address()) == LATER


@pytest.mark.slow
@needs_engine
def test_rollback(sites):
    """The cache node drops lost rules and keys, although the cut-off replica still has them."""
    home, functions, voters, (cache,) = Home(sites), Functions(sites), sites.nodes[:3], sites.caches
    mail = home.add_tenant("acme")
    sites.catch_up(*sites.everyone)
    disks = []
    for node in voters:
        node.stop()
        disks.append(snapshot(node))
        node.run()
    lost_key = home.add_key("acme")[1]
    for version in functions.rule(1), functions.rule(2), functions.rule(4, name="lost"):
        home.activate(version)
    for number in 2, 4:
        await_decision(cache, mail._replace(key=lost_key), forbidden(number), DENY)
    sites.catch_up(sites.replica)
    outlast(2)  # Nodes tell their witnesses once a second which writes are durable.

    cut_replica_from_voters(sites)
    for node, files in zip(voters, disks, strict=True):
        node.kill()
        put_back(node, files)
    for node in voters:
        node.run(wait=False)
    eventually(lambda: "lost writes" in why_unready(sites.node), "the cache node as a witness")
    run(sites, "recover", "hold")
    run(sites, "recover", "accept")
    home.activate(functions.rule(3))
    for number, expected in (3, DENY), (2, ALLOW), (4, ALLOW):
        await_decision(cache, mail, forbidden(number), expected)
    path = f"/v1/check?stream=marketing&address={address()}"
    eventually(lambda: Api(cache, lost_key).send("GET", path).status == 401, "the lost key's end")


@pytest.mark.slow
@pytest.mark.alone
def test_consents_wait_while_a_voter_is_readmitted(sites):
    home, voter, replies = Home(sites), sites.nodes[2], []
    mail = home.add_tenant("acme")
    requests = [make(home, mail, address())
                for make in (entrances.consent, entrances.turn_topic_on)]
    sites.catch_up(*sites.everyone)
    voter.stop()
    shutil.rmtree(voter.data)
    with repeating([lambda send=send, node=node: replies.append(send(node))
                    for send in requests for node in (sites.node, sites.replica)], 0.01):
        voter.run(wait=False)
        run(sites, "voters", "replace", voter.name)
        eventually(lambda: voter.role() == "voter", "the readmission")
    assert DONE in {reply.outcome for reply in replies}
    assert not [reply for reply in replies if "out of contact" in reply.text]
