"""Nodes on real file systems that are full, out of inodes or read-only.

No process dies by a signal, every request gets a response, and the node works again once the fault
has ended. The slow tests try every role and fault; the others keep one case of each kind.
"""

import signal
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

import pytest

from api import Api, one_click, problem
from cluster import Answer, Cluster, Node, address, call, eventually, is_running
from disks import SmallDisk
from edge.entrances import ENTRANCES, OPT_OUT, recent_period
from edge.home import Home, Mail
from edge.protocols import DONE, HANGS, Reply, web
from edge.sites import FLAGS
from fn import deploy_shipped
from joining import joiner

Mount = Callable[..., SmallDisk]
Fresh = Callable[..., Cluster]
TEMPORARY, BROKEN, MISCONFIGURED = 75, 70, 78
CACHE = (("--storage-mode", "cache"),)
PLACES = {"voter": "n3", "replica": "n4", "cache node": "c1"}
IMPORT = "/v1/import?stream=marketing&topic=news"


@pytest.fixture
def mount(tmp_path: Path) -> Iterator[Mount]:
    """Mounts a small disk where the node of that name will have its data."""
    disks: list[SmallDisk] = []

    def add(name: str, kind: str = "tmpfs") -> SmallDisk:
        disks.append(SmallDisk(tmp_path / "dev" / name, kind))
        if why := disks[-1].mount():
            pytest.skip(f"cannot mount a {kind} here: {why}")
        return disks[-1]

    yield add
    for disk in disks:
        disk.unmount()


def import_rows(node: Node, count: int, query: str = "") -> Answer:
    rows = "email\n" + "".join(f"{address()}\n" for _ in range(count))
    return Api(node).send("POST", IMPORT + query, rows, media_type="text/csv")


def outgrow_database(node: Node) -> None:
    """Imports more than the database has free pages for. The log has its space already."""
    assert import_rows(node, 5_000).status == 200
    eventually(lambda: "the checkpoint is delayed" in node.log.read_text(), "a refused checkpoint")


def is_serving(node: Node) -> bool:
    try:
        return call(node.admin, "GET", "/readyz?for=unsubscribe").status == 200
    except OSError:
        return False


def start(node: Node) -> int | None:
    """Starts a node. Returns its exit status, or None once it takes opt-outs."""
    child = node.run(wait=False)
    eventually(lambda: child.poll() is not None or is_serving(node), f"the start of {node.name}")
    return child.poll()


@pytest.mark.parametrize("kind", [
    "tmpfs", pytest.param("ext4", marks=pytest.mark.slow),
    pytest.param("btrfs", marks=pytest.mark.slow)])
def test_a_cache_node_keeps_clicks_on_a_full_disk(mount: Mount, fresh: Fresh, kind: str) -> None:
    """The outbox stays in memory, and reaches the disk as soon as there is room."""
    disk = mount("c1", kind)
    cluster = fresh(caches=1)
    voter, cache, reader = cluster.node, cluster.caches[0], address()
    token = Api(voter).token(reader)
    later = Api(cache, cluster.finalize().add_key("check"))
    eventually(lambda: later.send("GET", f"/v1/check?stream=marketing&address={reader}").status
               == 200, "a key that is newer than the format with the outbox")
    voter.kill()
    eventually(lambda: not cache.status()["peers"], "no upstream node")
    disk.begin("full")

    def has_disk_finding() -> bool:
        return "outbox_disk" in [row["cause"] for row in cache.status()["findings"]]

    def is_in_memory_only() -> bool:
        disk.begin("full")  # btrfs finds more room after each of its own commits
        assert one_click(cache, token).status == 503
        return has_disk_finding()

    eventually(is_in_memory_only, "an outbox that finds no room", every=0.1)
    disk.end("full")
    eventually(lambda: not has_disk_finding(), "the outbox on disk")
    cache.kill()
    voter.run()
    cache.run()
    eventually(lambda: Api(voter).decision(reader) == "deny", "the click at the voter")


@pytest.mark.parametrize(("flags", "fault"), [
    pytest.param(CACHE, "full", id="cache node-full"),
    pytest.param(CACHE, "no inodes", id="cache node-no inodes", marks=pytest.mark.slow),
    pytest.param((), "full", id="replica-full", marks=pytest.mark.slow),
    pytest.param((), "no inodes", id="replica-no inodes", marks=pytest.mark.slow)])
