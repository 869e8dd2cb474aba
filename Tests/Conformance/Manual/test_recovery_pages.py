"""The recovery pages work as they are written, on machines with the shipped unit's paths.

Tests/Live/test_literal_playbooks.py covers a restore on empty machines.
"""

import contextlib
import os
import re
import shutil
import subprocess

import pytest

from api import Api, one_click
from cluster import BINARY, DEADLINE, ROOT, Node, call, eventually, free_block
from corruption import flip_bit, row_of

PLAYBOOKS = ROOT / "Deploy" / "playbooks"
RESTORE, MAJORITY = PLAYBOOKS / "restore.md", PLAYBOOKS / "majority.md"
UNIT = (ROOT / "Deploy/systemd/quell.service").read_text()
FLAGS = ["--worker-threads", "1", "--staleness-bound", "5s", "--max-offline", "5s"]
ADA, BO, CY, DI = (f"{name}@example.com" for name in ("ada", "bo", "cy", "di"))


def section(page, heading):
    return re.split(r"\n##+ ", page.read_text().split(f"# {heading}\n")[1])[0]


def commands(text):
    """The indented commands of a text."""
    return re.findall(r"(?m)^ {4,}(\S.*)", re.sub(r"\\\n\s*", "", text))


def linked_commands(page, heading):
    """The commands of the one section of the restore playbook to which a section sends you."""
    anchor, = re.findall(r"restore\.md#([\w-]+)", section(page, heading))
    return commands(section(RESTORE, anchor.replace("-", " ").capitalize()))


class Machine:
    """A folder with what the package creates. `systemctl` starts what the shipped unit starts."""

    def __init__(self, folder, name):
        self.dir, self.name, self.children, self.api_key = folder, name, {}, None
        self.base, self.etc = free_block(), folder / "etc"
        # Outside /etc/quell, `quell init` looks for the data beside the configuration.
        self.data = self.etc / "quell-data"
        for path in (self.data, self.etc / "keys", self.etc / "founding", folder / "bin"):
            path.mkdir(parents=True)
        (folder / "bin/quell").symlink_to(BINARY)
        http, admin, resp, self.peer = (f"127.0.0.1:{self.base + offset}" for offset in range(4))
        self.first = self
        self.env = {"PATH": f"{folder}/bin:{os.environ['PATH']}", "HOME": str(folder),
                    "QUELL_URL": http, "QUELL_ADMIN_URL": admin,
                    "QUELL_ADMIN_KEY": f"@{self.etc}/keys/admin.key"}
        start, key = (self.local(re.search(pattern, UNIT)[1]) for pattern in (
            r"ExecStart=\S+ (.*)", r"LoadCredential=cluster.key:(.*)"))
        self.node = Node(self, {
            "name": name, "pid": None, "http": http, "admin": admin, "resp": resp,
            "data": self.data, "command": [str(BINARY), *start.split(), "--cluster-key", key,
                                           "--base-port", str(self.base), *FLAGS]})

    def local(self, text):
        """The text with this machine's folders and addresses."""
        text = re.sub("/var/lib/quell|/etc/quell",
                      lambda path: str(self.data if "var" in path[0] else self.etc), text)
        text = re.sub(r"--host \S+", "--host 127.0.0.1", text.removeprefix("sudo "))
        text = re.sub(r"--tls-\w+ \S+", "", text)
        text = re.sub(r"--join \S+", f"--join {self.first.peer}", text)
        return text.replace("quell init", f"quell init --config {self.etc}/quell.yaml")

    def run(self, line):
        return subprocess.run(
            ["bash", "-c", self.local(line)], cwd=self.dir, env=self.env, text=True, check=False,
            stdin=subprocess.DEVNULL, capture_output=True, timeout=DEADLINE)

    def type(self, line, codes=(0,)):
        """Runs a command of a page, which must exit with one of the codes."""
        if line == "sudo systemctl stop quell":
            self.node.stop()
        elif line == "sudo systemctl enable --now quell":
            self.start()
        elif not line.startswith(("sudo apt ", "rclone ")):
            done = self.run(line)
            assert done.returncode in codes, f"$ {line}\n{done.stdout}{done.stderr}"
            return done.stdout
        return ""

    def start(self):
        process = self.node.run(wait=False)

        def has_cluster():
            assert process.poll() is None, self.node.log_end()
            with contextlib.suppress(OSError):
                return call(self.node.admin, "GET", "/readyz").header("Quell-Cluster")
            return False
        eventually(has_cluster, f"{self.name} belongs to a cluster")

    def until_done(self, line):
        """Repeats a command that the node refuses until it has noticed which voters are gone."""
        eventually(lambda: self.run(line).returncode == 0, line, every=0.3)

    def decisions(self, *people):
        return [one["decision"] for one in Api(self.node).check_many(list(people), topic="*")]


