"""`quell doctor` names the cause of each broken state under traffic, and its advice fixes it.

The command gets one admin address, never that of the broken node. A state is a generator: it breaks
the cluster, yields words that the finding must contain, and is sent the finding to follow.
"""

import contextlib
import functools
import json
import os
import re
import resource
import shutil
import signal
import threading

import pytest

from certificates import Authority
from clock import shim
from cluster import address, call, eventually, quell
from disks import Disk
from faults import SEGMENTS, Fault, built
from machines import Site


class Patient(Site):
    """Three voters, a replica (n4) and a cache node (n5); n3 has TLS and makes the backups."""

    volume = None

    def mount(self):
        """Gives n3 a file system of its own, if this machine allows that."""
        volume = Disk(self.folder)
        if not volume.format():
            self.volume = volume
            self.home(3).mkdir()
            (volume.mount / "n3").mkdir()
            (self.home(3) / "quell-data").symlink_to(volume.mount / "n3")

    def build(self):
        self.init(1)
        self.found()
        self.grow()
        self.join(4)
        self.join(5, "--cache")
        self.root, self.remote = Authority(self.folder), self.folder / "remote"
        self.remote.mkdir()
        issued = self.root.issue("node")
        self.disk = Fault(built(self.folder), self.folder, 1, "EIO", SEGMENTS, sticky=True)
        self.env[3] = self.disk.env
        self.configure(
            3, tls_cert=issued.cert, tls_key=issued.key, tls_listeners="resp",
            backup=self.folder / "spool", backup_increment_every="1m",
            backup_upload_command=f"cp %p {self.remote}/%f")
        self.restart(3)

    def configure(self, n, **keys):
        file = self.home(n) / "quell.yaml"
        kept = [line for line in file.read_text().splitlines() if line.split(":")[0] not in keys]
        file.write_text("\n".join(kept + [f"{key}: {value}" for key, value in keys.items()]) + "\n")

    def restart(self, n):
        if n in self.running:
            self.kill(n)
        self.start(n)

    def hasten_backup(self, key):
        """A revoked key starts an increment at once."""
        self.succeeds(1, "key", "add", key, "--tenant", "acme", "--scopes", "check")
        self.succeeds(1, "key", "rm", key, "--tenant", "acme")

    def follow(self, finding, command, n=3):
        """Runs the command of a finding that begins with these words, as it is printed."""
        (text,) = re.findall(f"`({command}[^`]*)`", finding)
        if text == "systemctl restart quell":
            self.restart(n)
        elif text == "systemctl reload quell":
            self.running[n].send_signal(signal.SIGHUP)
        else:
            done = self.run([1], *text.replace("NAME", f"n{n}").split()[1:])
            assert done.returncode == 0, done

    def until(self, judge, what, n=1):
        """Repeats `quell doctor` until the judge returns something."""
        def ask():
            self.last = self.run([n], "doctor", "--json")
            return judge(self.last.returncode, json.loads(self.last.stdout))
        try:
            return eventually(ask, what, every=0.4)
        except AssertionError as error:
            raise AssertionError(f"{error}: {self.last.stdout}") from None

    def finding(self, words, n=1):
        return self.until(lambda code, said: code == 1 and next(
            (one["text"] for one in said["findings"] if words in one["text"]), None), words, n)

    def recovers(self):
        """Only a nearly full disk of this machine, and notes, may remain."""
        self.until(lambda code, said: said["tolerated_failures"] == 1 and (code == 0 or all(
            one["cause"] == "disk_space" and not self.volume or one["kind"] == "note"
            for one in said["findings"])), "a healthy cluster")


def stopped_voter(site):
    site.kill(3)
    finding = yield "voter n3 is"
    site.finding("may stop if one more voter fails", n=5)
    site.follow(finding, "systemctl")


def new_disk(site):
    site.lose_disk(2)
    site.start(2)
    site.follow((yield "n2 has a new disk"), "quell voters")