def test_a_first_start_can_run_out_of_space_anywhere(
        mount: Mount, fresh: Fresh, flags: tuple, fault: str) -> None:
    """Each attempt has a little more room, and finds what the earlier ones have left."""
    cluster = fresh()
    disk = mount("new")
    disk.begin(fault)
    node = joiner(cluster, "new", "z1", cluster.node.entry["peer"], flags=flags, run=False)
    refusals = 0

    def has_started() -> bool:
        return "started" in node.log.read_text()

    while True:
        child = node.run(wait=False)
        eventually(lambda child=child: child.poll() is not None or has_started(), "the start")
        if has_started():
            break
        assert child.returncode == TEMPORARY, node.log_end()
        refusals += 1
        disk.ease(fault)
    assert refusals > 0
    disk.end(fault)
    node.wait_ready()
    eventually(lambda: one_click(node, Api(cluster.node).token(address())).status == 200, "a click")
    assert node.stop() == 0


def test_reads_that_need_a_checkpoint_are_refused(mount: Mount, fresh: Fresh) -> None:
    """They return 503 while the disk is full, and complete results afterwards."""
    disk = mount("n1")
    node = fresh().node
    api, reader = Api(node), address()
    known = import_rows(node, 0, "&identify=1").json()["id"]
    assert import_rows(node, 1, f"&id={known}").status == 200
    requests = [
        partial(api.send, "GET", "/v1/export"),
        partial(api.send, "GET", f"/v1/report?address={reader}"),
        partial(api.send, "GET", "/v1/events"),
        partial(api.send, "POST", "/v1/undo",
                {"reason": "hard_bounce", "domain": "*"} | recent_period()),
        partial(import_rows, node, 0, f"&undo={known}")]
    disk.begin("full")
    outgrow_database(node)
    api.suppress(reader)
    for request in requests:
        assert "disk is full" in problem(request(), 503)["detail"]
    assert api.decision(reader) == "deny"
    disk.end("full")
    eventually(lambda: requests[0]().status == 200, "an export")
    answers = [request() for request in requests]
    assert [answer.status for answer in answers] == [200] * len(requests), answers
    assert '"unsubscribe"' in answers[0].text and answers[-1].json()["accepted"] == 1


def test_frequency_caps_reach_the_disk_later(mount: Mount, fresh: Fresh) -> None:
    """A node that could not create the file of its counts does so once it can."""
    disk = mount("n1")
    cluster = fresh()
    node, api, reader = cluster.node, Api(cluster.node), address()
    deploy_shipped(cluster, "cap")
    eventually(lambda: api.decision(address()) == "allow", "the rule counts")
    node.stop()
    for file in node.data.glob("handlers.mdb*"):
        file.unlink()
    disk.begin("full")
    while start(node) == TEMPORARY:
        disk.ease("full")
    eventually(lambda: api.decision(address()) == "allow", "the rule counts")
    assert [api.decision(reader) for _ in range(4)] == ["allow"] * 3 + ["deny"]
    eventually(lambda: "function state" in node.log.read_text(), "a warning")
    disk.end("full")
    eventually(lambda: node.metric("quell_function_kept_unwritten_records") == 0, "the file")
    assert node.stop() == 0
    node.run()
    eventually(lambda: api.decision(address()) == "allow", "the rule counts")
    assert api.decision(reader) == "deny"


@pytest.mark.slow
def test_a_rule_loads_once_there_are_inodes(mount: Mount, fresh: Fresh) -> None:
    """Loading a function needs a temporary file, and the node fails closed until then."""
    disk = mount("n1")
    cluster = fresh()
    node, api = cluster.node, Api(cluster.node)
    deploy_shipped(cluster, "cap")
    node.stop()
    disk.begin("no inodes")
    assert start(node) is None
    assert api.decision(address()) != "allow"
    disk.end("no inodes")
    eventually(lambda: api.decision(address()) == "allow", "the rule")


