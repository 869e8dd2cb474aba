"""Every reader of a recipient's state agrees with the manual, whatever changed that state.

`make test` plays a few fixed sequences, and `make live` 200 with new seeds.
`QUELL_SEEDS=FIRST:COUNT` chooses the seeds. The package `agreement` has the parts.
"""

import os
import random
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import pytest

from agreement import providers, readers
from agreement.changes import CHANGES
from agreement.runner import play
from agreement.testbed import FLAGS
from cluster import Cluster
from subscriber import run

FIXED_SEEDS = range(103, 108)
FULL_COUNT = 200
SEQUENCES_PER_CLUSTER = 40
SHORT_SETUPS = [providers.Setup(*words.split()) for words in (
    "global tx * transactional", "sendgrid tx digest transactional", "mailgun m news marketing",
    "postmark m * marketing", "ses m news transactional")]


def play_in_new_cluster(folder, seeds, wrong_readers=None):
    with Cluster(folder / "dev", "--worker-threads", "2", *FLAGS, nodes=3, caches=2) as cluster:
        sequences = play(cluster, seeds, wrong_readers)
    for segment in cluster.dir.glob("*/[0-9]*.log"):
        segment.unlink()
    return sequences


def assert_agreement(sequences):
    found = [text for sequence in sequences for name, text in sequence.disagreements.items()
             if name not in WRONG_READERS]
    if found:
        seeds = f"{sequences[0].seed}:{len(sequences)}"
        pytest.fail("\n".join([*found, f"repeat with QUELL_SEEDS={seeds}"]), pytrace=False)


def feed_without_removals(tenant, _):
    """Keeps a record once the feed has listed it."""
    entries = tenant.feeds[""]["entries"].values()
    return readers.suppressions(tenant, [entry | {"suppressed": True} for entry in entries])


def copy_without_exceptions(tenant, _):
    """Denies a topic that the recipient has taken back."""
    return readers.decisions_from(tenant, tenant.feeds[""]["entries"].values())


def unsubscribe_stops_password_resets(tenant, node):
    """Answers for transactional mail as for all of the tenant's mail."""
    found, expected = readers.check_batch(tenant, node)
    return {(who, stream, topic): found[who, "*", "*"] if stream == "tx" else verdict
            for (who, stream, topic), verdict in found.items()}, expected


WRONG_READERS = {read.__name__: read for read in (
    feed_without_removals, copy_without_exceptions, unsubscribe_stops_password_resets)}


@pytest.fixture(scope="module", name="fixed")
def _fixed(tmp_path_factory):
    return play_in_new_cluster(tmp_path_factory.mktemp("agreement"), FIXED_SEEDS, WRONG_READERS)


def test_fixed_seeds(fixed):
    assert_agreement(fixed)


def test_fixed_seeds_use_every_change_and_reader(fixed):
    """If this fails after you add a change, choose other `FIXED_SEEDS`."""
    assert {name for one in fixed for name in one.changes_made} == set(CHANGES)
    assert {name for one in fixed for name in one.answers_compared} >= set(readers.READERS)


@pytest.mark.parametrize("name", WRONG_READERS)
def test_a_wrong_reader_is_caught(fixed, name):
    reports = [one.disagreements[name] for one in fixed if name in one.disagreements]
    assert any(", expected" in report and "error: found" not in report for report in reports)


def test_webhooks_and_repair_agree(fresh, full, figure):
    """The full length plays every list with every scope and class."""
    seed = random.randrange(10**9) if full else 1
    seed = int(os.environ.get("QUELL_SEEDS", f"{seed}:").partition(":")[0])
    setups, people, waves = (providers.SETUPS, 9, 6) if full else (SHORT_SETUPS, 3, 3)
    cluster = fresh("--busy-wait-us", "0")
    run(cluster, "fn", "deploy", "--shipped", "webhook")
    sequences = [providers.Sequence(cluster, setup, seed, people) for setup in setups]
    with ThreadPoolExecutor(8) as pool:
        found = [text for texts in pool.map(lambda one: one.play(waves), sequences)
                 for text in texts]
    figure(f"seed {seed}: {len(sequences)} sequences, {sum(one.events_count for one in sequences)} "
           f"events with and without webhooks, {len(found)} disagreements")
    if found:
        pytest.fail("\n".join([*found, f"repeat with QUELL_SEEDS={seed}:1"]), pytrace=False)


def pytest_generate_tests(metafunc):
    """Gives `test_many_seeds` one case for each cluster; without many seeds it has none."""
    if "seeds" in metafunc.fixturenames:
        default = f"{random.randrange(10**9)}:{FULL_COUNT}"
        first, count = map(int, os.environ.get("QUELL_SEEDS", default).split(":"))
        seeds = range(first, first + count)
        groups = [seeds[at:at + SEQUENCES_PER_CLUSTER]
                  for at in range(0, count, SEQUENCES_PER_CLUSTER)]
        metafunc.parametrize("seeds", groups, ids=lambda group: f"{group[0]}:{len(group)}")


def test_many_seeds(seeds, tmp_path, figure):
    sequences = play_in_new_cluster(tmp_path, seeds)
    changes = sum((one.changes_made for one in sequences), Counter())
    answers = sum(one.answers_compared.total() for one in sequences)
    wrong = sum(bool(one.disagreements) for one in sequences)
    figure(f"{len(sequences)} sequences, {changes.total()} changes of {len(changes)} kinds, "
           f"{answers} answers compared, {wrong} sequences with a disagreement")
    assert_agreement(sequences)


test_many_seeds.__test__ = "QUELL_SEEDS" in os.environ or os.environ.get("QUELL_LIVE") == "full"
