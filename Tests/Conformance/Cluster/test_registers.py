"""What an admin sets is answered when a majority of the voters has it, and never before."""

import signal
from concurrent.futures import ThreadPoolExecutor

from api import Api
from cluster import address, eventually
from fn import admin
from node_states import check, is_live, owes_nothing
from planted import linked

CHANGES = [
    ("POST", "/v1/tenants", {"name": "acme"}),
    ("POST", "/v1/streams", {"tenant": "demo", "name": "alerts"}),
    ("POST", "/v1/topics", {"tenant": "demo", "stream": "marketing", "name": "events"}),
    ("POST", "/v1/deployers", {"name": "ci", "key": "ab" * 32}),
    ("POST", "/v1/functions/ban", {"digest": "cd" * 32}),
    ("DELETE", "/v1/streams?tenant=demo&stream=transactional", None),
]
KEY = {"tenant": "demo", "name": "late", "scopes": ["check"]}


def test_asking_again_makes_no_majority(fresh):
    """The node's own log shows the setting from the first try on; the second hears 503 as well."""
    three = fresh(nodes=3)
    first, *others = three.nodes

    def ask():
        with ThreadPoolExecutor(len(CHANGES)) as pool:
            answers = pool.map(lambda change: admin(three, first, *change), CHANGES)
            return [answer.status for answer in answers]

    for node in others:
        node.pause()
    try:
        tries = [ask(), ask()]
        untold = admin(three, first, "POST", "/v1/keys", KEY)
    finally:
        for node in others:
            node.signal(signal.SIGCONT)
    assert tries == [[503] * len(CHANGES)] * 2
    first.wait_ready()
    linked(*three.nodes)
    assert ask() == [200] * len(CHANGES)
    assert ask() == [200] * len(CHANGES), "again is harmless"
    # A key's text is stored nowhere: whoever did not hear it asks once more.
    told = admin(three, first, "POST", "/v1/keys", KEY)
    assert (untold.status, told.status) == (503, 200), told
    eventually(lambda: check(others[0], told.json()["key"]) == 200, "n2 has the key")
    eventually(lambda: Api(others[0], told.json()["key"]).decision(address()) == "allow", "the key")
    assert admin(three, first, "POST", "/v1/keys", KEY).status == 409, "it is told once"


def test_a_tenant_added_on_two_sides_of_a_cut_keeps_its_opt_outs(fresh):
    """The register that nobody heard of may win later; people are known by the same digest."""
    three = fresh(nodes=3)
    first, *others = three.nodes
    for node in others:
        node.stop()
    for _ in range(2):
        answer = admin(three, first, "POST", "/v1/tenants", {"name": "acme"})
        assert answer.status == 503, "no majority has it"
    first.stop()
    for node in others:
        node.run(wait=False)
    for node in others:
        eventually(lambda node=node: is_live(node), "the admin port")

    def made(kind, **body):
        answer = admin(three, others[0], "POST", f"/v1/{kind}", body)
        return answer.json() if answer.status == 200 else None

    eventually(lambda: made("tenants", name="acme"), "the tenant", every=0.1)
    assert made("streams", tenant="acme", name="marketing")
    assert made("topics", tenant="acme", stream="marketing", name="news")
    key = made("keys", tenant="acme", name="worker", scopes=["check", "suppress"])["key"]
    reader = address()
    assert Api(others[0], key).suppress(reader)["durability"] == "quorum"
    first.run()
    eventually(lambda: all(owes_nothing(node) for node in three.nodes), "all hold the same")
    for node in three.nodes:
        eventually(lambda node=node: check(node, key) == 200, f"{node.name} has the key")
        assert Api(node, key).decision(reader) == "deny", node.name
