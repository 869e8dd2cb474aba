"""The feed reader of Clients/Examples, through nodes that end."""

import contextlib
import sqlite3
import sys

import pytest

from cluster import DEADLINE, ROOT, Cluster, address, background, eventually
from guide import example
from quell_client import Client, QuellError

NEWS = {"stream": "marketing", "topic": "news"}


def running(program, folder, cluster):
    """The program, until the block ends."""
    return background(
        [sys.executable, "-c", program], cwd=folder, env={
            "PYTHONPATH": str(ROOT / "Clients" / "Python"), "QUELL_KEY": cluster.api_key,
            "QUELL_NODES": " ".join(f"http://{node.http}" for node in cluster.nodes)})


def test_the_follower_of_the_guide(tmp_path):
    """Killed, and its node killed: its list has everybody who stopped, and nobody who did not."""
    with Cluster(tmp_path / "dev", nodes=3) as cluster, \
            Client([node.http for node in cluster.nodes], cluster.api_key, deadline=20) as quell:
        follower = example("copy_feed.py")
        people = [address() for _ in range(12)]

        def stop(some):
            for one in some:
                quell.suppress(one, **NEWS)

        def marks():
            with contextlib.closing(sqlite3.connect(tmp_path / "own.db", timeout=DEADLINE)) as own:
                return {person for person, in own.execute("SELECT person FROM marks")}

        def knows(some):
            wanted = set(quell.people(some))
            return lambda: marks() == wanted
        sqlite3.connect(tmp_path / "own.db").execute(
            "CREATE TABLE marks (person, stream, topic, reason, until, "
            "PRIMARY KEY (person, stream, topic, reason))")
        stop(people[:3])
        with running(follower, tmp_path, cluster):
            eventually(knows(people[:3]), "the present state")
            stop(people[3:6])
            eventually(knows(people[:6]), "what came then")
        stop(people[6:9])
        with running(follower, tmp_path, cluster):
            eventually(knows(people[:9]), "what came while nobody followed")
            cluster.node.kill()
            stop(people[9:])
            eventually(knows(people), "what came while its node was down")
        with pytest.raises(QuellError, match="404"):
            next(quell.changes(stream="nowhere"))
