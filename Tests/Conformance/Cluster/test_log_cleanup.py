"""A clean-up of `*.log` files in a running node's data directory loses no later opt-out."""

import os
import shutil

import pytest

from api import Api
from cluster import address, eventually


def truncate(file):
    os.truncate(file, 0)


def rotate(file):
    file.rename(f"{file}.1")


def replace(file):
    os.replace(shutil.copy(file, f"{file}.new"), file)


def segments(cluster):
    """The log files, once the spare one that follows the first checkpoint is complete."""
    for _ in range(2):
        Api(cluster.node).suppress(address())
        cluster.settle()
    files = list(cluster.node.data.glob("[0-9]*.log"))
    assert files
    return files


@pytest.mark.parametrize("clean", [os.unlink, truncate, rotate, replace])
def test_opt_outs_survive_a_crash_after_a_clean_up(fresh, clean):
    one, people = fresh(), [address(), address()]
    node = one.node
    Api(node).suppress(people[0])
    for file in segments(one):
        clean(file)
    Api(node).suppress(people[1])
    node.kill()
    node.run()
    found = [result["decision"] for result in Api(node).check_many([*people, address()])]
    assert found == ["deny", "deny", "allow"]


def test_an_idle_node_replaces_its_log(fresh):
    one = fresh()
    for file in segments(one):
        file.unlink()
    eventually(lambda: list(one.node.data.glob("[0-9]*.log")), "a new segment")
    one.node.stop()
    one.node.run()
    assert Api(one.node).decision(address()) == "allow"
