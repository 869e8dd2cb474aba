"""How long `quell check --file` takes: 50,000 people, with `QUELL_LIVE=full` 10 million."""

import time

import pytest

from api import Api
from cluster import DEADLINE, eventually, quell

pytestmark = [pytest.mark.alone, pytest.mark.slow]


def people(numbers):
    """Lines of a list."""
    return (f"reader{n}@people{n % 1_000}.example\n" for n in numbers)


def test_a_whole_audience(fresh, tmp_path, full, figure):
    """Three nodes; each tenth person has opted out, and everybody is in the right file."""
    count, cluster = 10_000_000 if full else 50_000, fresh(nodes=3)
    stopped, audience, into = tmp_path / "stopped", tmp_path / "audience", tmp_path / "split"
    try:
        for file, step in ((stopped, 10), (audience, 1)):
            with file.open("w") as lines:
                lines.writelines(people(range(0, count, step)))
        asked = ("--stream", "marketing", "--topic", "news", "--cluster", cluster.file)
        done = quell("import", stopped, *asked, timeout=2 * DEADLINE)
        assert done.returncode == 0, done
        cluster.settle()
        last = next(people([count - 10])).strip()
        for node in cluster.nodes:
            eventually(lambda node=node: Api(node).decision(last) == "deny", "the list")
        began = time.monotonic()
        done = quell("check", "--file", audience, "--into", into, *asked, timeout=6 * DEADLINE)
        figure(f"{count} people in {time.monotonic() - began:.1f} s: {done.stdout.strip()}")
        assert done.returncode == 1, done
        with (into / "may-send.txt").open() as lines:
            wanted = people(n for n in range(count) if n % 10)
            # Each line is looked for among those that are left, so order and twins count too.
            sent = [line in wanted for line in lines]
        assert all(sent)
        # The recipient filter denies a stranger once in 100 million checks.
        strangers = count - count // 10 - len(sent)
        assert strangers <= 2
        assert (into / "must-not.txt").read_text().count("\n") == count // 10 + strangers
    finally:
        for file in (stopped, audience, *into.glob("*")):
            file.unlink(missing_ok=True)
