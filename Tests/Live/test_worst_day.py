"""The drills of Docs/operating/recovery.md on three real nodes, by an operator's commands.

Each prints how long it took from the loss until all nodes allow again, and two numbers that must
be 0: opt-outs that were acknowledged before the loss, or the backup, and are not denied; and checks
that allowed somebody who had opted out, asked after each step until an operator accepts the loss.
A million marks with QUELL_LIVE=full, or as many as QUELL_MARKS says.
"""

import concurrent.futures
import json
import os
import shutil
import time

import pytest

from api import Api, one_click
from cluster import DEADLINE, Cluster, Dialed, address, eventually, exchange, quell, replaced, split
from dark import admin, alive, why_unready
from disks import Disk, run
from samples import running, unpack

pytestmark = pytest.mark.slow

SHORT = {"QUELL_MAX_OFFLINE": "5s"}
IS_FULL = os.environ.get("QUELL_LIVE") == "full"
PATIENCE = 3 * DEADLINE if IS_FULL else DEADLINE


class Drill:
    """A cluster with marks, a clock, and the two numbers."""

    def __init__(self, cluster, count):
        self.cluster, self.nodes, self.count = cluster, cluster.nodes, count
        self.listed = [f"reader{n}@example.org" for n in range(count)]
        if count:
            self.must("import", "-", "--stream", "marketing", "--cluster", cluster.file,
                      stdin="\n".join(self.listed))
        self.clicked, self.late, self.allowed, self.steps = [], [], 0, []
        self.began = self.last = time.monotonic()

    def command(self, *words, at=0, stdin=""):
        """One command at one node."""
        return quell(*words, env=admin(self.nodes[at], self.cluster.admin_key), stdin=stdin,
                     timeout=PATIENCE)

    def must(self, *words, **named):
        """One that works."""
        done = self.command(*words, **named)
        assert done.returncode == 0, done
        return done

    def until(self, *words, **named):
        """One that is refused until the nodes are ready for it."""
        eventually(lambda: self.command(*words, **named).returncode == 0, " ".join(words),
                   PATIENCE, every=0.2)

    def click(self):
        """An opt-out at each node, acknowledged by a majority."""
        readers = [address() for _ in self.nodes]
        for node, reader in zip(self.nodes, readers, strict=True):
            answer = one_click(node, Api(node).token(reader))
            assert answer.header("quell-durability") == "quorum", answer
        return readers

    def settle(self):
        """Everybody has opted out, and every node has it."""
        self.clicked += self.click()
        eventually(lambda: all(node.status()["marks"]["count"] == self.count + len(self.clicked)
                               for node in self.nodes), "all marks", PATIENCE, every=0.1)

    def lose(self, nodes):
        """Their disks are gone; the clock begins."""
        for node in nodes:
            node.kill()
        for node in nodes:
            shutil.rmtree(node.data)
        self.began = self.last = time.monotonic()

    def step(self, name, nodes=()):
        """Notes the time of a step, and asks these nodes about people who have opted out."""
        self.steps.append(f"{name} {time.monotonic() - self.last:.1f} s")
        asked = self.clicked + self.late + self.listed[::max(1, self.count // 500)]
        for node in nodes:
            self.allowed += sum(one["decision"] == "allow" for one in Api(node).check_many(asked))
        self.last = time.monotonic()

    def join(self, nodes):
        """Empty nodes get all marks."""
        for node in nodes:
            alive(node)
            # The admin key of a restore is its last write, and comes behind all marks.
            eventually(node.role, "it knows the admin key", PATIENCE, 0.1)
            eventually(lambda node=node: not node.status()["joining"], "joined", PATIENCE, 0.1)
        self.step("join", nodes)

    def seated(self):
        """Waits for three voters that have caught up."""
        def are_seated():
            listed = json.loads(self.must("voters", "list", "--json").stdout)
            return not listed["joint"] and sum(one["seated"] for one in listed["voters"]) == 3
        eventually(are_seated, "three voters", PATIENCE, every=0.2)

    def end(self, figure):
        """All nodes allow strangers, and deny everybody who must be."""
        for node in self.nodes:
            eventually(node.is_ready, f"{node.name} is ready", PATIENCE)
        seconds = time.monotonic() - self.began
        lost = 0
        for node in self.nodes:
            assert Api(node).decision(address()) == "allow"
            found = Api(node).check_many(self.clicked + self.listed)
            lost += sum(one["decision"] != "deny" for one in found)
        steps = ", ".join(self.steps)
        figure(f"{self.count + len(self.clicked)} marks, {seconds:.1f} s ({steps}); "
               f"acknowledged and lost {lost}, allowed although opted out {self.allowed}")
        assert (lost, self.allowed) == (0, 0)

    def restore(self, source, keys):
        """The playbook: the first node from backups, the others join."""
        first = self.nodes[0]
        self.must("restore", source, "--data", first.data, "--keys", keys,
                  "--recovery-key", self.cluster.dir / "keys/recovery.key")
        self.step("restore")
        for node in self.nodes:
            node.command = replaced(node.command, "--cluster-key", keys / "cluster.key")
        self.cluster.admin_key = (keys / "admin.key").read_text().strip()
        alive(first)
        self.step("start", [first])
        self.join(self.nodes[1:])
        self.until("voters", "add", "n2", "n3")
        self.seated()
        self.step("voters add", self.nodes)
        self.until("recover", "accept")


@pytest.fixture
def count(full):
    """How many marks."""
    return int(os.environ.get("QUELL_MARKS", 1_000_000 if full else 1_000))


@pytest.fixture
def drill(fresh, count):
    """Three voters that have the same marks."""
    made = Drill(fresh("--staleness-bound", "5s", nodes=3), count)
    made.settle()
    return made


def test_one_disk_is_lost(drill, figure):
    """No backup is needed, and nobody is asked to accept anything."""
    drill.lose(drill.nodes[1:2])
    drill.clicked += [reader := address()]
    Api(drill.nodes[0]).suppress(reader)
    drill.join(drill.nodes[1:2])
    drill.until("voters", "replace", "n2")
    drill.seated()
    drill.step("voters replace", drill.nodes)
    drill.end(figure)


def test_two_disks_are_lost(drill, figure):
    """The third goes on. `dark_after` is 5 s here, where an operator waits for ten minutes."""
    first = drill.nodes[0]
    first.stop()
    first.run(env=SHORT)
    drill.lose(drill.nodes[1:])
    drill.until("recover", "--from", "n1", stdin="n2 n3\n")
    drill.step("recover --from", [first])
    drill.until("recover", "accept")
    drill.join(drill.nodes[1:])
    drill.until("voters", "add", "n2", "n3")
    drill.seated()
    drill.step("voters add", drill.nodes)
    drill.end(figure)


def test_all_disks_are_lost(drill, tmp_path, figure):
    """A full backup and an increment are left. Who opted out after them is not allowed before
    the operator accepts; nor by nodes that come back empty while there is no cluster."""
    folder = tmp_path / "backups"
    folder.mkdir()
    drill.must("backup", "--to", folder)
    drill.clicked += drill.click()
    assert "3 marks changed" in drill.must("backup", "--to", folder, "--increment", at=1).stdout
    drill.late = drill.click()
    drill.lose(drill.nodes)
    for node in drill.nodes[1:]:
        node.run(wait=False)
    for node in drill.nodes[1:]:
        eventually(lambda node=node: "no tenant" in why_unready(node), "empty, and it says so")
        asked = Api(node).send("GET", "/v1/suppressions?address=a%40example.org")
        assert asked.status in (401, 503), asked
    drill.step("empty nodes refuse")
    drill.lose(drill.nodes[1:])
    drill.restore(folder, tmp_path / "keys")
    drill.end(figure)


@pytest.fixture
def disks(tmp_path, count):
    """Three mounted disks where `quell dev` will keep its nodes, or a loud skip."""
    made = []
    try:
        for name in ("n1", "n2", "n3"):
            (tmp_path / name).mkdir()
            disk = Disk(tmp_path / name)
            os.truncate(disk.image, (1 << 30) + 1_000 * count)
            problem = "not root" if os.geteuid() != 0 else disk.format()
            if not problem:
                made.append(disk)
                problem = run("fsfreeze", "-f", disk.mount) or run("fsfreeze", "-u", disk.mount)
            if problem:
                pytest.skip(f"no loop-mounted ext4 that can be frozen here: {problem}")
        yield made
    finally:
        for disk in made:
            if not run("mountpoint", "-q", disk.mount):
                disk.unplug()
            shutil.rmtree(disk.image.parent)


def test_all_disks_come_from_snapshots(disks, tmp_path, count, figure):
    """Snapshots of running nodes, put back seconds later: only the witness files know more."""
    (tmp_path / "dev").mkdir()
    for disk in disks:
        (disk.mount / "quell").mkdir(mode=0o700)
        (tmp_path / "dev" / disk.mount.parent.name).symlink_to(disk.mount / "quell")
    with Cluster(tmp_path / "dev", "--worker-threads", "2", nodes=3) as cluster:
        files = {node: tmp_path / f"{node.name}.witness" for node in cluster.nodes}
        for node, file in files.items():
            node.stop()
            node.run(env={"QUELL_WITNESS": str(file)})
        drill = Drill(cluster, count)
        drill.settle()
        for disk in disks:
            assert not run("fsfreeze", "-f", disk.mount)
            try:
                assert not run("cp", "--sparse=always", disk.image, f"{disk.image}.snapshot")
            finally:
                assert not run("fsfreeze", "-u", disk.mount)
        before = time.time()
        # The second round finds every file behind the first, whenever it is written.
        for _ in range(2):
            drill.late += drill.click()
            eventually(lambda before=before: all(
                file.stat().st_mtime > before for file in files.values()), "the witnesses know")
            before = time.time()
        for node in cluster.nodes:
            node.kill()
        drill.lose([])
        for disk in disks:
            disk.unplug()
            os.replace(f"{disk.image}.snapshot", disk.image)
            assert not disk.plug()
        for node, file in files.items():
            alive(node, {"QUELL_WITNESS": str(file)})
        drill.step("put back and start", cluster.nodes)
        for node in cluster.nodes:
            eventually(lambda node=node: "quell recover" in why_unready(node), "held", PATIENCE)
        drill.step("found out", cluster.nodes)
        assert not any("restored directory" in node.log.read_text() for node in cluster.nodes)
        drill.until("recover", "accept")
        drill.end(figure)


@pytest.mark.parametrize("sample", ["0.1.0-format2"])
def test_directories_of_the_release_are_copied_into_place(sample, tmp_path, figure):
    """They count as put back: nobody is allowed before the one command, and then as before."""
    told = unpack(sample, tmp_path)
    began = time.monotonic()
    with running(tmp_path, told) as cluster:
        def answers():
            return [(then, now["decision"]) for node in cluster.nodes for asked in told["checks"]
                    for then, now in zip(asked["decisions"].values(), Api(node).check_many(
                        list(asked["decisions"]), asked["stream"], asked["topic"]), strict=True)]
        allowed = sum(now == "allow" for _, now in answers())
        Drill(cluster, 0).until("recover", "accept")
        for node in cluster.nodes:
            node.wait_ready()
        seconds, lost = time.monotonic() - began, sum(then != now for then, now in answers())
    figure(f"{len(told['marks'])} marks, {seconds:.1f} s; acknowledged and lost {lost}, "
           f"allowed before it was accepted {allowed}")
    assert (lost, allowed) == (0, 0)


def check_millis(node, is_over):
    """The 99th percentile of single checks over one connection, until told to end."""
    times, link = [], Dialed(*split(node.http), timeout=PATIENCE)
    headers = {"Authorization": f"Bearer {node.cluster.api_key}"}
    while not is_over() or len(times) < 100:
        path = f"/v1/check?stream=marketing&topic=news&address=reader{len(times)}%40example.net"
        began = time.perf_counter()
        answer = exchange(link, "GET", path, headers=headers)
        times.append(time.perf_counter() - began)
        assert answer.status == 200 and '"allow"' in answer.text, answer
        time.sleep(0.001)
    link.close()
    return 1_000 * sorted(times)[len(times) * 99 // 100]


@pytest.mark.alone
def test_a_backup_beside_checks(fresh, tmp_path, count, full, figure):
    """Seconds and bytes of a backup and of an increment, checks meanwhile, and a flipped byte."""
    drill, file = Drill(fresh(), count), tmp_path / "full.qbk"
    drill.settle()
    node, end = drill.nodes[0], time.monotonic() + (10 if full else 0)
    quiet = check_millis(node, lambda: time.monotonic() > end)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        backup = pool.submit(timed, drill.must, "backup", "--to", file)
        beside = check_millis(node, backup.done)
    drill.must("import", "-", "--stream", "marketing", "--cluster", drill.cluster.file,
               stdin="\n".join(f"later{n}@example.org" for n in range(count // 100)))
    added = tmp_path / "increment.qbk"
    adding = timed(drill.must, "backup", "--to", added, "--after", file)
    size = file.stat().st_size
    drill.must("backup", "--check", file)
    with file.open("r+b") as content:
        content.seek(size // 2)
        byte = content.read(1)[0]
        content.seek(size // 2)
        content.write(bytes([byte ^ 1]))
    began = time.monotonic()
    found = drill.command("backup", "--check", file)
    assert found.returncode == 1 and "damaged" in found.stderr, found
    finding = time.monotonic() - began
    figure(f"{count} marks: {backup.result():.1f} s, {size} bytes; checks' p99 {beside:.2f} ms "
           f"beside it, {quiet:.2f} ms before; a hundredth more: {adding:.1f} s, "
           f"{added.stat().st_size} bytes; a flipped byte found in {finding:.1f} s")
    file.unlink()


def timed(work, *words):
    """Seconds that it takes."""
    began = time.monotonic()
    work(*words)
    return time.monotonic() - began
