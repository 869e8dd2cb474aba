"""The `console` blocks of "Run a platform" work in order, from sign-up to purge."""

import os
import subprocess
from collections.abc import Callable
from pathlib import Path

from api import Api
from cluster import BINARY, DEADLINE, Cluster, eventually, quell
from tours import commands, matches


def test_from_sign_up_to_purge(fresh: Callable[..., Cluster], tmp_path: Path) -> None:
    """Each command succeeds, and prints what the page shows."""
    cluster = fresh()
    (tmp_path / "quell").symlink_to(BINARY)
    environment = {
        "PATH": f"{tmp_path}:{os.environ['PATH']}", "HOME": str(tmp_path),
        "QUELL_URL": f"http://{cluster.node.http}", "QUELL_ADMIN_KEY": cluster.admin_key,
        "QUELL_ADMIN_URL": f"http://{cluster.node.admin}"}

    def run(command: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            ["bash", "-o", "pipefail", "-c", command], cwd=tmp_path, env=environment, text=True,
            stdin=subprocess.DEVNULL, capture_output=True, timeout=DEADLINE, check=False)

    for command, shown in commands("Docs/operating/platform.md"):
        if command.startswith("quell tenant purge"):
            # It exits with 2 until the nodes have finished.
            eventually(lambda typed=command: run(f"{typed} --yes").returncode == 0, "the purge")
            continue
        done = run(command)
        assert done.returncode == 0 and (not shown or matches(shown, done.stdout)), done
    assert "unsubscribe" in (tmp_path / "acme.ndjson").read_text()
    key = (tmp_path / "acme.key").read_text().strip()
    assert Api(cluster.node, key).send("GET", "/v1/check").status == 401
    assert quell("tenant", "restore", "acme", "--cluster", cluster.file).returncode != 0
