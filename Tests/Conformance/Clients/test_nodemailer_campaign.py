"""The campaign program of Docs/sending/node.md, while one node is killed and another is frozen.

It sends to 2,000 recipients, or to 50,000 with `QUELL_LIVE=full`. `-s` prints the figures.
"""

import os
import subprocess
import time
from pathlib import Path

import pytest

from guide import example
from node_package import ENV, Project, needs_node
from sending import Mailing, Sink, sending_cluster

pytestmark = [pytest.mark.integration, pytest.mark.alone, needs_node, pytest.mark.slow]


def test_a_campaign_through_nodemailer(tmp_path: Path) -> None:
    """Sent wrongly 0, sent twice 0, left out 0."""
    count = 50_000 if os.environ.get("QUELL_LIVE") == "full" else 2_000
    cluster = sending_cluster(tmp_path / "dev", nodes=3)
    with cluster, Sink(is_held=True) as sink:
        mailing = Mailing(cluster, count)
        project = Project(tmp_path, [node.http for node in cluster.nodes], cluster.api_key)
        (tmp_path / "campaign.cjs").write_text(example("campaign.cjs"))
        (tmp_path / "list").write_text("".join(f"Reader <{who}>\n" for who in mailing.people))
        smtp = f"smtp://{sink.place}?pool=true&maxConnections=64&maxMessages={count}"
        start = time.monotonic()
        with subprocess.Popen(["node", "campaign.cjs", "list"], cwd=tmp_path,
                              env=ENV | project.env | {"SMTP_URL": smtp}) as program:
            try:
                mailing.disturb(sink, lambda: program.poll() is None)
            finally:
                program.kill()
        assert program.returncode == 0
        sent = set(sink.recipients)
        print(f"\nNodemailer: {count} recipients in {time.monotonic() - start:.0f} s, "
              f"sent {len(sent)}, wrongly {len(sent & mailing.stopped)}, "
              f"twice {len(sink.mails) - len(sent)}")
        mailing.judge(sink)
