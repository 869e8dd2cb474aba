"""Nodes keep serving while their log collector, a network share or DNS does not respond."""

import contextlib
import json
import os
import socket
import struct
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

import dial
from api import Api, one_click
from cluster import DEADLINE, address, call, eventually, quell, raw, replaced, split
from configured import ACME
from edge.sites import Sites
from fn import admin
from mails import hand
from networked import Networked
from outside import Collector, NameServer, hanging, is_waiting

pytestmark = pytest.mark.slow
CHALLENGES = "/.well-known/acme-challenge/"


def is_failing(node, dependency):
    return node.metric(f'quell_dependency_failing_state{{dependency="{dependency}"}}') == 1


def findings(done):
    """The findings of `doctor --json`, by cause."""
    return {one["cause"]: one for one in json.loads(done.stdout)["findings"]}


def doctor(cluster):
    return findings(quell("doctor", "--json", "--cluster", cluster.file))


def assert_takes_clicks(node):
    """A busy machine may answer `local` at first, so the click is repeated as it would be."""
    api, who = Api(node), address()
    token = api.token(who)
    eventually(lambda: one_click(node, token).header("quell-durability") == "quorum", "a click")
    assert api.decision(who) == "deny"


def refuse_a_key(node):
    """Makes a worker thread log a line."""
    assert Api(node, "wrong").send("GET", "/v1/check?stream=a&address=a@example.org").status == 401


def is_alone(node):
    if node in node.cluster.caches:
        return not alive(node)
    return not node.metric("quell_peer_linked_nodes")


def alive(node):
    """For a cache node, these are the connected upstream nodes."""
    return {peer["name"] for peer in node.status()["peers"] if peer["state"] == "alive"}


@pytest.fixture
def closing():
    with contextlib.ExitStack() as stack:
        yield lambda service: stack.enter_context(contextlib.closing(service))


def test_a_stalled_log_stops_no_click_and_no_exit(fresh, closing):
    cluster = fresh(nodes=3)
    first, second, third = cluster.nodes
    collectors = []
    for node in first, second:
        node.stop()
        collectors.append(closing(Collector(node)))
        node.run()
    for node, collector in zip(cluster.nodes, collectors):
        collector.stall()
        refuse_a_key(node)
    third.stop()
    for node in first, second:
        assert_takes_clicks(node)
    eventually(lambda: is_failing(first, "log"), "the metric")
    assert doctor(cluster)["log_stalled"]["kind"] == "note"
    assert second.stop() == 0
    assert second.run(command=[*second.command, "--cluster-key", "/nonexistent/cluster.key"],
                      wait=False).wait(DEADLINE) == 78

    collectors[0].resume()
    eventually(lambda: "a key was refused" in first.log.read_text(), "the buffered line")
    eventually(lambda: not is_failing(first, "log"), "the end of the stall")
    assert first.metric("quell_log_dropped_total") == 0
    assert first.stop() == 0
    eventually(lambda: "[Node] stopped" in first.log.read_text().splitlines()[-1], "its last line")


def test_lost_lines_are_counted_and_reported(fresh, tmp_path):
    node, pipe = fresh().node, tmp_path / "pipe"
    node.stop()
    os.mkfifo(pipe)
    with open(os.open(pipe, os.O_RDWR), "rb"):
        node.run(command=["sh", "-c", 'exec "$@" >"$0"', str(pipe), *node.command])
    for _ in range(3):
        refuse_a_key(node)
    eventually(lambda: node.metric("quell_log_dropped_total") >= 3, "the count")
    assert is_failing(node, "log")
    with open(pipe, encoding="utf-8") as reader:
        refuse_a_key(node)
        report = next(line for line in reader if "the log has lost lines" in line)
        assert f"count={node.metric('quell_log_dropped_total'):.0f} " in report


@pytest.fixture
def with_mounts(fresh):
    """Starts a single node, with these flags, whose mounts are its own."""
    tried = subprocess.run(["unshare", "--mount", "true"], capture_output=True, check=False)
    if tried.returncode != 0 or not os.access("/dev/fuse", os.W_OK):
        pytest.skip("a hanging mount needs root and /dev/fuse")

    def start(*flags, dev=()):
        node = fresh(*dev).node
        node.stop()
        command = replaced(node.command, "--worker-threads", 1)
        node.run(command=["unshare", "--mount", *command, *map(str, flags)])
        return node
    return start


def test_a_hanging_key_folder_stops_no_click(with_mounts):
    node = with_mounts()
    folder, file = node.cluster.dir / "keys", ("--cluster", node.cluster.file)
    with hanging(node, folder):
        eventually(lambda: is_failing(node, "cluster_key"), "the metric")
        assert_takes_clicks(node)
        assert doctor(node.cluster)["key_file_stalled"]["kind"] == "note"
        unknown = admin(node.cluster, node, "POST", "/v1/cluster-keys", {"id": "0" * 16})
        assert unknown.status in (409, 503)
    assert quell("cluster-key", "add", folder / "cluster.key").returncode == 0
    eventually(lambda: len(quell("cluster-key", "list", *file).stdout.splitlines()) == 2,
               "the node reads the file again")
    with hanging(node, folder):
        eventually(lambda: is_failing(node, "cluster_key"), "another read that hangs")
        assert node.stop() == 0