@pytest.fixture
def machine(tmp_path):
    """Makes machines, and kills their nodes afterwards."""
    made = []

    def make(name):
        made.append(Machine(tmp_path / f"{len(made)}-{name}", name))
        return made[-1]
    yield make
    for one in made:
        for process in one.children.values():
            process.kill()
            process.wait()
        for segment in one.etc.rglob("[0-9]*.log"):
            segment.unlink()


def found(n1):
    """Creates a cluster of one node. The operator keeps the recovery key in the home folder."""
    n1.type("quell init --host n1.example.com --public-url https://unsubscribe.example.com")
    n1.start()
    eventually(lambda: n1.run("quell tenant list").returncode == 0, "the admin key", every=0.3)
    n1.api_key = n1.type("quell tenant add acme --starter").strip()
    (n1.etc / "keys/recovery.key").rename(n1.dir / "recovery.key")
    (n1.dir / "backups").mkdir()
    n1.node.wait_ready()
    return n1


def click(at, *people):
    for link in Api(at.node).links(list(people), topic="*"):
        assert one_click(at.node, link["token"]).status == 200


def step(number):
    """The commands of one step of the restore playbook."""
    return commands(re.split(r"(?m)^\d\. ", section(RESTORE, "Steps"))[number])


def add_two_voters(n1, machine):
    """Step 3."""
    init, start, add, show = step(3)
    others = [machine("n2"), machine("n3")]
    for other in others:
        other.first, other.api_key = n1, n1.api_key
        shutil.copy(n1.etc / "keys/cluster.key", other.etc / "keys")
        other.type(init.replace("n2", other.name).replace("z2", f"z{other.name[1]}"))
        other.type(start)
    n1.type(add)
    eventually(lambda: n1.type(show).count("seated") == 3, "three voters", every=0.3)
    return others


def resume_sending(n1):
    """Steps 4 and 5. The provider's list has Cy, whose opt-out no disk has."""
    assert n1.decisions(DI) == ["unknown"]
    (n1.dir / "unsubscribes.csv").write_text(f"email\n{CY}\n")
    show, add_key, load = step(4)
    n1.type(show, codes=(0, 1))
    n1.env["QUELL_API_KEY"] = n1.type(add_key).strip()
    n1.type(load)
    n1.type(*step(5))
    eventually(lambda: n1.decisions(DI) == ["allow"], "sending has resumed")


def restore_in_place(n1, lines, codes=(0,)):
    """Types a section whose last command replaces the first one of step 2."""
    for line in [*lines, *step(2)[1:]]:
        n1.type(line, codes if "quell restore" in line else (0,))
    resume_sending(n1)


def test_a_survivor_merges_a_backup(machine):
    """Only the backup has Ada's opt-out, and only the survivor Bo's."""
    n1 = found(machine("n1"))
    n2, n3 = add_two_voters(n1, machine)
    n1.node.stop()
    eventually(n2.node.is_ready, "n2 is ready")
    click(n2, ADA)
    n1.until_done(f"QUELL_ADMIN_URL={n2.node.admin} quell backup --to backups")
    n2.node.kill()
    n3.node.kill()
    n1.start()
    click(n1, BO)
    assert n1.decisions(ADA) == ["unknown"]
    restore_in_place(n1, linked_commands(MAJORITY, "Merge a backup as well"))
    assert n1.decisions(ADA, BO, CY) == ["deny"] * 3


def test_the_only_node_is_damaged(machine):
    """The backup supplies Ada's corrupt record, and the old directory Bo's later opt-out."""
    n1 = found(machine("n1"))
    click(n1, ADA)
    n1.type("quell backup --to backups")
    click(n1, BO)
    hashed, = Api(n1.node).ok("POST", "/v1/people", {"addresses": [ADA]})["people"]
    n1.node.stop()
    flip_bit(n1.node, row_of(n1.node, hashed).value_at[2])
    n1.start()
    eventually(lambda: "DAMAGED" in n1.run("quell recover").stdout, "the damage", every=0.3)
    lines = linked_commands(ROOT / "Docs/operating/repair.md", "Recover without a healthy node")
    restore_in_place(n1, lines, codes=(2,))
    assert n1.decisions(ADA, BO, CY) == ["deny"] * 3


@pytest.mark.slow
def test_a_survivor_continues(machine):
    """The steps of majority.md."""
    n1 = found(machine("n1"))
    others = add_two_voters(n1, machine)
    click(n1, ADA)
    for other in others:
        other.node.kill()
    click(n1, BO)
    show, carry_on, add = commands(section(MAJORITY, "Steps"))
    n1.type(show, codes=(0, 1))
    # A script cannot be asked for the names.
    n1.until_done(f"{carry_on} --lost n2,n3")
    resume_sending(n1)
    assert add in step(3)
    add_two_voters(n1, machine)
    eventually(lambda: n1.decisions(ADA, BO, CY, DI) == ["deny"] * 3 + ["allow"], "the answers")
