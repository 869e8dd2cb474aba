"""Several nodes as one: who is asked, who is asked next, and whose answer counts.

Every node with a majority behind it gives the same answer, so the first usable one wins. The next
node is asked as soon as one fails, and also when one is slow: a process that stands still takes
connections and never answers. All of it ends at one deadline.
"""

import asyncio
import http.client
import itertools
import json
import ssl
import time
import urllib.parse
from typing import (
    Callable, Dict, Generic, List, Mapping, NamedTuple, Optional, Tuple, TypeVar, Union)

from .answers import Unusable
from .connection import Broken, Connection, Reply

# A node closes a connection after 30 s of silence; until shortly before it is used again.
IDLE_SECONDS = 25.0
# Connections kept open to each node while nobody asks.
IDLE_CONNECTIONS = 32
# How long a node that failed or was slow is asked last.
REST_SECONDS = 3.0

Read = TypeVar("Read")


class Request(NamedTuple):
    """What is sent; the same bytes to each node, so that a repetition is known as one.

    `headers` add to or replace the usual ones. After the status `final`, no other node is asked.
    """

    path: str
    body: bytes = b""
    idempotency_key: Optional[str] = None
    method: str = "POST"
    headers: Mapping[str, str] = {}
    final: Optional[int] = None


class Node:
    """One node, with the connections that wait for the next question."""

    def __init__(self, url: str, key: str, tls: Optional[ssl.SSLContext]) -> None:
        parts = urllib.parse.urlsplit(url if "//" in url else "http://" + url)
        if parts.scheme not in ("http", "https") or not parts.hostname or parts.username:
            raise ValueError("a node is given as http://HOST:PORT or https://HOST")
        self._host, self.path = parts.hostname, parts.path.rstrip("/")
        self._tls = (tls or ssl.create_default_context()) if parts.scheme == "https" else None
        self._port = parts.port or (443 if self._tls else 80)
        self.name = parts.netloc
        self.fields = {"Host": parts.netloc, "Authorization": f"Bearer {key}"}
        self._idle: List[Connection] = []
        self.rests_until = 0.0

    def connection(self, timeout: float) -> http.client.HTTPConnection:
        """One that blocks, for an upload."""
        if self._tls:
            return http.client.HTTPSConnection(
                self._host, self._port, timeout=timeout, context=self._tls)
        return http.client.HTTPConnection(self._host, self._port, timeout=timeout)

    async def streams(self) -> Tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        """A connection outside the pool, for an answer without an end."""
        return await asyncio.open_connection(self._host, self._port, ssl=self._tls)

    def head(self, method: str, path: str, headers: Mapping[str, str]) -> bytes:
        """The request line and the headers of a request."""
        lines = (f"{name}: {value}\r\n" for name, value in {**self.fields, **headers}.items())
        return f"{method} {self.path}{path} HTTP/1.1\r\n{''.join(lines)}\r\n".encode("ascii")

    async def ask(self, request: Request) -> Reply:
        """The node's answer, over a connection that is open already if there is one."""
        headers = dict(request.headers)
        if request.body:
            headers.setdefault("Content-Type", "application/json")
            headers["Content-Length"] = str(len(request.body))
        if request.idempotency_key is not None:
            headers["Idempotency-Key"] = request.idempotency_key
        message = self.head(request.method, request.path, headers) + request.body
        loop = asyncio.get_running_loop()
        while self._idle:
            connection = self._idle.pop()
            if connection.loop is not loop:
                continue  # That one has ended, as `asyncio.run` does, and nobody hears it.
            if time.monotonic() - connection.idle_since > IDLE_SECONDS:
                connection.end()
            elif connection.is_open:
                try:
                    return await self._over(connection, message)
                except Broken:
                    continue  # The node had closed it, or has been started again since.
        _, connection = await loop.create_connection(
            Connection, self._host, self._port, ssl=self._tls)
        return await self._over(connection, message)

    async def _over(self, connection: Connection, message: bytes) -> Reply:
        reply = await connection.ask(message)
        if connection.is_open:
            if len(self._idle) < IDLE_CONNECTIONS:
                self._idle.append(connection)
            else:
                connection.end()
        return reply

    def close(self) -> None:
        """Ends the connections that wait."""
        while self._idle:
            self._idle.pop().end()


