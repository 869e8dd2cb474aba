"""The mail server's side of the milter protocol, for tests that need no Postfix."""

import email
import email.policy
import re
import socket
import struct
from email.message import EmailMessage
from typing import NamedTuple

from cluster import DEADLINE, Node, split

PLACEHOLDER = "QUELL_UNSUBSCRIBE_URL"
OFFSET = 8
"""Of the milter's port from the base port."""


def port_of(node: Node) -> int:
    """The milter's port on a node of `quell dev`."""
    return split(node.http)[1] + OFFSET


def packet(command: bytes, *strings: str, raw: bytes = b"") -> bytes:
    """One command with its arguments."""
    body = command + b"".join(one.encode() + b"\0" for one in strings) + raw
    return struct.pack(">I", len(body)) + body


def parsed(content: bytes) -> EmailMessage:
    """A message as Python's own parser reads it."""
    return email.message_from_bytes(content, policy=email.policy.default)


class Result(NamedTuple):
    """`accept`, `discard` or an SMTP reply, and the message after the milter's changes."""

    decision: str
    sender: str
    content: bytes

    @property
    def mail(self) -> EmailMessage:
        """The accepted message."""
        assert self.decision == "accept", self.decision
        return parsed(self.content)

    @property
    def url(self) -> str:
        """The link in List-Unsubscribe."""
        return re.match("<(https://[^>]+)>", self.mail["List-Unsubscribe"])[1]


class MailServer:
    """One connection. It offers all that Postfix 3 does, unless told otherwise."""

    def __init__(
            self, port: int, version: int = 6, actions: int = 0x1FF, flags: int = 0x1FFFFF) -> None:
        self.link = socket.create_connection(("127.0.0.1", port), timeout=DEADLINE)
        self.link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.replies = self.link.makefile("rb")
        self.link.sendall(packet(b"O", raw=struct.pack(">III", version, actions, flags)))
        command, agreed = self.read()
        self.version, asked, self.flags = struct.unpack(">III", agreed)
        assert command == b"O" and asked & ~actions == 0 and self.flags & ~flags == 0

    def __enter__(self) -> "MailServer":
        return self

    def __exit__(self, *_: object) -> None:
        self.replies.close()
        self.link.close()

    def read(self) -> tuple[bytes, bytes]:
        """The next packet."""
        body = self.replies.read(*struct.unpack(">I", self.replies.read(4)))
        return body[:1], body[1:]

    def tell(self, bytes_: bytes, unanswered: int) -> None:
        """Sends a command, and reads `continue` unless this flag was agreed."""
        self.link.sendall(bytes_)
        assert self.flags & unanswered or self.read() == (b"c", b"")

    def send(self, content: str | bytes, *recipients: str, sender: str = "news@example.com",
             login: str = "", **options: str) -> Result:
        """Passes one message, and applies the changes that come back; `options` become macros."""
        if isinstance(content, str):
            content = content.replace("\n", "\r\n").encode()
        head, _, body = content.partition(b"\r\n\r\n")
        fields = [line.split(":", 1) for line in re.split(r"\r\n(?![ \t])", head.decode())]
        macros = ["{auth_authen}", login] if login else []
        macros += [word for name, value in options.items() for word in (f"{{quell_{name}}}", value)]
        self.link.sendall(packet(b"DM", *macros))
        self.tell(packet(b"M", f"<{sender}>", "BODY=8BITMIME"), 0x4000)
        for recipient in recipients:
            self.tell(packet(b"R", f"<{recipient}>"), 0x8000)
        for name, value in fields:
            self.tell(packet(b"L", name, value.removeprefix(" ").replace("\r", "")), 0x80)
        for start in range(0, len(body), 65_535):
            self.tell(packet(b"B", raw=body[start:start + 65_535]), 0x80000)
        self.link.sendall(packet(b"E"))
        chunks = []
        while (reply := self.read())[0] not in b"cdy":
            command, arguments = reply
            if command == b"m":
                name = arguments[4:].decode().removesuffix("\0\0")
                named = [at for at, field in enumerate(fields) if field[0].lower() == name]
                del fields[named[int.from_bytes(arguments[:4], "big") - 1]]
            elif command == b"h":
                name, value, _ = arguments.decode().split("\0")
                fields.append([name, " " + value])
            elif command == b"e":
                sender = arguments.decode()[1:-2]
            else:
                assert command == b"b" and len(arguments) <= 65_535, command
                chunks.append(arguments)
        decision = {b"c": "accept", b"d": "discard"}.get(reply[0]) or reply[1].decode()[:-1]
        head = "".join(f"{name}:{value}\r\n" for name, value in fields).encode()
        return Result(decision, sender, head + b"\r\n" + (b"".join(chunks) or body))
