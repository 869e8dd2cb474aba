"""Zeroed, stale, swapped and truncated pages: no wrong allow, false clean verdict or crash loop.

`make live` damages 150 pages of a voter and 150 of a single node, a fifth of them while the node
runs. `make test` damages a few. Each fault is followed by the commands that the manual gives.
"""

import collections
import json
import os
import random
import shutil
import signal

import pytest

from api import Api
from cluster import address, call, eventually, quell, replaced
from joining import joiner
from pages import KINDS, PAGE, Pages
from planted import fill, repair_at

KEPT = ("marks", "registers", "index", "evidence", "history", "held", "counts")
DISPOSABLE = ("requests", "requests_by_time", "feed", "prints", "events", "free list")
TARGETS = [("state.mdb", table) for table in (*KEPT, *DISPOSABLE, "meta", "table list", "header")]
TARGETS += [("log.mdb", "meta"), ("log.mdb", "table list"), ("state.mdb", "marks")]
# What /readyz says when a single node waits for its operator.
CLOSED = ("damaged on every node", "stored settings are damaged", "restored from a copy")

Fault = collections.namedtuple("Fault", "file table kind is_running expected", defaults=[None])


def faults(full, *few):
    if not full:
        return [Fault("state.mdb", *each) for each in few]
    return [Fault(*TARGETS[n % len(TARGETS)], KINDS[n % 4], n % 5 == 0) for n in range(150)]


def must(*words, **options):
    done = quell(*words, **options)
    assert done.returncode == 0, done
    return done.stdout


def decisions(node, people):
    """Checks without a topic, because those read the database."""
    return [result["decision"] for result in Api(node).check_many(people, topic="*")]


