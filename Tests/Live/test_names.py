"""Nodes know each other by name: one that moves is found again, without a restart of the others."""

import json
import subprocess
import time

import dial
from cluster import BINARY, DEADLINE, eventually, free_block, quell
from namespaces import run


def test_a_name_that_moves(named):
    """A cluster is founded by names; one of them moves to another address, and is linked again."""
    named.move(n1="127.0.0.1", n2="127.0.0.2", n3="127.0.0.3")
    for name in ("n1", "n2", "n3"):
        named.start(name)
    named.wait()
    named.stop("n2")
    named.move(n1="127.0.0.1", n2="127.0.0.4", n3="127.0.0.3")
    named.start("n2")
    named.wait()


def test_a_machine_that_gets_another_address(named, networks, figure):
    """Its node goes on running and is linked again, though nobody told the others' connections."""
    network = networks(3, "namespaces")
    places = {f"n{at + 1}": network.host(at) for at in range(3)}
    named.move(**places)
    for name in places:
        named.start(name, everywhere=True)
    named.wait()
    before, after = places["n2"], network.host(41)
    dial.NAMESPACES[after] = dial.NAMESPACES[before]
    links = "ip", "-n", network.name(1), "addr"
    begun = time.monotonic()
    run(*links, "del", f"{before}/24", "dev", "eth0")
    run(*links, "add", f"{after}/24", "dev", "eth0")
    named.move(**{**places, "n2": after})
    for name in ("n1", "n3"):
        log = named.folder / f"{name}.log"
        eventually(lambda log=log: log.read_text().count("peer.name=n2 [Node] linked") == 2,
                   f"{name} is linked to n2 again")
    figure(f"linked again after {time.monotonic() - begun:.1f} s")
    named.wait()
    del dial.NAMESPACES[after]


def test_ipv6(tmp_path):
    """Two nodes on ::1: their links, packets, admin ports and the links that they make."""
    assert quell("init", tmp_path / "keys").returncode == 0
    bases, running = (free_block(), free_block()), []
    key = {"QUELL_ADMIN_KEY": f"@{tmp_path / 'keys' / 'admin.key'}"}
    for name, base, more in (
            ("n1", bases[0], ["--bootstrap"]),
            ("n2", bases[1], ["--join", f"[::1]:{bases[0] + 3}"])):
        running.append(subprocess.Popen(
            [BINARY, "serve", "--name", name, "--data", tmp_path / name, "--listen", "::1",
             "--cluster-key", tmp_path / "keys" / "cluster.key", "--base-port", str(base),
             "--worker-threads", "1", *more], env={}, cwd="/", stdin=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL))

    def members(base):
        done = quell("members", "--json", env={"QUELL_ADMIN_URL": f"[::1]:{base + 1}", **key})
        rows = json.loads(done.stdout)["members"] if done.returncode == 0 else []
        return {(row["name"], row["state"], row["address"]) for row in rows}
    wanted = {(f"n{at}", "alive", f"[::1]:{base + 3}") for at, base in enumerate(bases, 1)}
    try:
        eventually(lambda: all(members(base) == wanted for base in bases), "both know both")
    finally:
        for process in running:
            process.terminate()
        assert [process.wait(timeout=DEADLINE) for process in running] == [0, 0]