def failing_disk(site):
    site.disk.arm()
    finding = yield "voter n3 is"
    assert "journalctl" in finding and "the store failed" in (site.home(3) / "log").read_text()
    assert site.run([1], "status").returncode == 1
    metrics = call(f"127.0.0.1:{site.port(1, 1)}", "GET", "/metrics").text
    assert 'quell_health_findings_count{cause="tolerance"} 1' in metrics
    site.disk.end()
    site.follow(finding, "systemctl")


def full_disk(site):
    with open(site.volume.mount / "filler", "wb") as filler:
        os.posix_fallocate(filler.fileno(), 0, shutil.disk_usage(site.volume.mount).free)
    assert "free space on n3" in (yield "0 % of the disk of n3 is free")
    os.unlink(filler.name)


def stalled_disk(site):
    site.env[3] = site.disk.env | {"FAULTSHIM_ERRNO": "HANG"}
    site.restart(3)
    site.recovers()
    site.disk.arm()
    assert "iostat" in (yield "the disk of n3 does not finish a write")
    site.finding("any other problem of n3")
    site.disk.end()


def expiring_intermediate(site):
    Authority(site.folder, "middle", site.root, days=(-1, 5)).issue("node")
    assert "renew it" in (yield "node.pem on n3 expires in 4 days")
    site.root.issue("node")


def expired_renewal(site):
    Authority(site.folder, "middle", site.root, days=(-9, -1)).issue("node")
    assert "`quell config check` on n3" in (yield "n3 cannot use its new TLS files")
    done = quell("config", "check", "--config", site.home(3) / "quell.yaml")
    assert "an intermediate certificate expired" in done.stdout + done.stderr, done
    site.root.issue("node")


def failed_reload_on_a_cache_node(site):
    site.configure(5, log_level="loud")
    site.running[5].send_signal(signal.SIGHUP)
    finding = yield "n5 could not reload"
    site.configure(5, log_level="info")
    site.follow(finding, "systemctl", 5)


def pending_restart(site):
    site.configure(4, region="elsewhere")
    site.running[4].send_signal(signal.SIGHUP)
    site.follow((yield "changes on n4 need a restart"), "systemctl", 4)


def expiring_key(site):
    viewer = site.run([1], "key", "add", "soon", "--tenant", "acme", "--scopes", "view",
                      "--no-tenant-only", "--expires", "2d").stdout.strip()
    finding = yield "API key soon of acme expires"
    status = call(f"127.0.0.1:{site.port(1, 1)}", "GET", "/v1/status",
                  headers={"Authorization": f"Bearer {viewer}"})
    assert status.status == 200 and "soon" not in status.text, "only admins see names of keys"
    site.follow(finding, "quell key")


def failing_backups(site):
    spool = site.folder / "spool"
    site.running[3].send_signal(signal.SIGSTOP)
    spool.rename(site.folder / "unmounted")
    spool.touch()
    site.running[3].send_signal(signal.SIGCONT)
    site.hasten_backup("first")
    assert "on n3" in (yield f"{spool} cannot be written")
    site.running[3].send_signal(signal.SIGSTOP)  # or it might create an empty directory
    spool.unlink()
    (site.folder / "unmounted").rename(spool)
    site.running[3].send_signal(signal.SIGCONT)


def truncated_backups(site):
    spool = site.folder / "spool"
    site.hasten_backup("third")
    for file in eventually(lambda: list(spool.glob("*-n3.qbk")), "a full backup"):
        os.truncate(file, file.stat().st_size - 1)
    assert f"`quell backup --check {spool}`" in (yield "backups of n3 were deleted or damaged")
    eventually(lambda: list(spool.glob("*-n3.qbk")), "another full backup")
    for file in (*spool.glob("*.damaged"), *spool.glob("*.missing")):
        file.unlink()


def wrong_cluster_key(site):
    (site.home(2) / "keys/cluster.key").write_text("ab" * 32)
    site.restart(2)
    site.refusal(2)
    finding = yield "`quell doctor` on that machine"
    # Not the node's own file, because the command would contact its `public_url`.
    (file := site.folder / "local.yaml").write_text(f"data: {site.home(2)}/quell-data\n")
    assert "cluster.key: does not decrypt" in site.run([1], "doctor", "--config", file).stdout
    site.copy_key(2)
    site.follow(finding, "systemctl", 2)


