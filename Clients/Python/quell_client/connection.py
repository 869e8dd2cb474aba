"""One question after the other over one connection, in HTTP/1.1.

The standard library has no client for asyncio. This one is smaller than a general one: it
believes an answer only when it is whole and alone. A byte that nobody asked for ends the
connection, so an answer can never be taken for that to a later question.
"""

import asyncio
import os
import re
import time
from typing import Dict, List, NamedTuple, Optional, cast

from .dialing import Address

# Above the links of 10,000 addresses, the longest answer there is, many times over.
ANSWER_BYTES = 64 << 20
HEAD_BYTES = 64 << 10
STATUS = re.compile(rb"HTTP/1\.([01]) (\d{3})(?: [^\r\n]*)?\r\n")
# The only headers that the client needs. The standard parser would take a quarter of a check.
FIELD = re.compile(r"\n(connection|content-length|content-type|transfer-encoding):([^\r\n]*)")
FOLD = re.compile(r"\r?\n[ \t]+")
CHUNK = re.compile(rb"([0-9a-fA-F]{1,8})[ \t]*(?:;[^\r\n]*)?\r\n")


class Broken(Exception):
    """No whole answer came; the text says why."""


class Reply(NamedTuple):
    """One whole answer."""

    status: int
    body: bytes
    keeps_connection: bool
    media_type: str


class ReplyReader:
    """Bytes in, an answer out as soon as it is whole."""

    def __init__(self) -> None:
        self._bytes, self._body, self._at = bytearray(), bytearray(), 0
        self._status, self._keeps, self._media_type = 0, False, ""
        self._end: Optional[int] = None

    def take(self, part: bytes) -> Optional[Reply]:
        """Takes what came; None while something is missing."""
        self._bytes += part
        if len(self._bytes) > ANSWER_BYTES:
            raise Broken("the answer is too long")
        if self._status == 0 and not self._read_head():
            return None
        if self._end is None and not self._read_chunks():
            return None
        end = cast(int, self._end)
        if len(self._bytes) < end:
            return None
        if len(self._bytes) > end:
            raise Broken("there is more than one answer")
        body = bytes(self._body or self._bytes[self._at:])
        return Reply(self._status, body, self._keeps, self._media_type)

    def _read_head(self) -> bool:
        """Status and headers; False while they are not whole."""
        end = self._bytes.find(b"\r\n\r\n") + 4
        if end < 4:
            if len(self._bytes) > HEAD_BYTES:
                raise Broken("the head of the answer is too long")
            return False
        line = STATUS.match(self._bytes)
        if not line:
            raise Broken("the answer is no HTTP/1.1")
        headers: Dict[str, List[str]] = {}
        head = FOLD.sub(" ", self._bytes[:end].decode("latin-1").lower())
        for name, value in FIELD.findall(head):
            headers.setdefault(name, []).append(value.strip(" \t"))
        self._status, self._at = int(line[2]), end
        self._media_type = headers.get("content-type", [""])[0].partition(";")[0].strip()
        self._keeps = line[1] == b"1" and "close" not in ",".join(headers.get("connection", []))
        lengths, codings = headers.get("content-length", []), headers.get("transfer-encoding", [])
        if len(lengths) == 1 and not codings and re.fullmatch("[0-9]{1,9}", lengths[0]):
            self._end = end + int(lengths[0])
        elif lengths or codings != ["chunked"]:
            raise Broken("nobody can tell where the answer ends")
        return True

    def _read_chunks(self) -> bool:
        """The chunks that are whole; True behind the last one."""
        while True:
            size = CHUNK.match(self._bytes, self._at)
            if not size:
                if len(self._bytes) - self._at > HEAD_BYTES or b"\n" in self._bytes[self._at:]:
                    raise Broken("a chunk of the answer is malformed")
                return False
            end = size.end() + int(size[1], 16)
            if len(self._bytes) < end + 2:
                return False
            if self._bytes[end:end + 2] != b"\r\n":
                raise Broken("a chunk of the answer is malformed")
            self._body += self._bytes[size.end():end]
            self._at = end + 2
            if end == size.end():
                self._end = self._at
                return True


class Connection(asyncio.Protocol):
    """A connection that one question at a time has for itself."""

    def __init__(self) -> None:
        self.is_open = False
        self.idle_since = self.opened_at = time.monotonic()
        self.address: Optional[Address] = None
        # Whether the last response was `unknown` or 503.
        self.has_failed = False
        self._owner = os.getpid(), asyncio.get_running_loop()
        self._transport: Optional[asyncio.Transport] = None
        self._reader = ReplyReader()
        self._waiter: Optional["asyncio.Future[Reply]"] = None

    @property
    def is_own(self) -> bool:
        """False after a fork, and in a later event loop, such as the next `asyncio.run`."""
        return self._owner == (os.getpid(), asyncio.get_running_loop())

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Called by the event loop."""
        self._transport, self.is_open = cast(asyncio.Transport, transport), True

    def data_received(self, data: bytes) -> None:
        """Called by the event loop."""
        if self._waiter is None or self._waiter.done():
            self.end()
            return
        try:
            reply = self._reader.take(data)
        except Broken as broken:
            self._waiter.set_exception(broken)
            return
        if reply:
            self._waiter.set_result(reply)

    def connection_lost(self, exc: Optional[Exception]) -> None:
        """Called by the event loop."""
        self.is_open = False
        if self._waiter is not None and not self._waiter.done():
            self._waiter.set_exception(Broken("the connection ended before the answer"))

    async def ask(self, request: bytes) -> Reply:
        """Sends a request and returns its answer; what goes wrong ends the connection."""
        if not self.is_open or self._transport is None:
            raise Broken("the connection has ended")
        self._reader = ReplyReader()
        self._waiter = asyncio.get_running_loop().create_future()
        self._transport.write(request)
        is_kept = False
        try:
            reply = await self._waiter
            is_kept = reply.keeps_connection
            return reply
        finally:
            self.idle_since = time.monotonic()
            if not is_kept:
                self.end()

    def end(self) -> None:
        """Closes at once."""
        self.is_open = False
        if self._transport is not None:
            self._transport.abort()
