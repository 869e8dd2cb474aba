"""One tenant's load leaves places for writes, and connections, to the other tenants."""

import contextlib
import json
import os
import select
import signal
import socket

import pytest

import dial
from api import ONE_CLICK, Api, one_click
from busy_webhook import BusyWebhook
from certificates import Authority
from cluster import DEADLINE, Cluster, Dialed, address, call, eventually, outlast, split
from fn import deploy_shipped
from rekeying import verb
from rules import new_tenant
from scripts import needs_engine
from site_nodes import (
    MARKS, SiteConnection, add_site_key, lookup, record_key, site_port, suppress, write)
from webhook_batches import PATH, unsubscribes

pytestmark = pytest.mark.slow
FORM = {"Content-Type": "application/x-www-form-urlencoded"}


@pytest.fixture(scope="module")
def three(tmp_path_factory):
    folder = tmp_path_factory.mktemp("pools") / "dev"
    with Cluster(folder, "--worker-threads", "1", "--site", nodes=3) as cluster:
        deploy_shipped(cluster, "webhook")
        cluster.tenant, cluster.key = new_tenant(cluster)
        cluster.bearer = {"Authorization": f"Bearer {cluster.key}"}
        yield cluster


@pytest.fixture(scope="module")
def hook(three, tmp_path_factory):
    deployed = BusyWebhook(three, tmp_path_factory.mktemp("hook"), three.tenant, three.key)
    deployed.work = deployed.work_for(8)
    return deployed


@pytest.fixture
def stack():
    with contextlib.ExitStack() as opened:
        yield opened


@contextlib.contextmanager
def stopped(*nodes):
    for node in nodes:
        node.pause()
    try:
        yield
    finally:
        for node in nodes:
            node.signal(signal.SIGCONT)


def post(stack, node, path, body, headers):
    link = Dialed(*split(node.http), timeout=DEADLINE)
    stack.callback(link.close)
    link.request("POST", path, body, headers)
    return link


def with_90_connections(cluster, env=None, wait=True):
    node = cluster.node
    node.kill()
    node.run(command=["/usr/bin/prlimit", "--nofile=500", *node.command], env=env, wait=wait)
    if wait:
        eventually(lambda: call(node.http, "POST", PATH, unsubscribes(1), cluster.bearer).status
                   == 200, "the webhook")
    return node


def test_clicks_pass_another_tenants_batches(three, stack):
    node, people = three.node, [address() for _ in range(10)]
    api = Api(node)
    tokens = [link["token"] for link in api.links(people)]
    bodies = [unsubscribes(600) for _ in range(18)]
    with stopped(*three.nodes[1:]):
        batches = [post(stack, node, PATH, body, three.bearer) for body in bodies]
        clicks = []
        for token in tokens:
            outlast(0.1)
            clicks.append(post(stack, node, f"/u/{token}", ONE_CLICK, FORM))
    answers = [link.getresponse() for link in clicks + batches]
    assert {answer.status for answer in answers} <= {200, 503}
    eventually(lambda: {result["decision"] for result in api.check_many(people)} == {"deny"},
               "the opt-outs")


def test_a_click_passes_a_sites_writes(three, stack):
    node, person = three.node, address()
    token = Api(node).token(person)
    site = SiteConnection(add_site_key(three, "tokyo", three.tenant)).link(site_port(node))
    stack.callback(site.close)
    tenant = site.person(three.tenant, person)[:8]
    clicks = [write(os.urandom(16), suppress(record_key(tenant + os.urandom(16), 1)))
              for _ in range(8_300)]
    with stopped(*three.nodes[1:]):
        for message in [*clicks, lookup()]:
            site.send(message)
        site.next(MARKS)
        click = post(stack, node, f"/u/{token}", ONE_CLICK, FORM)
        outlast(0.2)
    click.getresponse()
    eventually(lambda: Api(node).decision(person) == "deny", "the opt-out")


@needs_engine
def test_patient_callers_take_half_of_the_connections(three, hook, stack):
    work, node = hook.work, with_90_connections(three)
    eventually(lambda: call(node.http, "POST", *hook.request("nothing", 0)).status == 200, "calls")
    with stopped(node):
        calls = [post(stack, node, *hook.request("nothing", work)) for _ in range(80)]
        other = post(stack, node, *hook.request("bearer", work))
    answers = [link.getresponse() for link in calls]
    refused = [answer for answer in answers if answer.status == 503]
    assert other.getresponse().status == 200
    assert 20 <= len(refused) <= 36 and refused == answers[-len(refused):]
    assert {(one.headers["Connection"], one.headers["Retry-After"]) for one in refused} == {
        ("close", "2")}


