"""Signed statements as their holders treat them: read, checked with `quell verify` or OpenSSL."""

import base64
import json
import subprocess
from pathlib import Path

from cluster import Cluster, call, quell

PUBLIC_KEY_DER = bytes.fromhex("302a300506032b6570032100")
"""What stands before the 32 bytes of an Ed25519 key in its file (RFC 8410)."""


def decoded(part: str) -> bytes:
    """Base64url without padding."""
    return base64.urlsafe_b64decode(part + "=" * (-len(part) % 4))


def said(statement: str) -> dict:
    """What a statement says, unchecked."""
    return json.loads(decoded(statement.split(".")[1]))


def public_key(cluster: Cluster) -> str:
    """The key that anybody may fetch."""
    return call(cluster.node.http, "GET", "/v1/proof").json()["key"]


def verify(text: str, key: str, *flags: object) -> subprocess.CompletedProcess:
    """`quell verify` with no cluster file, no variable and no home."""
    return quell("verify", "-", "--key", key, *flags, stdin=text)


def openssl_agrees(statement: str, key: str, folder: Path) -> bool:
    """Whether a program that is not ours finds the signature good."""
    message, _, signature = statement.rpartition(".")
    (folder / "key.der").write_bytes(PUBLIC_KEY_DER + bytes.fromhex(key))
    (folder / "message").write_text(message)
    (folder / "signature").write_bytes(decoded(signature))
    return subprocess.run(
        ["openssl", "pkeyutl", "-verify", "-pubin", "-keyform", "DER", "-inkey", "key.der",
         "-rawin", "-in", "message", "-sigfile", "signature"],
        cwd=folder, capture_output=True, check=False).returncode == 0
