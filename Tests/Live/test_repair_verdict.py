"""`quell repair` and `quell status` give a definite verdict while opt-outs keep coming."""

import contextlib
import json
import os
import random

import pytest

from cluster import eventually, quell
from planted import delete, fill, linked, repair, repair_at
from under_load import ALONE, written_to

pytestmark = pytest.mark.alone


def assert_clean(cluster, runs, figure):
    """Each run exits 0 without a difference; returns how many records were in flight."""
    rows = []
    for run in range(runs):
        code, answer = repair(cluster, *(["--dry-run"] if run % 2 else []))
        assert (code, answer["verdict"]) == (0, "clean"), answer
        rows += answer["peers"]
    assert {row["differences"] for row in rows} == {0}
    in_flight = sum(row["in_flight"] for row in rows)
    figure(f"{runs} runs clean, {in_flight} records in flight, "
           f"at most {max(row['seconds'] for row in rows):.2f} s a peer")
    return in_flight


# Two slow cores cannot carry 5,000 writes a second on three nodes. The comparisons then fall behind
# and end in `unknown`, so only the full form uses that rate.
HIGH_RATE = 5_000 if os.environ.get("QUELL_LIVE") == "full" else 1_500


@pytest.mark.parametrize("rate", [0, pytest.param(100, marks=pytest.mark.slow), HIGH_RATE])
def test_a_healthy_cluster_is_clean(fresh, tmp_path, figure, rate):
    cluster = fresh("--repair-interval", "0", nodes=3)
    linked(*cluster.nodes)
    with written_to(cluster.nodes, tmp_path, "load", rate) if rate else contextlib.nullcontext():
        in_flight = assert_clean(cluster, 10, figure)
        status = quell("status", "--json", "--cluster", cluster.file)
        assert status.returncode == 0 and json.loads(status.stdout)["equal"], status
    assert in_flight or rate <= 100, "the load did not reach the comparisons"


@pytest.mark.slow
def test_with_80_ms_between_zones(networked, tmp_path, full, figure):
    cluster = networked("--repair-interval", "0", kind="proxies")
    for source in range(3):
        for target in {0, 1, 2} - {source}:
            cluster.network.delay(source, target, 40)
    with written_to(cluster.nodes, tmp_path, "load", 500):
        eventually(lambda: assert_clean(cluster, 10 if full else 3, figure), "records in flight")


@pytest.mark.parametrize("count", [pytest.param(1, marks=pytest.mark.slow), 1_000])
def test_missing_records_are_counted_exactly(fresh, tmp_path, figure, count):
    """The first run finds and repairs exactly those, and the node serves again under the load."""
    cluster = fresh(*ALONE, nodes=3)
    fill(cluster, 5_000, tmp_path)
    victim, others = cluster.nodes[2], cluster.nodes[:2]
    assert victim.stop() in (0, None)
    assert delete(victim, count=count, shuffled=random.Random(count)) == count
    with written_to(others, tmp_path, "load"):
        victim.run(wait=False)
        linked(victim, *others)
        for flags, exit_code in ((["--dry-run"], 1), ([], 0)):
            code, answer = repair_at(cluster, others[0], *flags)
            assert (code, answer["verdict"]) == (exit_code, "differs"), answer
            assert [row["differences"] for row in answer["peers"]] == [0, count], answer
        figure(f"repaired in {answer['peers'][1]['seconds']:.2f} s, "
               f"ratio {answer['peers'][1]['ratio']:.2f}")
        victim.wait_ready()
        assert_clean(cluster, 2, figure)


def test_a_difference_is_unknown_while_a_node_is_down(fresh, tmp_path):
    """The third node may hold the writes that explain it. It is repaired all the same."""
    cluster = fresh(*ALONE, nodes=3)
    fill(cluster, 100, tmp_path)
    first, victim, third = cluster.nodes
    assert victim.stop() in (0, None)
    assert delete(victim, count=3) == 3
    victim.run(wait=False)
    linked(*cluster.nodes)
    third.kill()
    code, answer = repair_at(cluster, first, "--peer", "n2", "--dry-run")
    assert (code, answer["verdict"]) == (2, "unknown") and "n3" in answer["peers"][0]["failure"]
    code, answer = repair_at(cluster, first, "--peer", "n2")
    assert code == 0 and answer["peers"][0]["pushed"] == 3, answer
