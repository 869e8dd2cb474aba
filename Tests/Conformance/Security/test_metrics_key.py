"""`admin_metrics_auth`: the console's port does not show the tenants' names to its visitors."""

import json
from collections.abc import Callable

from api import Api, problem
from cluster import Cluster, Node, address, call, eventually, quell, split
from dark import admin
from joining import joiner

PROTECTED = {"QUELL_ADMIN_METRICS_AUTH": "true", "QUELL_METRICS_LISTEN": "127.0.0.1"}


def protect(node: Node) -> None:
    """Restarts a node with the settings of the manual."""
    node.stop()
    node.run(env=PROTECTED)


def test_only_an_admin_reads_the_metrics(fresh: Callable[..., Cluster]) -> None:
    """The metrics listener and the health checks still need no key."""
    one = fresh()
    node, keys = one.node, [one.add_key("view"), one.add_key("support"), one.api_key]
    assert call(node.admin, "GET", "/metrics").status == 200
    protect(node)
    Api(node).check(address())
    listener = f"127.0.0.1:{split(node.http)[1] + 7}"
    eventually(lambda: 'tenant="demo"' in call(listener, "GET", "/metrics").text, "the series")
    problem(call(node.admin, "GET", "/metrics"), 401)
    assert call(node.admin, "HEAD", "/metrics").status == 401
    answers = [call(node.admin, "GET", "/metrics", None, {"Authorization": f"Bearer {key}"})
               for key in [*keys, one.admin_key]]
    assert [answer.status for answer in answers] == [403, 403, 401, 200]
    assert ["demo" in answer.text for answer in answers] == [False, False, False, True]
    assert call(node.admin, "GET", "/readyz").status == 200


def test_doctor_names_the_nodes_without_the_setting(fresh: Callable[..., Cluster]) -> None:
    """Only while a key can log in to the console; one node reports its peers."""
    one = fresh()
    env = admin(one.node, one.admin_key)

    def notes() -> list[tuple[str, str]]:
        found = json.loads(quell("doctor", "--json", env=env).stdout)["findings"]
        return [(row["kind"], row["text"]) for row in found if row["cause"] == "keyless_metrics"]

    def names(nodes: str) -> bool:
        return [(kind, f" on {nodes} its " in text) for kind, text in notes()] == [("note", True)]

    assert notes() == []
    key = ("grace", "--tenant", "demo")
    assert quell("key", "add", *key, "--scopes", "view", env=env).returncode == 0
    second = joiner(one, "n2", "z2", one.node.entry["peer"])
    eventually(lambda: names("n1, n2"), "both nodes", every=0.3)
    protect(second)

    def reported() -> list[bool]:
        answer = call(one.node.admin, "GET", "/v1/doctor", None,
                      {"Authorization": f"Bearer {one.admin_key}"})
        return [row["keyless_metrics"] for row in answer.json()["nodes"]]
    eventually(lambda: reported() == [True, False], "the profile of n2")
    assert names("n1")
    assert quell("key", "rm", *key, env=env).returncode == 0
    assert notes() == []
