"""quell_client against real nodes: what it promises to a sender, and campaigns through failures.

A campaign is fed in parts. While the first is sent, a node is killed; while others are, it comes
back, another one stands still, and a third is restarted. So each failure has its share of the
campaign, on a fast machine as on a slow one. `QUELL_LIVE=full` sends all of it by SMTP as well.
"""

import contextlib
import os
import queue
import re
import socketserver
import sqlite3
import subprocess
import sys
import tempfile
import threading
import uuid
import zipfile
from datetime import datetime, timedelta, timezone
from pathlib import Path

import pytest

from api import one_click
from campaigns import FULL, NEWS, Campaign, _three  # noqa: F401 - pytest finds it here
from cluster import DEADLINE, ROOT, address, eventually
from guide import example
from quell_client import Client, QuellError


@pytest.fixture(scope="module")
def quell(cluster):
    """A client of the shared node."""
    with Client([cluster.node.http], cluster.api_key, deadline=30) as client:
        yield client


def test_may_i_write(quell):
    """Before and after an opt-out, and for what is no address."""
    reader = address()
    assert quell.check(reader, **NEWS).may_send
    done = quell.suppress(reader, **NEWS, reason="complaint")
    assert done.durability == "quorum" and done.id
    found = quell.check_many([reader, address(), "nobody"], **NEWS)
    assert [one.may_send for one in found] == [False, True, False]
    assert [one.reason for one in found] == ["complaint", "", "invalid"]
    assert not any(one.ask_again for one in found)


def test_a_pause(quell):
    """A time goes there and comes back; what cannot be is an error that says why."""
    day = datetime.now(timezone.utc).replace(microsecond=0) + timedelta(days=9)
    done = quell.suppress(address(), **NEWS, reason="pause", until=day)
    assert datetime.fromisoformat(done.until.replace("Z", "+00:00")) == day
    assert quell.suppress(address(), stream="*", reason="unsubscribe").note
    with pytest.raises(QuellError, match="until"):
        quell.suppress(address(), **NEWS, reason="complaint", until="2030-01-31")


def test_links(quell, node):
    """Each person's own link, with the headers of its message."""
    readers = [address(), address()]
    first, second = quell.links(readers, **NEWS)
    assert [first.address, second.address] == readers
    assert first.headers["List-Unsubscribe"] == f"<{first.url}>"
    assert first.headers["List-Unsubscribe-Post"] == "List-Unsubscribe=One-Click"
    named, plain = quell.links(readers, **NEWS, refs=["customer 1", None])
    assert plain == second and len(named.url) > len(first.url)
    with pytest.raises(ValueError, match="refs"):
        quell.links(readers, **NEWS, refs=["customer 1"])
    assert one_click(node, first.url.rpartition("/")[2]).status == 200
    assert [one.may_send for one in quell.check_many(readers, **NEWS)] == [False, True]


def test_a_repetition_does_nothing_twice(quell, api):
    """Whoever asks again for a lost answer gets it, and there is one mark with one id."""
    reader, key = address(), str(uuid.uuid4())
    first = quell.suppress(reader, **NEWS, idempotency_key=key)
    assert quell.suppress(reader, **NEWS, idempotency_key=key) == first
    assert len(api.ids(reader)) == 1
    with pytest.raises(QuellError, match="another body") as error:
        quell.suppress(address(), **NEWS, idempotency_key=key)
    assert error.value.status == 422


def test_mistakes_of_the_caller(cluster, quell):
    """They show as what they are, and allow nobody."""
    with pytest.raises(QuellError, match="404 Unknown stream"):
        quell.check(address(), stream="nowhere")
    with Client([cluster.node.http], "qk_wrong") as stranger:
        assert "401" in stranger.check(address(), **NEWS).reason
    with pytest.raises(QuellError, match=r"addresses\[1\]"):
        quell.links([address(), "nobody"], **NEWS)


def test_a_campaign_through_failures(three):
    """50,000 people, four threads, one client: sent wrongly 0, sent twice 0, left out 0."""
    campaign = Campaign(three, 50_000)
    waiting, sent, decided = queue.Queue(), [], set()

    def work():
        while batch := waiting.get():
            answers = campaign.client.check_many(batch, **NEWS)
            sent.extend(one.address for one in answers if one.may_send)
            again = [one.address for one in answers if one.ask_again]
            decided.update(set(batch) - set(again))
            if again:
                waiting.put(again)

    def feed(part):
        for at in range(0, len(part), 250):
            waiting.put(part[at:at + 250])
    workers = [threading.Thread(target=work) for _ in range(4)]
    for worker in workers:
        worker.start()
    try:
        campaign.run(feed, decided.issuperset)
    finally:
        for _ in workers:
            waiting.put(None)
        for worker in workers:
            worker.join()
        campaign.client.close()
    campaign.judge(sent)


class Letterbox(socketserver.ThreadingTCPServer):
    """A mail server that takes everything and keeps who it was for."""

    daemon_threads, allow_reuse_address = True, True

    def __init__(self, moods=None):
        super().__init__(("127.0.0.1", 0), Delivery)
        self.moods = moods or {}
        self.place = f"127.0.0.1:{self.server_address[1]}"
        self.recipients = []
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


