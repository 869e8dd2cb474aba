"""A pytest plugin that gives a release's own peers a cluster of that release's format.

A new cluster has the newest format, and refuses older peers. The release check loads this into
a release's unchanged tests. If a test connects such a peer, the current program creates that test's
clusters in the release's format. All other tests get the newest format.
"""

import inspect
from collections.abc import Callable

import pytest

# This test joins the release's packaged program to a cluster.
PACKAGED_PEER = "test_one_more_for_a_cluster_that_runs"


def uses_member(function: Callable, seen: set[Callable]) -> bool:
    """Whether the function, or one that it calls by name, uses the peer of Support/member.py."""
    seen.add(function)
    names = function.__code__.co_names
    return "Member" in names or any(
        inspect.isfunction(called) and called not in seen and uses_member(called, seen)
        for called in map(function.__globals__.get, names))


@pytest.fixture(autouse=True)
def own_format(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """Changes only the default, so a test that names a format still gets that one."""
    if request.function.__name__ != PACKAGED_PEER and not uses_member(request.function, set()):
        return
    # These are the release's modules, which pytest puts on the path after it loads plugins.
    from cluster import Cluster
    from member import VERSIONS

    start = Cluster.start
    monkeypatch.setattr(Cluster, "start", lambda cluster, release=None, program=None: start(
        cluster, release or VERSIONS[1], program))