class Failure(NamedTuple):
    """Why there is no usable answer; `status` is None where no node sent one.

    `is_refusal` is true if the nodes that answered all say that the request itself is wrong, false
    if one asks for a retry, and None without an error document, as from a proxy or a dead node.
    `is_outage` is false if any node or proxy sent a status that a wrong URL or key would cause.
    """

    cause: str
    status: Optional[int] = None
    is_refusal: Optional[bool] = None
    is_outage: bool = True

    @staticmethod
    def of_reply(status: int, body: bytes) -> "Failure":
        """What a response with an error status says."""
        said = detail(body)
        is_refusal = is_client_error(status)
        return Failure(f"{status} {said}".rstrip(), status, is_refusal if said else None,
                       is_outage=status >= 400 and not is_refusal)

    @staticmethod
    def of(failures: List[Tuple[Node, "Failure"]]) -> "Failure":
        """What several nodes say, each cause once."""
        causes: Dict[str, List[str]] = {}
        for node, failure in failures:
            causes.setdefault(failure.cause, []).append(node.name)
        explained = [one for _, one in failures if one.is_refusal is not None]
        statuses = (one.status for one in [*explained, *(one for _, one in failures)])
        status = next((one for one in statuses if one is not None), None)
        is_refusal = all(one.is_refusal for one in explained) if explained else None
        said = (f"{', '.join(names)}: {cause}" for cause, names in causes.items())
        return Failure("; ".join(said) or "no time was left", status, is_refusal,
                       is_outage=all(one.is_outage for _, one in failures))


class Nodes:
    """All nodes that may be asked."""

    def __init__(self, nodes: List[Node]) -> None:
        if not nodes:
            raise ValueError("no node is given")
        self.all = nodes
        self._first = itertools.cycle(range(len(nodes)))

    def order(self) -> List[Node]:
        """All nodes, each question beginning at another one; who failed lately comes last."""
        first, now = next(self._first), time.monotonic()
        turned = self.all[first:] + self.all[:first]
        return sorted(turned, key=lambda node: node.rests_until > now)

    def close(self) -> None:
        """Ends what waits for a next question."""
        for node in self.all:
            node.close()


class Race(Generic[Read]):
    """The requests of one call. They keep running between two answers, until the block ends.

    The next node is asked when one fails, or after `patience` seconds without an answer.
    """

    def __init__(self, waiting: List[Node], deadline: float, patience: float) -> None:
        self._waiting, self._deadline, self._patience = waiting, deadline, patience
        self._asked: Dict["asyncio.Task[Union[Read, Failure]]", Node] = {}
        self._failures: List[Tuple[Node, Failure]] = []

    def __enter__(self) -> "Race[Read]":
        return self

    def __exit__(self, *_: object) -> None:
        # Whoever has not answered by now was slower than another one, or too slow.
        for task, node in self._asked.items():
            if task.cancel():
                rest(node)

    async def next_usable(self, request: Request,
                          read: Callable[[bytes], Read]) -> Union[Tuple[Node, Read], Failure]:
        """The next answer that can be read, which may belong to an earlier call's request."""
        waiting, asked = self._waiting, self._asked
        while waiting or asked:
            left = self._deadline - time.monotonic()
            if left <= 0:
                break
            if waiting:
                node = waiting.pop(0)
                asked[asyncio.ensure_future(attempt(node, request, read))] = node
            done, _ = await asyncio.wait(
                asked, timeout=min(left, self._patience) if waiting else left,
                return_when=asyncio.FIRST_COMPLETED)
            for task in done:
                node, result = asked.pop(task), task.result()
                if not isinstance(result, Failure):
                    return node, result
                if result.is_refusal and result.status == request.final:
                    return Failure.of([(node, result)])
                rest(node)
                self._failures.append((node, result))
        late = [(node, Failure("no answer in time")) for node in asked.values()]
        return Failure.of(self._failures + late)


async def first_usable(
        waiting: List[Node], request: Request, read: Callable[[bytes], Read], deadline: float,
        patience: float) -> Union[Tuple[Node, Read], Failure]:
    """The first answer that can be read; takes those that were asked out of `waiting`."""
    with Race[Read](waiting, deadline, patience) as race:
        return await race.next_usable(request, read)


def is_client_error(status: int) -> bool:
    """Whether an HTTP status means that the same request would fail again."""
    return 400 <= status < 500 and status not in (408, 429)


def rest(node: Node) -> None:
    """Others are asked before this node for a while."""
    node.rests_until = time.monotonic() + REST_SECONDS


async def attempt(
        node: Node, request: Request, read: Callable[[bytes], Read]) -> Union[Read, Failure]:
    """What one node answers; every fault is a value, as others may still answer."""
    try:
        reply = await node.ask(request)
        if reply.status != 200:
            return Failure.of_reply(reply.status, reply.body)
        if request.headers.get("Accept", reply.media_type) != reply.media_type:
            return Failure("the answer has another media type; the node may be older than 0.3.0")
        return read(reply.body)
    except (Broken, Unusable) as error:
        return Failure(str(error))
    except OSError as error:
        return Failure(error.strerror or type(error).__name__)
    except UnicodeError:
        return Failure("invalid host name")


def detail(body: bytes) -> str:
    """What an error document says; nothing where it is none."""
    try:
        said = json.loads(body)["detail"]
    except (ValueError, RecursionError, KeyError, TypeError):
        return ""
    return said[:200] if isinstance(said, str) else ""