@needs_engine
def test_a_burst_beyond_the_limit_closes_no_connection_unread(three, hook, stack):
    node = with_90_connections(three)
    eventually(lambda: call(node.http, "POST", *hook.request("nothing", 0)).status == 200, "calls")
    token = Api(node).token(address())
    with stopped(node):
        calls = [post(stack, node, *hook.request("nothing", hook.work)) for _ in range(200)]
        click = post(stack, node, f"/u/{token}", ONE_CLICK, FORM)
    assert click.getresponse().status == 200
    assert {link.getresponse().status for link in calls} == {200, 503}


def test_requests_that_wait_take_a_quarter_of_the_connections(three, stack):
    node = with_90_connections(three)
    token = Api(node).token(address())
    with stopped(*three.nodes[1:]):
        with stopped(node):
            calls = [post(stack, node, PATH, unsubscribes(1), three.bearer) for _ in range(44)]
            for _ in range(10):
                stack.enter_context(dial.connect(*split(node.http), DEADLINE))
        select.select([link.sock for link in calls], [], [], DEADLINE)
    closed = [link.getresponse().headers["Connection"] for link in calls].count("close")
    assert 0 < closed <= 22
    assert one_click(node, token).status == 200


def test_requests_count_before_the_listener_is_half_full(three, stack):
    node = with_90_connections(three)
    with stopped(*three.nodes[1:]):
        calls = [post(stack, node, PATH, unsubscribes(1), three.bearer) for _ in range(42)]
        outlast(0.2)
        calls += [post(stack, node, PATH, unsubscribes(1), three.bearer) for _ in range(20)]
        select.select([link.sock for link in calls], [], [], DEADLINE)
    assert any(b"requests of this tenant" in link.getresponse().read() for link in calls)


def test_resp_commands_that_wait_take_a_quarter_of_the_connections(three, stack):
    node = with_90_connections(three)

    def session(key):
        link = stack.enter_context(dial.connect(*split(node.resp), DEADLINE))
        link.sendall(f"AUTH {key}\r\n".encode())
        assert link.recv(64) == b"+OK\r\n"
        return link
    links = [*(session(three.key) for _ in range(60)), session(new_tenant(three)[1])]
    with stopped(*three.nodes[1:]):
        with stopped(node):
            for link in links:
                link.sendall(f"SADD marketing:news {address()}\r\n".encode())
        eventually(lambda: len(select.select(links, [], [], 0)[0]) >= 60 - 23, "the refusals")
    refused = [b"commands of this tenant" in link.recv(512) for link in links]
    assert refused.count(True) == 60 - 23 and not refused[-1]
    links[0].sendall(f"SADD marketing:news {address()}\r\n".encode())
    assert b"LIMITED" not in links[0].recv(512)


def test_one_key_takes_half_of_the_changes_that_wait(three, stack):
    node = three.node
    node.kill()
    node.run()
    other = verb(node, "admin-key", "add", "second",
                 "--recovery-key", three.dir / "keys" / "recovery.key")

    def change(key):
        link = Dialed(*split(node.admin), timeout=DEADLINE)
        stack.callback(link.close)
        link.request("POST", "/v1/streams", json.dumps({"tenant": three.tenant, "name": "more"}),
                     {"Authorization": f"Bearer {key}", "Content-Type": "application/json"})
        return link
    with stopped(*three.nodes[1:]):
        with stopped(node):
            links = [*(change(three.admin_key) for _ in range(300)), change(other)]
        refused = [b"Other changes" in link.getresponse().read() for link in links]
    assert refused.count(True) == 300 - 256 and not refused[-1]


@pytest.mark.parametrize("listener", ["http", "resp"])
def test_idle_connections_make_room(three, stack, listener):
    node = with_90_connections(three)
    links = [stack.enter_context(dial.connect(*split(getattr(node, listener)), DEADLINE))
             for _ in range(120)]
    links[-1].sendall(b"PING\r\n" if listener == "resp" else
                      b"GET /livez HTTP/1.1\r\nHost: quell\r\n\r\n")
    assert links[-1].recv(12) and links[0].recv(12) == b""


def test_stalled_handshakes_make_room(fresh, stack, tmp_path):
    cluster, root = fresh("--worker-threads", "1"), Authority(tmp_path)
    issued = root.issue("node")
    node = with_90_connections(
        cluster, {"QUELL_TLS_CERT": str(issued.cert), "QUELL_TLS_KEY": str(issued.key)}, wait=False)
    stack.callback(node.kill)

    def is_served():
        with contextlib.suppress(OSError), root.context().wrap_socket(
                socket.create_connection(split(node.http), DEADLINE),
                server_hostname="localhost") as link:
            link.sendall(b"GET /livez HTTP/1.1\r\nHost: quell\r\n\r\n")
            return link.recv(12) == b"HTTP/1.1 200"
        return False
    eventually(is_served, "the listener")
    for _ in range(120):
        stack.enter_context(socket.create_connection(split(node.http), DEADLINE)).sendall(b"\x16")
    assert is_served()
