"""When an edge node is ready, which upstream nodes it uses, and what it reports of other sites."""

import contextlib
import signal
import time

import pytest

from api import Api
from cluster import Cluster, address, call, eventually, outlast, quell
from fn import runs
from joining import asked, joiner
from relay import Resetting
from scripts import deploy, needs_engine, project
from site_line import SiteLine

FLAGS = ("--worker-threads", "1", "--busy-wait-us", "0")
CACHE = (("--storage-mode", "cache"),)
START_SECONDS = 15
RETURN_SECONDS = 10
"""How long a cache node waits before it returns to an upstream node that it replaced."""
CRAWL = 0.1
"""Mbit/s at which the handler's table takes over a minute."""


@pytest.fixture
def stack():
    with contextlib.ExitStack() as opened:
        yield opened


def line_to(stack, nodes, millis, megabits):
    return stack.enter_context(contextlib.closing(SiteLine(nodes, millis, megabits)))


def start(stack, cluster, name, zone, peers, flags=CACHE):
    """Returns an edge node as soon as it takes opt-outs."""
    node = joiner(cluster, name, zone, *peers, flags=flags, run=False)
    node.run(wait=False)
    stack.callback(node.kill)

    def takes_opt_outs():
        with contextlib.suppress(OSError):
            return call(node.http, "GET", "/readyz?for=unsubscribe").status == 200
    eventually(takes_opt_outs, f"{name} takes opt-outs")
    return node


def upstream_names(node):
    return {peer["name"] for peer in node.status()["peers"]}


def with_table(parent):
    """A handler with a table of 1 MB."""
    folder = project(
        parent, "known",
        'export default { fetch: () => new Response(`${new LookupTable("ids").has("id7")}`) };',
        "tables: [{name: ids, file: ids.txt, keys: text}]", "src/index.js")
    (folder / "ids.txt").write_text("".join(f"id{number}\n" for number in range(100_000)))
    return folder


@pytest.fixture(scope="module")
def home(tmp_path_factory):
    """One voter that runs that handler."""
    parent = tmp_path_factory.mktemp("edge-nodes")
    with Cluster(parent / "dev", *FLAGS) as cluster:
        cluster.digest = deploy(cluster, with_table(parent))["digest"]
        yield cluster


@needs_engine
@pytest.mark.parametrize("mode", ["cache", "all"])
def test_a_new_node_is_ready_with_its_handlers(home, stack, mode):
    line, began = line_to(stack, home.nodes, 20, 4), time.monotonic()
    node = start(stack, home, f"new-{mode}", "edge", line.addresses, (("--storage-mode", mode),))
    node.wait_ready()
    may_have_given_up = time.monotonic() - began > START_SECONDS
    assert call(node.http, "GET", "/f/known/").text == "true" or may_have_given_up


@needs_engine
def test_a_handler_that_does_not_arrive_delays_only_the_start(home, stack):
    node = start(stack, home, "slow", "edge", line_to(stack, home.nodes, 0, CRAWL).addresses)
    eventually(lambda: call(node.http, "GET", "/readyz?for=unsubscribe").status == 200
               and "functions are still loading" in call(node.http, "GET", "/readyz").text,
               "ready only for opt-outs")
    node.wait_ready()
    assert call(node.http, "GET", "/f/known/").status == 503


@needs_engine
def test_artifacts_come_from_the_replica_of_the_site(home, stack):
    """The voter has the shorter round trip, so that it announces the artifact first."""
    replica = start(stack, home, "r1", "site", [home.node.entry["peer"]], ())
    runs(replica, "known", home.digest)
    far, near = line_to(stack, home.nodes, 0, 0.35), line_to(stack, [replica], 100, 1_000)
    node = start(stack, home, "behind", "site", near.addresses + far.addresses)
    runs(node, "known", home.digest)
    assert near.carried("down")[0] > far.carried("down")[0]


@needs_engine
def test_a_starting_cache_node_takes_no_table_from_a_voter(home, stack):
    """On a fast line, the voter could send it all before the node has chosen its upstream node."""
    replica = start(stack, home, "r2", "near", [home.node.entry["peer"]], ())
    runs(replica, "known", home.digest)
    far, near = line_to(stack, home.nodes, 0, 1_000), line_to(stack, [replica], 100, 1_000)
    runs(start(stack, home, "early", "near", near.addresses + far.addresses), "known", home.digest)
    assert far.carried("down")[0] < 500_000 < near.carried("down")[0]


@needs_engine
def test_a_table_resumes_after_a_reset(home, stack):
    """Each connection carries a third of the table."""
    wire = Resetting(home.node, "peer", 350_000)
    stack.callback(wire.listener.close)
    node = joiner(home, "reset", "edge", wire.address, flags=CACHE, run=False)
    node.run(wait=False)
    stack.callback(node.kill)
    eventually(lambda: asked(node), "the node has its settings")
    runs(node, "known", home.digest)
    assert wire.resets_count >= 2 and call(node.http, "GET", "/f/known/").text == "true"


