"""The console's port does not show the tenants' names to its visitors."""

import contextlib
from collections.abc import Callable

import pytest

from api import Api, problem
from cluster import Cluster, Dialed, Node, address, call, eventually, exchange, split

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


@pytest.mark.parametrize("field", [
    "X-Forwarded-For", "Forwarded", "Via", "X-Real-IP", "X-Forwarded-Host", "X-Forwarded-Proto"])
def test_a_forwarded_request_needs_a_key(node: Node, field: str) -> None:
    """Even if the proxy names a loopback client. The connection's next request is judged anew."""
    forwarded = {field: "127.0.0.1"}
    with contextlib.closing(Dialed(*split(node.admin))) as link:
        refusal = problem(exchange(link, "GET", "/metrics", None, forwarded), 401)
        assert "metrics_listen" in refusal["detail"]
        assert exchange(link, "GET", "/metrics").status == 200
    key = {"Authorization": f"Bearer {node.cluster.admin_key}"}
    assert call(node.admin, "GET", "/metrics", None, forwarded | key).status == 200
