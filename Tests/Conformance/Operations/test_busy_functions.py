"""A function that gets more calls than it can run delays only its own callers.

Each test queues its requests while the node is stopped, and then looks at the order of the
responses, so no result depends on the machine's speed.
"""

import contextlib
import json
import select
import signal
import socket
import struct

import pytest

from api import Api, one_click
from busy_webhook import CREDENTIALS, BusyWebhook
from cluster import DEADLINE, Cluster, Dialed, address, call, eventually, outlast, quell, split
from rules import new_tenant
from scripts import needs_engine

pytestmark = [pytest.mark.slow, needs_engine]
CHECK = "/v1/check?stream=marketing&topic=news&address=ann@example.com"


@contextlib.contextmanager
def webhook(folder, caches=0):
    """Its `node` is the cache node, if there is one."""
    with Cluster(folder / "dev", "--worker-threads", "1", caches=caches) as cluster:
        hook = BusyWebhook(cluster, folder, *new_tenant(cluster))
        hook.node = (cluster.caches or cluster.nodes)[0]
        hook.log, hook.call_work = folder / "access.log", hook.work_for(8)
        yield hook


@pytest.fixture(scope="module")
def deployed(tmp_path_factory):
    with webhook(tmp_path_factory.mktemp("busy")) as hook:
        yield hook


@pytest.fixture
def hook(deployed):
    """A node without the queues and counts of earlier tests."""
    restart(deployed)
    return deployed


def restart(hook, *prefix):
    hook.node.kill()
    hook.node.run(command=[*prefix, *hook.node.command],
                  env={"QUELL_ACCESS_LOG": str(hook.log), "QUELL_LOG_FORMAT": "json"})
    eventually(lambda: all(call(hook.node.http, "POST", *hook.request(kind, 0)).status == 200
                           for kind in CREDENTIALS), "the functions serve")


@contextlib.contextmanager
def stopped(node):
    node.pause()
    try:
        yield
    finally:
        node.signal(signal.SIGCONT)


def send(node, path, body=None, headers=None):
    link = Dialed(*split(node.http), timeout=DEADLINE)
    link.request("GET" if body is None else "POST", path, body, headers or {})
    return link


def ran_at(link):
    """When the function ran for this caller, by the node's clock."""
    response = link.getresponse()
    assert response.status == 200, response.read()
    return int(response.read())


def reset(link):
    link.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    link.close()


def overload(node, outcome):
    prefix = 'quell_function_overload_total{function="crm"'
    lines = call(node.admin, "GET", "/metrics").text.split("\n")
    return sum(int(line.split()[-1]) for line in lines
               if line.startswith(prefix) and f'"{outcome}"' in line)


@pytest.mark.parametrize("credential", CREDENTIALS)
def test_probes_links_and_checks_pass_a_queue_of_calls(hook, credential):
    node = hook.node
    ours, theirs = Api(node, hook.key).token(address()), Api(node).token(address())
    named = {"X-Request-Id": f"short-{credential}"}
    with stopped(node):
        path, body, headers = hook.request(credential, hook.call_work)
        calls = [send(node, path, body, {**headers, "X-Request-Id": f"call-{credential}"})
                 for _ in range(40)]
        short = [send(node, path, headers=named)
                 for path in ("/readyz", f"/u/{ours}", f"/u/{theirs}")]
        short += [send(node, CHECK, headers={**named, "Authorization": f"Bearer {key}"})
                  for key in (hook.key, node.cluster.api_key)]
    assert [link.getresponse().status for link in short + calls] == [200] * 45

    def order():
        ids = [json.loads(line)["request.id"] for line in hook.log.read_text().split("\n")[:-1]]
        found = [one.partition("-")[0] for one in ids if one.endswith(credential)]
        return len(found) == 45 and found
    # On a busy machine, each short request can use up a turn.
    assert eventually(order, "the access log")[:12].count("short") == 5


def test_more_connections_win_no_larger_share(hook):
    node, other = hook.node, {"Authorization": f"Bearer {hook.node.cluster.api_key}"}
    path, body, _ = hook.request("nothing", hook.call_work)
    with stopped(node):
        flood = [send(node, *hook.request("basic", hook.call_work)) for _ in range(60)]
        same_tenant = send(node, path, body, {"Authorization": f"Bearer {hook.key}"})
        others = [send(node, "/f/crm/", body, other), send(node, path, body)]
    last = max(ran_at(link) for link in [same_tenant, *others])
    stamps = [ran_at(link) for link in flood]
    assert sum(stamp < last for stamp in stamps) <= 3
    assert stamps == sorted(stamps), "patient callers are served in order"
    assert overload(node, "left") == 0


def long_queue(hook, request):
    """Callers who wait behind several seconds of calls; returns when the node has read them all."""
    with stopped(hook.node):
        links = [send(hook.node, *request(number)) for number in range(400)]
    ran_at(links[2])
    return links


def test_the_newest_go_first_once_callers_leave_and_theirs_still_run(hook):
    node, people = hook.node, [address() for _ in range(400)]
    links = long_queue(hook, lambda at: hook.request("basic", hook.call_work, people[at]))
    with stopped(node):
        outlast(0.2)
        links[390].close()
        reset(links[391])
    newest = [ran_at(link) for link in links[-3:]]
    assert newest == sorted(newest, reverse=True)
    api = Api(node, hook.key)
    eventually(lambda: {api.decision(people[at]) for at in (390, 391)} == {"deny"}, "the opt-outs")
    assert [overload(node, outcome) for outcome in ("left", "refused", "dropped")] == [2, 0, 0]
    eventually(lambda: "function_overload" in [one["cause"] for one in node.status()["notes"]],
               "the note")
    assert "function crm on n1" in quell("doctor", "--cluster", node.cluster.file).stdout


