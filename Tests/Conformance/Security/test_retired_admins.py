"""A cluster whose admin key was replaced three times, so that two keys' settings are obsolete."""

import itertools
import shutil

from api import Api, one_click
from backups import restored
from cluster import address, call, eventually
from dark import alive
from joining import joiner
from planted import plant_settings, repair_at, sealed, settings
from rekeying import rotate_admin_key, verb

ADMINS = ["first", "second", "third", "fourth"]


def retire_three(cluster):
    """Each admin adds a stream and is retired. Returns a function that examines a node."""
    reader, retired = address(), []
    link = Api(cluster.node).token(reader)
    revoked = verb(cluster.node, "key", "add", "former", "--tenant", "demo", "--scopes", "check")
    for old, new in itertools.pairwise(ADMINS):
        verb(cluster.node, "stream", "add", f"of-{old}", "--tenant", "demo")
        if old == "second":
            verb(cluster.node, "key", "rm", "former", "--tenant", "demo")
        retired.append(cluster.admin_key)
        rotate_admin_key(cluster, old, new)

    def examine(node):
        def status(key):
            return call(node.admin, "GET", "/v1/status", None,
                        {"Authorization": f"Bearer {key}"}).status
        eventually(lambda: [status(key) for key in (*retired, cluster.admin_key)]
                   == [401, 401, 401, 200], f"only the last admin key works at {node.name}")
        eventually(lambda: all(Api(node).decision(address(), f"of-{name}", "") == "allow"
                               for name in ADMINS[:-1]), "each retired admin's stream")
        path = "/v1/check?stream=marketing&address=ada@example.org"
        assert Api(node, revoked).send("GET", path).status == 401
        assert one_click(node, link).status == 200 and Api(node).decision(reader) == "deny"
        assert "not trusted" not in node.log.read_text()
    return examine


def signers(node, what):
    """For each author of these entries of the audit log, whether it only signed them again."""
    acts = call(node.admin, "GET", "/v1/trail", None,
                {"Authorization": f"Bearer {node.cluster.admin_key}"}).json()["acts"]
    return {act["by"]: act.get("signed_again", False) for act in acts if act["what"] == what}


def test_a_restart_and_a_join(fresh):
    cluster = fresh(caches=1)
    node, cache, examine = cluster.node, cluster.caches[0], retire_three(cluster)
    examine(cache)
    for restarted in (node, cache):
        restarted.stop()
        restarted.run()
        examine(restarted)
        examine(cache)
    assert "dropping settings" not in cache.log.read_text()
    for at, name in enumerate(ADMINS[:-1]):
        assert signers(node, f"stream of-{name} of demo") == {
            f"admin {signer}": signer != name for signer in ADMINS[at:]}
    joined = joiner(cluster, "n3", "z3", node.entry["peer"])
    examine(joined)
    code, report = repair_at(cluster, joined, "--dry-run")
    assert (code, report["verdict"]) == (0, "clean"), report


def test_a_start_verifies_only_the_key_retired_last(fresh):
    """The three retired copies of a tenant get a wrong signature, and the node reports one."""
    cluster = fresh()
    node = cluster.node
    retire_three(cluster)
    node.stop()
    stored = settings(node)
    copies = {name: value for name, value in stored.items() if b"tenant/" in name}
    assert len(copies) == len(ADMINS)
    current = next(name[-64:] for name, value in stored.items()
                   if b"admin/" in name and b"fourth" in value)
    plant_settings(node, {name: sealed(name, value[:-72] + bytes(64))
                          for name, value in copies.items() if current not in name})
    node.run()
    assert node.log.read_text().count("a stored setting is not trusted") == 1
    assert Api(node).decision(address()) == "allow"


def test_a_restore(fresh, tmp_path):
    cluster = fresh()
    node, examine = cluster.node, retire_three(cluster)
    last = cluster.admin_key
    verb(node, "backup", "--to", tmp_path / "quell.qbk")
    node.stop()
    shutil.rmtree(node.data)
    restored(cluster, node, tmp_path / "quell.qbk", tmp_path / "keys")
    alive(node)
    eventually(lambda: node.role() == "voter", "the restored node votes")
    verb(node, "recover", "accept")
    cluster.admin_key = last
    examine(node)
    examine(joiner(cluster, "n2", "z2", node.entry["peer"]))
