"""What the tests of sending programs share: an SMTP sink, a request counter, and a mailing
that is sent while nodes fail."""

import collections
import contextlib
import functools
import math
import re
import signal
import socketserver
import threading
import uuid
from pathlib import Path
from typing import Callable, NamedTuple

from api import Api
from cluster import Cluster, Node, call, eventually, quell
from pretender import Asked, Pretender, reply
from signing import openssl

MAIL_DOMAIN = "m.example.com"
SIGNED_FIELDS = [b"From", b"To", b"Subject", b"List-Unsubscribe", b"List-Unsubscribe-Post",
                 b"CFBL-Address", b"CFBL-Feedback-ID"]


def sending_cluster(folder: Path, nodes: int = 1) -> Cluster:
    """A cluster, not yet started, whose headers pass `quell lint` in mail from example.com."""
    lease = ["--staleness-bound", "5s"] if nodes > 1 else []  # `Mailing` waits for it to expire.
    return Cluster(folder, "--worker-threads", "2",
                   "--public-url", "https://unsubscribe.example.com",
                   "--mail-domain", MAIL_DOMAIN, *lease, nodes=nodes)


class Mail(NamedTuple):
    """One message as it arrived, with its envelope."""

    sender: str
    recipients: list[str]
    content: bytes


class Sink(socketserver.ThreadingTCPServer):
    """An SMTP server that keeps the messages that it accepts.

    `moods` maps a recipient to the reply to their next RCPT, such as `b"450 later"`. With the mood
    `b"lost"`, the sink keeps the message and disconnects without a reply. With `b"spam"`, it
    refuses the content, and with `b"greylist"` it defers it. A sink that `is_held` accepts only as
    many messages as `allow` permits.
    """

    daemon_threads, allow_reuse_address, request_queue_size = True, True, 128

    def __init__(self, moods: dict[str, bytes] | None = None, is_held: bool = False) -> None:
        super().__init__(("127.0.0.1", 0), Session)
        self.moods = moods or {}
        self.port = self.server_address[1]
        self.place = f"127.0.0.1:{self.port}"
        self.mails: list[Mail] = []
        self._limit, self._raised = 0 if is_held else math.inf, threading.Condition()
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()

    @property
    def recipients(self) -> list[str]:
        """The envelope recipients of all messages, in the order of arrival."""
        return [one for mail in self.mails for one in mail.recipients]

    def allow(self, count: float) -> None:
        """Accepts messages until it has `count` in all."""
        with self._raised:
            self._limit = count
            self._raised.notify_all()

    def keep(self, mail: Mail) -> None:
        """Waits until the message is within the limit, and stores it."""
        with self._raised:
            self._raised.wait_for(lambda: len(self.mails) < self._limit)
            self.mails.append(mail)

    def __exit__(self, *_: object) -> None:
        self.allow(math.inf)
        self.shutdown()
        self.server_close()


class Session(socketserver.StreamRequestHandler):
    """One SMTP session (RFC 5321)."""

    disable_nagle_algorithm = True

    def handle(self) -> None:
        """Accepts messages until the client disconnects."""
        self.wfile.write(b"220 sink\r\n")
        sender, recipients, is_lost, mood = "", [], False, None
        with contextlib.suppress(ConnectionError):
            while line := self.rfile.readline().decode():
                verb, answer = line[:4].upper(), b"250 OK"
                if verb == "QUIT":
                    answer = b"221 bye"
                elif verb == "MAIL":
                    sender, recipients = re.search("<(.*)>", line)[1], []
                elif verb == "RCPT":
                    recipient = re.search("<(.*)>", line)[1]
                    mood = self.server.moods.pop(recipient, None)
                    is_lost |= mood == b"lost"
                    if mood in (None, b"lost", b"spam", b"greylist"):
                        recipients.append(recipient)
                    else:
                        answer = mood
                elif verb == "DATA":
                    self.wfile.write(b"354 go on\r\n")
                    content = self.content()
                    if mood == b"spam":
                        answer = b"554 spam"
                    elif mood == b"greylist":
                        answer = b"451 later"
                    elif content is not None:
                        self.server.keep(Mail(sender, recipients, content))
                    if content is None or is_lost:
                        return
                self.wfile.write(answer + b"\r\n")
                if answer.startswith((b"221", b"421")):
                    return

    def content(self) -> bytes | None:
        """The message that follows DATA, or None if the client disconnects first."""
        lines = []
        while (line := self.rfile.readline()) != b".\r\n":
            if not line:
                return None
            lines.append(line.removeprefix(b"."))
        return b"".join(lines)