class Drill:
    """A cluster with rows in every table, whose last node gets the faults."""

    def __init__(self, cluster, folder):
        self.cluster, self.node, self.folder = cluster, cluster.nodes[-1], folder
        self.dice = random.Random(os.environ.get("QUELL_SEEDS", "1"))
        self.outcomes = collections.defaultdict(collections.Counter)
        must("backup", "--to", folder / "empty.qbk", "--cluster", cluster.file)
        self.people = fill(cluster, 300, folder)
        self.api = Api(self.node)
        returning = self.opt_out(60)[:20]
        for person in returning:
            assert self.api.consent(person, self.api.ids(person)).status == 200
        cluster.settle()
        self.keep_old_pages()
        for person in returning:  # a stale page would allow these
            self.api.suppress(person)
        self.opt_out(10)
        cluster.add_key("check")
        cluster.settle()
        self.node.stop()
        self.node.run()

    def keep_old_pages(self):
        self.old = {name: Pages(self.node.data / name) for name in ("state.mdb", "log.mdb")}

    def opt_out(self, count):
        people = [address() for _ in range(count)]
        for person in people:
            self.api.suppress(person, request_id=person.split("@")[0])
        self.people += people
        return people

    @property
    def exit_code(self):
        return self.cluster.children[self.node.pid].poll()

    def stop(self):
        if self.exit_code is None:
            self.node.stop()

    def state(self):
        if self.exit_code is not None:
            return "exited"
        try:
            answer = call(self.node.admin, "GET", "/readyz")
        except OSError:
            return None
        if len(self.cluster.nodes) == 1 and any(words in answer.text for words in CLOSED):
            return "fails closed"
        return answer.status == 200 and "ready"

    def strike(self, fault):
        """Causes the fault, restarts the node once, and returns the outcome."""
        node = self.node
        if not fault.is_running:
            self.stop()
        elif self.exit_code is not None:
            node.run()
        self.before, self.file = Pages(node.data / "state.mdb"), Pages(node.data / fault.file)
        logged = node.log.stat().st_size
        self.pages = self.file.damage(fault.kind, fault.table, self.dice, self.old[fault.file])
        if fault.is_running:
            if repair_at(self.cluster, node, "--deep")[0] == 0:
                assert "allow" not in decisions(node, self.people), fault
            self.stop()
        node.run(wait=False)
        outcome = self.judge(fault)
        if outcome == "ready":
            log = node.log.read_bytes()[logged:]
            is_mended = any(word in log for word in (b"differ", b"damaged", b"restored directory"))
            outcome = "rebuilt" if b"was rebuilt" in log else "mended" if is_mended else "harmless"
        assert fault.expected in (None, outcome), (fault, outcome, node.log_end())
        self.outcomes[fault.kind][outcome] += 1
        self.outcomes[f"{fault.file}, {fault.table}"][outcome] += 1
        return outcome

    def judge(self, fault):
        node = self.node
        state = eventually(self.state, f"an outcome of {fault}")
        if state == "exited":
            assert self.exit_code == 78, f"a crash loop: {fault}\n{node.log_end()}"
            assert f"quell recover set-aside --data {node.data}" in node.log_end().splitlines()[-1]
            return "stops"
        if state == "fails closed":
            answer = self.api.send("GET", "/v1/check?stream=marketing&address=new@example.org")
            assert '"allow"' not in answer.text, fault
            return state
        assert set(decisions(node, self.people)) == {"deny"}, fault
        peers = len(self.cluster.nodes) - 1
        eventually(lambda: node.metric("quell_peer_linked_nodes") == peers, "its peers")
        # The first run also reports what it has mended.
        if all(repair_at(self.cluster, node, "--deep")[0] != 0 for _ in range(2)):
            return "reported"
        after = Pages(node.data / "state.mdb").rows
        for table in (*KEPT, "events"):
            lost = [key for key, value in self.before.rows[table].items()
                    if after[table].get(key) != value
                    and not (table in ("held", "counts") and after[table].get(key, b"") > value)]
            assert not lost, f"a clean verdict with {len(lost)} lost rows of {table}: {fault}"
        return state

    def refill(self):
        self.stop()
        moved = json.loads(must("recover", "set-aside", "--data", self.node.data, "--json"))
        assert os.path.exists(moved["folder"] + "/state.mdb")
        shutil.rmtree(moved["folder"])
        self.node.run()
        assert self.node.role() != "voter", "only an operator replaces a voter"
        command = ("voters", "replace", self.node.name, "--cluster", self.cluster.file)
        eventually(lambda: quell(*command).returncode == 0, "the replacement", every=0.2)
        eventually(lambda: self.node.role() == "voter" and self.node.is_ready(), "a voter again")
        assert set(decisions(self.node, self.people)) == {"deny"}
        self.keep_old_pages()
        self.opt_out(2)  # the feed and the idempotency keys are not copied
        self.cluster.settle()

    def salvage(self):
        """Restores and starts the node; returns the report and the number of lost recipients."""
        self.stop()
        new, keys = self.cluster.dir / "new", self.cluster.dir / "keys"
        shutil.rmtree(new, ignore_errors=True)
        done = quell("restore", self.folder / "empty.qbk", self.node.data, "--data", new,
                     "--keys", new / "keys", "--recovery-key", keys / "recovery.key",
                     "--old-cluster-key", keys / "cluster.key")
        assert done.returncode in (0, 2) and not list(new.glob("salvage*")), done
        command = replaced(self.node.command, "--cluster-key", new / "keys/cluster.key")
        self.restored = replaced(command, "--data", new)
        self.node.run(command=self.restored, wait=False)
        eventually(lambda: self.state() is not None, "the restored node")
        *known, stranger = decisions(self.node, [*self.people, address()])
        assert stranger == "unknown" and "allow" not in known
        assert "unknown" not in known or "is damaged" in done.stderr, done
        return done, known.count("unknown")

    def report(self, figure):
        for name in sorted(self.outcomes, key=lambda name: (name not in KINDS, name)):
            counts = ", ".join(f"{what} {n}" for what, n in sorted(self.outcomes[name].items()))
            figure(f"{name:28} {counts}")

    def forget_log(self):
        """Each start begins a new segment. An old one would bring every lost record back."""
        for _ in range(3):
            self.stop()
            self.node.run()
        self.stop()


def test_on_a_voter(fresh, tmp_path, full, figure):
    drill = Drill(fresh(nodes=3), tmp_path)
    for fault in faults(full, ("events", "zeroed", False, "rebuilt"),
                        ("index", "truncated", False, "stops"),
                        ("counts", "stale", False, "stops")):
        outcome = drill.strike(fault)
        if outcome == "stops" and not fault.is_running:
            # Much faster than a refill.
            drill.file.write(0, drill.file.content)
            (drill.node.data / "suspect").unlink()
        elif outcome in ("stops", "reported"):
            drill.refill()
        elif outcome == "rebuilt":
            drill.opt_out(2)
            drill.cluster.settle()
    drill.refill()
    drill.report(figure)


