"""A large block list is updated and rolled back under traffic, and reaches a new cache node.

Version N lists a fixed set of addresses and the marker N. A batch of all markers therefore shows
which version decided it, and that must be the one being deployed or the one before.
QUELL_TABLE_KEYS and QUELL_TABLE_UPDATES change the size. Run it with `-s` to see the figures.
"""

import concurrent.futures
import os
import random
import re
import statistics
import threading
import time

import pytest

from api import Api
from cluster import address, anonymous_bytes, call, eventually, outlast
from fn import runs
from joining import joiner
from scripts import deploy, example, needs_engine, run

pytestmark = [pytest.mark.slow, pytest.mark.alone, needs_engine]
KEYS = int(os.environ.get("QUELL_TABLE_KEYS", "500000"))
UPDATES = int(os.environ.get("QUELL_TABLE_UPDATES", "20"))
MARKERS = [f"marker{number}@example.net" for number in range(UPDATES + 1)]


class Traffic:
    """Checks and opt-outs at each node, and what came of them."""

    def __init__(self):
        self.versions = {0}
        self.is_over = threading.Event()
        self.answers, self.wrong, self.undecided, self.writes = [], [], [], []

    def ask(self, node):
        """Runs until the end; one thread for each node."""
        api, choose = Api(node), random.Random(node.name)
        while not self.is_over.is_set():
            numbers = [choose.randrange(2 * KEYS) for _ in range(40)]
            before = self.versions
            results = api.check_many([f"reader{n}@example.net" for n in numbers] + MARKERS)
            self.judge(node, numbers, results, before | self.versions)
            started = time.monotonic()
            api.suppress(address())
            self.writes.append(time.monotonic() - started)
            outlast(0.02)

    def judge(self, node, numbers, results, versions):
        """Even readers are listed. A cache node may decide one batch in several calls."""
        expected = [{"allow" if number % 2 else "deny"} for number in numbers]
        expected += [{"deny" if marker == version else "allow" for version in versions}
                     for marker in range(len(MARKERS))]
        self.answers.append(len(results))
        for result, allowed in zip(results, expected, strict=True):
            if result["decision"] == "unknown" or "not_before" in result:
                self.undecided.append((node.name, result))
            elif result["decision"] not in allowed:
                self.wrong.append((node.name, result, versions))


def lags(node):
    """The counts of quell_loop_lag_seconds by upper bound, summed over the node's loops."""
    text, counts = call(node.admin, "GET", "/metrics").text, {}
    for bound, count in re.findall(
            r'^quell_loop_lag_seconds_bucket\{.*le="([^"]+)".*\} (\S+)$', text, re.M):
        counts[float(bound)] = counts.get(float(bound), 0) + float(count)
    return counts


def longest_stall(node, before):
    """The smallest bound that holds every delay since `before`."""
    since = {bound: count - before.get(bound, 0) for bound, count in lags(node).items()}
    return min(bound for bound, count in since.items() if count == since[float("inf")])


def stored(node):
    return [path.stat().st_size for path in (node.data / "functions").glob("*.qfn*")]


def test_a_block_list_through_many_updates(fresh, tmp_path):
    cluster = fresh("--worker-threads", "1", nodes=3, caches=2)
    nodes, folder = cluster.nodes + cluster.caches, example(tmp_path, "block-list")
    fixed = "".join(f"reader{2 * number}@example.net\n" for number in range(KEYS))
    traffic, digests, seconds = Traffic(), [], []

    def runs_everywhere(version):
        for node in nodes:
            runs(node, "block-list", digests[version])
            eventually(lambda node=node: "not_before" not in (
                result := Api(node).check(MARKERS[version])) and result["decision"] == "deny",
                f"version {version} on the worker thread of {node.name}")
        traffic.versions = {version}

    def update(version):
        (folder / "lists" / "addresses.csv").write_text(f"email\n{fixed}{MARKERS[version]}\n")
        traffic.versions = traffic.versions | {version}
        started = time.monotonic()
        done = deploy(cluster, folder, "--no-compare")
        seconds.append((time.monotonic() - started, done["millis"] / 1e3))
        digests.append(done["digest"])
        runs_everywhere(version)

    empty = {node.name: anonymous_bytes(node.pid) for node in nodes}
    update(0)
    before = {node.name: lags(node) for node in nodes}
    with concurrent.futures.ThreadPoolExecutor(len(nodes) + 1) as pool:
        try:
            asking = [pool.submit(traffic.ask, node) for node in nodes]
            for version in range(1, UPDATES + 1):
                update(version)
            traffic.versions = {UPDATES, UPDATES - 1}
            run("rollback", "block-list", "--cluster", cluster.file)
            runs_everywhere(UPDATES - 1)
            started = time.monotonic()
            peers = [node.entry["peer"] for node in cluster.nodes]
            new = joiner(cluster, "c-new", "z9", *peers, flags=(("--storage-mode", "cache"),))
            joined = time.monotonic() - started
            asking.append(pool.submit(traffic.ask, new))
            nodes.append(new)
            runs_everywhere(UPDATES - 1)
            outlast(2)
        finally:
            traffic.is_over.set()
        for one in asking:
            one.result()

    whole, rollout = (statistics.median(part) for part in zip(*seconds[1:]))
    print(f"\n{KEYS:,} addresses, {UPDATES} updates: {sum(traffic.answers):,} answers, "
          f"{len(traffic.wrong)} wrong, {len(traffic.undecided)} unknown or postponed")
    print(f"deploy: first {seconds[0][0]:.2f} s; update {whole:.2f} s, of which {rollout:.2f} s "
          f"after the build; slowest {max(seconds[1:])[0]:.2f} s; new cache node {joined:.2f} s")
    print(f"{len(traffic.writes):,} opt-outs: median {statistics.median(traffic.writes) * 1e3:.1f} "
          f"ms, slowest {max(traffic.writes) * 1e3:.0f} ms")
    for node in nodes:
        print(f"{node.name}: memory {anonymous_bytes(node.pid) / 2**20:.0f} MiB (at the start "
              f"{empty.get(node.name, 0) / 2**20:.0f}); {len(stored(node))} artifacts, "
              f"{sum(stored(node)) / 2**20:.1f} MiB on disk; longest stall of a loop at most "
              f"{longest_stall(node, before.get(node.name, {})) * 1e3:g} ms")
    assert not traffic.wrong, traffic.wrong[:5]
    assert len(traffic.undecided) < sum(traffic.answers) / 100, traffic.undecided[:5]
    for node in nodes:
        eventually(lambda node=node: len(stored(node)) <= 5, f"{node.name} deletes old versions")
