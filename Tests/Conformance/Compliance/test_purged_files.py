"""What a purge deletes from a node's files, also on a damaged node, and what it leaves alone."""

import contextlib
from collections.abc import Callable
from pathlib import Path

import pytest

from aged import table
from api import Api
from cluster import Cluster, Node, address, eventually, quell
from fn import has_noted, runs
from personal_data import files_with
from planted import flip
from purging import purge_everywhere, stored_rows, tenant_id
from scripts import deploy, needs_engine, project
from tenancy import Admin

NAMES = ("acme", "acme2", "acm")
"""The first is purged. Its name is a prefix of the second, and the third is a prefix of its."""


def sign_up(cluster: Cluster, readers: list[str]) -> dict[str, str]:
    """Adds the tenants, each of which suppresses the readers; returns their API keys."""
    keys = {}
    with contextlib.closing(Admin(cluster.node)) as port:
        for name in NAMES:
            port.sign_up(name)
            keys[name] = port.add_key(name, "sender")
    for key in keys.values():
        for reader in readers:
            body = {"address": reader, "stream": "marketing", "reason": "unsubscribe"}
            assert Api(cluster.node, key).send("POST", "/v1/suppressions", body).status == 200
    return keys


def records(node: Node, names: tuple[str, ...]) -> dict[bytes, bytes]:
    """The stored records of some tenants."""
    ids = {tenant_id(name) for name in names}
    return {key: value for key, value in table(node, b"marks").items() if key[:8] in ids}


def remove(cluster: Cluster, name: str) -> None:
    """Deletes a tenant without erasing it."""
    assert quell("tenant", "rm", name, "--cluster", cluster.file).returncode == 0


@needs_engine
def test_functions_and_similar_names(fresh: Callable[..., Cluster], tmp_path: Path) -> None:
    """The tenant's function goes with its file, and stays away after a restart."""
    one = fresh()
    node = one.node
    sign_up(one, [address()])
    for name in NAMES:
        code = f'export default {{ check() {{ console.log("of {name}."); return "allow"; }} }};'
        digest = deploy(one, project(tmp_path, "check", code), "--tenant", name)["digest"]
        runs(node, f"{name}/check", digest)
        has_noted(node, digest)
    eventually(lambda: len(records(node, NAMES)) == len(NAMES), "a checkpoint")
    assert files_with([b"of acme."], node.data / "functions")
    kept = {name: stored_rows(node, name) for name in NAMES[1:]}

    remove(one, "acme")
    purge_everywhere(one, "acme")
    for _ in ("after the purge", "after a restart"):
        eventually(lambda: not files_with([b"of acme."], node.data / "functions"), "no file")
        assert {row["name"] for row in node.status()["functions"] if row["source"] == "deployed"} \
            == {"acme2/check", "acm/check"}
        assert files_with([b"of acme2."], node.data / "functions")
        assert stored_rows(node, "acme") == {}
        assert {name: stored_rows(node, name) for name in NAMES[1:]} == kept
        node.kill()
        node.run()
        purge_everywhere(one, "acme")


@pytest.mark.slow
def test_a_damaged_voter(fresh: Callable[..., Cluster]) -> None:
    """It deletes the tenant's corrupt records, and repair restores only those of the others."""
    three = fresh(nodes=3)
    readers = [address() for _ in range(10)]
    keys = sign_up(three, readers)
    three.settle()
    away = three.nodes[2]
    away.stop()
    kept = records(away, NAMES[1:])
    assert flip(away, 25) == 25
    remove(three, "acme")
    assert quell("tenant", "purge", "acme", "--now", "--yes", "--cluster", three.file) \
        .returncode == 2
    away.run(wait=False)

    purge_everywhere(three, "acme")
    for node in three.nodes:
        assert stored_rows(node, "acme") == {}
        assert records(node, NAMES[1:]) == kept
        assert Api(node, keys["acme"]).send(
            "GET", f"/v1/check?stream=marketing&address={readers[0]}").status == 401
    assert quell("repair", "--deep", "--dry-run", "--cluster", three.file).returncode == 0