@needs_engine
@pytest.mark.slow
def test_a_deploy_waits_while_a_node_advances(fresh, stack, tmp_path):
    """The line needs about a minute, and a deploy of this size would wait 34 seconds."""
    cluster = fresh()
    line = line_to(stack, cluster.nodes, 600, 0.15)
    node = start(stack, cluster, "thin", "edge", line.addresses, (("--advertise", "127.0.0.2"),))
    node.wait_ready()
    done = quell("fn", "deploy", with_table(tmp_path), "--cluster", cluster.file)
    assert done.returncode == 0 and "waiting: thin has received" in done.stderr, done
    assert call(node.http, "GET", "/f/known/").text == "true"
    assert line.carried("down")[0] < 1_500_000


def test_equally_near_voters_share_the_lookups_also_after_a_restart(fresh, stack):
    cluster = fresh(*FLAGS[2:], nodes=3)
    line = line_to(stack, cluster.nodes[:2], 0, 1_000)
    node = start(stack, cluster, "c1", "edge", line.addresses)
    node.wait_ready()

    def is_shared():
        before = line.carried("up")
        for _ in range(40):
            Api(node).check_many([address() for _ in range(7)])
        sent = [now - then for now, then in zip(line.carried("up"), before, strict=True)]
        return min(sent) > 0.4 * sum(sent) > 2_000

    eventually(is_shared, "lookups at both voters")
    cluster.node.stop()
    eventually(lambda: upstream_names(node) == {"n2", "n3"}, "another voter")
    cluster.node.run()
    eventually(lambda: upstream_names(node) == {"n1", "n2"}, "the return to n1")
    eventually(is_shared, "lookups at both voters again")


@pytest.mark.slow
def test_a_move_waits_while_the_kept_node_is_drained(fresh, stack):
    """In a rolling restart, the drained node may stop just as the restarted one returns."""
    cluster = fresh(*FLAGS[2:], nodes=3)
    voters = [voter.entry["peer"] for voter in cluster.nodes[:2]]
    replica = start(stack, cluster, "r1", "z1", voters, ())
    node = start(stack, cluster, "c1", "z1", [*voters, replica.entry["peer"]])
    eventually(lambda: upstream_names(node) == {"n1", "r1"}, "both nodes of the zone")
    cluster.node.signal(signal.SIGUSR1)
    outlast(2)  # The replica must answer once, or the cache node does not return to it.
    replica.stop()
    outside_zone = [{"n1", "n2"}, {"n1", "n3"}]
    eventually(lambda: upstream_names(node) in outside_zone, "a voter in place of the replica")
    replica.run()
    outlast(RETURN_SECONDS + 2)
    assert upstream_names(node) in outside_zone
    cluster.node.stop()
    cluster.node.run()
    eventually(lambda: upstream_names(node) == {"n1", "r1"}, "the return to the zone")


def test_a_drained_node_is_not_ready_anywhere(fresh):
    cluster = fresh(caches=1)
    voter = {"QUELL_ADMIN_URL": cluster.node.admin, "QUELL_ADMIN_KEY": cluster.admin_key}
    for node in cluster.caches[0], cluster.node:
        node.signal(signal.SIGUSR1)
        words = f"{node.name} is not ready: drained by SIGUSR1"
        eventually(lambda: words in quell("doctor", env=voter).stdout, "the finding", every=0.5)
        assert not node.status()["ready"]
        assert quell("status", "--cluster", cluster.file).returncode == 1
        for port in node.http, node.admin:
            eventually(lambda: call(port, "GET", "/readyz").text == "not ready: stopping\n", "503")
        eventually(lambda: Api(node).decision(address()) == "allow", "it still serves")


def test_sites_that_cannot_reach_each_other_are_not_unequal(fresh, stack):
    """Nothing listens at the address that the replicas advertise. A dead one still counts."""
    cluster = fresh("--repair-interval", "0")
    one, other = (start(stack, cluster, name, name, [cluster.node.entry["peer"]],
                        (("--advertise", "127.0.0.2"),)) for name in ("r1", "r2"))
    one.wait_ready()
    Api(one).suppress(address())

    def seen():
        call(one.admin, "POST", "/v1/repair", None,
             {"Authorization": f"Bearer {cluster.admin_key}"})
        return [(peer["state"], peer["behind"] > 0, one.metric("quell_repair_unequal_peers"))
                for peer in one.status()["peers"] if peer["name"] == "r2"]
    eventually(lambda: seen() == [("alive", False, 0)], "no unequal peer", every=0.5)
    assert one.metric("quell_peer_linked_nodes") == 1
    other.kill()
    eventually(lambda: seen() == [("unreachable", True, 1)], "the dead replica", every=1)
