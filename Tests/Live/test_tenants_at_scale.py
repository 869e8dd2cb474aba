"""Many tenants: a replica and a cache node receive all of them, and repair covers all of them.

The full form has more tenants than the 4,096 that repair once looked at.
"""

import contextlib

from api import Api
from cluster import address, eventually
from joining import joiner
from planted import delete, linked, repair_at
from tenancy import Admin, add_tenants


def test_every_tenant_is_copied_and_repaired(fresh, full):
    """Each tenant has one opt-out; a replica loses every other one."""
    count = 5_000 if full else 40
    cluster = fresh("--repair-interval", "0", caches=1)
    keys = add_tenants(cluster.node, count)
    readers = {tenant: address() for tenant in keys}
    for tenant, key in keys.items():
        Api(cluster.node, key).suppress(readers[tenant], "*", "*")

    def decisions(node):
        return {Api(node, key).decision(readers[tenant], "*", "*") for tenant, key in keys.items()}

    replica = joiner(cluster, "n2", "z2", cluster.node.entry["peer"])
    assert decisions(replica) == {"deny"}

    assert replica.stop() == 0
    lost = delete(replica, every=2)
    assert lost == count // 2
    replica.run(wait=False)
    linked(replica)
    code, answer = repair_at(cluster, replica)
    assert code == 0 and sum(peer["pulled"] for peer in answer["peers"]) == lost, answer
    replica.wait_ready()
    assert decisions(replica) == {"deny"}

    # A later setting reaches both, and the earlier ones stay.
    with contextlib.closing(Admin(cluster.node)) as admin:
        newest = admin.add_key("t7", "newest")
    for node in (replica, *cluster.caches):
        for key in (newest, keys["t8"]):
            eventually(lambda node=node, key=key: allows(Api(node, key)), f"a key at {node.name}")
        assert Api(node, newest).decision(readers["t7"], "*", "*") == "deny"


def test_a_cache_node_starts_with_many_tenants(fresh):
    """Another thread builds its first catalog; settings from before and after all arrive."""
    cluster = fresh(caches=1)
    cache, reader = cluster.caches[0], address()
    cache.stop()
    keys = add_tenants(cluster.node, 100)
    Api(cluster.node, keys["t99"]).suppress(reader, "*", "*")
    cache.run(wait=False)
    with contextlib.closing(Admin(cluster.node)) as admin:
        later = [admin.add_key("t7", f"later{number}") for number in range(40)]
    cache.wait_ready()
    assert Api(cache, keys["t99"]).decision(reader, "*", "*") != "allow"
    for key in (*keys.values(), *later):
        eventually(lambda key=key: allows(Api(cache, key)), "a key at the cache node")


def allows(api):
    """Whether the node knows the key, and allows a stranger."""
    answer = api.send("GET", "/v1/check?stream=*&topic=*&address=stranger@example.org")
    return answer.status == 200 and answer.json()["results"][0]["decision"] == "allow"
