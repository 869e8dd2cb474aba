"""Sites for tests: their nodes, and a connection that has nothing but a site's key file.

`SiteConnection` is written from Docs/internals/formats.md, so it also proves that page.
"""

import base64
import hashlib
import hmac
import os
import socket
import struct
from pathlib import Path

from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey, X25519PublicKey
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from cluster import DEADLINE, Cluster, Node, split
from joining import joiner
from member import FAREWELL, FRAME, PING, PONG, READY, Cipher, Ended, Member, field
from rekeying import verb

LOOKUP, MARKS, NEWS, REGISTERS, BEAT, WRITE, WRITTEN = range(64, 71)
NOT_AT_A_SITE = ("--cluster-key", "--admin-key", "--root-key", "--site-listen", "--lmtp-listen")


def site_port(node: Node) -> str:
    """The address of a full node's site listener."""
    host, port = split(node.http)
    return f"{host}:{port + 9}"


def add_site_key(cluster: Cluster, name: str, *tenants: str) -> Path:
    """Creates a site key, and returns its file."""
    flags = [word for tenant in tenants for word in ("--tenant", tenant)]
    path = cluster.dir / f"{name}.key"
    path.touch(0o600)
    path.write_text(verb(cluster.node, "site-key", "add", name, *flags) + "\n")
    return path


def as_site(command: list[str], key: Path) -> list[str]:
    """A cache node's command with a site key in place of all other keys."""
    dropped = {at + step for at, word in enumerate(command) if word in NOT_AT_A_SITE
               for step in (0, 1)}
    kept = [word for at, word in enumerate(command) if at not in dropped]
    return [*kept, "--site-key", str(key)]


def site_node(cluster: Cluster, name: str, key: Path, *upstreams: str) -> Node:
    """Starts a node of a site; without `upstreams`, it connects to every full node."""
    node = joiner(cluster, name, "z9", *(upstreams or map(site_port, cluster.nodes)),
                  flags=[("--storage-mode", "cache")], run=False)
    node.command = node.entry["command"] = as_site(node.command, key)
    node.run()
    cluster.node_pids.add(node.pid)
    return node


def tenant_id(name: str) -> bytes:
    """The eight bytes that identify a tenant."""
    return hashlib.sha256(name.encode()).digest()[:8]


def record_key(person: bytes, reason: int, scope: bytes = bytes(8)) -> bytes:
    """The 33 bytes that name a record."""
    return person + scope + bytes([reason])


def suppress(key: bytes, source: int = 1, expires: int = 0) -> bytes:
    """The entry of a write that suppresses a record."""
    return b"\1" + key + struct.pack(">BQ", source, expires)


def listed(person: bytes, reason: int, source: int = 5, tail: bytes = b"", flags: int = 0) -> bytes:
    """The entry of a write that suppresses a list with one recipient."""
    return (b"\6" + person[:8] + bytes(8) + struct.pack(">BBHB", reason, source, 1, flags)
            + person[8:] + tail)


def write(request: bytes, *entries: bytes, actor: int = 0) -> bytes:
    """The message that asks for a write."""
    author = struct.pack(">BQ", 2, actor) if actor else b"\0"
    return (bytes([1, WRITE, 0]) + request + struct.pack(">QBB", 7, 0, 1) + author
            + struct.pack(">H", len(entries)) + b"".join(entries))


def lookup(*people: bytes) -> bytes:
    """The message that asks for recipients' records."""
    return struct.pack(">BBQI", 1, LOOKUP, 1, len(people)) + b"".join(people)


def settings_in(received: list[bytes]) -> dict[str, tuple[bytes, bytes]]:
    """The settings in these messages by name: the value, and the author with the signature."""
    found = {}
    for message in (one for one in received if one[1] == REGISTERS):
        at = 15
        while at < len(message):
            fields = []
            for skipped, width in ((0, 2), (9, 4), (0, 2), (0, 2)):
                at += skipped + width
                length = int.from_bytes(message[at - width:at], "big")
                fields.append(message[at:at + length])
                at += length
            found[fields[0].decode()] = (fields[1], fields[2] + fields[3])
    return found