class Delivery(socketserver.StreamRequestHandler):
    """One session of SMTP (RFC 5321)."""

    disable_nagle_algorithm = True

    def handle(self):
        """Takes messages until the client ends."""
        self.wfile.write(b"220 letterbox\r\n")
        recipient = None
        with contextlib.suppress(ConnectionError):
            while line := self.rfile.readline().decode():
                verb = line[:4].upper()
                if verb == "QUIT":
                    self.wfile.write(b"221 bye\r\n")
                    return
                if verb == "RCPT":
                    recipient = re.search("<(.*)>", line)[1]
                    if mood := self.server.moods.pop(recipient, None):
                        self.wfile.write(mood + b"\r\n")
                        if mood.startswith(b"421"):
                            return
                        continue
                elif verb == "DATA":
                    self.wfile.write(b"354 go on\r\n")
                    while (text := self.rfile.readline()) != b".\r\n":
                        if not text:
                            return
                    self.server.recipients.append(recipient)
                self.wfile.write(b"250 OK\r\n")


@pytest.fixture(scope="module")
def installed(tmp_path_factory):
    """A folder with the package, out of the wheel that pip would build from the sources."""
    folder = tmp_path_factory.mktemp("wheel")
    subprocess.run(
        [sys.executable, "-c", f"from flit_core import buildapi; buildapi.build_wheel('{folder}')"],
        check=True, cwd=ROOT / "Clients" / "Python",
        env={**os.environ, "PYTHONPATH": str(ROOT / ".build" / "python")})
    wheel, = folder.glob("quell_client-*-py3-none-any.whl")
    with zipfile.ZipFile(wheel) as archive:
        assert "quell_client/py.typed" in archive.namelist()
        archive.extractall(folder / "site")
    return folder / "site"


def test_the_worker_of_the_guide(three, installed, tmp_path):
    """The SMTP worker of Clients/Examples, with its outbox and a mail server."""
    campaign = Campaign(three, 50_000 if FULL else 1_000)
    schema = example("outbox.sql")
    worker = example("smtp_worker.py")
    # In memory where there is such a folder: each message is a commit of its own.
    memory = Path("/dev/shm")
    with tempfile.TemporaryDirectory(dir=memory if memory.is_dir() else None) as folder, \
            Letterbox() as letterbox:
        outbox = sqlite3.connect(f"{folder}/outbox.db", timeout=DEADLINE)
        outbox.executescript(schema)

        def feed(part):
            with outbox:
                outbox.executemany(
                    "INSERT INTO mail (address, text) VALUES (?, 'Subject: News')",
                    [[one] for one in part])

        def is_done(_):
            assert running.poll() is None, "the worker has ended"
            return not outbox.execute(
                "SELECT count(*) FROM mail WHERE state IN ('queued', 'handed over')").fetchone()[0]
        running = subprocess.Popen(
            [sys.executable, "-c", worker], cwd=folder, env={
                "PYTHONPATH": str(installed), "SMTP": letterbox.place,
                "QUELL_KEY": three.api_key,
                "QUELL_NODES": " ".join(f"http://{node.http}" for node in three.nodes)})
        try:
            campaign.run(feed, is_done, is_short=not FULL)
        finally:
            running.kill()
            running.wait()
            outbox.close()
            campaign.client.close()
    campaign.judge(letterbox.recipients)


def test_the_worker_outlives_an_unknown_topic(three, installed, tmp_path):
    """It reports the error and tries again, because the topic may have just been created."""
    with contextlib.closing(sqlite3.connect(tmp_path / "outbox.db")) as outbox:
        outbox.executescript(
            example("outbox.sql") + "INSERT INTO mail (address) VALUES ('a@x.org');")
    worker = example("smtp_worker.py").replace('topic="news"', 'topic="nwes"')
    env = {"PYTHONPATH": str(installed), "QUELL_KEY": three.api_key,
           "QUELL_NODES": f"http://{three.node.http}"}
    with subprocess.Popen([sys.executable, "-c", worker], cwd=tmp_path, env=env, text=True,
                          stderr=subprocess.PIPE) as running:
        try:
            assert all("Unknown topic" in running.stderr.readline() for _ in range(2))
        finally:
            running.kill()


def test_an_unknown_topic_can_return_unknown_as_in_0_2_0(three, monkeypatch):
    """By an argument or a variable, and the argument wins."""
    def check(**options):
        with Client([f"http://{three.node.http}"], three.api_key, **options) as client:
            return client.check(address(), stream="marketing", topic="nwes")
    assert "Unknown topic" in check(on_refusal="unknown").reason
    monkeypatch.setenv("QUELL_ON_REFUSAL", "unknown")
    assert check().is_unknown
    with pytest.raises(QuellError):
        check(on_refusal="raise")
    with pytest.raises(ValueError):
        check(on_refusal="allow")


def test_a_mail_server_with_moods(three, installed, tmp_path):
    """What it does not take is not called sent, and the worker goes on."""
    late, never, closed, fine = (address() for _ in range(4))
    with Letterbox({late: b"450 later", never: b"550 nobody", closed: b"421 bye"}) as letterbox, \
            contextlib.closing(sqlite3.connect(tmp_path / "outbox.db", timeout=DEADLINE)) as outbox:
        outbox.executescript(example("outbox.sql"))
        with outbox:
            outbox.executemany(
                "INSERT INTO mail (address, text) VALUES (?, 'Subject: News')",
                [[one] for one in (late, never, closed, fine)])
        running = subprocess.Popen(
            [sys.executable, "-c", example("smtp_worker.py")], cwd=tmp_path, env={
                "PYTHONPATH": str(installed), "SMTP": letterbox.place,
                "QUELL_KEY": three.api_key, "QUELL_NODES": f"http://{three.node.http}"})
        try:
            eventually(lambda: fine in letterbox.recipients, "the last is sent")
            assert running.poll() is None
        finally:
            running.kill()
            running.wait()
        states = dict(outbox.execute("SELECT address, state FROM mail WHERE address != ?", [fine]))
        assert states == {late: "queued", never: "refused", closed: "queued"}
    assert letterbox.recipients == [fine]
