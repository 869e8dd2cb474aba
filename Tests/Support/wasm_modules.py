"""Runs the shipped functions as WebAssembly modules."""

import contextlib
import shutil

import redis

from api import Api, one_click, visit
from cluster import ROOT, Cluster, address, call, is_running, split

BUILT = ROOT / ".build" / "functions"


class Deployed:
    """A node whose modules a test replaces."""

    def __init__(self, cluster, folder):
        self.cluster, self.folder = cluster, folder
        self.api = Api(self.node)

    @property
    def node(self):
        """The one node."""
        return self.cluster.node

    def replace(self, env=None, **modules):
        """Puts modules in, `check=bytes`; the shipped ones else; starts the node again."""
        self.node.stop()
        for name in ("unsubscribe", "preferences", "check"):
            data = modules.get(name, (BUILT / f"{name}.wasm").read_bytes())
            (self.folder / f"{name}.wasm").write_bytes(data)
        self.node.run(env=env)
        return self

    def functions(self):
        """What /v1/functions says."""
        return call(
            self.node.admin, "GET", "/v1/functions",
            headers={"Authorization": f"Bearer {self.cluster.admin_key}"}).json()

    def engine(self):
        """Engine and profile."""
        return self.functions()["engine"]

    def function(self, name):
        """What it says of one."""
        return {entry["name"]: entry for entry in self.functions()["functions"]}[name]

    def opts_out(self):
        """A link works: page, one-click, denied afterwards; returns the page's bytes."""
        reader = address()
        token = self.api.token(reader)
        shown = visit(self.node, "GET", token)
        assert shown.status == 200, shown
        answer = one_click(self.node, token)
        assert answer.status == 200 and answer.header("quell-durability") == "quorum", answer
        assert self.api.check(reader)["reason"] == "unsubscribe"
        assert [mark["topic"] for mark in self.api.marks(reader)] == ["news"]
        assert is_running(self.node.pid)
        return shown.body

    def resp(self):
        """A client of the RESP listener."""
        host, port = split(self.node.resp)
        return redis.Redis(
            host, port, username="demo", password=self.cluster.api_key, decode_responses=True)


@contextlib.contextmanager
def running_modules(folder):
    """A node that runs the shipped modules, copies in this folder, for the length of a block."""
    for name in ("unsubscribe", "preferences", "check"):
        assert (BUILT / f"{name}.wasm").exists(), "no modules; run Scripts/wasm.sh"
        shutil.copy(BUILT / f"{name}.wasm", folder)
    flags = ("--worker-threads", "2", "--functions", "wasm", "--functions-dir", str(folder))
    with Cluster(folder / "dev", *flags) as cluster:
        yield Deployed(cluster, folder)
