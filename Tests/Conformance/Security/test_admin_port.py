"""The admin port keeps to its machine, and says so where it does not.

An admin key opens everything, and without TLS it travels in clear.
"""

import contextlib
import re
import socket
import subprocess

import pytest

from cluster import BINARY, DEADLINE, ROOT, call, eventually, free_block, quell

WARNING = "the admin port is open to other hosts"


@pytest.fixture
def keys(tmp_path):
    """The folder of a new cluster's keys."""
    assert quell("init", tmp_path / "keys").returncode == 0
    return tmp_path / "keys"


@contextlib.contextmanager
def served(tmp_path, keys, *flags, env=None):
    """`quell serve` until it answers on its admin port, as base port and log file."""
    base, log = free_block(), tmp_path / "log"
    with open(log, "w", encoding="utf-8") as text:
        node = subprocess.Popen(
            [BINARY, "serve", "--bootstrap", "--data", tmp_path / "data", "--cluster-key",
             keys / "cluster.key", "--base-port", str(base), *flags],
            env=env or {}, cwd=tmp_path, stdin=subprocess.DEVNULL, stdout=text, stderr=text)
    try:
        def answers():
            assert node.poll() is None, log.read_text()
            with contextlib.suppress(OSError):
                return call(f"127.0.0.1:{base + 1}", "GET", "/livez", timeout=2).status == 200
        eventually(answers, "the admin port answers")
        yield base, log
    finally:
        node.terminate()
        assert node.wait(timeout=DEADLINE) == 0


def listeners(base):
    """The ports of a block that are listened on, each with its IPv4 address."""
    with open("/proc/net/tcp", encoding="ascii") as table:
        rows = [line.split() for line in table.readlines()[1:]]
    found = {}
    for local in (row[1] for row in rows if row[3] == "0A"):
        host, port = local.split(":")
        if base <= int(port, 16) < base + 10:
            found[int(port, 16) - base] = socket.inet_ntoa(bytes.fromhex(host)[::-1])
    return found


def is_open(base):
    """The gauge on which the alert stands."""
    text = call(f"127.0.0.1:{base + 1}", "GET", "/metrics").text
    return re.search(r"^quell_node_admin_open_state (\d)$", text, re.M)[1] == "1"


@pytest.mark.parametrize("flags, env", [
    (["--admin-listen", "127.0.0.1"], {}), ([], {"QUELL_ADMIN_LISTEN": "127.0.0.1"})])
def test_admin_port_has_its_own_address(tmp_path, keys, flags, env):
    """The other ports are open to the network, the admin port is not; nothing to warn of."""
    with served(
            tmp_path, keys, "--listen", "0.0.0.0", "--insecure-listen", *flags, env=env
    ) as (base, log):
        assert listeners(base) == {0: "0.0.0.0", 1: "127.0.0.1", 2: "0.0.0.0", 3: "0.0.0.0"}
        assert not is_open(base) and WARNING not in log.read_text()


def test_open_admin_port_is_told(tmp_path, keys):
    """A configuration from before the key: the port stays where it was, with warning and alert."""
    with served(tmp_path, keys, "--listen", "0.0.0.0", "--insecure-listen") as (base, log):
        assert listeners(base)[1] == "0.0.0.0"
        assert is_open(base)
        lines = [line for line in log.read_text().splitlines() if WARNING in line]
        assert len(lines) == 1 and "admin_listen" in lines[0], log.read_text()


def test_open_admin_port_needs_consent(tmp_path, keys):
    """An address beyond loopback is taken only with `--insecure-listen`, as for `--listen`."""
    done = quell(
        "serve", "--bootstrap", "--data", tmp_path / "data", "--cluster-key", keys / "cluster.key",
        "--base-port", free_block(), "--admin-listen", "0.0.0.0")
    assert done.returncode == 78 and "--admin-listen: 0.0.0.0" in done.stderr, done
    assert "--insecure-listen" in done.stderr and not (tmp_path / "data").exists()


def test_example_follows_its_base_port(tmp_path, keys):
    """quell.example.yaml: `base_port` moves every port."""
    with served(tmp_path, keys, "--config", ROOT / "quell.example.yaml") as (base, log):
        assert set(listeners(base)) == {0, 1, 2, 3}, log.read_text()
        assert set(listeners(base).values()) == {"127.0.0.1"}
