"""The admin port shows its metrics beyond loopback only to an admin."""

from api import problem
from cluster import call, scrape


def test_another_address_needs_a_key(networked):
    """The node listens in a namespace, where a client's source is not a loopback address."""
    cluster = networked(kind="namespaces")
    port = cluster.nodes[0].admin
    problem(call(port, "GET", "/metrics"), 401)
    key = {"Authorization": f"Bearer {cluster.admin_key}"}
    assert "quell_node_build" in call(port, "GET", "/metrics", None, key).text
    assert "quell_node_build" in scrape(port)
    assert call(port, "GET", "/readyz").status == 200
