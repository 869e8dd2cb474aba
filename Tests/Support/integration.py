"""Keeps third-party programs out of the tests that lack the `integration` marker.

A developer's machine usually has these programs, so such a test that
used one would pass there and fail on a new machine. This plugin makes it fail everywhere.
"""

import os
import sys

import pytest

PROGRAMS = {
    "amtool", "chromedriver", "debootstrap", "docker", "go", "haproxy", "java", "javac", "kcat",
    "nats-server", "nginx", "node", "opendkim", "php", "postfix", "prometheus", "promtool",
    "redis-server", "rustc", "swaks", "systemd-analyze",
    "certbot", "composer", "gem", "helm", "mkdocs", "pebble", "rclone", "ruby", "weed"}
MODULES = {"botocore", "dkim", "selenium"}

is_allowed = False


def refuse_third_parties(event, arguments):
    """An audit hook (PEP 578): Python calls it before each import and each new process."""
    if is_allowed:
        return
    if event == "subprocess.Popen" and os.path.basename(arguments[0]) in PROGRAMS:
        raise AssertionError(f"only a test marked `integration` may run {arguments[0]}")
    if event == "import" and arguments[0] in MODULES:
        raise AssertionError(f"only a test marked `integration` may import {arguments[0]}")


def pytest_sessionstart():
    """Installs the hook before the test files are imported."""
    sys.addaudithook(refuse_third_parties)


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item):
    """Allows them in a file whose marked tests are selected: its tests share fixtures."""
    global is_allowed
    is_allowed = any(other.get_closest_marker("integration")
                     for other in item.session.items if other.module is item.module)
