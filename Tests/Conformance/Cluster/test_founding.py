"""A cluster that grows from one node: it is founded once, and its voters meet without UDP."""

import contextlib
import json
import os
import shutil
import socket
import subprocess
from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace

import pytest

from cluster import BINARY, call, eventually, free_block, is_heard, quell
from relay import Wire

ADA = ("ada@example.com", "--stream", "marketing")


class Site:
    """Up to three machines, numbered from 1, each with a configuration from `quell init`."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.base, self.host, self.key = folder, free_block(3), "127.0.0.1", ""
        self.running: dict[int, subprocess.Popen[bytes]] = {}

    def home(self, n: int) -> Path:
        return self.folder / f"n{n}"

    def port(self, n: int, offset: int = 0) -> int:
        return self.base + 10 * (n - 1) + offset

    def init(self, n: int, *flags: str) -> None:
        done = quell("init", "--config", self.home(n) / "quell.yaml", "--name", f"n{n}", "--zone",
                     f"z{n}", "--public-url", "https://unsubscribe.example.com", *flags)
        assert done.returncode == 0, done

    def start(self, n: int, *flags: object) -> None:
        words = [BINARY, "serve", "--config", self.home(n) / "quell.yaml", "--listen", "127.0.0.1",
                 "--advertise", self.host, "--base-port", self.port(n), "--worker-threads", 1]
        with open(self.home(n) / "log", "wb") as log:
            self.running[n] = subprocess.Popen(
                list(map(str, [*words, *flags])), env={}, stdin=subprocess.DEVNULL, stderr=log)

    def kill(self, n: int) -> None:
        self.running[n].kill()
        self.running.pop(n).wait()

    def lose_disk(self, n: int) -> None:
        self.kill(n)
        shutil.rmtree(self.home(n) / "quell-data")

    def refusal(self, n: int) -> str:
        """The last line of a node that exits with 78."""
        assert self.running[n].wait(timeout=60) == 78
        return (self.home(n) / "log").read_text().splitlines()[-1]

    def run(self, nodes: list[int], *words: object) -> subprocess.CompletedProcess[str]:
        public, admin = (",".join(f"127.0.0.1:{self.port(n, at)}" for n in nodes) for at in (0, 1))
        return quell(*words, env={
            "QUELL_URL": public, "QUELL_ADMIN_URL": admin, "QUELL_API_KEY": self.key or "none",
            "QUELL_ADMIN_KEY": f"@{self.home(1)}/keys/admin.key"})

    def succeeds(self, n: int, *words: object) -> None:
        eventually(lambda: self.run([n], *words).returncode == 0, words, 60, 0.2)

    def prints(self, n: int, text: str, *words: object, count: int = 1) -> None:
        eventually(lambda: self.run([n], *words).stdout.count(text) == count, text, 60, 0.2)

    def found(self, *flags: object) -> None:
        """Starts n1, and stores Ada's opt-out."""
        self.start(1, *flags)
        self.succeeds(1, "tenant", "add", "acme")
        self.succeeds(1, "stream", "add", "marketing", "--tenant", "acme")
        self.key = self.run([1], "key", "add", "worker", "--tenant", "acme", "--scopes",
                            "check,suppress").stdout.strip()
        self.succeeds(1, "suppress", *ADA)

    def grow(self) -> None:
        """Adds two voters that are given only n1's address."""
        for n in 2, 3:
            (self.home(n) / "keys").mkdir(parents=True)
            shutil.copy(self.home(1) / "keys" / "cluster.key", self.home(n) / "keys")
            self.init(n, "--host", self.host, "--join", f"{self.host}:{self.port(1, 3)}")
            self.start(n)
        self.succeeds(1, "voters", "add", "n2", "n3")
        self.await_voters()

    def await_voters(self) -> None:
        """Until the change of voters is complete, writes also need a majority of the old ones."""
        def is_complete(n: int) -> bool:
            done = self.run([n], "voters", "list", "--json")
            found = json.loads(done.stdout) if done.returncode == 0 else {"joint": True}
            return not found["joint"] and sum(one["seated"] for one in found["voters"]) == 3
        eventually(lambda: all(map(is_complete, (1, 2, 3))), "three voters", 60, 0.2)

    def replace(self, n: int) -> None:
        """Follows the advice of `doctor` for a voter that runs on a new disk."""
        other = n % 3 + 1
        self.prints(other, f"`quell voters replace n{n}`", "doctor")
        assert f"`quell voters replace n{n}`" in self.run([other], "status").stderr
        self.succeeds(other, "voters", "replace", f"n{n}")
        self.await_voters()
        self.prints(n, "deny", "check", *ADA)


@pytest.fixture
def site(tmp_path: Path) -> Iterator[Site]:
    made = Site(tmp_path)
    made.init(1)
    yield made
    for n in list(made.running):
        made.kill(n)