def drain_and_stop_during_opt_outs(hook):
    """Returns the recipients whose opt-outs were queued when the drain began."""
    node, people = hook.node, [address() for _ in range(400)]
    links = long_queue(hook, lambda at: hook.request("basic", 2 * hook.call_work, people[at]))
    with stopped(node):
        for link in links[::2]:
            link.close()
    eventually(lambda: node.metric("quell_function_departed_calls") > 0, "the gauge")
    node.signal(signal.SIGUSR1)
    eventually(lambda: "stopping" in call(node.admin, "GET", "/readyz").text, "the drain")
    eventually(lambda: call(node.admin, "GET", "/readyz?for=stop").status == 200, "the calls run")
    node.stop()
    return people


def test_a_drained_node_may_stop_only_after_its_queued_calls(hook):
    people = drain_and_stop_during_opt_outs(hook)
    restart(hook)
    assert {Api(hook.node, hook.key).decision(person) for person in people} == {"deny"}


def test_a_drained_cache_node_delivers_its_queued_opt_outs_before_it_stops(tmp_path):
    with webhook(tmp_path, caches=1) as hook:
        people = drain_and_stop_during_opt_outs(hook)
        at_voter = Api(hook.node.cluster.node, hook.key)
        assert {at_voter.decision(person) for person in people} == {"deny"}


def test_a_stop_runs_every_received_call(hook):
    """Some calls are queued, and others are still unread or pipelined when SIGTERM arrives."""
    node, people = hook.node, [address() for _ in range(440)]
    links = long_queue(hook, lambda at: hook.request("basic", 2 * hook.call_work, people[at]))
    with stopped(node):
        for first, second in zip(people[400::2], people[401::2]):
            link = send(node, *hook.request("basic", 0, first))
            path, body, headers = hook.request("basic", 0, second)
            fields = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
            link.send(f"POST {path} HTTP/1.1\r\nHost: quell\r\n{fields}"
                      f"Content-Length: {len(body)}\r\n\r\n".encode() + body)
            links.append(link)
        for link in links[:399] + links[400:]:
            link.close()
        node.signal(signal.SIGTERM)
    assert ran_at(links[399]) and node.reap() == 0
    restart(hook)
    api = Api(node, hook.key)
    assert [at for at, person in enumerate(people) if api.decision(person) != "deny"] == []


def test_a_caller_is_refused_after_30_seconds_with_a_status_that_it_retries(hook):
    node, person = hook.node, address()

    def request(number):
        email = person if number in (200, 201) else None
        path, body, headers = hook.request("basic", hook.call_work, email)
        return path, body, {**headers, "User-Agent": "Brevo/2.0" if number == 201 else "Postmark"}
    links = long_queue(hook, request)
    with stopped(node):
        outlast(0.2)
        links[250].close()
    # Seconds of newer calls always wait, and now and then another caller leaves.
    newer, leaving = {}, iter(links[251:390])
    while not select.select([links[201].sock], [], [], 0.5 if newer else 0)[0]:
        next(leaving).close()
        for answered in select.select(list(newer), [], [], 0)[0]:
            newer.pop(answered).close()
        while len(newer) < 400:
            link = send(node, *request(0))
            newer[link.sock] = link
    answers = [link.getresponse() for link in links[200:202]]
    assert [(one.status, one.headers["Retry-After"]) for one in answers] == [(503, "2"), (429, "2")]
    assert overload(node, "refused") >= 2 and Api(node, hook.key).decision(person) == "allow"


def test_a_body_without_room_is_refused_with_a_status_that_its_caller_retries(hook):
    path, _, headers = hook.request("basic", 0)

    def status(agent):
        """What a caller gets that announces a large body; 100 if there is room for it."""
        link = send(hook.node, path, b"", {
            **headers, "User-Agent": agent, "Content-Length": "1000000", "Expect": "100-continue"})
        links.append(link)
        return int(link.sock.recv(12).split()[1])
    links = []
    eventually(lambda: status("Postmark") == 503, "the tenant has used its room", every=0.001)
    assert status("Brevo/2.0") == 429


def test_departed_calls_are_dropped_only_beyond_half_of_the_connections(hook):
    restart(hook, "/usr/bin/prlimit", "--nofile=500")
    node, people = hook.node, [address() for _ in range(80)]  # The listener gets 90 connections.
    api, token = Api(node, hook.key), Api(node).token(address())
    with stopped(node):
        for person in people:
            send(node, *hook.request("basic", hook.call_work, person)).close()
    assert one_click(node, token).status == 200

    def stored():
        return [result["decision"] for result in api.check_many(people)].count("deny")
    # The node can refuse a call before it has read that the caller left.
    eventually(lambda: stored() + overload(node, "dropped") + overload(node, "refused") == 80,
               "every call is accounted for")
    assert 45 <= stored() < 60


def test_departed_calls_leave_room_for_other_large_bodies(hook):
    node = hook.node
    path, body, headers = hook.request("basic", hook.call_work)
    large = body + b" " * 500_000
    waiting = long_queue(hook, lambda _: (path, body, headers))
    leaving = [send(node, path, large, headers) for _ in range(50)]
    for link in leaving:
        link.close()

    def status():
        link = send(node, path, b"",
                    {**headers, "Content-Length": "9000", "Expect": "100-continue"})
        with contextlib.closing(link):
            return int(link.sock.recv(12).split()[1])
    eventually(lambda: status() == 503, "the function's queue takes no more large bodies")
    eventually(lambda: node.metric("quell_function_departed_calls") > 0, "the gauge")
    assert len(Api(node, hook.key).check_many([address() for _ in range(500)])) == 500
    assert ran_at(waiting[3])
