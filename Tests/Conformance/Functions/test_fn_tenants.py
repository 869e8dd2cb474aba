"""DESIGN 9: what one sender does to a function, others never feel: its memory, its faults, its
size.
"""

import http.client
import json
import socket
from concurrent.futures import ThreadPoolExecutor

import pytest
import redis

from api import Api, problem
from cluster import Cluster, address, call, eventually, exchange, quell, split
from fn import LATER, activation, admin, deploy, edit, fn, get, greet, shipped, shipped_module


@pytest.fixture(scope="module")
def one(tmp_path_factory):
    """One node with one loop, on which a second tenant has a key."""
    with Cluster(tmp_path_factory.mktemp("fn") / "dev", "--worker-threads", "1") as cluster:
        told = ("--cluster", str(cluster.file), "--json")
        for words in (("tenant", "add", "other"),
                      ("key", "add", "main", "--tenant", "other", "--scopes", "check,suppress")):
            done = quell(*words, *told)
            assert done.returncode == 0, done.stderr
        cluster.other_key = json.loads(done.stdout)["key"]
        eventually(lambda: call(
            cluster.node.http, "GET", "/v1/check?stream=x&topic=y&address=a@example.org",
            headers={"Authorization": f"Bearer {cluster.other_key}"}).status == 404, "the key")
        yield cluster


def asked(cluster, path, key=None, body=None):
    """One request to a function, with a key or without."""
    headers = {"Authorization": f"Bearer {key}"} if key else {}
    return call(cluster.node.http, "POST" if body else "GET", path, body, headers)


def test_a_warm_function_remembers_one_tenant_at_a_time(one, tmp_path):
    """`warm` at /f/: a global that one tenant's request has changed, no other tenant sees."""
    folder = greet(tmp_path)
    edit(folder, "function.yaml", "isolation: strict", "isolation: warm")
    edit(folder, "Sources/Greet.swift", "enum Greet {",
         "nonisolated(unsafe) var count: UInt8 = 48\nenum Greet {")
    edit(folder, "Sources/Greet.swift", 'body.append("Hello, ")',
         f'if request.{LATER} {{ unsafe count += 1; unsafe body.append(count) }}\n'
         'body.append("Hello, ")')
    deploy(one, folder)

    def counts(key, times=1):
        return "".join(asked(one, "/f/greet/x", key).text[0] for _ in range(times))

    mine, theirs = one.api_key, one.other_key
    assert counts(mine, 3) == "123"
    assert counts(theirs, 2) == "12"
    assert counts(mine) == "1"
    # Nobody's request may be anybody's: it sees nothing, and leaves nothing.
    assert counts(None, 3) == "111"
    assert counts("no-key-at-all", 2) == "11"
    assert counts(theirs, 2) == "12"


@pytest.mark.slow
@pytest.mark.parametrize("isolation, later", [("reset", "allow"), ("warm", "deny")])
def test_what_a_check_keeps_is_the_same_at_every_door(fresh, tmp_path, isolation, later):
    """It allows the first person that its memory knows of: alone, in a batch and over RESP."""
    cluster = fresh("--worker-threads", "1")
    folder = shipped("check", tmp_path)
    edit(folder, "function.yaml", "isolation: reset", f"isolation: {isolation}")
    edit(folder, "Sources/Check.swift", "public import FunctionKit",
         "public import FunctionKit\nnonisolated(unsafe) var count = 0")
    edit(folder, "Sources/Check.swift", "-> Decision { .allow }",
         f"-> Decision {{\n if {LATER} {{ unsafe count += 1 }}\n"
         "return unsafe count > 1 ? .deny : .allow }")
    deploy(cluster, folder)
    api = Api(cluster.node)
    api.check(address())
    with redis.Redis(*split(cluster.node.resp), password=cluster.api_key) as client:
        for _ in range(2):
            assert api.decision(address()) == later
            assert [r["decision"] for r in api.check_many([address()] * 2)] == [later, "deny"]
            assert client.sismember("marketing:news", address()) == (later == "deny")


def from_elsewhere(cluster, source):
    """A connection from another address of this machine."""
    host, port = split(cluster.node.http)
    connection = http.client.HTTPConnection(host, port, source_address=(source, 0))
    connection.connect()
    connection.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return connection


