"""Sends the newsletter with Django. ../newsletter.py describes the input and output."""

import json
import sys
import time
from pathlib import Path

import django
from django.conf import settings
from django.core import mail
from django.core.mail.backends.base import BaseEmailBackend

sent: list[bytes] = []


class Sink(BaseEmailBackend):
    """Encodes messages as the SMTP backend does."""

    def send_messages(self, messages: list[mail.EmailMessage]) -> int:
        sent.extend(message.message().as_bytes() for message in messages)
        return len(messages)


settings.configure(EMAIL_BACKEND="quell_client.django.EmailBackend", QUELL={
    "MODE": "enforce", "STREAM": "marketing", "TOPIC": "news", "DELIVERY_BACKEND": "__main__.Sink"})
django.setup()
# Django would otherwise look up this host's name for the Message-ID.
mail.utils.DNS_NAME._fqdn = "localhost"
html = Path(sys.argv[1]).read_text(encoding="ascii")
for line in sys.stdin:
    uses_quell, recipients = json.loads(line)
    sent.clear()
    before = time.process_time()
    (mail.get_connection() if uses_quell else Sink()).send_messages([
        mail.EmailMultiAlternatives(
            "Sale", "Hello", "news@example.com", [to], alternatives=[(html, "text/html")])
        for to in recipients])
    print(json.dumps([time.process_time() - before, len(sent), sent[-1].decode()]), flush=True)
