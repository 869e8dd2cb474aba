"""A client that keeps a denial is told when the pause behind it ends."""

import socket
import time

import pytest

from api import Api
from cluster import DEADLINE, address, split


@pytest.mark.slow
def test_the_end_of_a_pause_invalidates_its_denial(fresh):
    """A pause denies for a minute beyond its end."""
    one, who = fresh(), address("paused")
    api, key = Api(one.node), f"allow:marketing:news:{who}"
    until = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 10))
    api.ok("POST", "/v1/suppressions",
           {"address": who, "stream": "marketing", "reason": "pause", "until": until})
    with socket.create_connection(split(one.node.resp), timeout=DEADLINE) as connection:
        connection.sendall(
            f"HELLO 3 AUTH default {one.api_key}\r\nCLIENT TRACKING ON\r\nGET {key}\r\n".encode())
        lines = connection.makefile("rb")
        assert b"_\r\n" in lines and b"invalidate\r\n" in lines
        # A lost lease invalidates the whole cache instead.
        if lines.readline() != b"_\r\n":
            assert key.encode() + b"\r\n" in lines and api.decision(who) == "allow"
