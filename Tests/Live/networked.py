"""A cluster whose nodes reach each other over a network that the test can break.

`quell dev` founds it on loopback, as for anybody; then its nodes are stopped and their commands run
again, inside their namespaces or with `--join` leading through the proxies. Ids, keys, data stay.
"""

import os
import subprocess

import dial
from cluster import BINARY, DEADLINE, Cluster, eventually, quell, replaced, split
from namespaces import Namespaces, Unavailable
from planted import is_linked
from ports import free_block
from site_nodes import site_port


def namespaces(count):
    """Namespaces, or None and the reason why not."""
    if os.environ.get("QUELL_NETWORK") == "proxies":
        return None, "QUELL_NETWORK asks for proxies"
    try:
        return Namespaces(count), ""
    except Unavailable as error:
        return None, str(error)


def hide_from_peers(node):
    """Leaves the proxies as the only way to a node.

    Peers also dial its stored address and the one it advertises, so it must listen on neither.
    """
    port = free_block()
    node.entry["peer"] = f"127.0.0.1:{port}"
    config = node.cluster.dir / f"peer-{port}.yaml"
    config.write_text(f"peer_port: {port}\n")
    node.command = [*node.command, "--config", str(config), "--advertise", "127.0.0.2"]
    if "--public-url" not in node.command:
        node.command += ["--public-url", f"http://{node.http}"]


class Networked(Cluster):
    """Three nodes, or more, on a breakable network."""

    def __init__(self, directory, network, *flags, nodes=3):
        super().__init__(directory, *flags, nodes=nodes)
        self.network = network

    def start(self, program=None):
        """Founds on loopback, moves, and waits until all are linked and ready."""
        super().start(program=program)
        done = quell("dev", "stop", "--dir", self.dir)
        assert done.returncode == 0, done
        if self.network.host(0).startswith("127."):
            for node in self.nodes:
                hide_from_peers(node)
        for index, node in enumerate(self.nodes):
            self.move(index, node)
        for node in self.nodes:
            node.run(wait=False)
        for node in self.nodes:
            node.wait_ready()
        self.wait_linked()
        return self

    def move(self, index, node):
        """Gives a node its place on the network."""
        host = self.network.host(index)
        for door in ("http", "admin", "resp", "peer"):
            _, port = split(node.entry[door])
            node.entry[door] = f"{host}:{port}"
        node.http, node.admin, node.resp = (node.entry[d] for d in ("http", "admin", "resp"))
        joined = [
            self.network.reach(index, other, self.port_for(node, peer))
            for other, peer in enumerate(self.nodes) if other != index]
        command = replaced(node.command, "--join", ",".join(joined))
        if not host.startswith("127."):
            command = replaced(command, "--listen", host) + ["--insecure-listen"]
            if "--public-url" not in self.flags:
                command = replaced(command, "--public-url", f"http://{node.http}")
            if "--site-listen" in command:
                command = replaced(command, "--site-listen", host)
        node.command = command

    def port_for(self, node, peer):
        """The port of `peer` that `node` connects to."""
        return split(site_port(peer) if node is self.site else peer.entry["peer"])[1]

    def wait_linked(self):
        """Every node sees every other."""
        eventually(
            lambda: all(is_linked(node) and len(node.status()["peers"]) == len(self.nodes) - 1
                        for node in self.nodes), "all linked", every=0.1)

    def cli(self, node, *arguments, **variables):
        """A verb of the client, run where that node lives; answers the completed process."""
        env = {
            "PATH": os.environ.get("PATH", "/usr/bin:/bin"), "HOME": "/nonexistent",
            "QUELL_URL": f"http://{node.http}", "QUELL_API_KEY": self.api_key,
            "QUELL_ADMIN_URL": f"http://{node.admin}", "QUELL_ADMIN_KEY": self.admin_key,
            **variables}
        command = [*dial.prefix(split(node.http)[0]), str(BINARY), *map(str, arguments)]
        return subprocess.run(
            command, env=env, cwd="/", capture_output=True, text=True, timeout=DEADLINE,
            check=False)
