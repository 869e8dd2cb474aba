"""The fleet drill: idle voters, two regions, two replicas, and cache nodes of one configuration.

The voters are in the region `local` and the replicas in `far`. Commands reach only one voter. The
tests share one fleet, and the last one kills some of it.
"""

import concurrent.futures
import contextlib
import itertools
import json
import signal
import time

import pytest

from api import Api
from cluster import Cluster, address, eventually, quell
from fn import activation, admin, get, runs
from joining import joiner
from scripts import needs_engine, project
from site_line import SiteLine
from terminal import at_terminal

pytestmark = [pytest.mark.slow, needs_engine]
HANDLER = """export default { fetch(request, env, { path }) {
  if (path === "log") console.log("seen");
  return new Response("%s", { status: path.startsWith("x") ? %d : 200 });
} };"""
RULE = """export default { check(message) {
  if (message.address.domain === "bug.example") throw new Error("bug");
  return "allow";
} };"""
LIMITS = "limits: {deadline_ms: 50}"
START_SECONDS = 15
"""After this time, a starting node is ready even without its handlers."""
NUMBERS = itertools.count()


class Fleet:
    """The nodes, and an operator's commands."""

    def __init__(self, cluster, line, count):
        self.cluster, self.line, self.early = cluster, line, []
        self.env = {"QUELL_ADMIN_URL": cluster.node.admin, "QUELL_ADMIN_KEY": cluster.admin_key,
                    "QUELL_DEPLOYER_KEY": str(cluster.dir / "keys" / "deployer.key")}
        assert self.deploy("first", 200).returncode == 0
        voters = [node.entry["peer"] for node in cluster.nodes]
        self.replicas = [self.add(name, "far", "all", voters) for name in ("r1", "r2")]
        join = line.addresses + [node.entry["peer"] for node in self.replicas]
        self.caches = [self.add(f"c{at:02}", ("local", "far")[at % 2], "cache", join)
                       for at in range(count)]
        self.local, self.far = self.caches[::2], self.caches[1::2]
        for node in self.far:
            eventually(lambda node=node: {peer["name"] for peer in node.status()["peers"]}
                       == {"r1", "r2"}, f"{node.name} is behind the replicas")
        eventually(lambda: len(self.listed()) == count, "all cache nodes are listed")

    def add(self, name, region, mode, join):
        """Starts a node, and notes whether it was ready before its handler."""
        began = time.monotonic()
        node = joiner(self.cluster, name, f"{region}-edge", *join,
                      flags=(("--storage-mode", mode), ("--region", region)))
        if get(node, "/f/greet/").status != 200 and time.monotonic() - began < START_SECONDS:
            self.early.append(name)
        return node

    def run(self, *words):
        return quell(*words, env=self.env)

    def deploy(self, text, status, *flags):
        folder = project(self.cluster.dir, "greet", HANDLER % (text, status), LIMITS)
        return self.run("fn", "deploy", folder, "--json", *flags)

    def listed(self):
        rows = admin(self.cluster, self.cluster.node, path="/v1/members/caches").json()["caches"]
        return {row["name"]: row for row in rows}

    def roll_out(self, text, status, *flags):
        """Deploys to `far` under traffic; returns the command, and the nodes that answered 500."""
        harmed = []
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            command = pool.submit(
                self.deploy, text, status, "--canary", "50", "--region", "far", *flags)

            def has_ended():
                harmed.extend(node for node in self.caches
                              if get(node, f"/f/greet/x{next(NUMBERS)}").status == 500)
                return command.done()
            eventually(has_ended, "the end of the rollout", every=0.05)
        return command.result(), harmed


@pytest.fixture(scope="module", params=[5, 50])
def fleet(request, tmp_path_factory):
    folder = tmp_path_factory.mktemp("fleet") / "dev"
    with Cluster(folder, "--worker-threads", "1", "--busy-wait-us", "0", nodes=3) as cluster, \
            contextlib.closing(SiteLine(cluster.nodes, 0, 1_000)) as line:
        yield Fleet(cluster, line, request.param)


def test_new_nodes_are_ready_with_their_handlers(fleet, figure):
    figure(f"{len(fleet.early)} of {len(fleet.caches) + 2} nodes were ready before their handler")
    assert fleet.early == []