class Clients:
    """One request for each entrance of the edge table, and for each route that only reads."""

    def __init__(self, cluster: Cluster) -> None:
        self.home = Home(cluster)
        self.mail: Mail = self.home.add_tenant("acme")
        self.requests: dict[str, Callable[[Node], Reply]] = {}
        self.opt_outs: dict[str, str] = {}
        for row in ENTRANCES:
            if "POST /f/{name}/{path}" not in row.covers:
                who = address()
                self.requests[row.name] = row.prepare(self.home, self.mail, who)
                if row.kind == OPT_OUT:
                    self.opt_outs[row.name] = who
        about = f"?address={address()}"
        for path in ("/v1/export", "/v1/events", "/v1/counts", "/v1/proof", f"/v1/report{about}",
                     f"/v1/suppressions{about}", f"/v1/history{about}&fresh=true",
                     f"/v1/preferences{about}&stream=marketing"):
            self.requests[path] = lambda node, path=path: web(
                node.http, "GET", path, key=self.mail.key)
        for path in ("/v1/status", "/v1/doctor", "/v1/trail", "/v1/ledger", "/metrics",
                     "/v1/tenants/opt-outs?tenant=acme"):
            self.requests[path] = lambda node, path=path: web(
                node.admin, "GET", path, key=cluster.admin_key)

    def send_all(self, node: Node, may_exit: bool) -> list[str]:
        """Requires a response to each. Returns the recipients whose opt-out was acknowledged."""
        with ThreadPoolExecutor(8) as pool:
            sent = pool.map(lambda request: request(node), self.requests.values())
            replies = dict(zip(self.requests, sent, strict=True))
        assert [name for name, reply in replies.items() if reply.outcome == HANGS] == []
        if not may_exit:
            assert [name for name in replies if replies[name].text.startswith("no response")] == []
        return [who for name, who in self.opt_outs.items() if replies[name].outcome == DONE]

    def assert_healed(self, node: Node, acknowledged: list[str]) -> None:
        node.wait_ready()
        for name in ["one_click"] + ["/v1/export"] * (node not in node.cluster.caches):
            eventually(lambda name=name: self.requests[name](node).outcome == DONE, name)
        eventually(lambda: all(self.home.reasons(self.mail, acknowledged).values()),
                   "the acknowledged opt-outs")
        node.cluster.settle()


def cluster_with(fresh: Fresh, role: str) -> tuple[Cluster, Node]:
    """Three voters and the node under test, which is a child of this process."""
    cluster = fresh(*FLAGS, nodes=3 + (role == "replica"), caches=int(role == "cache node"))
    node = (cluster.nodes + cluster.caches)[-1]
    node.stop()
    node.run()
    return cluster, node


@pytest.mark.slow
@pytest.mark.parametrize("when", ["at the start", "while running"])
@pytest.mark.parametrize("fault", SmallDisk.FAULTS)
@pytest.mark.parametrize("role", PLACES)
def test_every_role(mount: Mount, fresh: Fresh, role: str, fault: str, when: str) -> None:
    """Only the kernel makes a disk in use read-only, so that case needs an ext4."""
    is_aborted = fault == "read-only" and when == "while running"
    disk = mount(PLACES[role], "ext4" if is_aborted else "tmpfs")
    cluster, node = cluster_with(fresh, role)
    clients = Clients(cluster)
    cluster.settle()
    if when == "at the start":
        assert node.stop() == 0
        disk.begin(fault)
        assert start(node) in ([MISCONFIGURED] if fault == "read-only" else [None, TEMPORARY])
    elif is_aborted:
        disk.abort()
    else:
        disk.begin(fault)
    if fault == "full" and role != "cache node" and is_running(node.pid):
        outgrow_database(node)
    acknowledged = clients.send_all(node, may_exit=is_aborted or not is_running(node.pid))
    if is_aborted:
        if role == "cache node":  # it writes so rarely that it may not have noticed
            node.kill()
        assert node.reap() in (BROKEN, -signal.SIGKILL), node.log_end()
        disk.remount()
    else:
        assert is_running(node.pid) or when == "at the start", node.log_end()
        disk.end(fault)
    if not is_running(node.pid):
        assert node.reap() > 0 or is_aborted, node.log_end()
        node.run()
    clients.assert_healed(node, acknowledged)
    assert node.stop() == 0


def test_doctor_reports_a_disk_without_inodes(mount: Mount, fresh: Fresh) -> None:
    """The disk still has free bytes."""
    disk = mount("n1")
    node = fresh().node

    def is_reported() -> bool:
        return "0 % of the inodes of n1 are free" in str(node.status()["findings"])

    disk.begin("no inodes")
    eventually(is_reported, "the finding")
    disk.end("no inodes")
    eventually(lambda: not is_reported(), "the end of the finding")
