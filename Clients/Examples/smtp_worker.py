"""Sends the messages in a SQLite table (outbox.sql) through the mail server named in SMTP.

The worker keeps sending while a majority of the voting nodes is available. If the cluster loses
that majority, the worker stops sending within a minute and leaves all messages queued.
"""

import os
import smtplib
import sqlite3
import sys
import time

from quell_client import Client, QuellError

outbox = sqlite3.connect("outbox.db", isolation_level=None)
quell = Client(os.environ["QUELL_NODES"].split(), os.environ["QUELL_KEY"])
queued = "SELECT id, address, text FROM mail WHERE state = 'queued' AND due <= ? LIMIT 500"


def note(number: int, state: str, due: float = 0) -> None:
    outbox.execute("UPDATE mail SET state = ?, due = ? WHERE id = ?", [state, due, number])


def deliver(mails: list[tuple[int, str, str]]) -> None:
    answers = quell.check_many([mail[1] for mail in mails], stream="marketing", topic="news")
    with smtplib.SMTP(os.environ["SMTP"]) as smtp:
        for (number, address, text), answer in zip(mails, answers):
            if answer.may_send:
                note(number, "handed over")
                try:
                    smtp.sendmail("news@example.com", address, text)
                    note(number, "sent")
                except (smtplib.SMTPRecipientsRefused, smtplib.SMTPResponseException) as no:
                    code = getattr(no, "smtp_code", None) or no.recipients[address][0]
                    note(number, "queued" if code < 500 else "refused", time.time() + 300)
                    if code == 421:
                        return  # The mail server has closed the connection.
            elif answer.ask_again:
                due = answer.not_before.timestamp() if answer.not_before else time.time() + 5
                note(number, "queued", due)
            else:
                note(number, "stopped")


while True:
    mails = outbox.execute(queued, [time.time()]).fetchall()
    try:
        deliver(mails) if mails else time.sleep(1)
    except (OSError, QuellError) as error:
        # No mail server, or an unknown topic. Messages stay queued.
        print(error, file=sys.stderr)
        time.sleep(1)
