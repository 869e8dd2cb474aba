"""What a machine must provide, and how a node refuses one that cannot work."""

import resource
import struct
import subprocess
from pathlib import Path

import pytest

from api import Api
from cluster import BINARY, DEADLINE, address, free_block, quell, replaced


def serve(folder: Path) -> list[str]:
    """The command of a new cluster's only node."""
    assert quell("init", folder / "keys").returncode == 0
    return ["serve", "--bootstrap", "--data", str(folder / "data"), "--cluster-key",
            str(folder / "keys" / "cluster.key"), "--base-port", str(free_block())]


def test_the_most_worker_threads_have_a_reader_each(fresh, tmp_path: Path) -> None:
    """256 threads serve beside a backup, which reads too; one more is refused."""
    if resource.getrlimit(resource.RLIMIT_NOFILE)[0] < 8192:
        pytest.skip("256 threads need more open files; raise `ulimit -n`")
    one = fresh()
    one.node.stop()
    one.node.run(command=replaced(one.node.command, "--worker-threads", 256))
    Api(one.node).suppress(reader := address())
    assert quell("backup", "--to", tmp_path / "a.qbk", "--cluster", one.file).returncode == 0
    assert Api(one.node).decision(reader) == "deny"
    done = quell(*serve(tmp_path), "--worker-threads", 257)
    assert done.returncode == 78 and "1 to 256" in done.stderr, done


def test_large_pages_with_an_old_lmdb(tmp_path: Path) -> None:
    """A file with the pages that LMDB makes on a kernel with 64 KiB pages."""
    asked = subprocess.run(["mdb_dump", "-V"], capture_output=True, text=True, check=True).stdout
    if tuple(map(int, asked.split()[1].rstrip(":").split("."))) >= (0, 9, 30):
        pytest.skip("this system's LMDB can split such pages")
    (tmp_path / "data").mkdir()
    with open(tmp_path / "data" / "state.mdb", "wb") as file:
        for number in (0, 1):
            head = struct.pack("<QHHIIIQQ", number, 0, 8, 0, 0xBEEFC0DE, 1, 0, 1 << 30)
            free = struct.pack("<IHH4Qq", 32768, 0x4008, 0, 0, 0, 0, 0, -1)
            main = struct.pack("<IHH4Qq", 0, 0, 0, 0, 0, 0, 0, -1)
            file.write((head + free + main + struct.pack("<QQ", 1, 0)).ljust(32768, b"\0"))
    done = quell(*serve(tmp_path))
    assert done.returncode == 78 and "state.mdb has pages of 32 KiB" in done.stderr, done
    assert "0.9.30" in done.stderr


def test_too_little_address_space(tmp_path: Path) -> None:
    """The message names the limit, and the exit code keeps systemd from retrying."""
    done = subprocess.run(
        ["prlimit", f"--as={64 << 30}", BINARY, *serve(tmp_path)], env={"PATH": "/usr/bin:/bin"},
        capture_output=True, text=True, timeout=DEADLINE, check=False)
    assert done.returncode == 78 and "512 GiB of address space" in done.stderr, done
    assert "ulimit -v" in done.stderr
