"""`quell fn deploy --shipped` needs no compiler, and `quell fn status` lists each node once."""

import json
import shutil

from api import Api
from cluster import address, eventually, quell
from fn import activation, fn

NO_COMPILER = {"PATH": "/nonexistent"}


def test_shipped_functions(fresh):
    """Both work, with nothing in PATH."""
    one, reader = fresh(), address()
    api = Api(one.node)
    done = quell("fn", "deploy", "--shipped", "webhook", "--canary", "10", "--cluster", one.file)
    assert done.returncode != 0 and "first version without --canary" in done.stderr, done
    for name in ("webhook", "cap"):
        done = quell("fn", "deploy", "--shipped", name, "--cluster", one.file, env=NO_COMPILER)
        assert done.returncode == 0, done
    event = [{"email": reader, "event": "spamreport", "timestamp": 1_700_000_000}]
    assert api.send("POST", "/f/webhook/", event).status == 200
    assert api.check(reader)["reason"] == "complaint"
    eventually(lambda: api.decision(address()) == "allow", "the counts are ready")
    other = address()
    assert [api.decision(other) for _ in range(4)] == ["allow"] * 3 + ["deny"]
    for words in ((), ("--shipped", "check"), ("folder", "--shipped", "cap")):
        assert quell("fn", "deploy", *words, "--cluster", one.file).returncode == 64


def test_status_after_a_node_was_replaced(fresh):
    """Its former ID is not listed, and a node without counts is not left out."""
    three = fresh("--worker-threads", "1", nodes=3)
    active = json.loads(fn(three, "deploy", "--shipped", "cap", "--json"))["digest"][:12]
    canary = json.loads(fn(
        three, "deploy", "--shipped", "cap", "--message", "Next", "--canary", "10", "--json"))
    eventually(lambda: len(activation(three, "cap")["reports"]) == 6, "all nodes report")
    three.nodes[2].stop()
    three.nodes[2].run()
    three.nodes[1].kill()
    shutil.rmtree(three.nodes[1].data)
    three.nodes[1].run(wait=False)

    def status():
        done = quell("fn", "status", "cap", "--cluster", three.file)
        return [line.split() for line in done.stdout.splitlines() if line.startswith("  ")]

    def is_right():
        lines = status()
        return all(
            sorted(line[0] for line in lines if line[1] == word) == ["n1", "n2", "n3"]
            for word in (active, canary["canary"][:12], "active", "canary")) and len(lines) == 12

    eventually(is_right, "each node once in each list", every=0.3)
