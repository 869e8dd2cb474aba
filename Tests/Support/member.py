"""A member of a cluster that says whatever a test wants, as Docs/internals/formats.md has it.

It is written from that page and not from the server's code, so it also proves the page. Whoever has
the cluster key can do what it does.
"""

import hashlib
import os
import socket
import struct

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey, X25519PublicKey
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.kdf.hkdf import HKDF
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

HELLO, FRAMES, PACKETS = 0, 1, 2
FRAME, READY, PING, PONG, FAREWELL = 0, 1, 2, 3, 4
VERSIONS = (9, 10)


class Ended(Exception):
    """The node has ended the link; with its farewell, if it said one."""


def derived(key, salt, use):
    """32 bytes of HKDF-SHA-256."""
    return HKDF(algorithm=SHA256(), length=32, salt=salt or None, info=use).derive(key)


def field(text):
    """A text with its length."""
    return struct.pack(">H", len(text)) + text


class Cipher:
    """One channel in one direction, with its counter."""

    def __init__(self, key):
        self.box, self.counter = ChaCha20Poly1305(key), 0

    def nonce(self, number):
        """The number that is to be used next."""
        return struct.pack(">IQ", 0, number)

    def seal(self, head, plain):
        """Head and sealed bytes."""
        self.counter += 1
        return head + self.box.encrypt(self.nonce(self.counter - 1), plain, head)

    def open(self, head, sealed):
        """The plain bytes."""
        self.counter += 1
        return self.box.decrypt(self.nonce(self.counter - 1), sealed, head)


class Member:
    """A node by its id alone; `link` dials another one."""

    def __init__(self, cluster_key, node=None, name=b"m", versions=VERSIONS, cluster=0,
                 is_cache=False):
        self.key = derived(cluster_key, b"", b"quell-cluster-key/links-1")
        self.key_id = hashlib.sha256(b"quell-link-key-id-1" + self.key).digest()[:4]
        self.node = node or int.from_bytes(os.urandom(8), "big") | 1
        self.epoch = 1 << 32 | 7
        self.name, self.versions = name, versions
        self.cluster, self.is_cache = cluster, is_cache
        self.heard = 0
        self.stream = self.datagrams = None

    def cipher(self, key, randoms, channel, direction, sender=(0, 0)):
        """The cipher of one use."""
        use = b"quell-link-1" + self.key_id + struct.pack(">QQBB", *sender, channel, direction)
        return Cipher(derived(key, randoms, use))

    def hello(self, exchange):
        """Who we are, before sealing."""
        # The last byte says whether it holds all marks, which makes it a member and no cache node.
        own = struct.pack(
            ">BQQQHHB", 1, self.node, self.epoch, self.cluster, *self.versions, not self.is_cache)
        own += field(self.name) + field(b"z9") + field(b"")
        own += field(b"" if self.is_cache else b"127.0.0.1:9")
        return own + exchange

    def link(self, place):
        """Dials a node, and returns once the link stands."""
        self.close()
        host, _, port = place.rpartition(":")
        self.place = (host, int(port))
        self.stream = socket.create_connection(self.place, timeout=10)
        self.stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        private, ours = X25519PrivateKey.generate(), os.urandom(16)
        plain = self.hello(private.public_key().public_bytes(Encoding.Raw, PublicFormat.Raw))
        head = b"QLK1" + self.key_id + ours + struct.pack(">H", len(plain) + 16)
        said = self.cipher(self.key, ours + bytes(16), HELLO, 0).seal(head, plain)
        self.stream.sendall(said)
        head = self.take(26)
        theirs = head[8:24]
        sealed = self.take(int.from_bytes(head[24:], "big"))
        plain = self.cipher(self.key, ours + theirs, HELLO, 1).open(head, sealed)
        node, epoch, self.peer_cluster = struct.unpack_from(">QQQ", plain, 1)
        at = 30
        for _ in range(4):
            at += 2 + int.from_bytes(plain[at:at + 2], "big")
        agreed = private.exchange(X25519PublicKey.from_public_bytes(plain[at:at + 32]))
        hellos = hashlib.sha256(said + head + sealed).digest()
        key = derived(agreed, self.key, b"quell-link-fresh-1" + hellos)
        self.peer, own = (node, epoch), (self.node, self.epoch)
        self.sealer = self.cipher(key, ours + theirs, FRAMES, 0, own)
        self.opener = self.cipher(key, ours + theirs, FRAMES, 1, self.peer)
        self.packets = self.cipher(key, ours + theirs, PACKETS, 0, own)
        self.send(struct.pack(">I", self.heard), READY)
        kind, body = self.frame()
        if kind != READY:
            raise Ended(kind, body)
        self.heard = int.from_bytes(body, "big")
        return self

    def take(self, count):
        """So many bytes."""
        taken = b""
        while len(taken) < count:
            try:
                part = self.stream.recv(count - len(taken))
            except ConnectionError as error:
                raise Ended from error
            if not part:
                raise Ended
            taken += part
        return taken

    def send(self, body, kind=FRAME):
        """One frame."""
        head = bytes([kind]) + len(body).to_bytes(3, "big")
        try:
            self.stream.sendall(self.sealer.seal(head, body))
        except ConnectionError as error:
            raise Ended from error

    def frame(self):
        """The next frame: kind and body."""
        head = self.take(4)
        try:
            return head[0], self.opener.open(head, self.take(int.from_bytes(head[1:], "big") + 16))
        except InvalidTag as error:
            raise AssertionError("a frame that does not open") from error

    def say(self, message):
        """One message; returns once the node has read it, raises `Ended` if it ends the link."""
        self.send(message)
        stamp = os.urandom(8)
        self.send(stamp, PING)
        while True:
            kind, body = self.frame()
            if kind == PING:
                self.send(body, PONG)
            elif kind == FAREWELL:
                raise Ended(body)
            elif (kind, body) == (PONG, stamp):
                return

    def packet(self, body):
        """One packet beside the link."""
        head = b"\1" + struct.pack(">QQ", self.node, self.packets.counter)
        if not self.datagrams:
            self.datagrams = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.datagrams.sendto(self.packets.seal(head, body), self.place)

    def close(self):
        """Ends the link without a word."""
        if self.stream:
            self.stream.close()