def test_a_voter_has_the_logs_of_all_nodes(fleet):
    nodes = fleet.caches + fleet.replicas + fleet.cluster.nodes
    for node in nodes:
        eventually(lambda node=node: get(node, "/f/greet/log").status == 200, "the handler")

    def logged():
        lines = json.loads(fleet.run("fn", "logs", "greet", "--json").stdout)["lines"]
        return sorted(line["node"] for line in lines if line["line"] == "note seen")
    eventually(lambda: logged() == sorted(node.name for node in nodes), "one line of each node")
    eventually(lambda: f"\n{len(nodes)} nodes  active" in at_terminal(
        "fn", "status", "greet", env=fleet.env)[1], "one row for the healthy nodes")


def test_a_bad_handler_stays_in_its_region(fleet, figure):
    done, harmed = fleet.roll_out("bad", 500, "--watch", "1h")
    elsewhere = [node.name for node in harmed if node in fleet.local]
    figure(f"requests harmed: {len(harmed)}, of which {len(elsewhere)} in the other region")
    assert harmed and elsewhere == []
    assert done.returncode == 1 and json.loads(done.stdout)["outcome"] == "unhealthy", done
    assert "5xx" in done.stderr and "trial" not in activation(fleet.cluster, "greet")


def test_a_good_handler_reaches_every_region(fleet):
    done, _ = fleet.roll_out("good", 200, "--watch", "4s", "--min-calls", "1")
    assert done.returncode == 0 and json.loads(done.stdout)["outcome"] == "promoted", done
    eventually(lambda: all(get(node, "/f/greet/").text == "good" for node in fleet.caches), "all")


def test_the_voters_share_the_lookups(fleet, figure):
    """One voter may serve all of a few cache nodes, and then gets half with some noise."""
    def busiest_share():
        before = fleet.line.carried("up")
        for node in fleet.local:
            for _ in range(30):
                Api(node).check_many([address() for _ in range(7)])
        sent = [now - then for now, then in zip(fleet.line.carried("up"), before, strict=True)]
        share = max(sent) / max(sum(sent), 1)
        return share <= (0.5 if len(fleet.local) > 20 else 0.55) and share

    first = eventually(busiest_share, "shared lookups", every=1)
    for voter in fleet.cluster.nodes:
        voter.stop()
        voter.run()
    second = eventually(busiest_share, "shared lookups after a rolling restart", every=2)
    figure(f"the busiest voter's share: {first:.0%}, and {second:.0%} after a rolling restart")


def test_one_command_names_the_dead_and_the_failing(fleet, figure):
    rule = project(fleet.cluster.dir, "check", RULE, "sees: [address]", "src/index.js")
    assert fleet.run("fn", "deploy", rule).returncode == 0
    stopped, *rest = fleet.caches
    dead, failing = rest[:len(rest) // 2], rest[len(rest) // 2:]
    for node in failing:
        # A node that still lacks the rule also denies, but reports no failure.
        runs(node, "check", activation(fleet.cluster, "check")["digest"])
        eventually(lambda node=node: Api(node).decision(address()) == "allow"
                   and Api(node).decision("ada@bug.example") == "deny", "the rule fails")
    eventually(lambda: [row["state"] for row in fleet.listed().values()]
               == ["ready"] * len(fleet.caches), "all cache nodes report")
    stopped.stop()
    for node in dead:
        node.signal(signal.SIGKILL)
    wanted = {node.name: ("lost", False) for node in dead}
    wanted |= {node.name: ("ready", True) for node in failing}
    eventually(lambda: wanted == {name: (row["state"], "check" in row["failing"])
                                  for name, row in fleet.listed().items()}, "the voter's list")
    rows = [row.split("\t") for row in fleet.run("members", "--caches").stdout.splitlines()]
    assert {row[1] for row in rows if row[2] == "lost" or "check" in row[4]} == set(wanted)
    notes = [row["text"] for row in json.loads(fleet.run("doctor", "--json").stdout)["findings"]
             if row["kind"] == "note" and row["cause"] in ("cache_lost", "function_failing")]
    named = [node.name for node in fleet.caches if node.name in str(notes)]
    figure(f"doctor names {len(named)} of {len(rest)} dead or failing cache nodes")
    assert named == sorted(wanted)
    for words in ("status", "logs", "rm"):
        said = fleet.run("fn", words, "check")
        assert said.returncode == 0 and all(node.name in said.stderr for node in dead), said
