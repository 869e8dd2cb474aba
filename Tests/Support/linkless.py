"""Nodes that have no `public_url`; `quell dev` gives one to each of its nodes."""

from cluster import Node


def restart_without_public_url(node: Node) -> None:
    node.stop()
    at = node.command.index("--public-url")
    del node.command[at:at + 2]
    node.run()
