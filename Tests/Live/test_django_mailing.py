"""A mailing through Django's backend while one node is killed and another is frozen.

The retry loop is that of the manual. `QUELL_LIVE=full` sends to 50,000 recipients.
"""

import time

import pytest

from cluster import background
from installing import environment, examples, installed, with_django
from sending import Mailing, Sink, assert_lint_passes, sending_cluster

pytestmark = [pytest.mark.integration, pytest.mark.slow]

SETTING, _, _, RETRY_LOOP, *_ = examples("django.md")
# Short timeouts, so that the loss of the majority makes the backend raise.
APPLICATION = f"""
import sys
from django.conf import settings
from django.core.mail import EmailMessage
from quell_client import Client
INSTALLED_APPS = []
{SETTING}
settings.configure(EMAIL_BACKEND=EMAIL_BACKEND, EMAIL_HOST="127.0.0.1", EMAIL_PORT=int(sys.argv[1]),
                   QUELL={{**QUELL, "WAIT": 0, "CLIENT": Client(deadline=2)}})
messages = [EmailMessage("News", "Hello", "news@example.com", [line.strip()])
            for line in open("people")]
{RETRY_LOOP}
"""


def test_a_mailing_through_failures(tmp_path, full, figure):
    """Sent wrongly 0, sent twice 0, left out 0."""
    python, libraries = with_django(6)
    with sending_cluster(tmp_path / "dev", nodes=3) as cluster, Sink(is_held=True) as sink:
        mailing = Mailing(cluster, 50_000 if full else 2_000)
        (tmp_path / "people").write_text("\n".join(mailing.people))
        env, began = environment(cluster, installed(tmp_path), *libraries), time.monotonic()
        with background([python, "-c", APPLICATION, str(sink.port)], env=env, cwd=tmp_path) as app:
            mailing.disturb(sink, lambda: app.poll() is None)
        assert app.returncode == 0
    mailing.judge(sink)
    assert_lint_passes(sink.mails[-1])
    figure(f"{len(mailing.people):,} recipients, {len(sink.mails):,} sent, "
           f"{len(mailing.stopped):,} suppressed, in {time.monotonic() - began:.0f} s")
