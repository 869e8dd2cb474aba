"""The client for programs with threads.

All questions of a process run on one event loop in a thread of its own. So a connection never has
two owners, the second node is asked while the first one is silent, and a deadline holds whatever a
socket does. A process that was forked gets a loop and connections of its own at its first question.

A signal handler can raise an exception anywhere in the caller's thread, or call the client itself.
So the caller never holds a lock that the loop or another call needs.
"""

import asyncio
import contextlib
import os
import ssl
import sys
import threading
import weakref
from concurrent.futures import CancelledError
from datetime import datetime
from typing import (
    Any, Awaitable, Callable, Coroutine, Dict, Generic, Iterable, Iterator, List, Mapping, Optional,
    Sequence, TypeVar, Union)

from . import greenlets
from .addresses import checked_refs, listed
from .answers import Answer, Answers
from .attributes import Attributes, ManyAttributes, Pairs, materialized_attributes
from .cache import Cache
from .client import AsyncClient, Question, nodes_and_key, several, tls_of_environment
from .compact import Codes
from .feed import Change, Event
from .prepared import Prepared, PreparedAnswers
from .results import Consent, Document, Imported, Link, Preferences, Recipients, Suppression
from .uploads import Source, materialized

Result = TypeVar("Result")


class Call(Generic[Result]):
    """Replaces `asyncio.run_coroutine_threadsafe`, whose lock an interrupted caller could keep."""

    def __init__(self, work: Callable[[], Coroutine[Any, Any, Result]],
                 loop: asyncio.AbstractEventLoop) -> None:
        self._loop, self._pending, self._has_ended = loop, threading.Lock(), False
        self._error: Optional[BaseException] = None
        self._pending.acquire()
        loop.call_soon_threadsafe(self._start, work)

    def result(self) -> Result:
        """Waits for the work."""
        self._pending.acquire()
        if self._error is not None:
            raise self._error
        return self._result

    def cancel(self) -> None:
        """Stops the work if it is unfinished."""
        if not self._has_ended:
            with contextlib.suppress(RuntimeError):  # The client has been closed.
                self._loop.call_soon_threadsafe(lambda: self._has_ended or self._task.cancel())

    def _start(self, work: Callable[[], Coroutine[Any, Any, Result]]) -> None:
        self._task = self._loop.create_task(work())
        self._task.add_done_callback(self._wake)

    def _wake(self, task: "asyncio.Task[Result]") -> None:
        self._error = CancelledError() if task.cancelled() else task.exception()
        if self._error is None:
            self._result = task.result()
        # A task's finalizer would swallow a time limit's exception in the caller's thread.
        del self._task
        self._has_ended = True
        self._pending.release()


class Background:
    """An event loop in a thread, and the client that lives on it."""

    def __init__(self, client: AsyncClient) -> None:
        self.client, self._process = client, os.getpid()
        self._is_closed = self._is_stopped = False
        self._thread: Union[threading.Thread, greenlets.NativeThread, None]
        self._loop: asyncio.AbstractEventLoop
        if greenlets.is_patched():
            self._loop, self._thread = greenlets.start_loop(self._serve)
            return
        if greenlets.is_under_eventlet():
            greenlets.warn_of_eventlet()
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(
            target=self._serve, args=[self._loop], name="quell-client", daemon=True)
        try:
            self._thread.start()
        except RuntimeError:
            if threading.main_thread().is_alive():
                raise
            # Python 3.12 starts no thread while it exits, so each caller runs the loop in turn.
            self._thread, self._turn = None, threading.Lock()

    def _serve(self, loop: asyncio.AbstractEventLoop) -> None:
        loop.run_forever()
        loop.run_until_complete(self._finish())
        loop.close()

    def _stop(self) -> None:
        if not self._is_stopped:
            self._is_stopped = True
            self._loop.stop()

    async def _finish(self) -> None:
        """Whoever still waits for an answer hears that there will be none."""
        others = asyncio.all_tasks() - {asyncio.current_task()}
        for task in others:
            task.cancel()
        await asyncio.gather(*others, return_exceptions=True)
        await self.client.close()

    def run(self, ask: Callable[[AsyncClient], Awaitable[Result]]) -> Result:
        """The result of a call on that loop."""
        async def work() -> Result:
            return await ask(self.client)
        # After the exit handlers, Python has stopped the loop's thread.
        if self._is_closed or sys.is_finalizing():
            raise RuntimeError("this client is closed")
        if self._process != os.getpid():
            raise RuntimeError("this feed was opened before a fork; open it again")
        if self._thread is None:
            with self._turn:
                return self._loop.run_until_complete(work())
        call: Union[Call[Result], greenlets.Call[Result]] = (
            greenlets.Call(work(), self._loop) if greenlets.is_patched()
            else Call(work, self._loop))
        try:
            if self._is_closed:  # The loop may have stopped before it saw the call.
                raise CancelledError()
            return call.result()
        finally:
            call.cancel()

    def post(self, call: Callable[[], None]) -> None:
        """Has the loop make a call later, unless it has ended."""
        if self._process == os.getpid():
            with contextlib.suppress(RuntimeError):
                self._loop.call_soon_threadsafe(call)

    def close(self) -> None:
        """Ends the loop; in a forked process there is none to end."""
        if self._process != os.getpid() or sys.is_finalizing():
            return
        self._is_closed = True
        self.post(self._stop)
        if self._thread and threading.current_thread() is not self._thread:
            self._thread.join()


