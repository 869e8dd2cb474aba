"""Searches what a cluster wrote for the addresses, tokens and keys that tests have used."""

import os
import subprocess
import urllib.parse
from pathlib import Path

from cluster import DEADLINE, SEEN_ADDRESSES, SEEN_TOKENS, Cluster

# grep slows down with the number of patterns, so only the newest secrets of each kind are used.
SEARCHED_COUNT = 2_000


def files(cluster: Cluster) -> list[Path]:
    """Every file that nodes write: the data directories and the logs, not cluster.json."""
    return [path for path in cluster.dir.rglob("*")
            if path.is_file() and path.name != "cluster.json" and "key" not in path.name]


def spellings(secret: str) -> set[bytes]:
    """How a careless line might write it."""
    quoted = urllib.parse.quote(secret, safe="")
    local = secret.partition("@")[0]
    found = {secret, secret.upper(), quoted, secret.encode("utf-16-le").decode("latin-1")}
    if "@" in secret and len(local) > 12:
        found.add(local)
    return {spelling.encode("latin-1") for spelling in found}


def assert_no_secrets(cluster: Cluster) -> None:
    """No file has an address, a token, the API key or the admin key."""
    secrets = SEEN_ADDRESSES[-SEARCHED_COUNT:] + SEEN_TOKENS[-SEARCHED_COUNT:]
    patterns = {cluster.api_key.encode(), cluster.admin_key.encode()}.union(
        *map(spellings, secrets))
    paths = files(cluster)
    assert len(paths) >= 3, "state.mdb, log.mdb and the log are read"
    # With -s, grep is silent about a temporary file that the node has deleted meanwhile.
    done = subprocess.run(
        ["grep", "-saoHFf", "-", *paths], input=b"\n".join(patterns), capture_output=True,
        env={**os.environ, "LC_ALL": "C"}, timeout=DEADLINE, check=False)
    assert not done.stdout, done.stdout
    assert done.returncode in (1, 2) and not done.stderr, done.stderr
