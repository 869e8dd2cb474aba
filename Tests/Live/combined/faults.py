"""Each fault, and how it ends.

A fault is a generator. It breaks something, yields the nodes that may fail requests because of it,
and mends it when it is resumed.
"""

import shutil
import signal
from collections.abc import Callable
from typing import NamedTuple

from cluster import outlast

from .clients import overloading, request
from .deployment import REGIONS


class Kind(NamedTuple):
    play: Callable
    targets: str
    """The deployment's list of the nodes that this fault can hit."""
    claims: tuple
    """A round breaks a node's `process`, `clock` or `disk` once, and has one of each `SINGLE`."""
    lasts: bool = False
    """The cluster must heal from the round's other faults while this one goes on."""


KINDS = {}
SINGLE = ("lost disk", "overload")


def fault(targets="everyone", claims=(), lasts=False):
    def register(play):
        KINDS[play.__name__] = Kind(play, targets, claims, lasts)
        return play
    return register


# Processes.

@fault(claims=["process"])
def kill(sites, node, _):
    sites.halt(node)
    yield [node]
    sites.resume(node)


@fault(claims=["process"])
def restart(sites, node, _):
    sites.halt(node, is_orderly=True)
    sites.resume(node)
    yield [node]


@fault(claims=["process"])
def pause(_, node, __):
    node.signal(signal.SIGSTOP)
    yield [node]
    node.signal(signal.SIGCONT)


@fault(claims=["clock"])
def clock_step(sites, node, chance):
    sites.clocks[node].set_ahead(chance.choice([1, -1]) * chance.choice([8, 90, 3_600, 3_456_000]))
    yield [node]
    sites.clocks[node].set_ahead(0)


# The network. Clients reach every node throughout.

def pairs(sites, sources, targets):
    place = sites.everyone.index
    return [(place(one), place(other)) for one in sources for other in targets if one is not other]


def both_ways(sites, these, those):
    return pairs(sites, these, those) + pairs(sites, those, these)


def losing(sites, directions, affected, percent=100):
    for source, target in directions:
        sites.network.lose(source, target, percent)
    yield affected
    sites.network.heal()


@fault()
def isolate(sites, node, _):
    return losing(sites, both_ways(sites, [node], sites.everyone), [node])


@fault("nodes")
def no_peers(sites, node, _):
    """Cache nodes still reach it."""
    return losing(sites, both_ways(sites, [node], sites.nodes), [node])


@fault()
def deaf(sites, node, _):
    return losing(sites, pairs(sites, sites.everyone, [node]), [node])


@fault()
def mute(sites, node, _):
    return losing(sites, pairs(sites, [node], sites.everyone), [node])


@fault()
def packet_loss(sites, node, _):
    return losing(sites, both_ways(sites, [node], sites.everyone), [node], 25)


@fault()
def one_connection(sites, node, chance):
    """Both ends have other ways to a majority, so neither may fail a request."""
    other = chance.choice([one for one in sites.nodes if one is not node])
    return losing(sites, chance.choice([pairs, both_ways])(sites, [node], [other]), [])


@fault("caches")
def region(sites, node, _):
    inside = [one for one in sites.everyone if REGIONS[one.name] == REGIONS[node.name]]
    outside = [one for one in sites.everyone if one not in inside]
    return losing(sites, both_ways(sites, inside, outside), inside)


@fault()
def wrong_mtu(sites, node, _):
    for source, target in both_ways(sites, [node], sites.everyone):
        sites.network.lose_large(source, target)
    yield [node]
    sites.network.heal()


# Disks.

@fault("nodes", ["disk"])
def slow_disk(sites, node, chance):
    sites.disks[node].slow_down(chance.choice([300, 1_500, 3_000]))
    yield [node]
    sites.disks[node].end()


@fault("nodes", ["disk"])
def hung_disk(sites, node, _):
    sites.disks[node].arm()
    yield [node]
    sites.disks[node].end()


@fault("nodes", ["process", "lost disk"])
def old_copy(sites, node, _):
    sites.halt(node)
    sites.copy(sites.copy_of(node), node.data)
    sites.resume(node)
    yield [node]


@fault("voters", ["process", "lost disk"])
def new_disk(sites, node, _):
    sites.halt(node)
    shutil.rmtree(node.data)
    sites.resume(node)
    yield [node]


@fault("with_default_witness", ["process"])
def lost_witness(sites, node, _):
    sites.halt(node)
    (sites.folder / node.name / "founding" / "witness").unlink(missing_ok=True)
    sites.resume(node)
    yield [node]


# Causes that all nodes share.

@fault(lasts=True)
def stalled_log(sites, *_):
    for collector in sites.collectors:
        collector.stall()
    for node in sites.everyone:
        request(node, "/v1/check", key="wrong")  # which the node logs
    yield []
    for collector in sites.collectors:
        collector.resume()


@fault(claims=["process"], lasts=True)
def silent_dns(sites, node, _):
    """One node also stands still until its connections have dropped."""
    sites.names.silence()
    node.signal(signal.SIGSTOP)
    outlast(7)
    node.signal(signal.SIGCONT)
    yield [node]
    sites.names.silent_for.clear()


@fault(claims=["overload"])
def overloaded_function(sites, *_):
    """Only the calls of that function may fail."""
    with overloading(sites.everyone, "/f/busy/"):
        yield []
