"""Nodes that know each other by name, each with an /etc/hosts of ours."""

import json
import subprocess

import dial
from cluster import BINARY, DEADLINE, call, eventually, free_block, quell

OURS = 'mount --bind "$1" /etc/hosts && shift && exec "$@"'


class Named:
    """Voters on loopback addresses of their own, and the file that names them."""

    def __init__(self, folder):
        self.folder, self.base, self.processes = folder, free_block(), {}
        self.hosts = folder / "hosts"
        self.hosts.write_text("")
        assert quell("init", folder / "keys").returncode == 0
        self.key = (folder / "keys" / "admin.key").read_text().strip()

    def move(self, suffix="test", **places):
        """Gives names to addresses; the file stays the same one, which the nodes have mounted."""
        self.suffix, self.places = suffix, places
        with open(self.hosts, "r+", encoding="ascii") as file:
            file.write("".join(f"{place} {name}.{suffix}\n" for name, place in places.items()))
            file.truncate()

    def start(self, name, everywhere=False):
        """Starts a node of three at the address that its name has now, or at all that it gets."""
        others = [f"{other}.test:{self.base + 3}" for other in self.places if other != name]
        self.run(
            name, "--name", name, "--data", self.folder / name, "--cluster-key",
            self.folder / "keys" / "cluster.key", "--bootstrap", "--voters", ",".join(self.places),
            "--join", ",".join(others), "--base-port", str(self.base), "--listen",
            "0.0.0.0" if everywhere else self.places[name], "--advertise", f"{name}.test",
            "--public-url", f"http://{name}.test:{self.base}",
            "--worker-threads", "1", *(["--insecure-listen"] if everywhere else []))

    def run(self, name, *flags, env=None):
        """`quell serve`, with our names."""
        with open(self.folder / f"{name}.log", "ab") as log:
            self.processes[name] = subprocess.Popen(
                [*dial.prefix(self.places[name]), "unshare", "--mount", "sh", "-c", OURS, "sh",
                 self.hosts, BINARY, "serve", *flags],
                env=env or {}, cwd="/", stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def stop(self, name):
        """SIGTERM, and a clean end."""
        process = self.processes.pop(name)
        process.terminate()
        assert process.wait(timeout=DEADLINE) == 0

    def members(self, name):
        """What a node says of all: name, state and address of each."""
        try:
            answer = call(
                f"{self.places[name]}:{self.base + 1}", "GET", "/v1/members",
                headers={"Authorization": f"Bearer {self.key}"})
            rows = json.loads(answer.body)["members"] if answer.status == 200 else []
        except OSError:
            return set()
        return {(row["name"], row["state"], row["address"]) for row in rows}

    def wait(self):
        """Until every node finds every other one alive, by its name."""
        wanted = {
            (name, "alive", f"{name}.{self.suffix}:{self.base + 3}") for name in self.places}
        eventually(lambda: all(self.members(name) == wanted for name in self.places),
                   "all nodes know each other by name")
