"""Calls a node's policy service as Postfix does."""

import re
import socket

from cluster import DEADLINE, ROOT, Cluster

PAGE = (ROOT / "Docs" / "sending" / "postfix.md").read_text(encoding="utf-8")
# Selects the stream by the envelope sender's domain, with the policy service alone.
BY_SENDER = """\
smtpd_restriction_classes = quell_news, quell_receipts
quell_news = check_policy_service { inet:127.0.0.1:8104, policy_context=marketing/news }
quell_receipts = check_policy_service { inet:127.0.0.1:8104, policy_context=transactional }
smtpd_recipient_restrictions =
    check_sender_access inline:{ news.example.com=quell_news, shop.example.com=quell_receipts }
"""


def settings(cluster: Cluster, beginning: str = "smtpd_recipient") -> str:
    """The lines of the page that begin so, with this cluster's ports."""
    (printed,) = re.findall(rf"```ini\n({beginning}.*?)```", PAGE, re.S)
    return with_ports(cluster, printed)


def with_ports(cluster: Cluster, printed: str) -> str:
    """Lines of main.cf, with this cluster's ports in place of the default ones."""
    for port, door in (("8104", "policy"), ("8105", "socketmap"), ("8106", "lmtp")):
        printed = printed.replace(f"127.0.0.1:{port}", cluster.node.entry[door])
    return printed


def ask(where: str, question: bytes) -> bytes:
    """One question to a door, and its answer."""
    host, port = where.split(":")
    with socket.create_connection((host, int(port)), timeout=DEADLINE) as door:
        door.sendall(question)
        return door.recv(4_096)