@pytest.mark.slow
@pytest.mark.parametrize("comes_first", ["good", "bad"])
def test_ten_thousand_bad_requests_refuse_their_sender_alone(one, tmp_path, comes_first):
    """10,000 requests that trap, from one caller, while others send good ones: refused of those 0.
    """
    folder = greet(tmp_path)
    edit(folder, "function.yaml", "version: 0.1.0", f"version: 2.0.{len(comes_first)}")
    edit(folder, "function.yaml", "name: greet", f"name: fair-{comes_first}")
    edit(folder, "function.yaml", "/f/greet/*", f"/f/fair-{comes_first}/*")
    for file in ("hello", "nobody"):
        edit(folder, f"fixtures/{file}.http", "/f/greet", f"/f/fair-{comes_first}")
    edit(folder, "Sources/Greet.swift", 'body.append("Hello, ")',
         'if request.path.equals("trap") { fatalError() }\nbody.append("Hello, ")')
    deploy(one, folder)
    path = f"/f/fair-{comes_first}"

    def bad():
        link = from_elsewhere(one, "127.0.0.2")
        return {exchange(link, "GET", f"{path}/trap").status for _ in range(10_000)}

    def good(key, source):
        link, said = from_elsewhere(one, source), []
        headers = {"Authorization": f"Bearer {key}"} if key else {}
        for count in range(1_500):
            answer = exchange(link, "GET", f"{path}/p{count}", headers=headers)
            said.append((answer.status, answer.text) == (200, f"Hello, p{count}!\n"))
        return said.count(False)

    if comes_first == "good":
        assert get(one.node, f"{path}/x").status == 200
    else:
        assert [get(one.node, f"{path}/trap").status for _ in range(5)] == [503] * 5
    with ThreadPoolExecutor(5) as pool:
        sent = pool.submit(bad)
        refused = [pool.submit(good, *caller) for caller in (
            (None, "127.0.0.3"), (one.api_key, "127.0.0.2"), (one.other_key, "127.0.0.4"))]
        assert [each.result() for each in refused] == [0, 0, 0]
        assert sent.result() == {503}
    rows = admin(one, one.node).json()["functions"]
    failures = next(row for row in rows if row["name"] == path[3:])["failures"]
    # The function was hardly asked: its door was closed to this one sender.
    assert failures["trap"] < 20 and failures["breaker_open"] > 9_000, failures


def test_what_one_sender_breaks_is_not_taken_back(one, tmp_path):
    """A version that serves others well stays, whatever one caller sends it."""
    deploy(one, greet(tmp_path))
    folder = greet(tmp_path, "New")
    edit(folder, "Sources/Greet.swift", 'body.append("New, ")',
         'if request.path.equals("trap") { fatalError() }\nbody.append("New, ")')
    second = deploy(one, folder)
    assert asked(one, "/f/greet/x", one.other_key).text == "New, x!\n"
    for _ in range(200):
        assert get(one.node, "/f/greet/trap").text == "Hello, trap!\n"
    assert asked(one, "/f/greet/x", one.other_key).text == "New, x!\n"
    # A node looks at its versions once a tick; a report from before the traps would say nothing.
    row = next(row for row in admin(one, one.node).json()["functions"] if row["name"] == "greet")
    traps = row["failures"]["trap"]
    assert traps > 0, row
    eventually(
        lambda: [report["failed"] >= traps for report in activation(one, "greet")["reports"]]
        == [True], "a report that counts the traps")
    row = activation(one, "greet")
    assert row["digest"] == second["digest"] and "reverted" not in row
    assert [report["broken"] for report in row["reports"]] == [False]
    fn(one, "rollback", "greet")


def test_too_much_in_a_request_is_413(one, tmp_path):
    """413 with the limit, never 503: too many people, too many bytes, for this function."""
    folder = shipped_module("webhook", tmp_path)
    edit(folder, "function.yaml", "staged_effects: 8192", "staged_effects: 128")
    edit(folder, "function.yaml", "request_bytes: 4227072", "request_bytes: 17408")
    deploy(one, folder)

    def post(count, size=0):
        events = [{"event": "bounce", "email": address()} for _ in range(count)]
        return asked(one, "/f/webhook", one.api_key, json.dumps(events) + " " * size)

    for _ in range(5):
        assert "128 recipients" in problem(post(129), 413)["detail"]
        assert "16384 bytes" in problem(post(1, 16_384), 413)["detail"]
    assert post(128).text == "128 staged.\n"
    edit(folder, "function.yaml", "staged_effects: 128", "staged_effects: 16")
    edit(folder, "function.yaml", "request_bytes: 17408", "request_bytes: 5120")
    deploy(one, folder, "--no-compare")
    for _ in range(5):
        assert "16 recipients" in problem(post(17), 413)["detail"]
        assert "This function accepts up to 49" in problem(post(1, 6_000), 413)["detail"]
    assert post(16).text == "16 staged.\n"