@pytest.mark.slow
def test_on_a_single_node(fresh, tmp_path, full, figure):
    drill, intact = Drill(fresh(), tmp_path), tmp_path / "intact"
    drill.forget_log()
    shutil.copytree(drill.node.data, intact)
    lost, damaged = collections.Counter(), collections.Counter()
    for fault in faults(full, ("marks", "swapped", False, "stops"), ("marks", "stale", False),
                        ("table list", "zeroed", False, "stops"),
                        ("feed", "zeroed", False, "rebuilt")):
        if drill.strike(fault) in ("stops", "fails closed", "reported"):
            _, count = drill.salvage()
            pages = set(drill.pages) & set(drill.file.of["marks"])
            on_pages = sum(len(drill.file.keys[number]) for number in pages)
            # A running node can write over intact pages after it has read a stale one.
            assert count <= on_pages or (fault.is_running and fault.kind == "stale"), fault
            lost[fault.kind] += count
            damaged[fault.kind] += on_pages
        drill.node.kill()
        shutil.rmtree(drill.node.data)
        shutil.copytree(intact, drill.node.data)
    shutil.rmtree(intact)
    drill.report(figure)
    for kind, count in sorted(damaged.items()):
        figure(f"{kind}: {lost[kind]} records lost, {count} on the damaged pages")


def test_a_salvaged_node_serves_and_grows(fresh, tmp_path):
    """One leaf of each table is lost, the whole index, and the branch above the records."""
    drill = Drill(fresh(), tmp_path)
    node, cluster = drill.node, drill.cluster
    node.stop()
    must("scrub", "--data", node.data)  # leaves no other copy of a row
    file = Pages(node.data / "state.mdb")
    for number in (file.of["marks"][0], *file.of["index"], *(file.of[name][-1] for name in KEPT)):
        file.write(number, bytes(PAGE))
    damaged = file.path.read_bytes()
    assert "damaged pages" in quell("scrub", "--data", node.data).stderr
    done, lost = drill.salvage()
    assert file.path.read_bytes() == damaged
    assert (done.returncode, lost) == (2, len(file.keys[file.of["marks"][-1]]))
    kept = len(drill.people) - lost
    assert f"suppression records: {kept} salvaged; at least {lost} are lost" in done.stderr

    node.command = drill.restored
    cluster.admin_key = (cluster.dir / "new/keys/admin.key").read_text().strip()
    admin = {"QUELL_ADMIN_URL": f"http://{node.admin}", "QUELL_ADMIN_KEY": cluster.admin_key}
    must("recover", "accept", env=admin)
    node.wait_ready()
    assert drill.api.decision(address()) == "allow"
    person = next(each for each in reversed(drill.people) if drill.api.decision(each) == "deny")
    assert drill.api.consent(person, drill.api.ids(person)).status == 200
    second = joiner(cluster, "n2", "z2", node.entry["peer"])
    eventually(lambda: decisions(second, drill.people).count("deny") == kept - 1, "the records")
    must("backup", "--to", tmp_path / "after.qbk", env=admin)


@pytest.mark.parametrize("finder", ["background", "repair", "crash"])
def test_a_large_file_is_verified_after_a_finding_or_a_crash(fresh, finder):
    """An ordinary start does not read all its pages."""
    cluster = fresh()
    node = cluster.node
    Api(node).suppress(address())
    assert "in use" in quell("recover", "set-aside", "--data", node.data).stderr
    node.stop()
    file = Pages(node.data / "state.mdb")
    file.write(file.of["events"][0], bytes(PAGE))
    os.truncate(file.path, 65 << 20)
    node.run()
    if finder == "crash":
        node.signal(signal.SIGABRT)
    if finder == "repair":
        assert repair_at(cluster, node, "--deep")[0] != 0
    assert node.reap() == (-signal.SIGABRT if finder == "crash" else 70)
    node.run()
    assert Pages(file.path).rows["events"] == file.rows["events"]
    assert node.metric("quell_verify_corruptions_total") == 1
    assert not (node.data / "suspect").exists()


def test_a_corrupt_row_of_any_table_is_reported(fresh):
    cluster = fresh()
    Api(cluster.node).suppress(address())
    cluster.node.stop()
    file = Pages(cluster.node.data / "state.mdb")
    value = next(iter(file.rows["index"].values()))
    file.write(0, file.content.replace(value, value[:-8] + bytes(8)))
    cluster.node.run()
    code, answer = repair_at(cluster, cluster.node, "--deep")
    assert (code, answer["deep"]["marks_damaged"]) == (1, 1)
    assert cluster.node.metric("quell_verify_corruptions_total") == 1
