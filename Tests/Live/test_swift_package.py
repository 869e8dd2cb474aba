"""A Swift program that takes this repository as a package by URL (Docs/sending/swift.md)."""

import re
import subprocess

import pytest

from cluster import DEADLINE, ROOT, address


def test_a_program_of_its_own(cluster, node, api, tmp_path, full, figure):
    """Built against the commit that is checked out, and run."""
    if not full:
        pytest.skip("builds the client again, for some minutes; in the full form: QUELL_LIVE=full")
    page = (ROOT / "Docs" / "sending" / "swift.md").read_text()
    parts = re.findall(r"(?ms)^```swift\n(.*?)^```", page)[0]
    program = (ROOT / "Clients" / "Swift" / "main.swift").read_text()
    repository = tmp_path / "quell"
    subprocess.run(["git", "clone", "--quiet", ROOT, repository], check=True, timeout=DEADLINE)
    subprocess.run(["git", "-C", repository, "switch", "--quiet", "-C", "main"], check=True)
    sender = tmp_path / "sender"
    (sender / "Sources" / "worker").mkdir(parents=True)
    assert "file:///srv/git/quell" in parts
    parts = parts.replace("file:///srv/git/quell", f"file://{repository}")
    (sender / "Package.swift").write_text(
        "// swift-tools-version: 6.2\nimport PackageDescription\n"
        f'let package = Package(name: "worker", {parts})\n')
    (sender / "Sources" / "worker" / "main.swift").write_text(program)
    built = subprocess.run(["swift", "build"], cwd=sender, capture_output=True, text=True,
                           timeout=6 * DEADLINE, check=False)
    assert built.returncode == 0, built.stdout[-3_000:] + built.stderr[-3_000:]
    allowed, denied = address(), address()
    api.suppress(denied)
    done = subprocess.run(
        [sender / ".build" / "debug" / "worker"], input=f"{allowed} {denied}\n",
        capture_output=True, text=True, timeout=DEADLINE, check=False,
        env={"QUELL_NODES": f"http://{node.http}", "QUELL_KEY": cluster.api_key})
    assert done.stdout.split() == ["send", allowed, "drop", denied], done
    lines = built.stdout.strip().splitlines()
    figure(lines[-1])
