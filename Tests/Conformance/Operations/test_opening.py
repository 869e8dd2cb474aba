"""The ports of a node open together: a script that waits for one of them may use all."""

import contextlib
import subprocess
from pathlib import Path

import pytest

from cluster import BINARY, DEADLINE, call, eventually, free_block, is_heard, quell
from preloaded import compiled

PUBLIC, ADMIN, RESP, PEERS = range(4)


@pytest.fixture(scope="module")
def library(tmp_path_factory):
    """slowlisten.c, built."""
    return compiled(Path(__file__).with_name("slowlisten.c"), tmp_path_factory.mktemp("slowlisten"))


@contextlib.contextmanager
def starting(tmp_path, library, late, **env):
    """A node one of whose ports opens late; its process and its base port."""
    assert quell("init", tmp_path / "keys").returncode == 0
    base = free_block()
    with open(tmp_path / "log", "wb") as log:
        node = subprocess.Popen(
            [BINARY, "serve", "--bootstrap", "--data", tmp_path / "data", "--cluster-key",
             tmp_path / "keys" / "cluster.key", "--base-port", str(base), "--worker-threads", "2"],
            env={"LD_PRELOAD": str(library), "SLOWLISTEN_PORT": str(base + late), **env},
            cwd=tmp_path, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
    try:
        yield node, base
    finally:
        node.kill()
        node.wait()


@pytest.mark.parametrize("asked, late", [
    (ADMIN, PUBLIC), (ADMIN, RESP), (PUBLIC, ADMIN), (PUBLIC, PEERS)])
def test_one_answer_means_all_ports(tmp_path, library, asked, late):
    """Once `/livez` has answered at either listener, no port refuses."""
    with starting(tmp_path, library, late) as (node, base):
        def answers():
            assert node.poll() is None, (tmp_path / "log").read_text()
            with contextlib.suppress(OSError):
                return call(f"127.0.0.1:{base + asked}", "GET", "/livez").status == 200
        eventually(answers, "the node answers", every=0.01)
        assert [port for port in range(4) if not is_heard(base + port)] == []


@pytest.mark.parametrize("lost, code", [(PUBLIC, 70), (ADMIN, 75), (RESP, 70), (PEERS, 75)])
def test_a_port_taken_meanwhile_ends_the_node(tmp_path, library, lost, code):
    """The node does not wait for a loop that cannot listen, and the log names the port."""
    with starting(tmp_path, library, lost, SLOWLISTEN_FAILS="yes") as (node, base):
        status = node.wait(timeout=DEADLINE)
        said = (tmp_path / "log").read_text()
        assert status == code and str(base + lost) in said, (status, said)
