"""Commands reach loopback on a machine whose other addresses are all of the other family."""

import subprocess
import sys

import pytest

from cluster import BINARY, DEADLINE

SCRIPT = """
import socket, subprocess, sys, threading
program, other, own, host, key = sys.argv[1:]
for words in ("link set lo up", f"addr add {other} dev lo"):
    subprocess.run(["ip", *words.split()], check=True)
server = socket.create_server((own, 0), family=socket.AF_INET6 if ":" in own else socket.AF_INET)
def serve():
    with server.accept()[0] as connection:
        print(connection.recv(65536).split()[1].decode(), flush=True)
        connection.sendall(b"HTTP/1.1 401 Unauthorized\\r\\nContent-Length: 0\\r\\n\\r\\n")
threading.Thread(target=serve, daemon=True).start()
subprocess.run([program, "check", "ada@example.com", "--stream", "marketing"], cwd="/",
               env={"QUELL_URL": f"{host}:{server.getsockname()[1]}", "QUELL_API_KEY": key})
"""


@pytest.mark.parametrize("other, own, host", [
    ("fd00::1/64", "127.0.0.1", "127.0.0.1"), ("fd00::1/64", "127.0.0.1", "localhost"),
    ("192.0.2.1/24", "::1", "[::1]")])
def test_a_command_reaches_loopback(api, other, own, host):
    probe = ["unshare", "--net", "ip", "addr", "add", "fd00::1/64", "dev", "lo"]
    if subprocess.run(probe, check=False).returncode:
        pytest.skip("needs `ip`, IPv6 and the right to create a network namespace")
    done = subprocess.run(
        ["unshare", "--net", sys.executable, "-c", SCRIPT, BINARY, other, own, host, api.key],
        capture_output=True, text=True, timeout=DEADLINE, check=True)
    assert done.stdout.startswith("/v1/check"), done