class CountingProxy(Pretender):
    """Passes POST requests on to a node, so that a test can count round trips."""

    def __init__(self, node: Node) -> None:
        def forward(asked: Asked) -> bytes:
            # The pretender has the values in lower case, which spoils the key.
            fields = asked.headers | {"authorization": f"Bearer {node.cluster.api_key}"}
            answer = call(node.http, "POST", asked.path, asked.body, fields)
            return reply(answer.body, f"{answer.status} Forwarded",
                         f"Content-Type: {answer.media_type}\r\n")
        super().__init__(forward)

    @property
    def paths(self) -> list[str]:
        """The path of each request so far, without its query."""
        return [asked.path.partition("?")[0] for asked in self.asked]


@functools.cache
def dkim_key() -> bytes:
    """A private key for this run."""
    return openssl("genrsa", "-traditional", "1024")


def assert_lint_passes(mail: Mail) -> None:
    """Signs a message as the mail server of example.com would, and runs `quell lint` on it."""
    import dkim
    signature = dkim.sign(
        mail.content, b"test", b"example.com", dkim_key(), include_headers=SIGNED_FIELDS)
    done = quell("lint", "-", stdin=(signature + mail.content).decode())
    assert done.returncode == 0, (done.stdout, done.stderr, mail.content)


class Mailing:
    """Recipients of one message each, on three nodes. Every tenth has unsubscribed from `news`.

    The program must send in the order of `people`, to a `Sink(is_held=True)`, and may check at
    most a quarter of the list ahead of the message that it is sending.
    """

    def __init__(self, cluster: Cluster, count: int) -> None:
        self.cluster, run = cluster, uuid.uuid4().hex[:8]
        self.people = [f"reader{number}.{run}@example.org" for number in range(count)]
        self.stopped: set[str] = set()
        self.unsubscribe(self.people[::10])
        for node in cluster.nodes:
            eventually(lambda node=node: self.denies_all(node), f"the opt-outs at {node.name}",
                       every=0.1)

    def denies_all(self, node: Node) -> bool:
        """Whether the node knows of every opt-out."""
        return {one["decision"] for one in Api(node).check_many(list(self.stopped))} == {"deny"}

    def unsubscribe(self, people: list[str]) -> None:
        """Stores opt-outs through the node that never fails."""
        eventually(lambda: Api(self.cluster.nodes[2]).send(
            "POST", "/v1/import?stream=marketing&topic=news", "\n".join(people),
            media_type="text/plain").status == 200, "the opt-outs are durable", every=0.2)
        self.stopped |= set(people)

    def disturb(self, sink: Sink, is_running: Callable[[], bool]) -> None:
        """Kills one node and freezes another, so that the majority is lost; then brings both back.

        Recipients at the end of the list unsubscribe meanwhile. Returns when the program has ended.
        """
        killed, frozen, last = self.cluster.nodes
        late, tenth = self.people[-len(self.people) // 20:], len(self.people) // 10

        def send_until(count: int, is_enough: Callable[[], bool] = lambda: False) -> None:
            def has_arrived() -> bool:
                assert is_running(), "the program has ended early"
                return len(sink.mails) >= count or is_enough()
            sink.allow(count)
            eventually(has_arrived, f"{count} messages", every=0.05)

        def unknown() -> float:
            return last.metric('quell_check_decisions_total{decision="unknown"}')
        assert not sink.mails, "pass a Sink(is_held=True)"
        send_until(tenth)
        killed.kill()
        self.unsubscribe(late[1::10])
        send_until(2 * tenth)
        frozen.pause()
        try:
            eventually(lambda: not last.is_ready(), "the lease has expired", every=0.05)
            before = unknown()
            send_until(5 * tenth, lambda: unknown() > before)
            assert len(sink.mails) < 5 * tenth, "the program sent without a majority"
            killed.run()
            self.unsubscribe(late[2::10])
            send_until(7 * tenth)
        finally:
            frozen.signal(signal.SIGCONT)
        sink.allow(math.inf)
        eventually(lambda: not is_running(), "the program has ended", every=0.05)

    def judge(self, sink: Sink) -> None:
        """Asserts that no message was sent wrongly, sent twice or left out."""
        times = collections.Counter(sink.recipients)
        assert not self.stopped & set(times), "sent wrongly"
        assert max(times.values()) == 1, "sent twice"
        assert set(times) | self.stopped == set(self.people), "left out"
