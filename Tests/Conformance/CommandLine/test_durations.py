"""The configuration and the flags read durations in the same way."""

import json
import time
from datetime import datetime

import pytest

from cluster import address, quell


@pytest.mark.parametrize("line, error", [
    *[(f"backup_every: {text}", "") for text in ("1d", "7d", "168h", "10080m", "604800000ms")],
    *[(f"backup_every: {text}", "outside") for text in ("8d", "169h", "10081m", "604801s", "0")],
    *[(f"repair_interval: {text}", "") for text in ("0", "00", "0s", "007m")],
    *[(f"repair_interval: {text}", "outside") for text in ("9999999h", f"{2**64 - 1}ms")],
    *[(f"repair_interval: {text}", "not a duration")
      for text in ("5", "h", "-1s", "1.5h", "1h30m", "1M", f"{2**64 - 1}d", f"{2**64}s", "''")],
])
def test_configuration(tmp_path, line, error):
    """The limit of seven days shows that every unit has its length."""
    (tmp_path / "quell.yaml").write_text(f"backup: {tmp_path}\n{line}\n")
    done = quell("config", "check", tmp_path / "quell.yaml")
    assert done.returncode == (78 if error else 0) and error in done.stderr, done


def run(cluster, *words, code=0):
    """The JSON output of a command."""
    done = quell(*words, "--json", "--cluster", cluster.file)
    assert done.returncode == code, done
    return json.loads(done.stdout or "null")


def test_until_counts_from_now(cluster):
    pause = ("suppress", address(), "--stream", "marketing", "--reason", "pause", "--until")
    before = time.time()
    until = datetime.fromisoformat(run(cluster, *pause, "36h")["until"]).timestamp()
    assert before <= until - 36 * 3_600 <= time.time() + 1
    run(cluster, *pause, "99999999999d", code=64)


def test_from_and_to_count_back(fresh):
    cluster = fresh()

    def day(days_ago):
        return time.strftime("%F", time.gmtime(time.time() - days_ago * 86_400))
    first, last = day(7), day(2)
    counts = run(cluster, "stats", "--from", "7d", "--to", "48h")
    assert counts["from"] in (first, day(7)) and counts["to"] in (last, day(2))
    undo = ("undo", "--reason", "hard_bounce", "--domain", "example.net")
    assert run(cluster, *undo, "--from", "2h", "--to", "1h", code=1)["hard_bounces"] == 0
    run(cluster, *undo, "--from", "1h", "--to", "2h", code=64)


def test_days_are_never_rounded(fresh):
    cluster = fresh()
    assert run(cluster, "retention", "manual=960h")["days"] == {"manual": 40}
    run(cluster, "retention", "manual=961h", code=64)
    assert run(cluster, "retention", "manual=+041d")["days"] == {"manual": 41}
