"""One RESP3 connection with `CLIENT TRACKING`, and the allows that last as long as it does.

    client   MGET a b                      PING
    node               1 1  [forget b]           PONG   ...   [forget a]
    here     a, b arriving   b is not            a is kept     a is not

A node takes back what must not be kept, such as the word of a deployed function, *behind* its
reply. So an allow is kept only after one more question, which left when that reply was here.
"""

import asyncio
from typing import List, NamedTuple, Optional, Set, Tuple, Union, cast

from .connection import Broken

# A node tracks no longer key.
KEY_BYTES = 400
# Bounds of one message: a node's longest has 10,000 keys in a list in a list.
LINE_BYTES = 4096
VALUES_COUNT = 20_000


class Refusal(NamedTuple):
    """An error reply."""

    text: bytes


Value = Union[None, bytes, Refusal, List["Value"]]


class MessageReader:
    """Bytes in, whole messages out, each with whether it is a push."""

    def __init__(self) -> None:
        self._rest, self._count, self._is_push = b"", 0, False
        self._open: List[Tuple[List[Value], int]] = []
        self._length: Optional[int] = None

    def take(self, part: bytes) -> List[Tuple[bool, Value]]:
        """Raises `ValueError` for what no node says; no key has a line's end in it."""
        *lines, self._rest = (self._rest + part).split(b"\r\n")
        if max(map(len, [self._rest, *lines])) > LINE_BYTES:
            raise ValueError("a line without end")
        whole: List[Tuple[bool, Value]] = []
        for line in lines:
            kind = line[:1]
            value: Value
            if self._length is not None:
                if len(line) != self._length:
                    raise ValueError("a text of another length")
                value, self._length = line, None
            else:
                if not self._open:
                    self._count, self._is_push = 0, kind == b">"
                self._count += 1
                if self._count > VALUES_COUNT:
                    raise ValueError("a message without end")
                if kind == b"$":
                    self._length = int(line[1:])
                    continue
                if kind in (b"*", b">", b"%") and int(line[1:]) > 0:
                    self._open.append(([], int(line[1:]) * (2 if kind == b"%" else 1)))
                    continue
                value = plain(line)
            while self._open:
                members, count = self._open[-1]
                members.append(value)
                if len(members) < count:
                    break
                value = self._open.pop()[0]
            else:
                whole.append((self._is_push, value))
        return whole


def plain(line: bytes) -> Value:
    """A value of one line; `+OK` and `:1` keep their sign, so that neither is taken for a text."""
    if line in (b"_", b"*0", b"%0"):
        return None
    if line.startswith(b"-"):
        return Refusal(line)
    if line.startswith((b"+", b":")):
        return line
    raise ValueError("no RESP3")


class Tracking(asyncio.Protocol):
    """For one question at a time."""

    def __init__(self) -> None:
        self.kept: Set[bytes] = set()
        # When the last question left that the node answered with an allow.
        self.proved_at = float("-inf")
        self.is_open = True
        self._arriving: Set[bytes] = set()
        self._reader = MessageReader()
        self._transport: Optional[asyncio.Transport] = None
        self._waiter: Optional["asyncio.Future[Value]"] = None

    async def begin(self, key: str) -> None:
        """Says who asks, and that answers are kept."""
        # `HELLO` would need a user's name, and `default` may be that of another tenant.
        await self._ask(b"AUTH", key.encode())
        await self._ask(b"HELLO", b"3")
        if await self._ask(b"CLIENT", b"TRACKING", b"ON") != b"+OK":
            raise Broken("the node tracks nothing for this key")

    async def fetch(self, keys: List[bytes], now: float, size: int) -> List[bool]:
        """Which keys are allowed; keeps those, up to `size` in all. Empty for a wrong question."""
        self._arriving = set(keys)
        reply = await self._ask(b"MGET", *keys)
        if isinstance(reply, Refusal) and reply.text.startswith(b"-REFUSED"):
            return []
        if not isinstance(reply, list) or len(reply) != len(keys):
            raise Broken("the reply does not fit the question")
        allowed = [one == b"1" for one in reply]
        self._forget({key for key, is_allowed in zip(keys, allowed) if not is_allowed})
        if any(allowed):
            if await self._ask(b"PING") != b"+PONG":
                raise Broken("the reply does not fit the question")
            self.proved_at = now
            if len(self.kept) + len(self._arriving - self.kept) > size:
                self.kept.clear()
            self.kept.update(list(self._arriving)[:size])
        return allowed

    def end(self) -> None:
        """Closes at once; nobody would take back what is kept."""
        self.is_open = False
        self._forget(None)
        if self._transport is not None:
            self._transport.abort()
        if self._waiter is not None and not self._waiter.done():
            self._waiter.set_exception(Broken("the connection ended before the answer"))

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Called by the event loop."""
        self._transport = cast(asyncio.Transport, transport)

    def connection_lost(self, exc: Optional[Exception]) -> None:
        """Called by the event loop."""
        self._transport = None
        self.end()

    def data_received(self, data: bytes) -> None:
        """Called by the event loop."""
        try:
            for is_push, value in self._reader.take(data):
                if is_push:
                    self._forget(named(value))
                elif self._waiter is None or self._waiter.done():
                    raise ValueError("a reply that nobody asked for")
                else:
                    self._waiter.set_result(value)
        except ValueError:
            self.end()

    def _forget(self, keys: Optional[Set[bytes]]) -> None:
        for held in (self.kept, self._arriving):
            if keys is None:
                held.clear()
            else:
                held -= keys

    async def _ask(self, *words: bytes) -> Value:
        if not self.is_open or self._transport is None:
            raise Broken("the connection has ended")
        self._waiter = asyncio.get_running_loop().create_future()
        self._transport.write(b"*%d\r\n" % len(words) + b"".join(
            b"$%d\r\n%b\r\n" % (len(word), word) for word in words))
        return await self._waiter


def named(push: Value) -> Optional[Set[bytes]]:
    """The keys that a push takes back; None for all, also where it is not understood."""
    if isinstance(push, list) and len(push) == 2 and push[0] == b"invalidate":
        keys = push[1]
        if isinstance(keys, list) and all(isinstance(key, bytes) for key in keys):
            return set(cast(List[bytes], keys))
    return None
