"""Calls a node's policy service as Postfix does."""

import re
import socket

from cluster import DEADLINE, ROOT, Cluster

PAGE = (ROOT / "Docs" / "sending" / "postfix.md").read_text(encoding="utf-8")


def settings(cluster: Cluster, beginning: str = "compatibility_level") -> str:
    """The lines of the page that begin so, with this cluster's ports."""
    (printed,) = re.findall(rf"```ini\n({beginning}.*?)```", PAGE, re.S)
    for port, door in (("8104", "policy"), ("8105", "socketmap"), ("8106", "lmtp")):
        printed = printed.replace(f"127.0.0.1:{port}", cluster.node.entry[door])
    return printed


def ask(where: str, question: bytes) -> bytes:
    """One question to a door, and its answer."""
    host, port = where.split(":")
    with socket.create_connection((host, int(port)), timeout=DEADLINE) as door:
        door.sendall(question)
        return door.recv(4_096)
