"""Purges a tenant under traffic, with a voter down, an old disk and clicks in an outbox."""

import contextlib
import http.client
import json
import shutil
import threading
from collections import Counter
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

import pytest

from aged import table
from api import Api, one_click
from backups import backed_up, restored
from cluster import Cluster, Node, address, eventually, quell
from dark import admin
from joining import joiner
from personal_data import files_with
from purging import purge, purge_everywhere, stored_rows, tenant_id
from relay import Wire
from tenancy import Admin

OUTBOX = "quell_cache_outbox_entries"
CLICKS = 5
SCOPES = ["check", "suppress", "consent", "import", "link"]


@dataclass
class Customer:
    """A tenant with suppressed recipients, and links that were not used yet."""

    name: str
    key: str
    suppressed: list[str]
    tokens: dict[str, str]


def sign_up(cluster: Cluster, name: str, records: int) -> Customer:
    """Adds a tenant that has rows in every table."""
    with contextlib.closing(Admin(cluster.node)) as port:
        port.sign_up(name)
        port.post("/v1/topics", tenant=name, stream="marketing", name="news")
        key = port.post("/v1/keys", tenant=name, name="all", scopes=SCOPES)["key"]
    api, suppressed = Api(cluster.node, key), [address() for _ in range(records)]
    rows = "address,id\n" + "".join(f"{one},c{at}\n" for at, one in enumerate(suppressed))
    api.ok("POST", "/v1/import?stream=marketing&topic=news&ref=id", rows, media_type="text/csv")
    assert one_click(cluster.node, api.token(returned := address(), tag="spring")).status == 200
    assert api.consent(returned, api.ids(returned)).status == 200
    readers = [address() for _ in range(2 * CLICKS)]
    tokens = {one: link["token"] for one, link in zip(readers, api.links(readers, tag="spring"))}
    return Customer(name, key, suppressed, tokens)


def decisions(node: Node, customer: Customer, start: int) -> list[str]:
    """Checks some suppressed recipients; a refusal counts as its status."""
    start %= len(customer.suppressed)
    body = {"stream": "marketing", "topic": "news",
            "addresses": customer.suppressed[start:start + 20]}
    answer = Api(node, customer.key).send("POST", "/v1/check", body)
    if answer.status != 200:
        return [str(answer.status)]
    return [result["decision"] for result in answer.json()["results"]]


@contextlib.contextmanager
def traffic(nodes: list[Node], gone: Customer, busy: Customer) -> Iterator[dict[str, Counter[str]]]:
    """Checks both tenants on every node and clicks their links; counts each tenant's decisions."""
    seen, ended = {one.name: Counter[str]() for one in (gone, busy)}, threading.Event()

    def send() -> None:
        for turn in range(100_000):
            node = nodes[turn % len(nodes)]
            for customer in (gone, busy):
                with contextlib.suppress(OSError, http.client.HTTPException):  # the node is down
                    seen[customer.name].update(decisions(node, customer, turn * 20))
                    if node is nodes[0]:
                        one_click(node, list(customer.tokens.values())[turn % CLICKS])
            if ended.wait(0.02):
                return

    with ThreadPoolExecutor(1) as pool:
        sender = pool.submit(send)
        try:
            yield seen
        finally:
            ended.set()
        sender.result()


def export(node: Node, customer: Customer) -> list[dict[str, object]]:
    """The tenant's records, history and evidence on one node.

    `whole_since` is left out, because an old disk changes it with or without a purge.
    """
    done = quell("tenant", "export", customer.name, env=admin(node, node.cluster.admin_key))
    assert done.returncode == 0, done
    return [json.loads(line) | {"whole_since": None} for line in done.stdout.splitlines()]


