"""The feed reader of Clients/Examples, through nodes that end."""

import contextlib
import sqlite3
import sys
from pathlib import Path

import pytest

from api import Api
from cluster import BINARY, DEADLINE, ROOT, Cluster, address, background, eventually
from forwarders import SECRET, Receiver
from guide import example
from pretender import Pretender, reply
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


def test_readers_move_on_after_a_proxys_404(cluster: Cluster, tmp_path: Path) -> None:
    """The Python client and `quell forward`, with a proxy that has no route as the first node."""
    Api(cluster.node).suppress(address())
    (tmp_path / "secret").write_text(SECRET)
    with Pretender(lambda _: reply(b"<html>", "404 Not Found")) as proxy, Receiver() as receiver:
        urls = [proxy.url, f"http://{cluster.node.http}"]
        with Client(urls, cluster.api_key) as quell:
            assert next(quell.changes()).suppressed
        assert len(proxy.asked) == 1
        with background(
            [BINARY, "forward", "--to", f"{receiver.url}/hook", "--secret", f"@{tmp_path}/secret",
             "--state", tmp_path / "place"],
            env={"QUELL_URL": ",".join(urls), "QUELL_API_KEY": cluster.api_key},
        ) as forwarder:
            eventually(lambda: receiver.marks or forwarder.poll() is not None, "a delivery")
        assert receiver.marks and len(proxy.asked) > 1


def test_quells_404_in_chunks_is_a_refusal() -> None:
    """A proxy may pass the problem document on without its length."""
    head = b"HTTP/1.1 404 Not Found\r\nTransfer-Encoding: chunked\r\n\r\n"
    body = b'a\r\n{"detail":\r\nc\r\n"no stream"}\r\n0\r\n\r\n'
    with (Pretender(lambda _: head + body) as proxy, Client([proxy.url], "qk_test") as quell,
          pytest.raises(QuellError, match="no stream")):
        next(quell.changes())
