"""kill -9 of `quell import` at any row, into two clusters in turn: nobody is missing on either."""

import random
import subprocess
import time

import pytest

from api import Api
from cluster import BINARY, eventually, quell

pytestmark = pytest.mark.slow


def flags(cluster):
    """The rest of the command, the same each time."""
    return "--cluster", str(cluster.file), "--stream", "marketing", "--topic", "news"


def text(journal):
    """What the journal says; nothing when there is none."""
    try:
        return journal.read_text()
    except FileNotFoundError:
        return ""


def test_import_killed_into_two_clusters(fresh, full, figure, tmp_path):
    """A journal that another cluster wrote skips no row of this one; the same command, run again
    until it ends, has suppressed everybody."""
    clusters = [fresh(name="first"), fresh(name="second")]
    people = [f"kill{n}@people.example" for n in range(400_000 if full else 200_000)]
    file = tmp_path / "people.csv"
    file.write_text("address\n" + "\n".join(people) + "\n")
    began = time.monotonic()
    assert quell("import", file, *flags(fresh(name="clock"))).returncode == 0
    whole = time.monotonic() - began

    journal = file.with_name("people.csv.quell-import")
    cut, resumed, anew = 0, 0, 0
    for round_ in range(20 if full else 4):
        # Twice into each, so that some runs find their own journal and some the other's.
        cluster = clusters[round_ // 2 % 2]
        before = text(journal)
        command = [str(BINARY), "import", str(file), *flags(cluster)]
        child = subprocess.Popen(
            command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)
        # Behind the first rows that this cluster has, or the next would find no journal of it.
        eventually(
            lambda: child.poll() is not None or text(journal) != before, "rows", every=0.001)
        time.sleep(random.Random(round_).uniform(0, whole / 8))
        child.kill()
        said = child.communicate()[1]
        cut += child.returncode != 0
        resumed += "resuming after row" in said
        anew += "another cluster" in said

    for cluster in clusters:
        done = quell("import", file, *flags(cluster))
        assert done.returncode == 0, done
    missing = [
        sum(result["decision"] != "deny" for result in Api(cluster.node).check_many(people))
        for cluster in clusters]
    figure(f"{cut} runs killed, {resumed} went on, {anew} met the other's journal; "
           f"missing of {len(people)}: {missing}")
    assert cut, "every import was faster than its signal"
    assert missing == [0, 0]
