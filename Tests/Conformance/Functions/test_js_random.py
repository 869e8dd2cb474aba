"""Each call has its own random numbers, which its shadow shares."""

import re

from api import Api
from bare_engine import Script, body_of, request
from cluster import address, eventually, raw
from fn import activation
from scripts import deploy, needs_engine, project

pytestmark = needs_engine
NUMBER = "export default { fetch: () => new Response(`[${Math.random()}]`) };"
COIN = 'export default { check: () => Math.random() < 0.5 ? "deny" : "allow" };'


def numbers(node, path):
    """The distinct numbers of 200 identical requests that arrive at once."""
    head = f"GET {path} HTTP/1.1\r\nHost: quell\r\n"
    requests = f"{head}\r\n" * 199 + f"{head}Connection: close\r\n\r\n"
    return set(re.findall(rb"\[(\d.*?)\]", raw(node.http, requests.encode())))


def test_identical_requests_get_different_numbers(cluster, tmp_path):
    for name in ("number", "unsubscribe"):
        deploy(cluster, project(tmp_path, name, NUMBER), "--no-compare")
    for path in ("/f/number/", f"/u/{Api(cluster.node).token(address())}"):
        assert len(numbers(cluster.node, path)) == 200


def test_a_shadow_decides_as_the_active_rule(cluster, tmp_path):
    """Although it gets only some recipients of a batch, and sees more of them."""
    limits = "limits: {deadline_ms: 50}\n"
    deploy(cluster, project(tmp_path, "check", COIN, limits))
    api = Api(cluster.node)
    assert {one["decision"] for one in api.check_many([address()] * 64)} == {"allow", "deny"}
    deploy(cluster, project(tmp_path, "check", COIN, limits + "sees: [address]"), "--shadow", "50")
    api.check_many([address() for _ in range(200)] * 2)
    eventually(lambda: activation(cluster, "check")["comparison"]["calls"] > 64, "the counts")
    assert activation(cluster, "check")["comparison"]["differences"] == []


def test_a_fixture_gets_a_fixed_number():
    """Deployed fixtures may expect it."""
    assert body_of(Script(NUMBER).call(request({}))) == b"[0.32839615901353447]"
