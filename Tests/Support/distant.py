"""A node behind a long line and TLS, under names with several addresses.

The line is a TUN device in a network namespace of its own, because a relay on loopback cannot delay
the TCP handshake. It returns each packet with its two addresses swapped, which keeps the checksums
right and makes every address of the subnet lead to the same listener.
"""

import collections
import contextlib
import ctypes
import fcntl
import json
import os
import select
import socket
import ssl
import struct
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from api import Api
from certificates import Authority
from pretender import Pretender, reply

ROUND_TRIP = 0.3
LIVE, DEAD = ("10.9.0.2", "10.9.0.3", "10.9.0.4"), ("10.9.0.5", "10.9.0.6")
NAMES = {
    "three-addresses.test": LIVE,
    "unroutable-aaaa.test": (LIVE[0], "2001:db8::2"),
    "slow-then-dead.test": (LIVE[0], *DEAD),
    "dead-then-slow.test": (DEAD[0], LIVE[0])}
# The resolver sorts addresses by the prefix that they share with this one, so all share the same.
OWN = "10.9.0.200/24"
CLONE_NEWNET, TUNSETIFF, TUN_WITHOUT_HEADER = 0x40000000, 0x400454CA, 0x1001


def new_network():
    """Moves this thread into a new namespace. Returns that, its TUN device and a socket in it."""
    if ctypes.CDLL(None).unshare(CLONE_NEWNET):
        raise PermissionError("no network namespace")
    device = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH", b"far", TUN_WITHOUT_HEADER))
    # Without an IPv6 address of its own, a client would not even look up the AAAA record.
    subprocess.run(["ip", "-batch", "-"], check=True, text=True, input=(
        f"addr add {OWN} dev far\nlink set far up\nlink set lo up\naddr add fe80::9/64 dev far\n"))
    return os.open("/proc/thread-self/ns/net", os.O_RDONLY), device, socket.socket()


class Balancer(Pretender):
    """Ends TLS on the given socket, and passes requests to the node."""

    def __init__(self, node, listener, issued):
        self.api, self.listener = Api(node), listener
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.tls.load_cert_chain(issued.cert, issued.key)
        super().__init__(self.forward, ("0.0.0.0", 443))

    def server_bind(self):
        self.socket.close()
        self.socket = self.tls.wrap_socket(
            self.listener, server_side=True, do_handshake_on_connect=False)
        super().server_bind()

    def handle_error(self, *_):
        """Clients close the connections that they no longer need, also during a handshake."""

    def forward(self, asked):
        answer = self.api.send("POST", asked.path, json.loads(asked.body))
        return reply(answer.body, f"{answer.status} Forwarded")


class Distant(contextlib.ExitStack):
    """A command that starts with `prefix` reaches the node at https://NAME. Needs root."""

    def __init__(self, node, folder):
        super().__init__()
        with ThreadPoolExecutor(1) as thread:
            namespace, self.device, listener = thread.submit(new_network).result()
        self.callback(os.close, namespace)
        self.callback(os.close, self.device)
        authority = Authority(folder)
        self.balancer = self.enter_context(Balancer(node, listener, authority.issue("far", *NAMES)))
        (folder / "hosts").write_text("".join(
            f"{one} {name}\n" for name, addresses in NAMES.items() for one in addresses))
        self.prefix = [
            "nsenter", f"--net=/proc/{os.getpid()}/fd/{namespace}", "unshare", "--mount",
            "sh", "-c", 'mount --bind "$0/hosts" /etc/hosts && '
            'mount --bind "$0/ca.pem" /etc/ssl/certs/ca-certificates.crt && '
            'NODE_EXTRA_CA_CERTS="$0/ca.pem" exec "$@"', folder]
        self.is_closed = threading.Event()
        carrier = threading.Thread(target=self.carry)
        carrier.start()
        self.callback(carrier.join)
        self.callback(self.is_closed.set)

    def carry(self):
        packets = collections.deque()
        while not self.is_closed.is_set():
            pause = max(0, packets[0][0] - time.monotonic()) if packets else 0.1
            if select.select([self.device], [], [], pause)[0]:
                one = os.read(self.device, 65536)
                if one[0] >> 4 == 4 and socket.inet_ntoa(one[16:20]) in LIVE:
                    packets.append((time.monotonic() + ROUND_TRIP / 2,
                                    one[:12] + one[16:20] + one[12:16] + one[20:]))
            while packets and packets[0][0] <= time.monotonic():
                os.write(self.device, packets.popleft()[1])
