"""What a cache node may allow and acknowledge while its upstream nodes are in trouble."""

import time
from collections.abc import Callable

from api import Api, one_click
from cluster import Cluster, Node, address, eventually, outlast, quell
from corruption import flip_bit, rows
from joining import asked, joiner
from planted import repair
from relay import Wire

Fresh = Callable[..., Cluster]
LONG_LEASES = ("--staleness-bound", "600s")
HIDDEN = ("--advertise", "127.0.0.2")
"""Nothing listens there, so other nodes reach such a node only at an address in their `--join`."""
CONNECTIONS_COUNT = 40
"""The kernel gives each connection to one of two worker threads at random."""


def await_upstream(cache: Node, *nodes: Node) -> None:
    names = sorted(node.name for node in nodes)
    eventually(lambda: [peer["name"] for peer in (asked(cache) or {}).get("peers", [])] == names,
               f"connections to {names}")


def cache_of(*nodes: Node, env: dict[str, str] | None = None) -> Node:
    """Starts a cache node, which accepts only leases that are newer than its connection."""
    cache = joiner(nodes[0].cluster, "c1", "z1", *(node.entry["peer"] for node in nodes),
                   flags=(("--storage-mode", "cache"),), run=False)
    cache.run(env=env)
    await_upstream(cache, *nodes)
    outlast(0.5)
    connected = time.monotonic()
    for node in nodes:
        eventually(lambda node=node: has_lease_since(node, connected), f"a lease at {node.name}")
    return cache


def has_lease_since(node: Node, moment: float) -> bool:
    millis = 1_000 * (time.monotonic() - moment)
    lease = node.status()["lease"]
    return lease["valid"] and lease["staleness_ms"] < millis


def await_allow(cache: Node) -> None:
    eventually(lambda: Api(cache).decision(address()) == "allow", "an allow")


def decisions_of_all_threads(cache: Node, person: str) -> set[str]:
    return {Api(cache).decision(person) for _ in range(CONNECTIONS_COUNT)}


def test_a_damaged_node_supports_no_allow(fresh: Fresh) -> None:
    """The lease from before the damage is still within the staleness bound."""
    cluster = fresh(*LONG_LEASES, caches=1)
    (cache,) = cluster.caches
    Api(cluster.node).suppress(address())
    cluster.settle()
    await_allow(cache)
    flip_bit(cluster.node, rows(cluster.node)[1][0].value_at[9])
    assert repair(cluster, "--deep")[0] == 1
    assert Api(cache).decision(address()) == "unknown"
    eventually(lambda: "has a lease" in (cache.status()["why"] or ""), "no lease at the cache node")
    assert quell("recover", "accept", "--cluster", cluster.file).returncode == 0
    await_allow(cache)


def test_an_evicted_node_supports_no_allow(fresh: Fresh) -> None:
    cluster = fresh(*LONG_LEASES)
    voter = cluster.node
    replica = joiner(cluster, "r1", "z1", voter.entry["peer"])
    cache = cache_of(replica, voter)
    await_allow(cache)
    assert quell("evict", replica.name, "--yes", "--cluster", cluster.file).returncode == 0
    eventually(lambda: replica.status()["evicted"], "the eviction at the replica")
    voter.kill()
    await_upstream(cache, replica)
    assert Api(cache).decision(address()) == "unknown"
    eventually(lambda: "has a lease" in (cache.status()["why"] or ""), "no lease at the cache node")


def test_a_click_without_a_majority_is_not_called_quorum(fresh: Fresh) -> None:
    """The voter acknowledges its own clicks as `local`, but not those of a cache node."""
    cluster = fresh(nodes=3)
    voter, *others = cluster.nodes
    cache = cache_of(voter, others[0])
    for node in others:
        node.kill()
    await_upstream(cache, voter)

    def click(node: Node) -> tuple[int, str | None]:
        answer = one_click(node, Api(voter).token(address()))
        return answer.status, answer.header("Quell-Durability")
    eventually(lambda: click(voter) == (200, "local"), "a voter that knows that it is alone")
    assert click(cache) == (503, None)
    # The voter answers this later click after the cache node's, which must stay in the outbox.
    assert click(voter) == (200, "local")
    assert cache.metric("quell_cache_outbox_entries") == 1


def test_every_thread_denies_what_was_acknowledged(fresh: Fresh) -> None:
    """First the only upstream node has a valid lease but lacks the click; then there is none."""
    cluster = fresh(*LONG_LEASES)
    voter = cluster.node
    voter.stop()
    voter.run(command=[*voter.command, *HIDDEN])
    wire = Wire(voter)
    replica = joiner(cluster, "r1", "z1", wire.address, flags=(HIDDEN,))
    cache = cache_of(voter, replica, env={"QUELL_CACHE_DISK": "persistent"})

    def click(person: str) -> str | None:
        return one_click(cache, Api(cache).token(person)).header("Quell-Durability")

    def click_past_the_replica() -> str | None:
        person = address()
        is_durable = click(person) == "quorum"
        return person if is_durable and Api(replica).decision(person) == "allow" else None

    with wire.listener:
        wire.held = {"down"}
        durable = eventually(click_past_the_replica, "a click that only the voter has")
        voter.kill()
    await_upstream(cache, replica)
    await_allow(cache)
    seen = decisions_of_all_threads(cache, durable)
    assert "deny" in seen and "allow" not in seen

    replica.kill()
    wire.held = set()
    local = eventually(lambda: click(person := address()) == "local" and person, "a local click")
    assert decisions_of_all_threads(cache, local) == {"deny"}
