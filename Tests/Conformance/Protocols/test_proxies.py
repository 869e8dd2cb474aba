"""Behind a balancer limits hold for its clients: X-Forwarded-For and the PROXY protocol."""

import socket
import struct
import subprocess

import pytest

from cluster import BINARY, DEADLINE, eventually, free_block, quell, raw, replaced

SIGNATURE = b"\r\n\r\n\x00\r\nQUIT\n"
LIVE = b"GET /livez HTTP/1.0\r\n\r\n"


def bad_link(node, *fields):
    """An invalid link, as a proxy on this machine passes it on; the answer's bytes."""
    lines = ["GET /u/AAAA HTTP/1.1", "Host: a", "Connection: close", *fields]
    return raw(node.http, "\r\n".join([*lines, "", ""]).encode())


def test_limits_hold_for_the_client(fresh):
    """A client that sends invalid links all the time is told less; others behind the same proxy,
    and the proxy itself, are not. What the client has written into the field itself counts nothing.
    """
    node = fresh("--worker-threads", "1").node
    guilty = "X-Forwarded-For: 198.51.100.7, 203.0.113.9"
    whole = bad_link(node, guilty)
    assert b" 404 " in whole.splitlines()[0], whole
    eventually(lambda: bad_link(node, guilty) != whole, "the client is over its budget", every=0)
    # Each of two proxies has written a line of its own.
    chain = ["X-Forwarded-For: 203.0.113.9", "X-Forwarded-For: 127.0.0.1"]
    # A fault may have been forgiven since; a client with its whole budget has a hundred.
    assert any(bad_link(node, *chain) != whole for _ in range(20))
    assert bad_link(node, "X-Forwarded-For: 203.0.113.10") == whole
    assert bad_link(node, "X-Forwarded-For: 198.51.100.7") == whole
    assert bad_link(node) == whole


@pytest.fixture(scope="module")
def announced(tmp_path_factory):
    """A node whose loopback clients must begin with a PROXY header; its base port."""
    folder = tmp_path_factory.mktemp("proxied")
    assert quell("init", folder / "keys").returncode == 0
    base = free_block()
    process = subprocess.Popen(
        [BINARY, "serve", "--data", folder / "data", "--cluster-key", folder / "keys/cluster.key",
         "--bootstrap", "--base-port", str(base), "--proxy-protocol", "127.0.0.0/8"],
        env={}, cwd="/", stdin=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        eventually(lambda: b" 200 " in sent(base, b"PROXY UNKNOWN\r\n" + LIVE), "the node answers")
        yield base
    finally:
        process.terminate()
        assert process.wait(timeout=DEADLINE) == 0


def sent(port, *parts):
    """What comes back for these bytes, sent one part after the other."""
    try:
        with socket.create_connection(("127.0.0.1", port), timeout=DEADLINE) as link:
            link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            for part in parts:
                link.sendall(part)
            received = b""
            while part := link.recv(65536):
                received += part
            return received
    except OSError:
        return b""


def version_2(command, family, addresses):
    """A binary header."""
    return SIGNATURE + struct.pack("!BBH", 0x20 | command, family, len(addresses)) + addresses


@pytest.mark.parametrize("header", [
    b"PROXY TCP4 203.0.113.9 10.0.0.1 51234 8100\r\n",
    b"PROXY TCP6 2001:db8::9 2001:db8::1 51234 8100\r\n",
    b"PROXY UNKNOWN\r\n",
    version_2(1, 0x11, bytes([203, 0, 113, 9, 10, 0, 0, 1]) + struct.pack("!HH", 51234, 8100)),
    version_2(1, 0x21, bytes(32) + struct.pack("!HH", 51234, 8100) + b"\x04\x00\x01\x00"),
    version_2(0, 0, b"")])
def test_proxy_headers_are_taken(announced, header):
    """Both versions, both families, and a proxy's own question; also cut anywhere."""
    assert b" 200 " in sent(announced, header + LIVE)
    assert b" 200 " in sent(announced, header[:5], header[5:-1], header[-1:] + LIVE[:3], LIVE[3:])


@pytest.mark.parametrize("header", [
    b"", b"PROXY TCP4 203.0.113.9\r\n", b"PROXY TCP4 a b 1 2\r\n", b"PROXY " + b"a" * 200,
    version_2(1, 0x11, b"\x01\x02"), version_2(2, 0x11, bytes(12)), SIGNATURE[:-1] + b"x" * 20])
def test_what_is_no_proxy_header_ends_the_connection(announced, header):
    """Nobody passes for somebody else by leaving it out."""
    assert sent(announced, header + LIVE) == b""


def test_a_wrong_network_is_refused(fresh):
    """78, and the line names the key and what to write."""
    command = replaced(fresh().node.command, "--trusted-proxies", "10.0.0.0/33")
    done = subprocess.run(
        command, env={}, cwd="/", capture_output=True, text=True, timeout=DEADLINE, check=False)
    assert done.returncode == 78, done
    assert "--trusted-proxies: `10.0.0.0/33` is not a network" in done.stderr