def file_size_limit(site):
    resource.prlimit(site.running[2].pid, resource.RLIMIT_FSIZE, (4_096, 4_096))
    finding = yield "`quell doctor` on that machine"
    (file := site.folder / "local.yaml").write_text(f"data: {site.home(2)}/quell-data\n")
    assert "File too large" in site.run([1], "doctor", "--config", file).stdout
    site.follow(finding, "systemctl", 2)


def failing_uploads(site):
    site.remote.rename(site.folder / "away")
    site.hasten_backup("second")
    assert "journalctl" in (yield "n3 cannot upload its backups")
    eventually(lambda: "cp: cannot create" in (site.home(3) / "log").read_text(), "the cause")
    (site.folder / "away").rename(site.remote)


def frozen_voter(site):
    site.running[3].send_signal(signal.SIGSTOP)
    site.follow((yield "voter n3 is"), "systemctl")


def lost_majority(site):
    site.kill(2)
    site.kill(3)
    assert "bring back n2, n3" in (yield "no majority of the voters is working")
    for n in 2, 3:
        site.follow(site.finding(f"voter n{n} is"), "systemctl", n)


def shared_zone(site):
    def move(zone):
        site.configure(3, zone=zone)
        site.restart(3)
        site.prints(1, f"n3\talive\tvoter\t{zone}", "members")
    move("z1")
    site.follow(site.finding("n3 is in zone z1, but writes still count it for z3"), "quell voters")
    finding = yield "n1 in z1, n2 in z2, n3 in z1"
    site.prints(1, '"seated":true', "voters", "list", "--json", count=3)
    move("z3")
    site.follow(finding, "quell voters")


def deleted_data(site):
    shutil.move(site.home(2) / "quell-data", site.folder / "deleted")
    finding = yield "n2 cannot find its data"
    assert site.run([1], "status").returncode == 1
    site.follow(finding, "systemctl", 2)
    site.follow(site.finding("n2 has a new disk"), "quell voters")


def other_public_url(site):
    site.configure(2, public_url="https://other.example.com")
    site.restart(2)
    assert "https://other.example.com on n2" in (yield "public_url differs")
    site.configure(2, public_url="https://unsubscribe.example.com")
    site.restart(2)


def wrong_clock(site):
    site.env[2] = shim(site.folder) | {"CLOCKSHIM_AHEAD": "120"}
    site.restart(2)
    assert "`chronyc makestep` on n2" in (yield "the clock of n2 is")
    del site.env[2]
    site.restart(2)


def lost_replica(site):
    site.lose_disk(4)
    site.follow((yield "n4 is unreachable"), "quell evict")


SHORT = [stopped_voter, failing_disk, expiring_intermediate, failed_reload_on_a_cache_node,
         expiring_key, failing_backups]
LONG = [new_disk, expired_renewal, pending_restart, failing_uploads, frozen_voter, lost_majority,
        shared_zone, deleted_data, other_public_url, lost_replica, stalled_disk, wrong_clock,
        truncated_backups, wrong_cluster_key, file_size_limit]


@contextlib.contextmanager
def traffic(site):
    """Opt-outs and checks at n1. Every acknowledged opt-out must reach all voters."""
    done, stored = threading.Event(), []

    def post(n, path, **body):
        headers = {"Authorization": f"Bearer {site.key}", "Content-Type": "application/json"}
        text = json.dumps({"stream": "marketing", **body})
        return call(f"127.0.0.1:{site.port(n)}", "POST", path, text, headers)

    def send():
        for _ in range(1_000):
            if post(1, "/v1/suppressions", address=(reader := address())).status == 200:
                stored.append(reader)
            post(1, "/v1/check", addresses=[reader])
            if done.wait(0.1):
                return

    def decisions():
        return {one["decision"] for n in (1, 2, 3)
                for one in post(n, "/v1/check", addresses=stored).json()["results"]}
    thread = threading.Thread(target=send)
    thread.start()
    try:
        eventually(lambda: stored, "the first opt-out")
        yield
    finally:
        done.set()
        thread.join()
    eventually(lambda: decisions() == {"deny"}, "every opt-out on every voter", every=0.2)


