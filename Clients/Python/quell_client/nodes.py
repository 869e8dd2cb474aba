"""The nodes, their idle connections, and the ways in which a request to one can fail."""

import asyncio
import http.client
import itertools
import json
import math
import ssl
import time
import urllib.parse
from typing import Callable, Dict, List, Mapping, NamedTuple, Optional, Tuple

from .connection import Broken, Connection, Reply
from .dialing import Address, Dialer

# A node closes a connection after 30 s of silence; until shortly before it is used again.
IDLE_SECONDS = 25.0
# Connections kept open to each node while nobody asks.
IDLE_CONNECTIONS = 32
# How long a node that failed or was slow is asked last.
REST_SECONDS = 3.0
# The least time between two renewals of a connection that has returned `unknown` or 503.
RENEWAL_SECONDS = 1.0
# For so long after mail has failed open, `RENEWAL_SECONDS` also limits repeats.
OUTAGE_SECONDS = 5.0


class Request(NamedTuple):
    """What is sent; the same bytes to each node, so that a repetition is known as one.

    `headers` add to or replace the usual ones. After the status `final`, no other node is asked.
    `uncounted` makes the body for a request that a campaign may have counted already.
    """

    path: str
    body: bytes = b""
    idempotency_key: Optional[str] = None
    method: str = "POST"
    headers: Mapping[str, str] = {}
    final: Optional[int] = None
    uncounted: Optional[Callable[[], bytes]] = None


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
        self.dialer = Dialer(self._host, self._port)
        self._server_name = self._host if self._tls else None
        self.rests_until = self.outage_until = self._renewed_at = -math.inf

    def connection(self, timeout: float) -> http.client.HTTPConnection:
        """One that blocks, for an upload."""
        if self._tls:
            return http.client.HTTPSConnection(
                self._host, self._port, timeout=timeout, context=self._tls)
        return http.client.HTTPConnection(self._host, self._port, timeout=timeout)

    async def streams(self) -> Tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        """A connection outside the pool, for an answer without an end."""
        made, _ = await self.dialer.dial()
        return await asyncio.open_connection(
            sock=made, ssl=self._tls, server_hostname=self._server_name)

    def head(self, method: str, path: str, headers: Mapping[str, str]) -> bytes:
        """The request line and the headers of a request."""
        lines = (f"{name}: {value}\r\n" for name, value in {**self.fields, **headers}.items())
        return f"{method} {self.path}{path} HTTP/1.1\r\n{''.join(lines)}\r\n".encode("ascii")

    async def ask(self, attempt: "Attempt", request: Callable[[], Request]) -> Reply:
        """The node's response. Calls `request` each time that there is a connection to write to."""
        idle = self._take_idle()
        # A node that is cut off still denies. So a call that may fail open begins on the old
        # connection, which stays open until a new one has brought a decision.
        if idle and (attempt.is_repeat or (
                idle.has_failed and not attempt.may_fail_open and self._allow_renewal())):
            attempt.is_renewal = attempt.is_spare = True
            self._idle.append(idle)
        elif idle:
            attempt.is_reused, attempt.address = True, idle.address
            try:
                return await self._over(idle, attempt, request())
            except Broken:  # The node had closed it, or has been started again since.
                attempt.is_reused, attempt.is_renewal, attempt.address = False, True, None
                attempt.has_reconnected = True
        made, attempt.address = await self.dialer.dial(attempt.deadline)
        _, connection = await asyncio.get_running_loop().create_connection(
            Connection, sock=made, ssl=self._tls, server_hostname=self._server_name)
        connection.address = attempt.address
        return await self._over(connection, attempt, request())

    def rest(self) -> None:
        """Others are asked before this node for a while."""
        self.rests_until = time.monotonic() + REST_SECONDS

    def note_outage(self, has_repeated: bool) -> None:
        """Mail fails open, after an attempt on this node."""
        self.outage_until = time.monotonic() + OUTAGE_SECONDS
        if has_repeated:
            self._renewed_at = time.monotonic()

    def allow_repeat(self) -> bool:
        """Whether a call that is about to fail open may connect again. Uses up a renewal."""
        return self._allow_renewal() or time.monotonic() >= self.outage_until

    def close(self, opened_before: float = math.inf) -> None:
        """Closes the idle connections."""
        for connection in self._idle:
            if connection.opened_at < opened_before and connection.is_own:
                connection.end()
        self._idle = [one for one in self._idle if one.opened_at >= opened_before]

    def discard(self, connection: Connection) -> None:
        """Closes a connection, unless another call has taken it."""
        if connection in self._idle:
            self._idle.remove(connection)
            connection.end()

    def _allow_renewal(self) -> bool:
        if time.monotonic() < self._renewed_at + RENEWAL_SECONDS:
            return False
        self._renewed_at = time.monotonic()
        return True

    def _take_idle(self) -> Optional[Connection]:
        while self._idle:
            connection = self._idle.pop()
            if connection.is_own and connection.is_open:
                if time.monotonic() - connection.idle_since <= IDLE_SECONDS:
                    return connection
                connection.end()
        return None

    async def _over(self, connection: Connection, attempt: "Attempt", request: Request) -> Reply:
        headers = dict(request.headers)
        if request.body:
            headers.setdefault("Content-Type", "application/json")
            headers["Content-Length"] = str(len(request.body))
        if request.idempotency_key is not None:
            headers["Idempotency-Key"] = request.idempotency_key
        attempt.connection, connection.has_failed = connection, False
        reply = await connection.ask(
            self.head(request.method, request.path, headers) + request.body)
        if connection.is_open:
            if len(self._idle) < IDLE_CONNECTIONS:
                self._idle.append(connection)
            else:
                connection.end()
        return reply