class Client:
    """Asks several nodes as if they were one; any number of threads may share it.

    `AsyncClient` describes the settings, and has the same methods.
    """

    def __init__(
            self, nodes: Optional[Sequence[str]] = None, key: Optional[str] = None, *,
            deadline: float = 5.0, hedge_after: float = 0.25, fresh_for: float = 60.0,
            tls: Optional[ssl.SSLContext] = None, cache: Optional[Cache] = None,
            on_refusal: Optional[str] = None) -> None:
        tls = tls or (tls_of_environment() if nodes is None else None)
        nodes, key = nodes_and_key(nodes, key)

        def make() -> AsyncClient:
            return AsyncClient(
                nodes, key, deadline=deadline, hedge_after=hedge_after, fresh_for=fresh_for,
                tls=tls, cache=cache, on_refusal=on_refusal)
        self._make = make
        # By process. That of a parent is kept: ending it here would end it there.
        self._running: Dict[int, Background] = {}
        self._background()

    def _background(self) -> Background:
        found = self._running.get(os.getpid())
        if found is None:
            made = Background(self._make())
            found = self._running.setdefault(os.getpid(), made)
            if found is made:
                # An exit handler may still send mail.
                weakref.finalize(self, made.close).atexit = False
            else:
                made.close()  # Another thread was quicker.
        return found

    @property
    def cache_hits(self) -> int:
        """How many answers came from the cache, in this process."""
        return self._background().client.cache_hits

    def check(
            self, address: str, *, stream: str, topic: str = "*",
            message: Optional[str] = None, tag: Optional[str] = None,
            attributes: Optional[Attributes] = None, preview: bool = False) -> Answer:
        """May this person get this message now? Never raises for what a node or a network does.

        `topic` `*` asks about any mail of the stream. `message` names what is to be sent, where a
        function counts messages: one that is asked about again counts once. `attributes` are
        values for the cluster's rules. A `preview` spends no frequency cap; do not send on it.
        """
        return self._background().run(
            lambda client: client.check(
                address, stream=stream, topic=topic, message=message, tag=tag,
                attributes=attributes, preview=preview))

    def check_many(
            self, addresses: Iterable[str], *, stream: str, topic: str = "*",
            message: Optional[str] = None, tag: Optional[str] = None,
            attributes: Optional[ManyAttributes] = None, preview: bool = False) -> Answers:
        """As `check`, for any number of people; the answers come in the order of the addresses."""
        # Read in this thread: a database cursor or a Django query set cannot be read in another.
        people = listed(addresses)
        given = materialized_attributes(attributes, len(people))
        return self._background().run(
            lambda client: client.check_many(
                people, stream=stream, topic=topic, message=message, tag=tag, attributes=given,
                preview=preview))

    def prepare(
            self, address: str, *, stream: str, topic: str = "*", ref: Optional[str] = None,
            message: Optional[str] = None, tag: Optional[str] = None,
            attributes: Optional[Attributes] = None,
            fail_open_after: Optional[float] = None) -> Prepared:
        """As `check`, with the link, headers and return path for an allowed recipient."""
        return self._background().run(
            lambda client: client.prepare(
                address, stream=stream, topic=topic, ref=ref, message=message, tag=tag,
                attributes=attributes, fail_open_after=fail_open_after))

    def prepare_many(
            self, addresses: Iterable[str], *, stream: str, topic: str = "*",
            refs: Optional[Iterable[Optional[str]]] = None, message: Optional[str] = None,
            tag: Optional[str] = None, attributes: Optional[ManyAttributes] = None,
            uncounted_tag: Optional[str] = None, tag_links: bool = False,
            fail_open_after: Optional[float] = None) -> PreparedAnswers:
        """As `prepare`, for any number of addresses; the results come in their order."""
        people = listed(addresses)
        names = None if refs is None else checked_refs(refs, len(people))
        given = materialized_attributes(attributes, len(people))
        return self._background().run(
            lambda client: client.prepare_many(
                people, stream=stream, topic=topic, refs=names, message=message, tag=tag,
                attributes=given, uncounted_tag=uncounted_tag, tag_links=tag_links,
                fail_open_after=fail_open_after))

    def observe(
            self, addresses: Iterable[str], *, stream: str, topic: str = "*",
            rule: str = "message") -> None:
        """Has Quell count what `prepare` would decide. A failure is logged, and never raised."""
        people = listed(addresses)
        self._background().run(
            lambda client: client.observe(people, stream=stream, topic=topic, rule=rule))

    def links(
            self, addresses: Iterable[str], *, stream: str, topic: str = "*",
            refs: Optional[Iterable[Optional[str]]] = None,
            tag: Optional[str] = None) -> List[Link]:
        """An unsubscribe link for each address, in their order. Raises `QuellError`.

        `refs` are your own names for these people, told with each change; None for nothing.
        """
        people, names = listed(addresses), None if refs is None else list(refs)
        return self._background().run(
            lambda client: client.links(people, stream=stream, topic=topic, refs=names, tag=tag))

    def suppress(
            self, address: Optional[str] = None, *, stream: str, topic: str = "*",
            reason: Optional[str] = None, until: Union[datetime, str, None] = None,
            ref: Optional[str] = None, idempotency_key: Optional[str] = None,
            domain: Optional[str] = None, tag: Optional[str] = None) -> Suppression:
        """Stops mail to an address or a `domain`; returns once that is durable.

        `stream` `*` is all mail. `ref` is your own name for the person, told with each change.
        After a `QuellError`, repeat the call with the error's `idempotency_key`: what was stored
        already is not written again.
        """
        return self._background().run(
            lambda client: client.suppress(
                address, stream=stream, topic=topic, reason=reason, until=until, ref=ref,
                idempotency_key=idempotency_key, domain=domain, tag=tag))

    def suppressions(
            self, address: Optional[str] = None, *, domain: Optional[str] = None) -> List[Document]:
        """The suppression records of an address or a `domain`, with the `ids` for `consent`."""
        return self._background().run(lambda client: client.suppressions(address, domain=domain))

    def consent(
            self, address: Optional[str] = None, *, stream: str, topic: str = "*",
            reason: str = "unsubscribe", observed: Iterable[str], evidence: Mapping[str, object],
            domain: Optional[str] = None, idempotency_key: Optional[str] = None) -> Consent:
        """Removes the suppressions of one record whose IDs are in `observed`."""
        ids = several(observed)
        return self._background().run(
            lambda client: client.consent(
                address, stream=stream, topic=topic, reason=reason, observed=ids,
                evidence=evidence, domain=domain, idempotency_key=idempotency_key))

    def preferences(
            self, address: str, *, stream: str, language: Optional[str] = None) -> Preferences:
        """Which topics of a stream the recipient gets, with titles in `language`."""
        return self._background().run(
            lambda client: client.preferences(address, stream=stream, language=language))

    def set_preferences(
            self, address: str, *, stream: str, topics: Mapping[str, bool],
            version: Optional[str] = None, evidence: Optional[Mapping[str, object]] = None,
            lift: Optional[Iterable[str]] = None, ref: Optional[str] = None,
            language: Optional[str] = None) -> Preferences:
        """Turns topics on or off, and returns the new state, in which one may still be stopped."""
        return self._background().run(
            lambda client: client.set_preferences(
                address, stream=stream, topics=topics, version=version, evidence=evidence,
                lift=lift, ref=ref, language=language))

    def manage_link(self, address: str, *, stream: str, ref: Optional[str] = None) -> str:
        """The URL of a page where a recipient whom you have authenticated can resubscribe."""
        return self._background().run(
            lambda client: client.manage_link(address, stream=stream, ref=ref))

    def history(self, address: Optional[str] = None, *, domain: Optional[str] = None) -> Document:
        """One node's response to `GET /v1/history`; its `history` lists the events."""
        return self._background().run(lambda client: client.history(address, domain=domain))

    def recipients(
            self, *, after: Optional[str] = None, limit: int = 100, stream: Optional[str] = None,
            reason: Optional[str] = None) -> Recipients:
        """A page of up to 1,000 suppressed recipients, for a tenant that stores addresses."""
        return self._background().run(lambda client: client.recipients(
            after=after, limit=limit, stream=stream, reason=reason))

    def import_list(
            self, source: Source, *, stream: Optional[str], topic: str = "*",
            reason: Optional[str] = None, column: Optional[str] = None,
            ref_column: Optional[str] = None, where: Iterable[str] = (), all_rows: bool = False,
            skip_resubscribed: Optional[bool] = None, allow_erasure: bool = False,
            domain_rules: bool = False, contacts: bool = False,
            skip_never_subscribed: Optional[bool] = None, only: Iterable[str] = (),
            ignore_column: Iterable[str] = (), strict: bool = True,
            encoding: Optional[str] = None) -> Imported:
        """Suppresses a list: a file's path, a file's content as bytes, or a list of addresses."""
        content = materialized(source)
        return self._background().run(
            lambda client: client.import_list(
                content, stream=stream, topic=topic, reason=reason, column=column,
                ref_column=ref_column, where=where, all_rows=all_rows,
                skip_resubscribed=skip_resubscribed, allow_erasure=allow_erasure,
                domain_rules=domain_rules, contacts=contacts,
                skip_never_subscribed=skip_never_subscribed, only=only, ignore_column=ignore_column,
                strict=strict, encoding=encoding))

    def people(self, addresses: Iterable[str]) -> List[Optional[str]]:
        """The `person` of each address, as changes name it; None for what is no address.

        Raises `QuellError`.
        """
        people = listed(addresses)
        return self._background().run(lambda client: client.people(people))

    def hashes(self, addresses: Iterable[str]) -> List[List[str]]:
        """Every `person` whose changes apply to each address: its own, and its domain's."""
        people = listed(addresses)
        return self._background().run(lambda client: client.hashes(people))

    def events(
            self, *, after: Optional[str] = None, stream: Optional[str] = None,
            addresses: bool = False, all_tenants: bool = False) -> Iterator[Event]:
        """As `changes`, with a `Fresh` event after each second without a change."""
        background = self._background()
        feed = background.client._feed(after, stream, addresses, all_tenants)
        try:
            while True:
                yield from background.run(lambda _: feed.read())
        finally:
            background.post(feed.close)

    def changes(
            self, *, after: Optional[str] = None, stream: Optional[str] = None,
            addresses: bool = False, all_tenants: bool = False) -> Iterator[Change]:
        """What changes, without an end, over whichever nodes are there.

        `after` is the `cursor` of the last change that was dealt with. Without one the present
        state comes first; with `"$"` only what comes from now on. Blocks while nothing changes.
        Raises `QuellError` where the key or a name is wrong. `all_tenants` reads every tenant's
        changes, and needs an API key of scope `feed`.
        """
        for event in self.events(
                after=after, stream=stream, addresses=addresses, all_tenants=all_tenants):
            if isinstance(event, Change):
                yield event

    def _check_lines(self, question: Question, lines: bytes, codes: bytes) -> Codes:
        return self._background().run(lambda client: client._check_lines(question, lines, codes))

    def _check_rows(
            self, question: Question, addresses: List[str], each: List[Pairs]) -> List[Answer]:
        return self._background().run(lambda client: client._check_rows(question, addresses, each))

    def close(self) -> None:
        """Ends the connections; who still waits for an answer gets `CancelledError`."""
        self._background().close()

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
