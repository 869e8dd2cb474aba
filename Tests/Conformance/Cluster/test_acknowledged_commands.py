"""An admin command that succeeded stands, whatever became of the commands before it."""

import contextlib
import json
import re
import signal
import socket
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from cluster import DEADLINE, Cluster, Dialed, eventually, outlast, split
from fn import admin, artifact, built, runs, seed, shipped_module
from node_states import check, is_live, owes_nothing


@pytest.fixture(scope="module")
def three(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("commands") / "dev", "--worker-threads", "1",
                 nodes=3) as made:
        yield made


def post(node, route, **body):
    return admin(node.cluster, node, "POST", f"/v1/{route}", body)


def get(node, route):
    return admin(node.cluster, node, "GET", f"/v1/{route}").json()


def done(node, route, **body):
    """Repeats a command until it succeeds."""
    return eventually(lambda: (answer := post(node, route, **body)).status == 200 and answer,
                      f"{route} at {node.name}").json()


def sent(node, method, route, **body):
    """A connection with a request whose response has not been read."""
    connection = Dialed(*split(node.admin), timeout=DEADLINE)
    connection.request(method, f"/v1/{route}", json.dumps(body) if body else None, {
        "Authorization": f"Bearer {node.cluster.admin_key}", "Content-Type": "application/json"})
    return connection


@contextlib.contextmanager
def frozen(node):
    node.pause()
    try:
        yield
    finally:
        node.signal(signal.SIGCONT)


def settle(three):
    for node in three.nodes:
        done(node, "tenants", name="demo")
    eventually(lambda: all(map(owes_nothing, three.nodes)), "the same settings on every node")


def published_versions(three, folder, count):
    manifest, *parts = built(shipped_module("check", folder))
    for number in range(count):
        numbered = re.sub(rb"(?m)^version: .*", b"version: 9.0.%d" % number, manifest)
        data, digest = artifact(numbered, *parts, seed(three), folder)
        assert admin(three, three.node, "POST", body=data,
                     kind="application/octet-stream").status == 200
        yield digest


def test_commands_that_failed_on_a_lone_voter_overturn_nothing(three, tmp_path):
    """Its revocation, its removal and its bans do arrive."""
    first, second, lone = three.nodes
    versions = published_versions(three, tmp_path, 4)
    _, bad, worse = (done(first, "functions/activate", name="check", digest=next(versions))[
        "digest"] for _ in range(3))
    fixed = next(versions)
    leaked = done(first, "keys", tenant="demo", name="leaked", scopes=["check"])["key"]
    done(first, "secrets", tenant="demo", name="LEAKED", value="x")
    settle(three)
    runs(lone, "check", worse)

    def commands(kind, stores):
        return [("streams", {"tenant": "demo", "name": "offers", "class": kind,
                             "essential": False}),
                ("addresses", {"tenant": "demo", "store_addresses": stores}),
                ("tenants", {"name": "shop", "starter": True})]

    for node in first, second:
        node.kill()
    with ThreadPoolExecutor(8) as pool:
        refused = pool.map(lambda one: [post(lone, one[0], **one[1]) for _ in range(2)],
                           commands("transactional", False))
        urgent = pool.map(lambda route: admin(three, lone, "DELETE", f"/v1/{route}&tenant=demo"),
                          ["keys?name=leaked", "secrets?name=LEAKED"])
        bans = [post(lone, "functions/ban", digest=digest) for digest in (worse, bad)]
    with frozen(lone):
        for node in first, second:
            node.run(wait=False)
        eventually(lambda: is_live(first), "the admin port")
        *_, shop = [done(first, route, **body) for route, body in commands("marketing", True)]
        done(first, "functions/activate", name="check", digest=fixed)
    settle(three)

    for node in three.nodes:
        classes = {row["name"]: row["class"] for row in get(node, "streams?tenant=demo")["streams"]}
        assert classes["offers"] == "marketing"
        assert get(node, "addresses?tenant=demo") == {"store_addresses": True}
        assert get(node, "secrets?tenant=demo") == {"secrets": []}
        functions = get(node, "functions")
        assert [row["digest"] for row in functions["activations"]] == [fixed]
        assert {row["digest"] for row in functions["banned"]} == {bad, worse}
    done(first, "topics", tenant="shop", stream="marketing", name="news")
    assert (check(first, shop["key"]), check(first, leaked)) == (200, 401)
    for answer in sum(refused, []):
        assert answer.status == 503 and "nothing was changed" in answer.text, answer
    for answer in [*urgent, *bans]:
        assert answer.status == 503 and "may still take effect" in answer.text, answer


def test_a_frozen_node_drops_a_request_whose_client_gave_up(three):
    """A request whose client still waits builds on what the node has missed."""
    first, _, last = three.nodes
    done(first, "secrets", tenant="demo", name="TOKEN", value="first")
    settle(three)
    with frozen(last):
        given_up = sent(last, "DELETE", "topics?tenant=demo&stream=marketing&topic=news")
        given_up.sock.shutdown(socket.SHUT_WR)  # as `close` does, but the test reads the response
        done(first, "topics", tenant="demo", stream="marketing", name="news")
        done(first, "secrets", tenant="demo", name="TOKEN", value="second")
        waiting = sent(last, "DELETE", "secrets?tenant=demo&name=TOKEN")
        outlast(1.1)
    with contextlib.closing(given_up), contextlib.closing(waiting):
        assert given_up.getresponse().status == 503
        assert waiting.getresponse().status in (200, 503)
    settle(three)
    assert not any(row["deleted"] for row in get(first, "topics?tenant=demo")["topics"])
    assert get(first, "secrets?tenant=demo") == {"secrets": []}


def test_one_lease_hands_out_a_keys_name_once(node):
    with frozen(node):
        connections = [sent(node, "POST", "keys", tenant="demo", name="once", scopes=["check"])
                       for _ in range(8)]
    keys = []
    for connection in connections:
        with contextlib.closing(connection):
            keys += filter(None, [json.load(connection.getresponse()).get("key")])
    assert [check(node, key) for key in keys] == [200]


def test_settings_are_numbered_by_the_clock(fresh):
    node, before = fresh().node, int(time.time() * 1_000)
    done(node, "functions/prefixes", prefix="/pages")
    generation, = [int(row["generation"]) for row in get(node, "trail")["acts"]
                   if row["setting"].startswith("prefix/")]
    assert before <= generation <= time.time() * 1_000
