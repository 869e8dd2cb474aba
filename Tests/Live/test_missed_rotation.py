"""Edge nodes that are cut off during a key rotation get a new key file, and lose no click."""

import contextlib
import secrets
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from api import Api, one_click
from cluster import Node, address, eventually, replaced
from edge.distances import Distances
from edge.sites import Sites
from namespaces import Namespaces, Unavailable

FAR_MILLIS = 400
"""At this round-trip time, a cache node makes only one attempt at each address."""
KEPT = "the node keeps its current keys"


@pytest.fixture(params=["near", pytest.param("far", marks=pytest.mark.slow)])
def sites(
    request: pytest.FixtureRequest, networks: Callable[[int], Namespaces], tmp_path: Path,
) -> Iterator[Sites]:
    """The voters share one key file; the replica and the cache node each have their own."""
    with contextlib.ExitStack() as stack:
        try:
            far = Distances(5) if request.param == "far" else None
        except Unavailable as error:
            pytest.skip(f"no network namespaces with TAP devices here: {error}")
        network = stack.enter_context(contextlib.closing(far)) if far else networks(5)
        made = stack.enter_context(Sites(tmp_path / "dev", network))
        for index, node in enumerate(made.everyone[3:], 3):
            node.stop()
            if far:
                far.set_round_trip(index, FAR_MILLIS)
            key_file(node).write_text((made.dir / "keys/cluster.key").read_text())
            node.command = replaced(node.command, "--cluster-key", str(key_file(node)))
            node.run()
        yield made


def key_file(node: Node) -> Path:
    return node.log.with_suffix(".key")


def give_key(nodes: list[Node], key: str) -> None:
    """Replaces the nodes' key files, and waits until they have read them."""
    for node in nodes:
        warnings = node.log.read_text().count(KEPT)
        (partial := key_file(node).with_suffix(".new")).write_text(key)
        partial.replace(key_file(node))
        eventually(lambda node=node, before=warnings: node.log.read_text().count(KEPT) > before,
                   f"{node.name} reads the file")


def click(sites: Sites) -> list[str]:
    """Five recipients unsubscribe at each edge node; returns their addresses."""
    nodes = sites.everyone[3:] * 5
    people = [address() for _ in nodes]
    tokens = [Api(sites.node).token(who) for who in people]
    with ThreadPoolExecutor(len(nodes)) as pool:
        assert {answer.status for answer in pool.map(one_click, nodes, tokens)} <= {200, 503}
    return people


def await_delivery(sites: Sites, people: list[str]) -> None:
    eventually(lambda: all(Api(sites.node).decision(who) == "deny" for who in people),
               "every click at a voter", every=0.2)
    sites.catch_up(*sites.everyone[3:])


def test_a_wrong_key_file_and_then_the_right_one(sites: Sites) -> None:
    """Neither needs a restart, after which a cut-off cache node could read no link."""
    edge, file = sites.everyone[3:], sites.dir / "keys/cluster.key"

    def change_key(*words: object) -> str:
        return eventually(
            lambda: (done := sites.cli(sites.node, "cluster-key", *words)).returncode == 0
            and [done.stdout], words, every=0.2)[0]

    sites.isolate(*edge)
    give_key(edge, secrets.token_hex(32))
    people = click(sites)
    sites.network.heal()
    await_delivery(sites, people)

    sites.isolate(*edge)
    old, new = change_key("list").split()[0], change_key("add", file).strip()
    change_key("use", new)
    change_key("rm", old, "--leaked")
    people = click(sites)
    give_key(edge, file.read_text().split()[-1])
    sites.network.heal()
    await_delivery(sites, people)
    for node in edge:
        assert f"key.ids={new} node=" in node.log.read_text(), "it accepts only the new key"
        node.stop()
        node.run()
