"""Conditions that tests wait for: voters, members, settings and listeners."""

import json

from cluster import address, call, quell


def voters(cluster, *words):
    done = quell("voters", *words, "--cluster", str(cluster.file))
    return done


def listing(cluster):
    done = voters(cluster, "list", "--json")
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def seated(cluster, count, generation):
    found = listing(cluster)
    if found["generation"] < generation:
        return False
    return not found["joint"] and sum(v["seated"] for v in found["voters"]) == count


def is_live(node):
    """True once the admin listener answers."""
    try:
        return call(node.admin, "GET", "/livez").status == 200
    except OSError:
        return False


def check(node, key):
    """The answer to a check with some API key."""
    path = f"/v1/check?stream=marketing&topic=news&address={address()}"
    return call(node.http, "GET", path, headers={"Authorization": f"Bearer {key}"}).status


def owes_nothing(node):
    """True once every other node is known to hold all that this one does."""
    peers = node.status()["peers"]
    return len(peers) == 2 and all(peer["behind"] == 0 for peer in peers)


def answers(port):
    """True once /livez answers on the port."""
    try:
        return call(f"127.0.0.1:{port}", "GET", "/livez", timeout=2).status == 200
    except OSError:
        return False
