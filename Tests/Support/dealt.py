"""Deals the files of tests to runs of pytest that go side by side: `--deal=DIR`.

Every run collects all files and takes the next one that no other has taken, so each file is run
once, whole, with its module's fixtures, and no list has to name it. A run that waits takes fewer
files than one that does not, and both end together. What a run has taken and not finished is lost
with it: its exit status says so (Scripts/tally.py).
"""

import os

import pytest


def pytest_addoption(parser):
    """Adds the option."""
    parser.addoption(
        "--deal", metavar="DIR", help="share the files out among all runs that name this directory")


def pytest_configure(config):
    """What this run has asked for, and whether it got it."""
    config.stash[ASKED] = {}


ASKED = pytest.StashKey()


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_protocol(item):
    """Passes over a test whose file another run has."""
    place = item.config.getoption("deal", None)
    if not place:
        return None
    asked, name = item.config.stash[ASKED], item.nodeid.partition("::")[0]
    if name not in asked:
        asked[name] = takes(f"{place}/{name.replace('/', '-')}.taken")
    return None if asked[name] else True


def takes(path):
    """True for the first who asks for a file."""
    try:
        os.close(os.open(path, os.O_CREAT | os.O_EXCL | os.O_WRONLY))
    except FileExistsError:
        return False
    return True