def test_a_hanging_challenge_holds_up_no_other_request(with_mounts, tmp_path):
    folder = tmp_path / "www" / CHALLENGES.strip("/")
    folder.mkdir(parents=True)
    for name in "hangs", "works":
        (folder / name).write_text(name)
    node = with_mounts("--acme-dir", tmp_path / "www")

    def ask(name):
        return call(node.http, "GET", CHALLENGES + name)

    assert raw(node.http, f"GET {CHALLENGES}works HTTP/1.1\r\nHost: a\r\nContent-Length: 99999"
               "\r\n\r\n".encode()).endswith(b"\r\n\r\nworks")
    with hanging(node, folder / "hangs"), ThreadPoolExecutor(40) as pool:
        waiting = [pool.submit(ask, "hangs") for _ in range(40)]
        eventually(lambda: is_waiting(node), "a read that hangs")
        assert {one.result().status for one in waiting} == {503}
        assert (ask("works").text, ask("missing").status) == ("works", 404)
        assert_takes_clicks(node)
    eventually(lambda: ask("hangs").text == "hangs", "the file is read again")
    with hanging(node, folder), dial.connect(*split(node.http)) as caller:
        caller.sendall(f"GET {CHALLENGES}works HTTP/1.1\r\nHost: a\r\n\r\n".encode())
        eventually(lambda: is_waiting(node), "a read that hangs")
        assert node.stop() == 0


def test_a_client_may_reset_its_request_for_a_challenge(with_mounts, tmp_path):
    node = with_mounts()
    host, port = split(node.http)
    port += ACME
    (tmp_path / "www").mkdir()
    node.stop()
    node.run(command=["unshare", "--mount", *node.command, "--acme-dir", str(tmp_path / "www"),
                      "--acme-listen", host], env={"QUELL_ACME_PORT": str(port)})
    with hanging(node, tmp_path / "www"), dial.connect(host, port) as caller:
        caller.sendall(f"GET {CHALLENGES}a HTTP/1.1\r\nHost: a\r\n\r\n".encode())
        eventually(lambda: is_waiting(node), "a read that hangs")
        caller.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        caller.close()
        assert_takes_clicks(node)
    assert node.stop() == 0


def test_a_hanging_review_folder_stops_no_mailed_opt_out(with_mounts, tmp_path):
    folder = tmp_path / "review"
    folder.mkdir()
    node = with_mounts("--mail-review-dir", folder, dev=("--mail-domain", "m.example.com"))
    api = Api(node)

    def reply(who, subject, text):
        return hand(node, f"From: {who}\nSubject: {subject}\n\n{text}\n",
                    api.links([who])[0]["return_path"], sender=who)

    with ThreadPoolExecutor() as pool, hanging(node, folder):
        question = pool.submit(reply, address(), "Re: News", "When does the shop open?")
        eventually(lambda: is_waiting(node), "a write that hangs")
        assert reply(who := address(), "Re: News", "stop") == [250]
        assert api.decision(who) == "deny" and not question.done()
    assert question.result()[0] in (250, 451)


def by_name(kind, names):
    """A kind of cluster whose nodes know each other by name."""
    class Named(kind):
        def move(self, index, node):
            super().move(index, node)
            names.adopt(node, self.nodes)
    return Named


def test_members_and_caches_reconnect_without_dns(networks, closing, tmp_path):
    network = networks(5, "namespaces")
    names = closing(NameServer(tmp_path, network))
    with by_name(Sites, names)(tmp_path / "dev", network) as sites:
        cache = sites.caches[0]
        names.silence()
        sites.isolate(*sites.everyone)
        for node in sites.everyone:
            eventually(lambda: is_alone(node), f"{node.name} has lost its connections")
        network.heal()
        sites.catch_up(*sites.everyone)
        eventually(lambda: is_failing(sites.node, "dns"), "the metric")
        assert findings(sites.cli(sites.node, "doctor", "--json"))["dns"]["kind"] == "note"

        # A restarted node remembers no address, so the others must find it.
        sites.node.stop()
        sites.node.run()
        used = eventually(lambda: len(now := alive(cache)) == 2 and now, "two upstream nodes")
        for index, node in enumerate(sites.nodes):
            if node.name in used:
                network.cut(index, sites.everyone.index(cache))
        eventually(lambda: alive(cache) - used, "the cache node uses a spare upstream node")
        names.silent_for.clear()
        eventually(lambda: not any(is_failing(node, "dns") for node in sites.everyone), "DNS works")


def test_another_node_at_the_last_good_address(networks, closing, tmp_path):
    """n2 and n3 swap their addresses during the outage; afterwards only n1 has DNS, and slowly."""
    network = networks(3, "namespaces")
    names = closing(NameServer(tmp_path, network))
    with by_name(Networked, names)(tmp_path / "dev", network, "--worker-threads", "1") as cluster:
        first, second, third = cluster.nodes
        names.silence()
        second.stop()
        third.stop()

        def advice():
            found = findings(cluster.cli(first, "doctor", "--json"))
            text = found.get("node_down", {}).get("text", "")
            return "DNS" in text and text
        assert "restart" not in eventually(advice, "doctor names DNS")

        port, logged = split(second.http)[1], len(third.log.read_text())
        third.command = replaced(third.command, "--base-port", port)
        for node, host in (third, network.host(1)), (second, network.host(2)):
            node.command = replaced(node.command, "--listen", host)
            node.http, names.places[node.name] = f"{host}:{port}", host
            node.run(wait=False)
        eventually(lambda: f"address=n1.test:{split(first.entry['peer'])[1]} cause=peerClosed"
                   in third.log.read_text()[logged:], "n1 has reached n3, and hung up")
        assert not first.metric("quell_peer_linked_nodes")
        names.delay_seconds = 1.5
        names.silent_for.remove(network.host(0))
        eventually(lambda: "n2" in alive(first), "n1 finds n2 at its new address")
