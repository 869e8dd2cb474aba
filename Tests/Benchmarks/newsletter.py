"""Rows newsletter and mailers: what it costs to put a link into an 80 KB message.

Each program in Mailers/ takes the path of the HTML, and then reads lines of JSON: whether to use
Quell, and a list of recipients. It encodes one message for each recipient without sending it, and
prints a line of JSON: its CPU seconds, the number of messages, and the last message.
"""

import binascii
import contextlib
import itertools
import json
import os
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import people
import rounds
from cluster import ROOT, Node, background
from milter import PLACEHOLDER, MailServer, packet, parsed, port_of
from overheads import sampled
from processes import Failed, processor_seconds, run, tool
from rounds import Paired, repeated
from session import Row, Session, paired

CELL = ('<tr><td style="padding:8px;color:#333"><a href="https://shop.example/p?id=7">'
        "Spring sale, all week long</a></td></tr>\n")
HTML = CELL * 680 + f'<p><a href="{PLACEHOLDER}">Unsubscribe</a></p>\n'
PUBLIC_URL = "https://u.example.com"
FLAGS = ("--worker-threads", "1", "--public-url", PUBLIC_URL)
PROGRAMS = Path(__file__).with_name("Mailers")
MESSAGES_PER_CALL = 8

Call = Callable[..., list]
"""Writes its arguments to a program as a line of JSON, and returns the line that it prints."""


def has_link(content: bytes, original: str = HTML) -> bool:
    """Whether the HTML of a message is whole, and has the link of its List-Unsubscribe header."""
    mail = parsed(content)
    url = str(mail["List-Unsubscribe"]).strip().partition(">")[0].removeprefix("<")
    html = mail.get_body(("html",)).get_content()
    return url.startswith(PUBLIC_URL) and html.split() == original.replace(PLACEHOLDER, url).split()


@contextlib.contextmanager
def sender(session: Session, node: Node, command: list, **variables: str) -> Iterator[Call]:
    """Runs a program that can load this tree's clients, and has the node's address and key."""
    environment = os.environ | {
        "QUELL_NODES": f"http://{node.http}", "QUELL_KEY": node.cluster.api_key,
        "NODE_PATH": f"{session.dir}:/usr/share/nodejs", "RUBYLIB": str(ROOT / "Clients/Ruby/lib"),
        "PYTHONPATH": f"{ROOT / 'Clients/Python'}:{ROOT / '.build/senders'}"} | variables
    with background(command, env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                    text=True) as program:
        def call(*arguments: object) -> list:
            print(json.dumps(arguments), file=program.stdin, flush=True)
            if not (line := program.stdout.readline()):
                raise Failed(f"{' '.join(map(str, command))} has exited")
            return json.loads(line)
        yield call


def build_node_client(session: Session) -> None:
    """Compiles Clients/Node into the module `built-client` of a sender."""
    run([tool("tsc"), "--project", ROOT / "Clients/Node", "--outDir", session.dir / "built-client",
         "--typeRoots", ROOT / ".build/node-types/node_modules/@types"], 300)


def mailer_row(session: Session, node: Node, key: str, name: str, *command: object) -> Row:
    """The CPU time of one mailer's process with Quell and without it."""
    path = session.dir / "newsletter.html"
    path.write_text(HTML, encoding="ascii")
    recipients = (people.address(number).decode() for number in itertools.count())
    with sender(session, node, [*command, path]) as call:
        def send(uses_quell: bool) -> tuple[float, bytes]:
            batch = list(itertools.islice(recipients, MESSAGES_PER_CALL))
            seconds, count, last = call(uses_quell, batch)
            if count != len(batch):
                raise Failed(f"{name} sent {count} of {len(batch)} messages")
            return 1e3 * seconds / count, last.encode()

        def costs() -> tuple[float, float]:
            """CPU ms per message, alone and with Quell. The sides alternate within a round too."""
            pairs, end = [], time.monotonic() + session.seconds
            while time.monotonic() < end:
                pairs.append((send(False)[0], send(True)[0]))
            return tuple(map(statistics.fmean, zip(*pairs, strict=True)))
        if has_link(send(False)[1]) or not has_link(send(True)[1]):
            raise Failed(f"{name} sent the wrong message")
        costs()
        measured = Paired(*map(list, zip(*repeated(costs, session.rounds), strict=True)))
    goal, is_met = ("<= 1.6", lambda ratio: ratio <= 1.6) if key == "newsletter" else (
        "-", lambda _: None)
    return paired(key, f"CPU time for 80 KB, {name} with Quell | alone", measured, "ms", goal,
                  is_met)


def milter_rows(session: Session, node: Node) -> list[Row]:
    """The newsletter in quoted-printable, one message at a time."""
    body = binascii.b2a_qp(HTML.replace("\n", "\r\n").encode())
    fields = {"From": "news@example.com", "To": "ann@example.org", "Subject": "Sale",
              "Content-Type": "text/html", "Content-Transfer-Encoding": "quoted-printable"}
    head = "".join(f"{name}: {value}\r\n" for name, value in fields.items()).encode()
    # Encoded once, so that the rate does not depend on Python.
    packets = b"".join([
        packet(b"M", "<news@example.com>"), packet(b"R", "<ann@example.org>"),
        *(packet(b"L", *field) for field in fields.items()),
        *(packet(b"B", raw=body[at:at + 65_535]) for at in range(0, len(body), 65_535)),
        packet(b"E")])

    def rates() -> tuple[float, float]:
        with MailServer(port_of(node)) as server:
            if not has_link(server.send(head + b"\r\n" + body, fields["To"]).content):
                raise Failed("the milter did not insert the link")
            used, start, count = processor_seconds(node.pid), time.monotonic(), 0
            while (seconds := time.monotonic() - start) < session.seconds:
                server.link.sendall(packets)
                replies = [server.read()[0]]
                while replies[-1] not in b"cdy":
                    replies.append(server.read()[0])
                if replies[-1] != b"c" or b"b" not in replies:
                    raise Failed(f"the milter replied {replies}")
                count += 1
            return count / seconds / 1e3, count / (processor_seconds(node.pid) - used) / 1e3
    by_clock, by_cpu = zip(*repeated(rates, session.rounds), strict=True)
    return [sampled("newsletter", "80 KB of quoted-printable, milter", list(by_clock), "k/s"),
            sampled("newsletter", "the same per CPU second of the node", list(by_cpu), "k/s")]


def newsletter_rows(session: Session) -> list[Row]:
    """newsletter: an 80 KB message through the milter, and through Django beside Django alone."""
    with session.node(*FLAGS, "--milter-listen", "127.0.0.1", "--milter-rules",
                      "default marketing/news") as node:
        rows = milter_rows(session, node)
        # The backend belongs to this source tree, whichever build serves it.
        return rows if rounds.is_beside else rows + [mailer_row(
            session, node, "newsletter", "Django", sys.executable, PROGRAMS / "with_django.py")]


def mailer_rows(session: Session) -> list[Row]:
    """mailers: the same message through Nodemailer, Action Mailer and Symfony Mailer."""
    build_node_client(session)
    commands = {
        "Nodemailer": [tool("node"), PROGRAMS / "nodemailer.cjs"],
        "Action Mailer": [tool("ruby"), PROGRAMS / "rails.rb"],
        "Symfony Mailer": [tool("php"), PROGRAMS / "symfony.php"]}
    with session.node(*FLAGS) as node:
        return [mailer_row(session, node, "mailers", name, *command)
                for name, command in commands.items()]
