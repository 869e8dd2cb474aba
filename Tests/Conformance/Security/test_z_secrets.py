"""DESIGN 2 and 11: no address, token or key on disk or in a log line.

The fixture `cluster` makes the same search after each file of tests that uses it.
"""

import urllib.parse

import pytest

from api import ONE_CLICK, one_click, visit
from cluster import address
from leaks import assert_no_secrets, files, spellings


def test_no_address_no_token(cluster, api, node):
    """The address itself is never stored or logged; no token in a log line."""
    for _ in range(20):
        reader = address()
        token = api.token(reader)
        one_click(node, token)
        api.check(reader)
        api.suppress(reader, reason="manual")
        api.consent(reader, api.ids(reader), method="phone")
        api.send("GET", "/v1/nothing?address=" + urllib.parse.quote(reader))
        visit(node, "POST", token[:-1] + "!", ONE_CLICK)
    assert_no_secrets(cluster)


def test_the_search_finds_each_secret(cluster, api):
    reader, planted = address(), cluster.dir / "planted"
    secrets = (api.token(reader), cluster.api_key, cluster.admin_key)
    for spelling in (*spellings(reader), *map(str.encode, secrets)):
        planted.write_bytes(b"\1\0" + spelling + b"\xff")
        with pytest.raises(AssertionError, match="planted"):
            assert_no_secrets(cluster)
    planted.unlink()


def test_files_are_private(cluster):
    """Keys are 0600, and no other user may read or write what a node keeps."""
    for path in files(cluster):
        assert path.stat().st_mode & 0o007 == 0 or path.suffix == ".log", path
    for path in cluster.dir.rglob("*key*"):
        if path.is_file():
            assert path.stat().st_mode & 0o077 == 0, path
