"""The restore and disk replacement playbooks, each command run once and as it is printed.

Only paths, hosts and node names are replaced, TLS is off, and the test stands in for systemd.
Installing and downloading are left to test_debian_13.py and test_offsite.py.
"""

import json
import re
import shlex
import shutil
import time

import pytest

from cluster import ROOT, eventually, is_heard
from machines import ADA, Site

RESTORE = (ROOT / "Deploy/playbooks/restore.md").read_text().replace("\\\n", "")
STEPS = [re.findall(r"^ {8}(?:sudo )?((?:quell|systemctl) .*)", step, re.M)
         for step in re.split(r"^\d\. ", RESTORE, flags=re.M)[1:]]
DISK = (ROOT / "Docs/operating/change-nodes.md").read_text().split("## Replace a failed disk")[1]
REPLACE = re.findall(r"^n(\d)\$ sudo (.*)", DISK.split("\n## ")[0], re.M)


class Operator(Site):
    """Machine 1 holds the admin key. `names` has the node name of each machine."""

    def enter(self, n, line, subject=2):
        """Runs a line on machine n; the playbook's n2 stands for machine `subject`."""
        if line.startswith("systemctl"):
            self.start(n)
            return eventually(lambda: is_heard(self.port(n, 1)), "the node listens")
        line = line.replace("$(date +%s)", str(int(time.time())))
        line = line.replace("--join n1.example.com", f"--join 127.0.0.1:{self.port(1, 3)}")
        line = re.sub(r"--tls-\w+ \S+", "", line)
        line = re.sub(r"n\d\.example\.com", "127.0.0.1", line)
        line = re.sub(r"\b([nz])(\d)\b", lambda found: found[1] + str(
            self.names[subject if found[2] == "2" else int(found[2])]), line)
        places = {"/var/lib/quell": self.home(n) / "quell-data",
                  "/etc/quell/keys": self.home(n) / "keys"}
        places |= {name: self.folder / name
                   for name in ("backups", "recovery.key", "unsubscribes.csv")}
        words = [places.get(word, word) for word in shlex.split(line)[1:]]
        if words[0] == "init":
            words += ["--config", self.home(n) / "quell.yaml"]
        done = self.run([n], *words)
        assert done.returncode == (1 if words == ["recover"] else 0), done
        if words[:2] == ["key", "add"]:
            self.key = done.stdout.strip()
        return done

    def is_whole(self):
        for n in 1, 2, 3:
            for reader, verdict in ("ada", "deny"), ("late", "deny"), ("grace", "allow"):
                self.prints(n, verdict, "check", f"{reader}@example.com", *ADA[1:])
        self.succeeds(1, "repair", "--deep")
        said = json.loads(self.run([1, 2, 3], "doctor", "--json").stdout)
        return said["tolerated_failures"] == 1 and all(
            one["kind"] != "bad" for one in said["findings"])


@pytest.fixture
def site(tmp_path):
    made = Operator(tmp_path)
    yield made
    for n in list(made.running):
        made.kill(n)


@pytest.mark.slow
def test_restore_and_replace_disks(site, tmp_path, full):
    """In full, each of three nodes is restored first once, and then loses its disk in turn."""
    site.init(1)
    site.found()
    worker = site.key
    shutil.copy(site.home(1) / "keys/recovery.key", tmp_path)
    (tmp_path / "unsubscribes.csv").write_text("email\nlate@example.com\n")
    (tmp_path / "backups").mkdir()
    assert len(REPLACE) == 3
    for first in (1, 2, 3) if full else (1,):
        site.succeeds(1, "backup", "--to", tmp_path / "backups")
        for n in list(site.running):
            site.kill(n)
            shutil.rmtree(site.home(n))
        site.names = {n: (first + n - 2) % 3 + 1 for n in (1, 2, 3)}
        for line in STEPS[0] + STEPS[1]:
            site.enter(1, line)
        assert not (site.home(1) / "founding" / "permit").exists()
        for n in 2, 3:
            site.copy_key(n)
            for line in STEPS[2][:2]:
                site.enter(n, line, subject=n)
        for line in STEPS[2][2:] + STEPS[3] + STEPS[4]:
            site.enter(1, line)
        site.key = worker
        site.succeeds(1, "status")
        for lost in (1, 2, 3) if full else (1,):
            site.lose_disk(lost)
            for machine, line in REPLACE:
                site.enter(lost if machine == "2" else 1, line, subject=lost)
            site.succeeds(1, "status")
        eventually(site.is_whole, "a cluster that tolerates a failure", every=0.5)
