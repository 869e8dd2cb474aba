"""A witness file that a node could not read at its start is neither ignored nor overwritten."""

import os
from collections.abc import Callable
from pathlib import Path

import pytest

from api import Api
from cluster import Cluster, Node, address, eventually, outlast, quell
from dark import admin, alive, decisions, put_back, snapshot, why_unready

Fresh = Callable[..., Cluster]


class Site:
    """A cluster whose voters keep their witness files on a disk that can be unmounted."""

    def __init__(self, cluster: Cluster, folder: Path, *, required: bool) -> None:
        self.nodes: list[Node] = cluster.nodes
        self.disk, self.away = folder / "disk", folder / "unmounted"
        self.env = {} if required else {"QUELL_WITNESS_REQUIRED": "false"}
        self.disk.mkdir()
        for node in self.nodes:
            (self.disk / node.name).touch()  # spares the wait for a missing file
        self.restart()
        self.wait_until_recorded()

    def start(self, node: Node) -> None:
        alive(node, {"QUELL_WITNESS": str(self.disk / node.name), **self.env})

    def restart(self, meanwhile: Callable[[], object] = lambda: None) -> None:
        for node in self.nodes:
            node.stop()
        meanwhile()
        for node in self.nodes:
            self.start(node)

    def files(self) -> dict[str, bytes]:
        """The witness files' contents; empty for a missing file."""
        found = {}
        for node in self.nodes:
            try:
                found[node.name] = (self.disk / node.name).read_bytes()
            except FileNotFoundError:
                found[node.name] = b""
        return found

    def unmount(self) -> None:
        self.disk.rename(self.away)
        self.disk.mkdir()

    def mount(self) -> None:
        self.disk.rename(self.disk.with_name("covered"))
        self.away.rename(self.disk)

    def run(self, *words: str) -> str:
        node = self.nodes[0]
        return quell(*words, env=admin(node, node.cluster.admin_key)).stdout

    def wait_until_recorded(self) -> None:
        eventually(lambda: all((node.data / "witness-path").exists() for node in self.nodes),
                   "the data directories record the files")

    def lose_opt_out(self, meanwhile: Callable[[], object]) -> str:
        """Restarts on disks that lack an opt-out which the files list; returns its recipient."""
        disks: dict[Node, dict[Path, bytes]] = {}
        self.restart(lambda: disks.update({node: snapshot(node) for node in self.nodes}))
        for node in self.nodes:
            node.wait_ready()
        recipient = address()
        # The first change of a file may be older than the opt-out.
        for each in (recipient, address()):
            before = self.files().items()
            Api(self.nodes[0]).suppress(each)
            eventually(lambda before=before: not before & self.files().items(), "files change")

        def roll_back() -> None:
            for node, files in disks.items():
                put_back(node, files)
            meanwhile()
        self.restart(roll_back)
        return recipient

    def wait_for_loss(self) -> None:
        eventually(lambda: all("lost writes" in why_unready(node) for node in self.nodes),
                   "the loss is reported")


@pytest.mark.slow
def test_required_files_stop_a_rollback_but_no_rolling_restart(
        fresh: Fresh, tmp_path: Path) -> None:
    site = Site(fresh(nodes=3), tmp_path, required=True)
    lost = site.lose_opt_out(site.unmount)

    def is_stuck() -> bool:
        assert all(decisions(node, [lost]) == {"unknown"} for node in site.nodes)
        return "STUCK" in site.run("recover")
    eventually(is_stuck, "the wait outlasts its usual limit", every=0.5)
    Api(site.nodes[0]).suppress(stored := address())
    outlast(1)  # for the limit of the voters that started later
    assert is_stuck() and all("witness" in why_unready(node) for node in site.nodes)
    assert not list(site.disk.iterdir())
    site.mount()
    site.wait_for_loss()
    before = site.files().items()
    site.run("recover", "accept")
    eventually(lambda: not before & site.files().items(), "the files are written again")
    site.wait_until_recorded()

    site.unmount()
    for node in site.nodes:
        node.stop()
        site.start(node)
        node.wait_ready()
        assert decisions(node, [stored]) == {"deny"} and decisions(node, [address()]) == {"allow"}
    assert f"touch {site.disk / 'n1'}" in site.run("doctor")
    (site.disk / "n1").touch()
    eventually(lambda: site.files()["n1"], "the node replaces the lost file")


def test_accept_ends_the_wait_for_a_lost_file(fresh: Fresh, tmp_path: Path) -> None:
    cluster = fresh(caches=1)
    site, cache = Site(cluster, tmp_path, required=True), cluster.caches[0]
    site.restart(site.unmount)
    eventually(lambda: "STUCK" in site.run("recover"), "the voter is stuck", every=0.5)
    assert "if the file is lost, run `quell recover accept`" in site.run("doctor")
    assert decisions(cache, [address()]) == {"unknown"}
    site.run("recover", "accept")
    eventually(lambda: decisions(cache, [address()]) == {"allow"}, "the cache node allows")
    eventually(lambda: site.files()["n1"], "the node creates a new file")


def test_a_file_that_is_mounted_after_the_wait_reveals_the_loss(
        fresh: Fresh, tmp_path: Path) -> None:
    site = Site(fresh(), tmp_path, required=False)
    node, lost = site.nodes[0], site.lose_opt_out(site.unmount)
    evidence = (site.away / "n1").read_bytes()
    node.wait_ready()
    eventually(lambda: "was missing" in site.run("doctor"), "doctor reports it", every=0.2)
    assert node.metric('quell_health_findings_count{cause="witness"}') == 1
    site.mount()
    Api(node).suppress(address())
    site.wait_for_loss()
    assert decisions(node, [lost]) == {"unknown"} and site.files()["n1"] == evidence


def test_a_hanging_backup_directory_does_not_hide_the_file(fresh: Fresh, tmp_path: Path) -> None:
    site, backups = Site(fresh(), tmp_path, required=False), tmp_path / "backups"
    backups.mkdir()
    os.mkfifo(backups / "quell-2026-01-01T00-00-00Z.qbk")
    lost = site.lose_opt_out(lambda: site.env.update(QUELL_BACKUP=str(backups)))
    site.wait_for_loss()
    assert decisions(site.nodes[0], [lost]) == {"unknown"}


def test_witness_required_needs_a_file(tmp_path: Path) -> None:
    (file := tmp_path / "quell.yaml").write_text("witness_required: true\n")
    done = quell("config", "check", "--config", file)
    assert done.returncode == 78 and "also set `witness`" in done.stderr, done
