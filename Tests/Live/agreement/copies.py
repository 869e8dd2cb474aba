"""Copies of the cluster's state, which must give the same answers at the end of a sequence."""

import json
import types

from cluster import Node, eventually, quell
from joining import joiner

from . import readers
from .changes import OTHERS
from .model import PEOPLE
from .tenant import Tenant

ON_EACH_COPY = [readers.check_batch, readers.redis, readers.history, readers.export, readers.counts,
                readers.stored_addresses]


def back_up(testbed, name):
    path = testbed.cluster.dir / f"{name}.qbk"
    eventually(lambda: quell("backup", "--to", path, "--cluster", testbed.cluster.file,
                             env=testbed.clock).returncode == 0, "a backup", every=0.5)
    return path


def restore(testbed, name, backup):
    """Starts a cluster of one node from a backup."""
    cluster = testbed.cluster
    entry, keys = joiner(cluster, name, "z1", run=False).entry, cluster.dir / f"keys-{name}"
    testbed.run("restore", backup, "--data", entry["data"], "--keys", keys, "--name", name,
                "--recovery-key", cluster.dir / "keys/recovery.key")
    entry["command"] = [
        entry["command"][0], "serve", "--name", name, "--data", entry["data"],
        "--worker-threads", "1", "--public-url", f"http://{entry['http']}",
        "--base-port", entry["http"].partition(":")[2], "--busy-wait-us", "0",
        "--cluster-key", str(keys / "cluster.key")]
    # The first cluster stops the node, which has an admin key of its own.
    restored = types.SimpleNamespace(
        dir=cluster.dir, children=cluster.children,
        admin_key=(keys / "admin.key").read_text().strip())
    node = testbed.nodes[name] = Node(restored, entry)
    node.run(env=testbed.clock, wait=False)
    env = {"QUELL_ADMIN_URL": node.admin, "QUELL_ADMIN_KEY": restored.admin_key, **testbed.clock}
    eventually(lambda: quell("recover", "accept", env=env).returncode == 0,
               f"{name} accepts the restore", every=0.2)
    node.wait_ready()


def start_copies(testbed, first_backup):
    """Starts the nodes `joined`, `restored`, and `empty`, which has only the tenants' settings."""
    restore(testbed, "restored", back_up(testbed, "last"))
    restore(testbed, "empty", first_backup)
    node = joiner(testbed.cluster, "joined", "z1", testbed.cluster.node.entry["peer"], run=False)
    node.run(env=testbed.clock)
    testbed.nodes["joined"] = node


def import_at_empty(tenant, text):
    if text.strip():
        path = "/v1/import?domain_rules=true&allow_erasure=true"
        done = tenant.json("empty", "POST", path, text, "text/plain")
        assert done["invalid"] == 0, done


def import_export(tenant):
    """Imports the tenant's export into the same tenant of the node `empty`."""
    tenant.admin("domain-rules", "empty", domain_rules=True)
    tenant.admin("topics", "empty", stream="m", name="new")
    export, = tenant.get_all("n1", ["/v1/export?match=all&include=exceptions"])
    import_at_empty(tenant, export.text)


def import_addresses(tenant, suffix, text):
    """Imports an export of addresses into a new tenant of the node `empty`, and returns that."""
    other = Tenant(tenant.testbed, tenant.name + suffix)
    other.model, other.verdicts = tenant.model, tenant.verdicts
    other.connections = tenant.connections
    other.create("empty")
    other.admin("domain-rules", "empty", domain_rules=True)
    import_at_empty(other, text)
    return other


def import_stored_addresses(tenant):
    """Returns a comparison of the checks of everyone who was never erased."""
    rows = [row for row in readers.exported(tenant, "n1", "&include=exceptions,addresses")
            if tenant.addresses.get(row["recipient"]) not in tenant.model.erased]
    other = import_addresses(tenant, "-moved", "\n".join(map(json.dumps, rows)))
    return lambda: [{key: one for key, one in side.items() if key[0] not in tenant.model.erased}
                    for side in readers.check_batch(other, "empty")]


def import_tenant_export(tenant):
    """Imports the file of a departing customer into a new tenant, and returns that."""
    listed = tenant.file("customers.txt", "\n".join(PEOPLE + OTHERS))
    done = quell("tenant", "export", tenant.name, "--addresses", listed,
                 "--cluster", tenant.testbed.cluster.file, env=tenant.testbed.clock)
    assert done.returncode in (0, 2), done  # 2: the node lacks some history
    return import_addresses(tenant, "-left", done.stdout)


def comparisons(tenant):
    """Yields a name, and a function that returns what was found and what is expected."""
    for node in ("joined", "restored"):
        for read in ON_EACH_COPY:
            yield f"{read.__name__} at {node}", lambda: read(tenant, node)
    yield "audit at restored", lambda: readers.audit_at(tenant, ["restored"], tenant.sent)
    import_export(tenant)
    yield "records of the imported export", lambda: readers.export(tenant, "empty")
    yield "checks of the imported export", lambda: readers.check_batch(tenant, "empty")
    other = import_addresses(tenant, "-copy", tenant.exported_addresses)
    yield "checks of the imported addresses", lambda: readers.check_batch(other, "empty")
    left = import_tenant_export(tenant)
    yield "checks of the imported tenant export", lambda: readers.check_batch(left, "empty")
    if tenant.stores_addresses:
        yield "checks of the imported stored addresses", import_stored_addresses(tenant)