class Noise:
    """The initiator of Noise_NKpsk0_25519_ChaChaPoly_SHA256."""

    def __init__(self, prologue: bytes, upstream: bytes, shared: bytes) -> None:
        self.chain = self.hash = hashlib.sha256(b"Noise_NKpsk0_25519_ChaChaPoly_SHA256").digest()
        self.fresh = X25519PrivateKey.generate()
        self.mix(prologue)
        self.mix(upstream)
        self.mix(self.derive(shared))

    def mix(self, data: bytes) -> None:
        """Adds to the hash of the handshake."""
        self.hash = hashlib.sha256(self.hash + data).digest()

    def derive(self, material: bytes) -> bytes:
        """Advances the chain, and returns the second output."""
        key = hmac.digest(self.chain, material, "sha256")
        self.chain = hmac.digest(key, b"\1", "sha256")
        return hmac.digest(key, self.chain + b"\2", "sha256")

    def cipher(self, sent: bytes, theirs: bytes) -> ChaCha20Poly1305:
        """The cipher of the message that begins with the public key `sent`."""
        self.mix(sent)
        self.derive(sent)
        return ChaCha20Poly1305(
            self.derive(self.fresh.exchange(X25519PublicKey.from_public_bytes(theirs))))

    def write(self, upstream: bytes, payload: bytes) -> bytes:
        """The first message."""
        own = self.fresh.public_key().public_bytes(Encoding.Raw, PublicFormat.Raw)
        encrypted = self.cipher(own, upstream).encrypt(bytes(12), payload, self.hash)
        self.mix(encrypted)
        return own + encrypted

    def read(self, message: bytes) -> bytes:
        """The payload of the second message."""
        return self.cipher(message[:32], message[:32]).decrypt(bytes(12), message[32:], self.hash)


class SiteConnection(Member):
    """Sends whatever a test wants under a site key, and keeps every message that it receives."""

    def __init__(self, file: Path, flags: int = 0) -> None:
        super().__init__(b"no cluster key")
        content = base64.urlsafe_b64decode(file.read_text().strip().removeprefix("qs_") + "=")
        self.prologue = b"QLS1" + content[:4]
        self.shared, self.upstream = content[4:36], content[36:]
        self.flags = flags
        self.received: list[bytes] = []

    def greeting(self) -> bytes:
        """Starts a handshake, and returns the hello."""
        self.noise = Noise(self.prologue, self.upstream, self.shared)
        identity = struct.pack(">BQQQHHB", 1, self.node, self.epoch, 0, *self.versions, self.flags)
        identity += field(self.name) + field(b"z9") + field(b"") + field(b"")
        return self.prologue + field(self.noise.write(self.upstream, identity))

    def dial(self, place: str, hello: bytes) -> bytes:
        """Sends a hello on a new connection, and returns the Noise message of the reply."""
        self.close()
        self.stream = socket.create_connection(split(place), timeout=DEADLINE)
        self.stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.stream.sendall(hello)
        return self.take(int.from_bytes(self.take(10)[8:], "big"))

    def link(self, place: str) -> "SiteConnection":
        """Connects, and returns once all settings have arrived."""
        reply = self.dial(place, self.greeting())
        self.noise.read(reply)
        self.opener = Cipher(self.noise.derive(b""))
        self.sealer = Cipher(self.noise.chain)
        self.send(bytes(4), READY)
        while not self.next(REGISTERS)[8]:
            pass
        return self

    def frame(self) -> tuple[int, bytes]:
        """The next frame."""
        kind, body = super().frame()
        if kind == FRAME:
            self.received.append(body)
        return kind, body

    def next(self, wanted: int) -> bytes:
        """The body of the next message of a kind."""
        while True:
            kind, body = self.frame()
            if kind == PING:
                self.send(body, PONG)
            elif kind == FAREWELL:
                raise Ended(body)
            elif kind == FRAME and body[1] == wanted:
                return body[2:]

    def is_stored(self, *entries: bytes, actor: int = 0) -> bool:
        """Whether a write becomes durable; a refusal must return no records."""
        request = os.urandom(16)
        self.send(write(request, *entries, actor=actor))
        body = self.next(WRITTEN)
        assert body[:16] == request
        assert body[16] == 0 or body[18:] == bytes(4), body
        return body[16] == 0

    def person(self, tenant: str, address: str) -> bytes:
        """A tenant's ID and a recipient's hash, computed with the hashing key that has arrived."""
        value = next(value for name, (value, _) in settings_in(self.received).items()
                     if name.startswith("tenant/") and value[:8] == tenant_id(tenant))
        return value[:8] + hmac.digest(value[-32:], b"c1" + address.encode(), "sha256")[:16]
