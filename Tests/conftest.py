"""Fixtures: one quiet node for tests that only talk, a fresh one for tests that break it."""

import pytest

from api import Api
from cluster import ROOT, Cluster
from dealt import (  # noqa: F401 - pytest finds them here
    pytest_addoption, pytest_configure, pytest_runtest_protocol)
from integration import pytest_runtest_setup, pytest_sessionstart  # noqa: F401
from leaks import assert_no_secrets

CORE_FILES = set((ROOT / "Tests" / "core.txt").read_text().splitlines())


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items):
    """Marks the tests that `make test` runs."""
    for item in items:
        if item.nodeid.partition("::")[0] in CORE_FILES and not any(
                map(item.get_closest_marker, ("integration", "slow", "alone", "released"))):
            item.add_marker("core")


def delete_segments(made):
    """A node's log segments take 32 MiB, and those of a whole run 25 GB."""
    for segment in made.dir.glob("*/[0-9]*.log"):
        segment.unlink()


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    """A node for the tests of one file, which none may stop. It must not leak what they sent."""
    with Cluster(tmp_path_factory.mktemp("shared") / "dev", "--worker-threads", "2") as made:
        yield made
        assert_no_secrets(made)
    delete_segments(made)


@pytest.fixture(scope="module")
def node(cluster):
    """The shared node."""
    return cluster.node


@pytest.fixture(scope="module")
def api(node):
    """The shared node with the key that has every scope."""
    return Api(node)


@pytest.fixture
def fresh(tmp_path):
    """Starts clusters of this test's own and stops them at its end."""
    started = []

    def start(*flags, name="dev", base=None, nodes=1, caches=0, directory=None, release=None,
              program=None):
        made = Cluster(
            (directory or tmp_path) / name, "--worker-threads", "2", *flags,
            base=base, nodes=nodes, caches=caches)
        started.append(made)
        return made.start(release, program)

    yield start
    for made in started:
        made.stop()
        delete_segments(made)
