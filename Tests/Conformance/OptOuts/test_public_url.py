"""A node without `public_url` makes no link, unless the tenant has its own domain."""

from collections.abc import Callable

from api import Api, problem
from cluster import Cluster, address, eventually, quell
from linkless import restart_without_public_url


def test_no_role_makes_a_link_without_a_public_url(fresh: Callable[..., Cluster]) -> None:
    cluster = fresh("--site", "--worker-threads", "1", caches=1)
    nodes = [cluster.node, cluster.caches[0], cluster.site]
    for node in nodes:
        assert Api(node).links([address()])[0]["url"].startswith(f"http://{node.http}/u/")
    Api(cluster.node).suppress(left := address())
    for node in nodes:
        restart_without_public_url(node)
        api = Api(node)
        for path, stream, who in (
                ("/v1/links", "marketing", address()), ("/v1/links", "transactional", address()),
                ("/v1/prepare", "marketing", address()), ("/v1/prepare", "marketing", left)):
            answer = api.send("POST", path, {"stream": stream, "addresses": [who]})
            problem(answer, 422)
            assert "`public_url`" in answer.text
        # More addresses than one turn prepares.
        many = {"stream": "transactional", "addresses": [address() for _ in range(600)]}
        results = api.ok("POST", "/v1/prepare", many)["results"]
        assert {one["decision"] for one in results} == {"allow"}
        assert not any({"url", "headers"} & one.keys() for one in results)
    body = {"stream": "marketing", "address": left}
    problem(Api(cluster.node).send("POST", "/v1/preferences/links", body), 422)
    assert "public_url is not set" in quell("doctor", "--cluster", cluster.file).stdout

    done = quell("tenant", "domains", "demo", "--public-url", "https://u.demo.example",
                 "--cluster", cluster.file)
    assert done.returncode == 0, done
    body = {"stream": "marketing", "addresses": [address()]}
    for api in map(Api, nodes):
        eventually(lambda api=api: '"url":"https://u.demo.example/u/' in api.send(
            "POST", "/v1/prepare", body).text, "the tenant's own links")
