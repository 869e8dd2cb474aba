"""Connects real clients to the fake. Only the node is replaced, so all client code still runs."""

import json
import threading
import urllib.parse
from typing import Any, Callable, Dict, Iterable, Mapping, NoReturn, Optional, Tuple

from ..client import AsyncClient
from ..connection import Broken, Reply
from ..nodes import Attempt, Node, Request
from ..results import Document
from ..threads import Client
from .records import Records, Refusal
from .routes import Routes


class FakeQuell:
    """One tenant in memory. By default, it has the streams of `quell dev`.

    - `streams`: the topics of each stream
    - `transactional`: the streams whose class is transactional
    - `is_down`: set it to simulate an outage
    """

    def __init__(self, streams: Optional[Mapping[str, Iterable[str]]] = None,
                 transactional: Iterable[str] = ("transactional",)) -> None:
        streams = {"marketing": ("news", "offers")} if streams is None else streams
        self._routes, self._lock = Routes(Records(streams, transactional)), threading.Lock()
        self._by_idempotency_key: Dict[str, Tuple[bytes, Document]] = {}
        self.is_down = False

    def client(self, **options: Any) -> Client:
        """A `Client` that uses this fake."""
        return Client(self._nodes(), "fake", **options)

    def async_client(self, **options: Any) -> AsyncClient:
        """An `AsyncClient` that uses this fake."""
        return AsyncClient(self._nodes(), "fake", **options)

    def click(self, url: str) -> None:
        """Unsubscribes as the recipient would. Takes a link or a `List-Unsubscribe` value."""
        with self._lock:
            link = self._routes.links.get(str(url).strip("<> \r\n"))
            if link is None:
                raise ValueError("this fake did not create that link")
            self._routes.records.add(*link)

    def _nodes(self) -> Any:
        return [FakeNode(self)]

    def _respond(self, request: Request) -> Document:
        path, _, query = request.path.partition("?")
        route = self._routes.table.get(f"{request.method} {path}")
        if route is None:
            raise unsupported(path)
        fields = {**dict(urllib.parse.parse_qsl(query, True)), **json.loads(request.body or "{}")}
        if "domain" in fields:
            raise unsupported("domain rules")
        key = request.idempotency_key
        with self._lock:
            if key is None:
                return route(fields)
            if key not in self._by_idempotency_key:
                self._by_idempotency_key[key] = request.body, route(fields)
            body, response = self._by_idempotency_key[key]
        if body != request.body:
            raise Refusal(422, "The idempotency key was used for another request.")
        return response


class FakeNode(Node):
    """Passes requests to a fake instead of a socket."""

    def __init__(self, fake: FakeQuell) -> None:
        super().__init__("http://quell.invalid", "fake", None)
        self._fake = fake

    async def ask(self, attempt: Attempt, request: Callable[[], Request]) -> Reply:
        """The fake's response."""
        if self._fake.is_down:
            raise Broken("the fake is down")
        try:
            status, response = 200, self._fake._respond(request())
        except Refusal as refusal:
            status, response = refusal.args[0], {"detail": refusal.args[1]}
        return Reply(status, json.dumps(response).encode(), True, "application/json")

    async def streams(self) -> NoReturn:
        """Only the change feed calls this."""
        raise unsupported("the change feed")


def unsupported(feature: str) -> NotImplementedError:
    """Not a `QuellError`, which the code under test might handle."""
    return NotImplementedError(f"FakeQuell does not support {feature}; test with `quell dev`")
