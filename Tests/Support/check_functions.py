"""Deploys a check function, and calls it."""

import redis

from cluster import split
from fn import edit, shipped

ALL = "decide(_ item: CheckItem, nowMillis: UInt64) -> Decision { .allow }"


def check_function(folder, body):
    """The shipped check with another decision."""
    made = shipped("check", folder)
    edit(made, "Sources/Check.swift", ALL, ALL.replace("{ .allow }", "{\n" + body + "\n    }"))
    edit(made, "function.yaml", "version: 1.0.0", "version: 2.0.0")
    return made


def resp(cluster, node):
    """A client of a node's RESP listener."""
    host, port = split(node.resp)
    return redis.Redis(
        host, port, username="demo", password=cluster.api_key, decode_responses=True)
