"""Debian 12 machines without Swift, each with its own systemd, joined by a switch.

One is made by debootstrap, the others are copies. A machine lives in namespaces of its own; from
outside it is reached by `run` alone.
"""

import re
import shutil
import signal
import subprocess

from certificates import Authority
from cluster import DEADLINE, ROOT, eventually
from namespaces import Namespaces, run

# What a bare Debian lacks and an operator has: the machines have no network but their own.
INCLUDED = ("systemd,systemd-sysv,dbus,adduser,curl,libuv1,liblmdb0,libidn2-0,sudo,iproute2,procps,"
            "openssh-server,openssh-client,openssl,ca-certificates,haproxy,keepalived")
# What the package recommends: the machines reach no mirror.
INCLUDED += ",libgmime-3.0-0"


class Debian:
    """One machine."""

    def __init__(self, folder, name):
        self.folder, self.name, self.said = folder, name, []
        (folder / "etc" / "hostname").write_text(f"{name}\n")
        self.process = subprocess.Popen(
            ["unshare", "--pid", "--fork", "--mount", "--uts", "--ipc", "--net", "--cgroup",
             "--kill-child", ROOT / "Tests" / "Live" / "boot.sh", folder],
            stdin=subprocess.DEVNULL, start_new_session=True)
        eventually(lambda: self.first() and
                   self.run("systemctl is-system-running || true").stdout.strip()
                   in ("running", "degraded"), f"systemd of {name} is up", every=0.2)

    def first(self):
        """The pid of its systemd; None while there is none."""
        found = subprocess.run(
            ["pgrep", "-P", str(self.process.pid)], capture_output=True, text=True, check=False)
        return found.stdout.split()[0] if found.stdout else None

    def run(self, script):
        """A shell in it, as its root."""
        pid = self.first()
        assert pid, f"{self.name} has ended"
        return subprocess.run(
            ["nsenter", "-t", pid, "-a", "-r", "-w", "/usr/bin/env", "-i",
             "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/srv", "DEBIAN_FRONTEND=noninteractive",
             "/bin/bash", "-euc", f"cd /srv\n{script}"],
            capture_output=True, text=True, timeout=DEADLINE, check=False, stdin=subprocess.DEVNULL)

    def ok(self, script):
        """As `run`, and it must end well; its output."""
        done = self.run(script)
        assert done.returncode == 0, (self.name, script, done.stdout, done.stderr)
        return done.stdout

    def type(self, command):
        """A command as a page prints it; what was exported before still counts."""
        if command.startswith("export "):
            self.said.append(command)
        return self.ok("\n".join([*self.said, command]))

    def stop(self):
        """Ends all of it, and waits until its files are free."""
        self.process.send_signal(signal.SIGKILL)
        self.process.wait(timeout=DEADLINE)


class Debians:
    """Machines n1, n2, ... that know each other by name; the package lies in their /srv."""

    def __init__(self, folder, count):
        self.folder, self.machines, self.network = folder, {}, Namespaces(0)
        try:
            self.build(count)
        except BaseException:
            self.close()
            raise

    def build(self, count):
        """Makes the first machine, copies it, and starts all."""
        base = self.folder / "base"
        subprocess.run(
            ["debootstrap", "--variant=minbase", f"--include={INCLUDED}", "bookworm", base],
            check=True, stdout=subprocess.DEVNULL, timeout=3 * DEADLINE)
        for package in (ROOT / ".build" / "packages").glob("quell_*.deb"):
            shutil.copy(package, base / "srv")
        # An operator's own: root of each machine is let into the others.
        keys = base / "root" / ".ssh"
        keys.mkdir(mode=0o700, exist_ok=True)
        subprocess.run(
            ["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", keys / "id_ed25519"], check=True)
        shutil.copy(keys / "id_ed25519.pub", keys / "authorized_keys")
        (keys / "config").write_text("StrictHostKeyChecking accept-new\n")
        names = [f"n{at}" for at in range(1, count + 1)]
        (base / "etc" / "hosts").write_text("127.0.0.1 localhost\n" + "".join(
            f"{self.network.host(at)} {name}.example.com {name}\n"
            for at, name in enumerate(names)))
        for name in names:
            subprocess.run(["cp", "-a", base, self.folder / name], check=True, timeout=DEADLINE)
        for at, name in enumerate(names):
            machine = self.machines[name] = Debian(self.folder / name, name)
            hub = f"{self.network.base}-hub"
            run("ip", "-n", hub, "link", "add", name, "type", "veth", "peer", "name", "eth0",
                "netns", machine.first())
            run("ip", "-n", hub, "link", "set", name, "master", "br0", "up")
            machine.ok(f"ip addr add {self.network.host(at)}/24 dev eth0; ip link set eth0 up")

    def __getitem__(self, name):
        return self.machines[name]

    def issue_certificates(self):
        """Gives each machine `cert.pem` and `key.pem` from an authority that all of them trust."""
        authority = Authority(self.folder)
        for name, machine in self.machines.items():
            issued = authority.issue(name, f"{name}.example.com", "unsubscribe.example.com")
            shutil.copy(issued.cert, machine.folder / "srv" / "cert.pem")
            shutil.copy(issued.key, machine.folder / "srv" / "key.pem")
            shutil.copy(authority.file, machine.folder / "usr/local/share/ca-certificates/ca.crt")
            machine.ok("update-ca-certificates")

    def follow(self, section, number=None, url=None, on="n1"):
        """Types what a section of deploy.md or change-nodes.md prints, all of it or one block.

        `n2$ ` names the machine, `$ ` is the machine `on`. `url` replaces the URL of n1.
        """
        said = []
        page = "".join((ROOT / "Docs" / "operating" / name).read_text()
                       for name in ("deploy.md", "change-nodes.md"))
        part = page.split(f"\n## {section}\n")[1].split("\n## ")[0]
        blocks = re.findall(r"```console\n(.*?)```", part, re.S)
        assert blocks, section
        if url:
            blocks = [block.replace("https://n1.example.com:8100", url) for block in blocks]
        for block in blocks if number is None else [blocks[number]]:
            for name, command in re.findall(r"(?m)^(n\d)?\$ ((?:.*\\\n)*.*)$", block):
                said.append(self[name or on].type(command))
        return said

    def close(self):
        """Ends every machine."""
        for machine in self.machines.values():
            machine.stop()
        self.network.close()


def packed():
    """Makes the packages, not compressed; the tarball."""
    subprocess.run([ROOT / "Scripts" / "package.sh", "quick"], check=True, timeout=2 * DEADLINE)
    return next((ROOT / ".build" / "packages").glob("*.tar.gz"))


def missing():
    """The program that is not here and is needed; None where there is all."""
    return next((name for name in ("debootstrap", "ssh-keygen") if not shutil.which(name)), None)
