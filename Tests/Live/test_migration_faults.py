"""A node that is killed, or whose disk is full, while it raises an old format loses nothing."""

import shutil

import pytest

from api import Api
from cluster import Cluster, eventually, is_heard, is_running, split
from disks import SmallDisk
from faults import Fault, built
from releases import formats
from samples import accept, described, exported, forget_birth, unpack


@pytest.fixture(params=[2, 3])
def stopped(request, tmp_path):
    """Three voters that were killed with writes in their logs; n1 alone has some of them."""
    told = unpack(f"0.9.0-format{request.param}-killed", tmp_path)
    cluster = Cluster(tmp_path, base=described(tmp_path, told), nodes=3)
    cluster.read()
    for node in cluster.nodes[1:]:
        forget_birth(node.data)
    yield cluster, told, request.param
    cluster.stop()


def assert_whole(cluster, told):
    """n2 stays down, so the clicks that n3 missed can come only from n1."""
    first, _, behind = cluster.nodes
    for node in first, behind:
        node.run(wait=False)
    accept(cluster)  # The sample has been offline for long.
    for node in first, behind:
        node.wait_ready()
        eventually(lambda node=node: exported(Api(node), told) == sorted(told["marks"]),
                   f"{node.name} has every record")
        assert node.status()["format"]["disk"] == 9
    first.stop()
    assert formats(first) == [9, 9]


def test_a_kill_between_the_two_files(stopped, tmp_path):
    cluster, told, old = stopped
    forget_birth(cluster.node.data)
    fault = Fault(built(tmp_path), tmp_path, 1, error="HANG", path="log.mdb")
    fault.arm()
    cluster.node.run(fault.env, wait=False)
    eventually(lambda: fault.failed, "the first write to log.mdb")
    cluster.node.kill()
    assert formats(cluster.node) == [9, old]
    assert_whole(cluster, told)


@pytest.mark.slow
@pytest.mark.parametrize("file", ["state.mdb", "log.mdb"])
def test_no_space_for_a_file_ends_the_start_with_75(stopped, tmp_path, file):
    cluster, told, old = stopped
    forget_birth(cluster.node.data)
    fault = Fault(built(tmp_path), tmp_path, 1, error="ENOSPC", path=file, sticky=True)
    fault.arm()
    cluster.node.run(fault.env, wait=False)
    assert cluster.node.reap() == 75, cluster.node.log_end()
    assert formats(cluster.node) == [old if file == "state.mdb" else 9, old]
    assert_whole(cluster, told)


@pytest.mark.slow
def test_a_full_file_system(stopped, tmp_path):
    cluster, told, _ = stopped
    node = cluster.node
    sample = node.data.rename(tmp_path / "sample")
    disk = SmallDisk(node.data)
    if why := disk.mount():
        pytest.skip(f"no file system of our own here: {why}")
    try:
        shutil.copytree(sample, node.data, dirs_exist_ok=True)
        forget_birth(node.data)
        disk.begin("full")
        node.run(wait=False)
        # The files may have free pages for the migration; the log then stays in log.mdb.
        eventually(lambda: not is_running(node.pid) or is_heard(split(node.admin)[1]), "its start")
        assert is_running(node.pid) or node.reap() == 75, node.log_end()
        node.kill()
        disk.end("full")
        assert_whole(cluster, told)
    finally:
        cluster.stop()
        disk.unmount()
