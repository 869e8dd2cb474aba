"""`/readyz?for=stop`: a voter stays while the majority needs it."""

import collections
import contextlib
import os
import re
import signal
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from api import Api
from cluster import DEADLINE, ROOT, address, background, call, eventually, replaced
from site_nodes import add_site_key, site_node, site_port

PATH = "/readyz?for=stop"
SPARE = "may stop: the other voters are a majority\n"


def says(node, words):
    """Waits for an answer with these words. The status must always agree with the text."""
    def is_said():
        answer = call(node.admin, "GET", PATH)
        assert (answer.status, answer.text.partition(":")[0]) in (
            (200, "may stop"), (503, "must not stop")), answer
        return words in answer.text
    eventually(is_said, f"{node.name} says: {words}")


def is_reported(node, by, cause):
    """Whether a node's note has reached another."""
    return any((note["node"], note["cause"]) == (node.name, cause) for note in by.status()["notes"])


def test_a_voter_waits_for_the_one_that_is_down(fresh):
    cluster = fresh(nodes=3, caches=1)
    first, second, third = cluster.nodes
    says(first, SPARE)
    assert call(first.http, "GET", PATH).status == 503, "only the node loop knows"
    third.kill()
    says(first, "cannot count on n3\n")
    says(cluster.caches[0], "may stop: this node does not vote")
    first.signal(signal.SIGUSR1)
    eventually(lambda: is_reported(first, second, "drained"), "the note")
    says(first, "cannot count on n3\n")
    eventually(lambda: is_reported(first, second, "waits_to_stop"), "the next note")
    assert "wait until `/readyz?for=stop` on n1 returns 200" in str(second.status())
    assert Api(second).suppress(address())["durability"] == "quorum"
    third.run()
    says(first, SPARE)
    first.kill()
    second.kill()
    says(third, "may stop: the majority is already lost")


def test_voters_that_drain_together_take_turns(fresh):
    first, second, third = fresh(nodes=3).nodes
    for node in first, second:
        says(node, SPARE)
    for node in first, second:
        node.signal(signal.SIGUSR1)
    says(second, "cannot count on n1\n")
    says(first, SPARE)
    first.stop()
    first.run()
    says(second, SPARE)

    # The second was told that it may stop, so the first no longer goes first.
    first.signal(signal.SIGUSR1)
    eventually(lambda: is_reported(second, first, "may_stop"), "the note")
    says(first, "cannot count on n2\n")
    third.signal(signal.SIGUSR1)
    for node in first, second, third:
        says(node, "may stop: every reachable voter is draining")


def test_a_sole_voter_does_not_wait(node):
    says(node, "may stop: this is the only voter")


def loop_of_the_manual(node):
    text = (ROOT / "Docs" / "operating" / "upgrade.md").read_text()
    (loop,) = re.findall(r"while curl .*for=stop.*", text)
    return loop.replace("https://127.0.0.1:8101", f"http://{node.admin}")


@pytest.mark.slow
def test_a_rolling_restart_gives_a_site_no_unknown(fresh):
    cluster = fresh("--site", "--worker-threads", "1", nodes=3)
    site = site_node(cluster, "e1", add_site_key(cluster, "tokyo", "demo"),
                     *map(site_port, cluster.nodes[:2]))
    decisions, done = collections.Counter(), threading.Event()

    def check():
        while not done.wait(0.01):
            decisions[Api(site).decision(address())] += 1

    with ThreadPoolExecutor() as pool:
        try:
            eventually(lambda: site.log.read_text().count("connected to an upstream node") >= 2,
                       "two upstream nodes")
            checking = pool.submit(check)
            # The second voter waits for its turn, so it asks to stop as soon as the first is back.
            for voter in cluster.nodes[:2]:
                says(voter, SPARE)
            for voter in cluster.nodes[:2]:
                voter.signal(signal.SIGUSR1)
            says(cluster.nodes[1], "cannot count on n1\n")
            for voter in cluster.nodes:
                voter.signal(signal.SIGUSR1)
                quick = loop_of_the_manual(voter).replace("sleep 1", "sleep 0.02")
                subprocess.run(["sh", "-c", quick], check=True, timeout=DEADLINE,
                               stdout=subprocess.DEVNULL)
                voter.stop()
                voter.run()
        finally:
            done.set()
            pool.shutdown()
            site.kill()
    checking.result()
    assert set(decisions) == {"allow"}, decisions


def test_the_loop_of_the_manual(fresh):
    """The loop shows why it waits, and ends only at a yes."""
    first, _, third = fresh(nodes=3).nodes
    loop = loop_of_the_manual(first)
    third.kill()
    first.kill()
    with background(["sh", "-c", loop], stdout=subprocess.PIPE, text=True) as waiting:
        assert waiting.stdout.readline().startswith("curl: "), "no answer is not a yes"
    first.run()
    first.signal(signal.SIGUSR1)
    says(first, "cannot count on n3\n")
    with background(["sh", "-c", loop], stdout=subprocess.PIPE, text=True) as waiting:
        assert waiting.stdout.readline().startswith("must not stop: ")
        third.run()
        assert waiting.wait(timeout=DEADLINE) == 0


@contextlib.contextmanager
def starting(node, pipe, *prefix):
    """Restarts a node, and holds its start until the block ends: its cluster key is a pipe."""
    node.stop()
    key = Path(node.command[node.command.index("--cluster-key") + 1]).read_bytes()
    os.mkfifo(pipe, 0o600)
    child = node.run(command=[*prefix, *replaced(node.command, "--cluster-key", pipe)], wait=False)

    def writer():
        with contextlib.suppress(OSError):  # No process reads the pipe yet.
            return os.open(pipe, os.O_WRONLY | os.O_NONBLOCK)
        return None
    descriptor = eventually(writer, "the node opens its key")
    try:
        yield child
    finally:
        with contextlib.suppress(BrokenPipeError):
            os.write(descriptor, key)
        os.close(descriptor)


def test_a_starting_node_remembers_the_drain(fresh, tmp_path):
    node = fresh().node
    with starting(node, tmp_path / "pipe"):
        node.signal(signal.SIGUSR1)
    eventually(lambda: "after SIGUSR1" in node.log.read_text(), "the drain")
    eventually(lambda: call(node.admin, "GET", "/readyz").text == "not ready: stopping\n", "503")


def test_a_starting_container_stops(fresh, tmp_path):
    """Process 1 discards a signal for which it has no handler."""
    container = ["unshare", "--pid", "--kill-child"]
    if subprocess.run([*container, "true"], check=False).returncode:
        pytest.skip("needs the right to create a process namespace")
    with starting(fresh().node, tmp_path / "pipe", *container) as child:
        first = Path(f"/proc/{child.pid}/task/{child.pid}/children").read_text()
        os.kill(int(first), signal.SIGTERM)
        assert child.wait(timeout=DEADLINE) == 0
