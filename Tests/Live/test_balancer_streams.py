"""The streaming routes through both example load balancers."""

import contextlib
import http.client
import json
import re

import pytest

from api import Api
from balancers import filled, started
from cluster import BINARY, DEADLINE, Cluster, address, call, eventually, free_block
from installing import run

pytestmark = [pytest.mark.integration,
              pytest.mark.parametrize("name", ["haproxy.cfg", "nginx.conf"])]


@pytest.fixture(scope="module")
def own(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("streams") / "dev", "--worker-threads", "1") as made:
        yield made


@pytest.fixture(scope="module")
def keys(own):
    """An API key for each streaming route."""
    scopes = {"/v1/changes": "changes", "/v1/changes/all": "feed", "/v1/export": "export"}
    made = {path: run(BINARY, "key", "add", scope, "--scopes", scope, "--cluster",
                      own.dir / "cluster.json").strip() for path, scope in scopes.items()}
    eventually(lambda: all(Api(own.node, key).send("GET", path).status == 200
                           for path, key in made.items()), "the node accepts the keys")
    return made


@contextlib.contextmanager
def balanced(name, own, keys, folder, silence=DEADLINE):
    """A function that returns an unread response. `silence` replaces the API's usual timeout."""
    port = free_block()
    text, count = re.subn(r"(?<=proxy_read_timeout )30s|(?<=timeout server )70s", f"{silence:.0f}s",
                          filled(name, [own.node] * 3, port, None))
    assert count == 1

    def is_ready():
        with contextlib.suppress(OSError):
            return call(f"127.0.0.1:{port}", "GET", "/readyz").status == 200

    def get(path, query="", **headers):
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=DEADLINE)
        stack.callback(connection.close)
        connection.request("GET", path + query,
                           headers={"Authorization": f"Bearer {keys[path]}", **headers})
        response = connection.getresponse()
        assert response.status == 200
        return response

    with started(name, text, folder) as balancer, contextlib.ExitStack() as stack:
        stack.callback(balancer.terminate)
        eventually(is_ready, f"{name} responds")
        yield get


def test_an_opt_out_arrives_in_a_response_that_is_open(name, own, keys, tmp_path):
    """A proxy that buffers would hold back the headers until the wait has passed."""
    with balanced(name, own, keys, tmp_path) as get:
        for path in ("/v1/changes", "/v1/changes/all"):
            who = address()
            person = Api(own.node).prepare([who])[0]["recipient"].encode()
            polled = get(path, "?after=$&wait=300s")
            events = get(path, "?after=$", Accept="text/event-stream")
            Api(own.node).suppress(who)
            for response in (polled, events):
                assert any(person in response.readline() for _ in range(2_000))
        assert person in get("/v1/export").read()


def test_a_wait_may_outlast_the_usual_timeout(name, own, keys, tmp_path):
    with balanced(name, own, keys, tmp_path, silence=1) as get:
        assert json.loads(get("/v1/changes", "?after=$&wait=2s").read().splitlines()[-1])["cursor"]
