"""Docs/reference/resp.md, "Client-side caching": redis-py's own cache, as it comes."""

import contextlib
import socket
import subprocess
import time

import pytest

from api import Api
from cluster import DEADLINE, Cluster, address, eventually, quell, split
from resp_clients import Asker


@pytest.fixture(scope="module")
def three(tmp_path_factory):
    """Three nodes that tests of this module may end."""
    with Cluster(tmp_path_factory.mktemp("tracking") / "dev", "--worker-threads", "1",
                 "--staleness-bound", "10s", nodes=3) as made:
        yield made


@pytest.fixture
def asker(three):
    """A client of the second node."""
    with contextlib.closing(Asker(three.nodes[1], three.api_key)) as made:
        yield made


def commands(node, cluster):
    """How many commands the node has served."""
    done = subprocess.run(
        ["redis-cli", "-p", str(split(node.resp)[1]), "INFO"],
        env={"REDISCLI_AUTH": cluster.api_key, "PATH": "/usr/bin:/bin"}, capture_output=True,
        text=True, check=True)
    return int(done.stdout.split("total_commands_processed:")[1].split()[0])


def test_an_opt_out_reaches_what_clients_keep(three, asker):
    """On whichever node; until then nobody is asked twice."""
    who = address("kept")
    key = f"allow:marketing:news:{who}"
    assert asker.ask("get", key) == "1"
    before = commands(three.nodes[1], three)
    assert [asker.ask("get", key) for _ in range(50)] == ["1"] * 50
    assert commands(three.nodes[1], three) - before < 10, "the client asks each time"
    Api(three.nodes[0]).suppress(who)
    began = time.monotonic()
    eventually(lambda: asker.ask("get", key) is None, "it is told", every=0.001)
    print(f"known {1000 * (time.monotonic() - began):.1f} ms after the answer")


def test_a_set_is_never_kept(three, asker):
    """0 would mean send."""
    who = address("member")
    assert asker.ask("SISMEMBER", "marketing:news", who) == 0
    Api(three.nodes[1]).suppress(who)
    assert asker.ask("SISMEMBER", "marketing:news", who) == 1


def test_pushes_stand_between_replies(three):
    """Also beside a transaction, and to whoever hears of all changes."""
    node, who = three.nodes[1], address("pushed")
    with socket.create_connection(split(node.resp), timeout=DEADLINE) as link:
        link.sendall(f"HELLO 3 AUTH default {three.api_key}\r\n".encode()
                     + b"CLIENT TRACKING ON BCAST\r\n")
        replies = link.makefile("rb")
        while replies.readline() != b"+OK\r\n":
            pass
        question = f"GET allow:marketing:news:{who}\r\n".encode()
        link.sendall(b"MULTI\r\n" + question * 3 + b"EXEC\r\n")
        lines = [replies.readline() for _ in range(11)]
        assert lines[:5] == [b"+OK\r\n", *[b"+QUEUED\r\n"] * 3, b"*3\r\n"]
        assert lines[5:] == [b"$1\r\n", b"1\r\n"] * 3
        Api(three.nodes[0]).suppress(who)
        assert [replies.readline() for _ in range(4)] == [
            b">2\r\n", b"$10\r\n", b"invalidate\r\n", b"_\r\n"]


# Keep this after the tests that expect exact pushes. Until the import is checkpointed, the node
# invalidates all keys with each lease.
def test_a_large_import_reaches_them(three, asker, tmp_path):
    """Its people are told of all at once."""
    people = [f"swept{n}@people.example" for n in range(120_000)]
    keys = [f"allow:marketing:news:{people[n]}" for n in (0, 60_000, 119_999)]
    assert asker.ask("mget", keys) == ["1"] * 3
    (tmp_path / "list").write_text("\n".join(people) + "\n")
    done = quell("import", tmp_path / "list", "--stream", "marketing", "--cluster", three.file)
    assert done.returncode == 0, done
    eventually(lambda: all(Api(three.nodes[1]).decision(key.rpartition(":")[2]) == "deny"
                           for key in keys), "their node has the list")
    eventually(lambda: asker.ask("mget", keys) == [None] * 3, "they are told", seconds=5)


@pytest.mark.parametrize("command, word", [
    ("CLIENT TRACKING ON", "HELLO 3"), ("CLIENT TRACKING", "syntax"),
    ("CLIENT TRACKING ON OPTIN", "BCAST")])
def test_what_is_refused(three, command, word):
    """In words."""
    version = "2" if "HELLO" in word else "3"
    done = subprocess.run(
        ["redis-cli", f"-{version}", "-p", str(split(three.node.resp)[1]), *command.split()],
        env={"REDISCLI_AUTH": three.api_key, "PATH": "/usr/bin:/bin"}, capture_output=True,
        text=True, check=False)
    assert word in done.stdout + done.stderr, done


def test_without_lease_or_connection_nothing_is_kept(three, asker):
    """A node that lost the others says so; one that is gone ends what was kept."""
    key = f"allow:marketing:news:{address('cut')}"
    assert asker.ask("get", key) == "1"
    three.nodes[0].pause()
    three.nodes[2].pause()
    eventually(lambda: asker.ask("get", key) is None, "the lease ends")
    for node in (three.nodes[0], three.nodes[2]):
        node.signal(18)
    eventually(lambda: asker.ask("get", key) == "1", "it is back", every=0.1)
    three.nodes[1].kill()
    assert str(asker.ask("get", key)).startswith("error ")