@pytest.fixture
def site(tmp_path):
    made = Patient(tmp_path)
    yield made
    for n in list(made.running):
        made.kill(n)
    if made.volume:
        made.volume.unplug()


@pytest.mark.slow
def test_broken_states(site, full, figure):
    if full:
        site.mount()
    site.build()
    site.recovers()
    for state in SHORT + LONG * full + [full_disk] * bool(site.volume):
        with traffic(site):
            steps = state(site)
            finding = site.finding(next(steps))
            with pytest.raises(StopIteration):
                steps.send(finding)
            site.recovers()
        figure(f"{state.__name__}: {finding}")
    site.succeeds(1, "repair", "--deep")


@pytest.mark.slow
def test_an_edge_machine_needs_only_a_view_key(site):
    site.build()
    site.recovers()
    view, staff = (
        site.run([1], "key", "add", *words, "--tenant", "acme", "--scopes", "view").stdout.strip()
        for words in (["edge", "--no-tenant-only"], ["staff"]))

    def doctor(n, key, *flags):
        return quell("doctor", *flags, env={
            "QUELL_ADMIN_URL": f"127.0.0.1:{site.port(n, 1)}", "QUELL_ADMIN_KEY": key})

    if "of the disk" in site.last.stdout:
        pytest.skip("this machine's disk is nearly full, so no node is healthy")
    for n in 4, 5:
        # The key and the voters' reports reach an edge node later.
        eventually(lambda n=n: (done := doctor(n, view, "--edge")).returncode == 0
                   and f"n{n} is ready" in done.stdout, "a healthy node", every=0.4)
        assert doctor(n, view).returncode != 0
        refused = doctor(n, staff, "--edge")
        assert refused.returncode == 2 and "use an active `view` key" in refused.stdout, refused
    assert "unseen\tn1 is a voter" in doctor(1, view, "--edge").stdout
    for n in 1, 2, 3:
        site.kill(n)
    for n in 4, 5:
        eventually(lambda n=n: doctor(n, view, "--edge").returncode == 1, "the outage", every=0.4)


def test_an_incomplete_change_of_voters_is_not_safe(site):
    """n3 stops before it has caught up, so n2 cannot stand in for n1 yet."""
    site.init(1)
    site.found()
    for n in 2, 3:
        site.join(n)
        site.succeeds(n, "status")
    site.running[3].send_signal(signal.SIGSTOP)
    site.succeeds(1, "voters", "add", "n2", "n3")
    site.prints(1, '"seated":true', "voters", "list", "--json", count=2)
    assert site.run([1], "voters", "list").stdout.count("seated") == 1
    site.finding("a change of voters is not complete")
    assert json.loads(site.last.stdout)["tolerated_failures"] == 0
    site.running[3].send_signal(signal.SIGCONT)
    site.until(lambda _, said: said["tolerated_failures"] == 1, "the end of the change")
    site.kill(1)
    site.succeeds(2, "suppress", address(), "--stream", "marketing")


def test_voters_that_are_not_connected(networked):
    """Every node is ready, and n1 reaches both others."""
    cluster = networked(kind="namespaces")
    ask = functools.partial(cluster.cli, cluster.node)
    eventually(lambda: cluster.node.status()["tolerated_failures"] == 1, "a healthy cluster")
    cluster.network.cut(1, 2)
    eventually(lambda: "voters n2 and n3 are not connected" in ask("doctor").stdout,
               "the finding", every=0.5)
    assert ask("status").returncode == 1
    cluster.network.heal()
    eventually(lambda: ask("status").returncode == 0, "a healthy cluster", every=0.5)
