"""What live tests share: how long they run, where their figures are printed, breakable networks.

CI runs a short form of each; `QUELL_LIVE=full` (`make live`) the whole.
"""

import os
import subprocess

import pytest

from history import History
from named import Named
from networked import Networked, namespaces
from proxies import Proxies

FIGURES = []


@pytest.fixture(scope="session")
def full():
    """True for the whole length."""
    return os.environ.get("QUELL_LIVE") == "full"


@pytest.fixture
def figure(request):
    """Keeps a line of figures for the end of the run."""
    def keep(text):
        FIGURES.append(f"{request.node.name}: {text}")
    return keep


@pytest.fixture
def history(tmp_path):
    """This test's recorded history, in history.jsonl of its directory."""
    made = History(tmp_path / "history.jsonl")
    yield made
    made.close()


@pytest.fixture
def named(tmp_path):
    """Nodes with names of our own; stopped at the end."""
    tried = subprocess.run(["unshare", "--mount", "true"], capture_output=True, check=False)
    if tried.returncode != 0:
        pytest.skip(f"no mounts of our own here: {tried.stderr.decode().strip()}")
    made = Named(tmp_path)
    yield made
    for name in list(made.processes):
        made.stop(name)


@pytest.fixture
def networks():
    """Makes networks and removes them at the end: `networks(count, kind)`.

    kind `any`: namespaces where this machine has them, else proxies; `namespaces` or a `fault` that
    only they can make: a loud skip where there are none; `proxies`: always.
    """
    made = []

    def make(count, kind="any"):
        network, why = (None, "") if kind == "proxies" else namespaces(count)
        if network is None and kind == "namespaces":
            pytest.skip(f"no network namespaces with nftables here: {why}")
        made.append(network or Proxies(count))
        return made[-1]

    yield make
    for network in made:
        network.close()


@pytest.fixture
def networked(networks, tmp_path):
    """Starts clusters on networks of their own and stops them at the end."""
    started = []

    def start(*flags, kind="any", nodes=3):
        made = Networked(
            tmp_path / "dev", networks(nodes, kind), "--worker-threads", "2", *flags, nodes=nodes)
        started.append(made)
        return made.start()

    yield start
    for made in started:
        made.stop()


def pytest_terminal_summary(terminalreporter):
    """Prints acknowledged and lost, whether or not anything failed."""
    if FIGURES:
        terminalreporter.section("figures")
        for line in FIGURES:
            terminalreporter.write_line(line)