def test_disks_are_replaced_after_a_restore(site: Site, tmp_path: Path) -> None:
    site.found()
    site.succeeds(1, "backup", "--to", tmp_path / "full.qbk")
    site.kill(1)
    old = site.home(1).rename(tmp_path / "old")
    done = quell("restore", tmp_path / "full.qbk", "--data", site.home(1) / "quell-data", "--keys",
                 site.home(1) / "keys", "--recovery-key", old / "keys" / "recovery.key")
    assert done.returncode == 0, done
    site.init(1)
    assert not (site.home(1) / "founding" / "permit").exists()
    site.start(1)
    site.grow()
    site.succeeds(1, "recover", "accept")
    for n in (1, 2, 3) if os.environ.get("QUELL_LIVE") == "full" else (1,):
        site.lose_disk(n)
        site.start(n)
        site.replace(n)
    findings = site.run([1, 2, 3], "doctor")
    assert findings.returncode in (0, 1) and "second, empty" not in findings.stdout, findings


def test_a_used_permit_refuses(site: Site) -> None:
    """Even without the marker; and a click meanwhile is not called invalid."""
    site.found()
    site.lose_disk(1)
    for marker in site.home(1).glob("founding/founded-*"):
        marker.unlink()
    site.start(1)
    eventually(lambda: is_heard(site.port(1)), "the node listens")
    click = call(f"127.0.0.1:{site.port(1)}", "POST", "/u/" + "A" * 90,
                 "List-Unsubscribe=One-Click")
    assert click.status == 503
    line = site.refusal(1)
    assert "quell voters replace n1" in line and "quell restore" in line, line


def test_the_marker_overrides_bootstrap_true(site: Site) -> None:
    """A running cluster of an earlier release gets the marker; the message names the way out."""
    flags = ("--bootstrap", "--peer-listen", "off")
    site.found(*flags)
    site.kill(1)
    shutil.rmtree(site.home(1) / "founding", ignore_errors=True)
    site.start(1, *flags)
    marker = eventually(lambda: next(site.home(1).glob("keys/founded-*"), None), "the marker")
    site.lose_disk(1)
    site.start(1, *flags)
    assert f"delete {marker} " in site.refusal(1)
    marker.unlink()
    site.found(*flags)


def test_without_a_marker_former_peers_protect(site: Site) -> None:
    """The keys are on the data disk, so there is no place for a marker."""
    shutil.rmtree(site.home(1) / "founding", ignore_errors=True)
    keys = site.home(1) / "quell-data" / "keys"
    flags = ("--bootstrap", "--cluster-key", keys / "cluster.key")
    shutil.copytree(site.home(1) / "keys", keys)
    site.found(*flags)
    site.prints(1, "allow", "check", "grace@example.com", *ADA[1:])
    assert "second, empty" not in site.run([1], "doctor").stdout
    site.grow()
    site.prints(2, "bad\tn1 could create a second, empty cluster", "doctor")
    site.lose_disk(1)
    shutil.copytree(site.home(1) / "keys", keys)
    site.start(1, *flags)
    site.replace(1)
    site.kill(1)
    site.start(1)
    site.prints(2, "seated", "voters", "list", count=3)
    site.prints(2, "second, empty", "doctor", count=0)


def test_commands_compare_cluster_ids(site: Site) -> None:
    site.found()
    site.init(2)
    site.start(2, "--admin-key-file", site.home(1) / "keys" / "admin.key")
    site.succeeds(2, "tenant", "add", "acme")
    for words in (["status"], ["repair"], ["tenant", "add", "other"], ["check", *ADA]):
        done = site.run([1, 2], *words)
        assert done.returncode == 78 and "different clusters" in done.stderr, done
    done = site.run([1, 2], "doctor")
    assert done.returncode == 1 and "bad\tthe nodes belong to different" in done.stdout, done


def test_voters_meet_without_udp(site: Site) -> None:
    """The advertised addresses forward TCP and discard UDP."""
    site.host = "127.0.0.2"
    with contextlib.ExitStack() as opened:
        for n in 1, 2, 3:
            at = (site.host, site.port(n, 3))
            wire = Wire(SimpleNamespace(entry={"peer": f"127.0.0.1:{at[1]}"}), at=at)
            opened.enter_context(wire.listener)
            opened.callback(wire.listener.shutdown, socket.SHUT_RDWR)
            opened.enter_context(socket.socket(type=socket.SOCK_DGRAM)).bind(at)
        site.found()
        site.grow()
        site.prints(2, "warning\tUDP from n1, n2, n3 to a peer is blocked", "doctor")
        site.kill(1)
        site.succeeds(2, "suppress", "grace@example.com", *ADA[1:])
        site.prints(3, "deny", "check", "grace@example.com", *ADA[1:])


def test_a_second_init_does_not_permit_a_second_cluster(site: Site) -> None:
    site.found()
    site.lose_disk(1)
    config = site.home(1) / "quell.yaml"
    config.unlink()
    done = quell("init", "--config", config)
    assert done.returncode == 78 and "has belonged to a cluster" in done.stderr, done
    Path(done.stderr.split()[-1]).unlink()
    site.init(1)
