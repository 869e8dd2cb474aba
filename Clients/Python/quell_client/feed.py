"""Reads the change feed as server-sent events, and resumes on the next node after a failure.

A node sends an event every second, if only to say that nothing has changed. A silent node is
therefore gone or frozen, and the reader continues on the next one after the last cursor.
"""

import asyncio
import contextlib
import http.client
import io
import json
import urllib.parse
from typing import Dict, List, NamedTuple, Optional, Union

from .answers import Unusable
from .connection import CHUNK, HEAD_BYTES, STATUS
from .errors import QuellError
from .nodes import Failure, Node

# A node that says nothing for so many seconds is taken for gone.
SILENCE_SECONDS = 5.0
# Between two rounds of questions, when no node answers.
PAUSE_SECONDS = 1.0
# Statuses that say that the question is wrong; another node would say the same.
WRONG = (*range(400, 405), 409)
# The most that is read at once. An event is far shorter.
PIECE_BYTES = 64 << 10


class ChangeFields(NamedTuple):
    """The fields of a `Change` that programs can unpack."""

    cursor: str
    person: str
    ref: Optional[str]
    stream: Optional[str]
    topic: Optional[str]
    reason: str
    suppressed: bool
    since: Optional[str]
    until: Optional[str]
    source: Optional[str]


class Change(ChangeFields):
    """The current state of one suppression record.

    `person` is the recipient hash. `suppressed` is false if a consent removed this suppression;
    the recipient may have others. Store `cursor` after you have processed the change. `feedback`
    is what the recipient said about the opt-out, and `domain` is set for a domain rule.
    `address` is the stored address, if you passed `addresses=True` and Quell has it. `tenant` is
    the tenant's name, if you passed `all_tenants=True`.
    """

    feedback: Optional[str] = None
    domain: Optional[str] = None
    address: Optional[str] = None
    tenant: Optional[str] = None


class Fresh(NamedTuple):
    """The reader has every change that was durable `staleness_ms` ago; None if more are pending."""

    cursor: str
    staleness_ms: Optional[int]


Event = Union[Change, Fresh]


class Response:
    """The endless body of one node's response."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._reader, self._writer = reader, writer
        self._is_chunked, self._chunk_left = False, 0

    async def begin(self, request: bytes) -> None:
        """Sends the request and reads the head of the response."""
        self._writer.write(request)
        head = await self._reader.readuntil(b"\r\n\r\n")
        line = STATUS.match(head)
        if not line:
            raise Unusable("the answer is no HTTP/1.1")
        status, headers = int(line[2]), http.client.parse_headers(io.BytesIO(head[line.end():]))
        self._is_chunked = headers.get("Transfer-Encoding", "").lower() == "chunked"
        if status in WRONG:
            length = min(int(headers.get("Content-Length", HEAD_BYTES)), HEAD_BYTES)
            failure = Failure.of_reply(status, await self._read_error(length))
            # A proxy's own 404 page says nothing about the request.
            if status != 404 or failure.is_refusal:
                raise QuellError(failure)
        if status != 200:
            raise Unusable(f"status {status}")

    async def _read_error(self, length: int) -> bytes:
        """The body of an error response, which a proxy may have split into chunks."""
        body = b""
        with contextlib.suppress(EOFError):
            while len(body) < length:
                body += await self.read()
        return body

    async def read(self) -> bytes:
        """The next bytes of the body. Raises `EOFError` at its end."""
        if self._is_chunked and not self._chunk_left:
            line = await self._reader.readline()
            size = CHUNK.match(await self._reader.readline() if line == b"\r\n" else line)
            self._chunk_left = int(size[1], 16) if size else 0
        wanted = min(self._chunk_left, PIECE_BYTES) if self._is_chunked else PIECE_BYTES
        piece = await self._reader.read(wanted)
        if not piece:
            raise EOFError
        self._chunk_left -= len(piece)
        return piece

    def close(self) -> None:
        """Closes the connection."""
        self._writer.transport.abort()


class Feed:
    """A position in the feed, and the connection that reads on from it."""

    def __init__(
            self, nodes: List[Node], after: Optional[str], stream: Optional[str],
            addresses: bool = False, all_tenants: bool = False) -> None:
        self._nodes, self._after, self._failures = nodes, after or "0", 0
        if not (self._after.isascii() and self._after.isprintable()):
            raise ValueError("`after` is not a cursor")
        query = {} if stream is None else {"stream": stream}
        if addresses:
            query["include"] = "addresses"
        self._path = "/v1/changes/all?" if all_tenants else "/v1/changes?"
        self._path += urllib.parse.urlencode(query)
        self._response: Optional[Response] = None
        self._unread = b""

    async def read(self) -> List[Event]:
        """Waits for the next events, however many nodes fail meanwhile."""
        while True:
            try:
                events = await asyncio.wait_for(self._read_piece(), SILENCE_SECONDS)
                if events:
                    self._after = events[-1].cursor
                    return events
            except (OSError, EOFError, ValueError, asyncio.TimeoutError, asyncio.LimitOverrunError,
                    http.client.HTTPException, Unusable):
                self.close()
                self._failures += 1
                if self._failures % len(self._nodes) == 0:
                    await asyncio.sleep(PAUSE_SECONDS)

    def close(self) -> None:
        """Closes the connection, and forgets an event that has only partly arrived."""
        if self._response:
            self._response.close()
        self._response, self._unread = None, b""

    async def _read_piece(self) -> List[Event]:
        if self._response is None:
            node = self._nodes[self._failures % len(self._nodes)]
            self._response = Response(*await node.streams())
            await self._response.begin(node.head(
                "GET", self._path, {"Accept": "text/event-stream", "Last-Event-ID": self._after}))
        *whole, self._unread = (self._unread + await self._response.read()).split(b"\n\n")
        if len(self._unread) > PIECE_BYTES:
            raise Unusable("an event is too long")
        return [event for event in map(read_event, whole) if event is not None]


def read_event(text: bytes) -> Optional[Event]:
    """One event; None for a comment or a kind that this release does not know."""
    fields: Dict[str, str] = {}
    for line in text.decode().split("\n"):
        name, _, value = line.partition(": ")
        fields[name] = value
    if "data" not in fields or fields.get("event") not in (None, "fresh"):
        return None
    try:
        found = json.loads(fields["data"])
        if "event" in fields:
            return Fresh(found["cursor"], found["staleness_ms"])
        change = Change(*(found[name] for name in Change._fields))
    except (ValueError, RecursionError, KeyError, TypeError):
        raise Unusable("a change cannot be read") from None
    change.feedback, change.domain = found.get("feedback"), found.get("domain")
    change.address, change.tenant = found.get("address"), found.get("tenant")
    return change
