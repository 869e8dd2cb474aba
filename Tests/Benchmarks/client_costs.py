"""Row clients: the CPU time of the client libraries over TLS, beside a plain request.

Each program in Clients/ reads lines of JSON: a route, and lists of addresses. It posts each list to
that route with its language's own HTTP client, on one open connection, and parses the response.
If the route is null, it checks the list with Quell's client instead. It then prints a line of
JSON: its CPU seconds, and the number of allowed addresses. Mail goes through Mailers/.
"""

import itertools
import statistics
import sys
import time
from collections.abc import Iterator
from pathlib import Path

from milter import PLACEHOLDER
from newsletter import CELL, FLAGS, PROGRAMS, Call, build_node_client, has_link, sender
from processes import Failed, tool
from rounds import Paired, repeated
from sending_day import BATCH, Https
from session import Row, Session, paired

HTML = CELL * 17 + f'<p><a href="{PLACEHOLDER}">Unsubscribe</a></p>\n'
CHECKS_PER_TURN, MAILS_PER_TURN = 50, 5
MOST_FOR_RUBY = 4
"""A Ruby check as a multiple of a plain request; a handshake for each check is far above it."""


class Language:
    """One language's two programs. Each method returns CPU milliseconds."""

    def __init__(self, name: str, checks: Call, mailer: Call) -> None:
        self.name, self.checks, self.mailer = name, checks, mailer
        self.addresses: Iterator[str] = (f"reader{n}@example.com" for n in itertools.count())

    def request(self, route: str | None, size: int = 1, count: int = 1) -> float:
        """One of `count` requests, each for `size` new addresses."""
        lists = [list(itertools.islice(self.addresses, size)) for _ in range(count)]
        seconds, allowed = self.checks(route, lists)
        if allowed != size * count:
            raise Failed(f"{self.name} allowed {allowed} of {size * count} addresses")
        return 1e3 * seconds / count

    def mail(self, uses_quell: bool) -> float:
        """One message."""
        seconds, count, message = self.mailer(uses_quell, [next(self.addresses)])
        if count != 1 or has_link(message.encode(), HTML) != uses_quell:
            raise Failed(f"{self.name} sent the wrong message")
        return 1e3 * seconds

    def turn(self) -> list[float]:
        """A check, a batch and a mail: first the plain request, and then the client."""
        checks = [self.request(route, size, count)
                  for size, count in ((1, CHECKS_PER_TURN), (BATCH, 1))
                  for route in ("/v1/check", None)]
        mails = [(self.request("/v1/prepare"), self.mail(True) - self.mail(False))
                 for _ in range(MAILS_PER_TURN)]
        return checks + means(mails)

    def one_round(self, seconds: int) -> list[float]:
        """The means of its turns. An untimed turn reopens connections that have been idle."""
        self.turn()
        turns, end = [], time.monotonic() + seconds
        while time.monotonic() < end:
            turns.append(self.turn())
        return means(turns)


def means(rows: list) -> list[float]:
    """The mean of each column."""
    return [statistics.fmean(column) for column in zip(*rows, strict=True)]


def language_rows(session: Session, language: Language, mailer: str) -> list[Row]:
    """The rows of one language, after a round in which Node.js compiles its code."""
    language.one_round(session.seconds)
    taken = repeated(lambda: language.one_round(session.seconds), session.rounds)
    columns = list(map(list, zip(*taken, strict=True)))
    titles = ("of one check", f"of a batch of {BATCH}", f"that Quell adds to 2 KB in {mailer}")
    rows = [paired("clients", f"{language.name}: CPU time {title} | a plain request",
                   Paired(plain, ours), "ms")
            for title, plain, ours in zip(titles, columns[::2], columns[1::2], strict=True)]
    if language.name == "Ruby":
        rows[0].goal = f"<= {MOST_FOR_RUBY}"
        rows[0].is_met = rows[0].figures["ratio"] <= MOST_FOR_RUBY
    return rows


def client_rows(session: Session) -> list[Row]:
    """clients: CPU time of a check, a batch and a 2 KB mail in four languages, over TLS."""
    build_node_client(session)
    https, html, rows = Https(session), session.dir / "letter.html", []
    html.write_text(HTML, encoding="ascii")
    languages = (
        ("Python", [sys.executable], "checks.py", "Django", "with_django.py"),
        ("Node.js", [tool("node")], "checks.cjs", "Nodemailer", "nodemailer.cjs"),
        ("Ruby", [tool("ruby")], "checks.rb", "Action Mailer", "rails.rb"),
        ("PHP", [tool("php"), "-d", f"curl.cainfo={https.ca_file}"], "checks.php",
         "Symfony Mailer", "symfony.php"))
    with session.node(*FLAGS) as node:
        https.serve([node])
        variables = dict.fromkeys(("SSL_CERT_FILE", "NODE_EXTRA_CA_CERTS"), str(https.ca_file))
        variables["QUELL_NODES"] = f"https://{node.http}"
        for name, runtime, checks, mailer, mails in languages:
            program = Path(__file__).with_name("Clients") / checks
            with sender(session, node, [*runtime, program], **variables) as check, \
                    sender(session, node, [*runtime, PROGRAMS / mails, html], **variables) as mail:
                rows += language_rows(session, Language(name, check, mail), mailer)
    return rows
