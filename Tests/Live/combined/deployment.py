"""The nodes, with TLS, two tenants and rules; their clocks, disks, logs and DNS can break."""

import json
import shutil
import subprocess
from pathlib import Path

import dial
from certificates import Authority
from clock import Steps
from edge.functions import RULE_MANIFEST, Functions
from edge.home import Home
from edge.sites import Sites
from faults import SEGMENTS, Fault, built
from fn import manual_example
from outside import Collector, NameServer
from scripts import FIXTURES

BOUND = 10
"""The nodes' `staleness_bound` in seconds."""
REGIONS = {"n1": "home", "n2": "home", "n3": "home", "n4": "asia", "c1": "asia", "c2": "america",
           "s1": "america"}
DATA_FILES = SEGMENTS + ":.mdb:.tmp:.part"


class SmallFunctions(Functions):
    """The rule, `busy` and the manual's `hello` in C, which need no JavaScript engine."""

    def projects(self):
        hello, rule = manual_example("hello", self.folder), self.folder / "check"
        rule.mkdir()
        (rule / "smoke.http").write_text(FIXTURES["check"])
        (rule / "function.yaml").write_text(
            "name: check\nversion: 1.0.0\nkind: check\nbuild: {wasm: check.wasm}\n"
            f"smoke: [{{request: smoke.http}}]\n{RULE_MANIFEST}\n")
        busy, beside = self.folder / "busy", Path(__file__).with_name
        busy.mkdir()
        (busy / "smoke.http").write_text("GET /f/busy/\n")
        (busy / "function.yaml").write_text(
            "name: busy\nversion: 1.0.0\nkind: http\nbuild: {wasm: busy.wasm}\n"
            "smoke: [{request: smoke.http}]\nlimits: {deadline_ms: 50}\n")
        sources = {rule: beside("rule.c"), busy: beside("busy.c"), hello: "hello.c"}
        for folder, source in sources.items():
            subprocess.run(
                ["clang", "--target=wasm32", "-Os", "-nostdlib", source, "-o",
                 f"{folder.name}.wasm", "-Wl,--no-entry,--strip-all,-z,stack-size=8192,"
                 "--initial-memory=65536,--max-memory=65536"], cwd=folder, check=True)
        return list(sources)


class Deployment(Sites):
    """Three voters, a replica, two cache nodes and a site, configured as the guides advise."""

    def __init__(self, folder, network, max_offline):
        super().__init__(folder / "dev", network, "--staleness-bound", f"{BOUND}s", "--site")
        self.folder, self.max_offline = folder, max_offline
        self.authority, self.backups = Authority(folder, days=(-365, 365)), folder / "backups"
        self.clocks, self.disks, self.stopped = {}, {}, set()
        self.names, self.collectors = NameServer(folder, network), []

    @property
    def voters(self):
        return self.nodes[:3]

    @property
    def with_default_witness(self):
        """The full nodes, except the voter that names a witness file of its own."""
        return [node for node in self.nodes if node is not self.voters[-1]]

    def move(self, index, node):
        """Also gives the node its certificate, region, witness file, clock, disk, name and log."""
        super().move(index, node)
        host, own = self.network.host(index), self.folder / node.name
        own.mkdir()
        dial.TLS[host] = self.authority.context()
        issued = self.authority.issue(node.name, host, days=(-365, 365))
        settings = {"tls_cert": issued.cert, "tls_key": issued.key, "region": REGIONS[node.name],
                    "max_offline": self.max_offline}
        if node is self.voters[-1]:
            settings["witness"] = own / "witness"
        elif node in self.with_default_witness:
            (own / "founding").mkdir()  # as `quell init` does, for the default witness file
        (own / "quell.yaml").write_text(json.dumps(settings, default=str))
        clock = self.clocks[node] = Steps(own)
        disk = self.disks[node] = Fault(built(self.folder), own, 1, "HANG", DATA_FILES, sticky=True)
        shims = {"LD_PRELOAD": f"{clock.env['LD_PRELOAD']} {disk.env['LD_PRELOAD']}"}
        variables = [f"{name}={value}" for name, value in (clock.env | disk.env | shims).items()]
        node.command = ["env", *variables, *node.command, "--config", str(own / "quell.yaml")]
        self.names.adopt(node, self.nodes)
        self.collectors.append(Collector(node))

    def start(self):
        super().start()
        self.home, self.functions = Home(self), SmallFunctions(self)
        self.mails = [self.home.add_tenant(name) for name in ("acme", "books")]
        for name in "hello", "busy":
            self.home.activate(self.functions.signed(*self.functions.parts[name]))
        self.backups.mkdir()
        return self

    def stop(self):
        for node in self.clocks:
            node.kill()  # it may be paused, or wait for its disk
            shutil.rmtree(self.copy_of(node), ignore_errors=True)
        for index in range(self.network.count):
            dial.TLS.pop(self.network.host(index), None)
        for service in self.names, *self.collectors:
            service.close()
        return super().stop()

    def cli(self, node, *arguments, **variables):
        return super().cli(
            node, *arguments, QUELL_URL=f"https://{node.http}",
            QUELL_ADMIN_URL=f"https://{node.admin}", QUELL_CA_FILE=str(self.authority.file),
            QUELL_DEPLOYER_KEY=str(self.dir / "keys" / "deployer.key"), **variables)

    def halt(self, node, is_orderly=False):
        self.stopped.add(node)
        node.stop() if is_orderly else node.kill()

    def resume(self, node):
        node.run(wait=False)
        self.stopped.discard(node)

    def exited(self):
        """The nodes that have exited by themselves."""
        return [node for node in self.everyone if (child := self.children[node.pid]).poll()
                is not None and node not in self.stopped and child.pid == node.pid]

    def copy_of(self, node):
        return self.folder / node.name / "copy"

    @staticmethod
    def copy(source, target):
        shutil.rmtree(target, ignore_errors=True)
        subprocess.run(["cp", "-a", "--sparse=always", source, target], check=True)