class Attempt:
    """One request to one node. A repeat always uses a new connection."""

    def __init__(self, node: Node, deadline: float, is_repeat: bool, may_fail_open: bool) -> None:
        self.node, self.start, self.deadline = node, time.monotonic(), deadline
        self.is_repeat, self.may_fail_open = is_repeat, may_fail_open
        self.address: Optional[Address] = None
        self.connection: Optional[Connection] = None
        # Whether the connection was idle before, and whether it is new in place of an idle one.
        self.is_reused = self.is_renewal = False
        # Whether an older connection is still open, so that a failure leaves no use for this one.
        self.is_spare = False
        # Whether the idle connection was closed, so that the request went out again.
        self.has_reconnected = False
        self.failure: Optional[Failure] = None
        # Whether the response was `unknown` or 503.
        self.is_undecided = False

    def note_decision(self, has_allow: bool) -> None:
        """A node without a lease still denies, so a `deny` alone does not show that it is ready."""
        if has_allow or self.is_repeat:
            self.node.outage_until = -math.inf
            if self.is_renewal:
                self.node.close(opened_before=self.start)

    def note_unknown(self) -> None:
        """A balancer, or another address, may lead a new connection to a node that is ready."""
        self.is_undecided = True
        if self.connection:
            self.connection.has_failed = True
        self._avoid()

    def note_failure(self, failure: "Failure") -> None:
        """The attempt has ended without a usable response."""
        self.failure = failure
        if failure.status == 503:
            self.note_unknown()
        else:
            self._avoid()

    def note_silence(self) -> None:
        """A firewall that has forgotten one idle connection has forgotten the others too."""
        self._avoid()
        if self.is_reused:
            self.node.close(opened_before=self.start)

    def _avoid(self) -> None:
        self.node.rest()
        if self.is_spare and self.connection:
            self.node.discard(self.connection)
        if self.address:
            self.node.dialer.avoid(self.address)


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

    @property
    def is_unprocessed(self) -> bool:
        """Whether the status shows that no node has acted on the request."""
        return self.status is not None and (300 <= self.status < 500 or self.status == 503)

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
            if node.name not in causes.setdefault(failure.cause, []):
                causes[failure.cause].append(node.name)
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


def is_client_error(status: int) -> bool:
    """Whether an HTTP status means that the same request would fail again."""
    return 400 <= status < 500 and status not in (408, 429)


def detail(body: bytes) -> str:
    """What an error document says; nothing where it is none."""
    try:
        said = json.loads(body)["detail"]
    except (ValueError, RecursionError, KeyError, TypeError):
        return ""
    return said[:200] if isinstance(said, str) else ""