@pytest.mark.slow
@pytest.mark.parametrize("records", [100, 30_000])
def test_purge_with_faults(fresh: Callable[..., Cluster], tmp_path: Path, records: int) -> None:
    """No node allows a suppressed recipient, no file keeps one, and other tenants lose nothing."""
    three = fresh(nodes=3)
    first, second, away = three.nodes
    gone, quiet, busy = (sign_up(three, name, count) for name, count in
                         (("gone", records), ("quiet", 100), ("busy", 100)))
    wires = [Wire(first), Wire(second)]
    cache = joiner(three, "c1", "z1", *(wire.address for wire in wires),
                   flags=(("--storage-mode", "cache"),))
    eventually(lambda: len(cache.status()["peers"]) == len(wires), "both wires are in use")
    three.settle()
    assert stored_rows(away, "gone").keys() >= {
        "marks", "index", "registers", "evidence", "history", "feed", "counts", "events"}
    hashes = [key[8:24] for key in table(first, b"marks") if key[:8] == tenant_id("gone")][:100]
    # The name of a new tag arrives with the counts, which `settle` does not wait for.
    eventually(lambda: all("spring" in str(export(node, quiet)) for node in three.nodes), "the tag")
    exports = [export(node, quiet) for node in three.nodes]
    away.stop()
    shutil.copytree(away.data, tmp_path / "old")
    away.run()

    with traffic([*three.nodes, cache], gone, busy) as seen:
        away.kill()
        for wire in wires:
            wire.held = {"up", "down"}
        eventually(lambda: not cache.status()["peers"], "the cache node is cut off")
        for customer in (gone, busy):
            for token in list(customer.tokens.values())[CLICKS:]:
                assert one_click(cache, token).status == 503
        assert cache.metric(OUTBOX) == 2 * CLICKS

        assert quell("tenant", "rm", "gone", "--cluster", three.file).returncode == 0
        eventually(lambda: (done := purge(three, "gone")).returncode == 2
                   and done.stdout == "n3\tunreachable\n", "only the stopped voter is named")
        shutil.rmtree(away.data)
        shutil.copytree(tmp_path / "old", away.data)
        away.run()
        for wire in wires:
            wire.held = set()
        eventually(lambda: cache.metric(OUTBOX) == 0, "an empty outbox")
        purge_everywhere(three, "gone")
        for node in [*three.nodes, cache]:
            eventually(lambda node=node: decisions(node, gone, 0) == ["401"], "an unknown key")
    cache.kill()
    for wire in wires:
        wire.listener.close()
    assert seen["gone"]["deny"] and seen["gone"]["401"] and seen["busy"]["deny"], seen
    assert seen["gone"]["allow"] == seen["busy"]["allow"] == 0, seen

    three.settle()
    assert [stored_rows(node, "gone") for node in three.nodes] == [{}] * 3
    assert [export(node, quiet) for node in three.nodes] == exports
    clicked = Api(away, busy.key).check_many(list(busy.tokens)[CLICKS:])
    assert {result["decision"] for result in clicked} == {"deny"}
    # The voter that was down still lacks the history of the other tenant's repeated clicks.
    digests = three.digests()
    for flags in ((), ("--deep", "--dry-run")):
        repair = quell("repair", *flags, "--cluster", three.file)
        assert repair.returncode == 0, repair
    assert three.digests() == digests
    assert [stored_rows(node, "gone") for node in three.nodes] == [{}] * 3
    assert not any(node.metric("quell_repair_damaged_state") for node in three.nodes)

    backup = backed_up(three, tmp_path / "backups")
    others = table(first, b"marks").keys()
    for node in three.nodes:
        node.kill()
    assert files_with(hashes, away.data), "unused pages keep deleted rows until a scrub"
    assert quell("scrub", "--data", away.data).returncode == 0
    assert files_with(hashes, away.data) == []
    shutil.rmtree(first.data)
    restored(three, first, backup, tmp_path / "keys")
    assert stored_rows(first, "gone") == {} and table(first, b"marks").keys() == others
    assert b"purged/" + tenant_id("gone").hex().encode() in table(first, b"registers")
