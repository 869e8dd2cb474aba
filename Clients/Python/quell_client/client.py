"""The calls, for programs with an event loop; `threads.py` has them for all others.

A check never raises for what a node or a network does: each address gets an answer, and what
nobody could say is `unknown`. It raises `QuellError` only if the nodes refuse the request itself,
for example for a misspelled topic. The other calls raise `QuellError` for every failure, because
there is nothing that a program could go on with.
"""

import json
import math
import os
import ssl
import time
import urllib.parse
import uuid
from datetime import datetime
from functools import partial
from typing import (
    Any, AsyncGenerator, Awaitable, Callable, Coroutine, Dict, Generator, Generic, Iterable, List,
    Mapping, NamedTuple, NoReturn, Optional, Sequence, Tuple, Type, TypeVar, Union)

from . import compact, observing
from .addresses import REF_BYTES, batches, checked_refs, is_sendable, listed, mailbox, one_address
from .answers import NO_LEASE, Answer, Answers, Kind, boot_seconds, document, read_checks
from .attributes import (
    ATTRIBUTES_COST, Attributes, ManyAttributes, Pairs, materialized_attributes, pairs)
from .cache import Cache, Found, KeptAllows
from .counting import new_message_id
from .dialing import in_thread
from .envelopes import has_encoded_word
from .errors import QuellError
from .feed import Change, Event, Feed
from .nodes import IDLE_CONNECTIONS, Failure, Node, Nodes, Request, is_client_error
from .outages import FailOpen, logger
from .pool import Gate, Joiner
from .prepared import Prepared, PreparedAnswers, read_prepared
from .race import Race, first_usable
from .results import (
    Consent, Document, Imported, Link, Preferences, Recipients, Suppression, read_consent,
    read_hashes, read_history, read_imported, read_links, read_preferences, read_recipients,
    read_records, read_suppression, read_url)
from .uploads import Source, materialized, opened, upload

# Several times what a node needs for one of many.
PATIENCE_PER_ADDRESS = 0.000_05
# A node waits 2 s for a majority before it refuses a write. Only then is another one asked as well.
WRITE_PATIENCE = 2.5
# The most that an external ID adds to a request.
REF_COST = 2 * REF_BYTES + 5

Result = TypeVar("Result")
# An address and its external ID.
Recipient = Tuple[str, Optional[str]]


class Awaited(Generic[Result], Awaitable[Result]):
    """A result to be awaited. Without `await` it has no truth value, unlike a coroutine."""

    def __init__(self, work: Coroutine[object, object, Result]) -> None:
        self._work = work

    def __await__(self) -> Generator[Any, None, Result]:
        return self._work.__await__()

    def __bool__(self) -> NoReturn:
        raise TypeError("the answer is not there yet; write `await`")


class Question(NamedTuple):
    """What all addresses of one check have in common."""

    stream: str
    topic: str
    message: Optional[str]
    tag: Optional[str]
    attributes: Pairs = ()
    preview: bool = False
    uncounted_tag: Optional[str] = None
    tag_links: bool = False
    # The node fails where a frequency cap would count the mail.
    refuse_caps: bool = False
    # In place of `attributes`: those of each address of one batch.
    each: Tuple[Pairs, ...] = ()

    def members(self, indices: List[int]) -> Document:
        """The members of a request about the addresses at these positions."""
        own = [dict(self.each[index]) for index in indices] if self.each else None
        return {**self._asdict(), "each": None, "preview": self.preview or None,
                "tag_links": self.tag_links or None, "refuse_caps": self.refuse_caps or None,
                "attributes": own or dict(self.attributes) or None}

    def identified(self, addresses: List[str]) -> "Question":
        """With a message ID for all attempts of one request, if it needs and can have one."""
        if self.message or self.preview:
            return self
        return self._replace(message=new_message_id(list(map(mailbox, addresses))))

    def uncounted(self, tag_links: bool = True) -> "Question":
        """For messages that the campaign may have counted before."""
        if not self.tag:
            return self
        return self._replace(tag=None, uncounted_tag=self.tag, tag_links=tag_links)

    def parts(
            self, addresses: List[str], attributes: Optional[ManyAttributes],
            extra_bytes: int = 0) -> List[Tuple["Question", slice]]:
        """Splits a list into requests, and gives each its attributes."""
        given = materialized_attributes(attributes, len(addresses))
        if not isinstance(given, list):
            shared = self._replace(attributes=pairs(given))
            return [(shared, part) for part in batches(addresses, extra_bytes)]
        each = tuple(pairs(one) for one in given)
        return [(self._replace(each=each[part]), part)
                for part in batches(addresses, extra_bytes + ATTRIBUTES_COST)]


class RowAnswer(Answer):
    """The answer about a row of a table. Unlike a plain check, a refused key fails the job."""

    __slots__ = ()


class AsyncClient:
    """Asks several nodes as if they were one. For one event loop at a time; not for threads.

    - `nodes`: `https://HOST:PORT` or `http://HOST:PORT` of each public listener; by default the
      variable `QUELL_NODES`
    - `key`: an API key with the scopes of the calls that you use; by default `QUELL_KEY`
    - `deadline`: seconds for a whole question, whatever happens; of a long list, for each 10,000
    - `hedge_after`: seconds without an answer after which the next node is asked as well
    - `fresh_for`: seconds for which an answer may say that a message may be sent
    - `tls`: for a private authority, `ssl.create_default_context(cafile=...)`; nodes from
      `QUELL_NODES` are verified with `QUELL_CA_FILE` if that is set
    - `cache`: keeps allows in this process until a node takes them back
    - `on_refusal`: with `"unknown"`, a check for an unknown stream or topic returns `unknown`;
      by default the variable `QUELL_ON_REFUSAL`, or `"raise"`
    """

    def __init__(
            self, nodes: Optional[Sequence[str]] = None, key: Optional[str] = None, *,
            deadline: float = 5.0, hedge_after: float = 0.25, fresh_for: float = 60.0,
            tls: Optional[ssl.SSLContext] = None, cache: Optional[Cache] = None,
            on_refusal: Optional[str] = None) -> None:
        tls = tls or (tls_of_environment() if nodes is None else None)
        nodes, key = nodes_and_key(nodes, key)
        self._nodes = Nodes([
            url if isinstance(url, Node) else Node(url, printable(key, "key"), tls)
            for url in nodes])
        self._deadline, self._hedge_after, self._fresh_for = deadline, hedge_after, fresh_for
        self._on_refusal = on_refusal or os.environ.get("QUELL_ON_REFUSAL", "").strip() or "raise"
        if self._on_refusal not in ("raise", "unknown"):
            raise ValueError("`on_refusal` and QUELL_ON_REFUSAL are either `raise` or `unknown`")
        self._kept = None if cache is None else KeptAllows(cache, key, tls)
        # Separate, so that writes which wait for a majority do not delay checks.
        self._reads, self._writes = Gate(IDLE_CONNECTIONS), Gate(IDLE_CONNECTIONS)
        self._checks = Joiner(self._reads, self._check_batch)
        self._prepares = Joiner(self._reads, self._prepare_batch)
        self._fail_open, self._unobserved = FailOpen(fresh_for), observing.Unobserved(logger)

    @property
    def cache_hits(self) -> int:
        """How many answers came from the cache, in this process."""
        return self._kept.hits if self._kept else 0

    def check(
            self, address: str, *, stream: str, topic: str = "*",
            message: Optional[str] = None, tag: Optional[str] = None,
            attributes: Optional[Attributes] = None, preview: bool = False) -> Awaited[Answer]:
        """May this person get this message now? Concurrent checks are joined into batches.

        `topic` `*` asks about any mail of the stream. `message` names what is to be sent, where a
        function counts messages: one that is asked about again counts once. `tag` names the
        campaign under which the check is counted. `attributes` are values for the cluster's rules,
        such as `{"country": "DE"}`. A `preview` spends no frequency cap; do not send on its answer.
        """
        question = Question(stream, topic, message, tag, pairs(attributes), preview)
        return Awaited(self._joined(self._checks, question, one_address(address, "check")))

    def check_many(
            self, addresses: Iterable[str], *, stream: str, topic: str = "*",
            message: Optional[str] = None, tag: Optional[str] = None,
            attributes: Optional[ManyAttributes] = None, preview: bool = False) -> Awaited[Answers]:
        """As `check`, for any number of people; the answers come in the order of the addresses.

        `attributes` is one mapping for all addresses, or has an entry for each.
        """
        people, question = listed(addresses), Question(stream, topic, message, tag, (), preview)
        parts = [(asked, people[part]) for asked, part in question.parts(people, attributes)]

        async def work() -> Answers:
            return Answers(await self._in_turn(self._check_batch, parts))
        return Awaited(work())

    def prepare(
            self, address: str, *, stream: str, topic: str = "*", ref: Optional[str] = None,
            message: Optional[str] = None, tag: Optional[str] = None,
            attributes: Optional[Attributes] = None,
            fail_open_after: Optional[float] = None) -> Awaited[Prepared]:
        """As `check`, with the link, headers and return path for an allowed recipient.

        `ref` is the recipient's external ID. The key needs the scopes `check` and `link`.
        `fail_open_after` is for transactional mail: if no node decides within so many seconds, the
        recipient is allowed with `is_unchecked`.
        """
        recipient = one_address(address, "prepare"), checked_refs([ref], 1)[0]
        question = Question(stream, topic, message, tag, pairs(attributes))

        async def work() -> Prepared:
            if fail_open_after is None:
                return await self._joined(self._prepares, question, recipient)
            return (await self._prepare_or_waive(fail_open_after, question, [recipient]))[0]
        return Awaited(work())

    def prepare_many(
            self, addresses: Iterable[str], *, stream: str, topic: str = "*",
            refs: Optional[Iterable[Optional[str]]] = None, message: Optional[str] = None,
            tag: Optional[str] = None, attributes: Optional[ManyAttributes] = None,
            uncounted_tag: Optional[str] = None, tag_links: bool = False,
            fail_open_after: Optional[float] = None) -> Awaited[PreparedAnswers]:
        """As `prepare`, for any number of addresses; the results come in their order.

        `uncounted_tag` is a tag that only the rules see, for messages that were counted before.
        With `tag_links`, the links carry it too.
        """
        people = listed(addresses)
        question = Question(
            stream, topic, message, tag, uncounted_tag=uncounted_tag, tag_links=tag_links)
        recipients = list(zip(people, checked_refs(refs, len(people))))
        parts = [(asked, recipients[part]) for asked, part
                 in question.parts(people, attributes, 0 if refs is None else REF_COST)]

        async def work() -> PreparedAnswers:
            if fail_open_after is None:
                return PreparedAnswers(await self._in_turn(self._prepare_batch, parts))
            return PreparedAnswers([
                one for part in parts
                for one in await self._prepare_or_waive(fail_open_after, *part)])
        return Awaited(work())

    def observe(
            self, addresses: Iterable[str], *, stream: str, topic: str = "*",
            rule: str = "message") -> Awaited[None]:
        """Has Quell count what `prepare` would decide, for `quell stats --observed`.

        `rule` names this kind of mail there. A failure is logged, and never raised.
        """
        people = [mailbox(one) if is_sendable(one) and not has_encoded_word(one) else ""
                  for one in listed(addresses)]

        async def work() -> None:
            left, cause = len(people), None
            try:
                while left and not self._unobserved.is_paused:
                    start = len(people) - left
                    part = people[start:start + observing.BATCH_RECIPIENTS]
                    await self._observe(observing.Label(rule, stream, topic), part)
                    left -= len(part)
            except QuellError as error:
                cause = str(error)
            self._unobserved.add(left, cause)
        return Awaited(work())

    def links(
            self, addresses: Iterable[str], *, stream: str, topic: str = "*",
            refs: Optional[Iterable[Optional[str]]] = None,
            tag: Optional[str] = None) -> Awaited[List[Link]]:
        """An unsubscribe link for each address, in their order. Raises `QuellError`.

        `refs` are your own names for these people, told with each change; None for nothing.
        """
        people = listed(addresses)
        names = None if refs is None else list(refs)
        if names is not None and len(names) != len(people):
            raise ValueError("`refs` has one entry for each address")

        async def work() -> List[Link]:
            links: List[Link] = []
            for part in batches(people, 0 if names is None else REF_COST):
                body = encoded(
                    stream=stream, topic=topic, addresses=[mailbox(one) for one in people[part]],
                    tag=tag, refs=names and names[part])
                links += await self._read(
                    Request("/v1/links", body), partial(read_links, people[part]),
                    len(people[part]))
            return links
        return Awaited(work())

    def people(self, addresses: Iterable[str]) -> Awaited[List[Optional[str]]]:
        """The `person` of each address, as changes name it; None for what is no address.

        Raises `QuellError`.
        """
        people = listed(addresses)

        async def work() -> List[Optional[str]]:
            return [found[0] if found else None for found in await self.hashes(people)]
        return Awaited(work())

    def hashes(self, addresses: Iterable[str]) -> Awaited[List[List[str]]]:
        """Every `person` whose changes apply to each address: its own, and its domain's."""
        people = [mailbox(one) if is_sendable(one) else "" for one in listed(addresses)]

        async def work() -> List[List[str]]:
            found: List[List[str]] = []
            for part in batches(people):
                request = Request("/v1/people", encoded(addresses=people[part]))
                count = len(people[part])
                found += await self._read(request, partial(read_hashes, count), count)
            return found
        return Awaited(work())

    def suppress(
            self, address: Optional[str] = None, *, stream: str, topic: str = "*",
            reason: Optional[str] = None, until: Union[datetime, str, None] = None,
            ref: Optional[str] = None, idempotency_key: Optional[str] = None,
            domain: Optional[str] = None, tag: Optional[str] = None) -> Awaited[Suppression]:
        """Stops mail to an address or a `domain`; returns once that is durable.

        `stream` `*` is all mail. `ref` is your own name for the person, told with each change.
        After a `QuellError`, repeat the call with the error's `idempotency_key`: what was stored
        already is not written again.
        """
        if isinstance(until, datetime):
            if until.tzinfo is None:
                raise ValueError("`until` has no time zone")
            until = until.isoformat(timespec="milliseconds")
        body = encoded(**subject(address, domain), stream=stream, topic=topic, reason=reason,
                       until=until, ref=ref, tag=tag)
        request = Request("/v1/suppressions", body, unique(idempotency_key))
        return Awaited(self._write(request, read_suppression))

    def suppressions(
            self, address: Optional[str] = None, *,
            domain: Optional[str] = None) -> Awaited[List[Document]]:
        """The suppression records of an address or a `domain`, with the `ids` for `consent`."""
        path = with_query("/v1/suppressions", **subject(address, domain))
        return Awaited(self._read(Request(path, method="GET"), read_records))

    def consent(
            self, address: Optional[str] = None, *, stream: str, topic: str = "*",
            reason: str = "unsubscribe", observed: Iterable[str], evidence: Mapping[str, object],
            domain: Optional[str] = None,
            idempotency_key: Optional[str] = None) -> Awaited[Consent]:
        """Removes the suppressions of one record whose IDs are in `observed`.

        Read the IDs with `suppressions` when the recipient signs up, not when they confirm, so
        that an opt-out in between stays. `evidence` says how they agreed.
        """
        body = encoded(**subject(address, domain), stream=stream, topic=topic, reason=reason,
                       observed=several(observed), evidence=dict(evidence))
        request = Request("/v1/consents", body, unique(idempotency_key))
        return Awaited(self._write(request, read_consent))

    def preferences(
            self, address: str, *, stream: str,
            language: Optional[str] = None) -> Awaited[Preferences]:
        """Which topics of a stream the recipient gets, with titles in `language`."""
        path = with_query("/v1/preferences", address=mailbox(address), stream=stream)
        request = Request(path, method="GET", headers=accepting(language))
        return Awaited(self._read(request, read_preferences))

    def set_preferences(
            self, address: str, *, stream: str, topics: Mapping[str, bool],
            version: Optional[str] = None, evidence: Optional[Mapping[str, object]] = None,
            lift: Optional[Iterable[str]] = None, ref: Optional[str] = None,
            language: Optional[str] = None) -> Awaited[Preferences]:
        """Turns topics on or off, and returns the new state, in which one may still be stopped.

        Turning a topic on needs `evidence` and the `version` that the recipient saw. If they have
        opted out since, the call raises `QuellError` with status 409.
        """
        body = encoded(
            address=mailbox(address), stream=stream, topics=dict(topics), version=version,
            evidence=None if evidence is None else dict(evidence),
            lift=None if lift is None else several(lift), ref=ref)
        # After a 409, a node that lacks the newer opt-out must not be asked for a second opinion.
        request = Request("/v1/preferences", body, None, "PUT", accepting(language), final=409)
        return Awaited(self._write(request, read_preferences))

    def manage_link(self, address: str, *, stream: str, ref: Optional[str] = None) -> Awaited[str]:
        """The URL of a page where a recipient whom you have authenticated can resubscribe."""
        body = encoded(address=mailbox(address), stream=stream, ref=ref)
        return Awaited(self._read(Request("/v1/preferences/links", body), read_url))

    def history(
            self, address: Optional[str] = None, *,
            domain: Optional[str] = None) -> Awaited[Document]:
        """One node's response to `GET /v1/history`; its `history` lists the events."""
        path = with_query("/v1/history", **subject(address, domain))
        return Awaited(self._read(Request(path, method="GET"), read_history))

    def recipients(
            self, *, after: Optional[str] = None, limit: int = 100, stream: Optional[str] = None,
            reason: Optional[str] = None) -> Awaited[Recipients]:
        """A page of up to 1,000 suppressed recipients, for a tenant that stores addresses."""
        path = with_query("/v1/recipients", after=after, limit=limit, stream=stream, reason=reason)
        request = Request(path, method="GET")
        return Awaited(self._have(
            self._reads, request, read_recipients, WRITE_PATIENCE, is_repeatable=True))

    def import_list(
            self, source: Source, *, stream: Optional[str], topic: str = "*",
            reason: Optional[str] = None, column: Optional[str] = None,
            ref_column: Optional[str] = None, where: Iterable[str] = (), all_rows: bool = False,
            skip_resubscribed: Optional[bool] = None, allow_erasure: bool = False,
            domain_rules: bool = False, contacts: bool = False,
            skip_never_subscribed: Optional[bool] = None, only: Iterable[str] = (),
            ignore_column: Iterable[str] = (), strict: bool = True,
            encoding: Optional[str] = None) -> Awaited[Imported]:
        """Suppresses a list: a file's path, a file's content as bytes, or a list of addresses.

        `stream` is None only for a Quell export. Raises `QuellError`, once the other rows are
        stored, if a row is doubtful or one with a valid address is rejected. Repeating the call
        is safe. `invalid` in the result counts the rows without a valid address.
        """
        content = materialized(source)
        flags = {"all": all_rows, "skip_resubscribed": skip_resubscribed,
                 "allow_erasure": allow_erasure, "domain_rules": domain_rules, "contacts": contacts,
                 "skip_never_subscribed": skip_never_subscribed, "strict": strict}
        options = {
            "stream": stream, "topic": topic, "reason": reason, "column": column, "ref": ref_column,
            "where": several(where), "only": several(only), "ignore_column": several(ignore_column),
            "charset": encoding, **{name: "true" if is_set else "false"
                                    for name, is_set in flags.items() if is_set is not None}}
        # An empty list finds a live node, and gets one ID for all attempts, which an undo needs.
        empty = Request(with_query("/v1/import", stream=stream or "*", topic=topic, identify="1"),
                        b"address\n", headers={"Content-Type": "text/csv"})

        def send(nodes: List[Node], import_id: Optional[str]) -> Imported:
            with opened(content) as file:
                return upload(nodes, with_query("/v1/import", **options, id=import_id), file)

        async def work() -> Imported:
            begun = await self._write(empty, read_imported)
            try:
                return await in_thread(partial(send, self._nodes.order(), begun.id))
            finally:
                if self._kept:
                    self._kept.wrote()
        return Awaited(work())

    async def events(
            self, *, after: Optional[str] = None, stream: Optional[str] = None,
            addresses: bool = False, all_tenants: bool = False) -> AsyncGenerator[Event, None]:
        """As `changes`, with a `Fresh` event after each second without a change."""
        feed = self._feed(after, stream, addresses, all_tenants)
        try:
            while True:
                for event in await feed.read():
                    yield event
        finally:
            feed.close()

    async def changes(
            self, *, after: Optional[str] = None, stream: Optional[str] = None,
            addresses: bool = False, all_tenants: bool = False) -> AsyncGenerator[Change, None]:
        """The change feed, without an end, from whichever nodes are available.

        `after` is the last `cursor` that you processed. Without one, all current records come
        first; with `"$"`, only future changes. Raises `QuellError` for a wrong key or stream.
        `all_tenants` reads every tenant's changes, and needs an API key of scope `feed`.
        """
        events = self.events(
            after=after, stream=stream, addresses=addresses, all_tenants=all_tenants)
        try:
            async for event in events:
                if isinstance(event, Change):
                    yield event
        finally:
            await events.aclose()

    async def close(self) -> None:
        """Ends the connections that are kept open."""
        self._nodes.close()
        if self._kept:
            self._kept.leave()

    async def __aenter__(self) -> "AsyncClient":
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    def _feed(
            self, after: Optional[str], stream: Optional[str], addresses: bool,
            all_tenants: bool) -> Feed:
        return Feed(self._nodes.all, after, stream, addresses, all_tenants)

    async def _joined(
            self, joiner: Joiner[Question, Any, Result], question: Question,
            item: object) -> Result:
        return await joiner.call(question, item, time.monotonic() + self._deadline)

    async def _in_turn(
            self, ask: Callable[[Question, List[Any], float], Awaitable[List[Result]]],
            parts: Sequence[Tuple[Question, List[Any]]]) -> List[Result]:
        answers: List[Result] = []
        for question, part in parts:
            deadline = time.monotonic() + self._deadline
            async with self._reads.turn(deadline):
                answers += await ask(question, part, deadline)
        return answers

    async def _check_batch(
            self, question: Question, addresses: List[str], deadline: float) -> List[Answer]:
        kept: Found = {}
        # RESP has no room for more than stream and topic, and would count a message each time.
        if self._kept and question == Question(question.stream, question.topic, None, None):
            kept = await self._kept.look(
                [mailbox(one) for one in addresses], question.stream, question.topic,
                min(self._patience(len(addresses)), self._deadline / 2), self._fresh_for)
        known = {
            index: Answer(addresses[index], "allow", fresh_until=as_of + self._fresh_for)
            for index, as_of in kept.items() if as_of is not None}
        answers = await self._decide(
            "/v1/check", Answer, read_checks, question, addresses, {}, known, deadline)
        if self._kept and any(kept[index] is None and answers[index].may_send for index in kept):
            self._kept.leave()  # Its node is cut off from the others.
        return answers

    async def _prepare_within(
            self, seconds: float, question: Question, recipients: List[Recipient],
            may_fail_open: bool = False) -> List[Prepared]:
        """One batch for a caller that may send on `unknown`, so a proxy's 403 raises too."""
        deadline = time.monotonic() + seconds
        async with self._reads.turn(deadline):
            return await self._prepare_batch(question, recipients, deadline, True, may_fail_open)

    async def _prepare_or_waive(
            self, seconds: float, question: Question,
            recipients: List[Recipient]) -> List[Prepared]:
        question = question.identified([address for address, _ in recipients])

        async def ask(deadline: float, may_fail_open: bool) -> List[Prepared]:
            nonlocal question
            answers = await self._prepare_batch(question, recipients, deadline, True, may_fail_open)
            if any(one.url or one._may_have_counted for one in answers):
                question = question.uncounted()
            return answers
        return await self._fail_open.prepare(question.stream, seconds, ask)

    async def _observe(self, label: observing.Label, addresses: List[str]) -> None:
        """Waits for a slow node instead of calling a second one, because both would count."""
        seconds, body = observing.DEADLINE_SECONDS, encoded(**label._asdict(), addresses=addresses)
        reply = await self._have(
            self._reads, Request("/v1/observe", body), partial(document, member="outcomes"),
            seconds, seconds)
        if label.outcome is None and "error" in reply["outcomes"]:
            logger.warning("Quell does not know the stream or topic %s/%s, and would refuse its "
                           "mail.", label.stream, label.topic)

    async def _prepare_batch(
            self, question: Question, recipients: List[Recipient], deadline: float,
            is_strict: bool = False, may_fail_open: bool = False) -> List[Prepared]:
        addresses = [address for address, _ in recipients]
        refs = {index: ref for index, (_, ref) in enumerate(recipients) if ref is not None}
        # A mail library would decode such an address, and send to one that was not checked.
        refused = {index: Prepared.deny(address, "invalid") for index, address in
                   enumerate(addresses) if is_sendable(address) and has_encoded_word(address)}
        answers = await self._decide(
            "/v1/prepare", Prepared, read_prepared, question, addresses, refs, refused, deadline,
            is_strict, may_fail_open)
        self._fail_open.learn(question.stream, answers)
        return answers

    async def _decide(
            self, path: str, kind: Type[Kind],
            read: Callable[[List[str], float, bytes], List[Kind]], question: Question,
            addresses: List[str], refs: Dict[int, str], answers: Dict[int, Kind],
            deadline: float, is_strict: bool = False, may_fail_open: bool = False) -> List[Kind]:
        """Completes `answers`. Addresses that are `unknown` to one node go to the next one."""
        fresh_until, waiting = boot_seconds() + self._fresh_for, self._nodes.order()
        answers.update(
            (index, kind.deny(address, "invalid"))
            for index, address in enumerate(addresses) if not is_sendable(address))
        left = [index for index in range(len(addresses)) if index not in answers]
        question = question.identified([addresses[index] for index in left])
        patience, seconds = self._patience(len(addresses)), self._deadline
        if is_strict:  # Every node must be asked before the caller sends without a decision.
            seconds = deadline - time.monotonic()
            patience = min(patience, seconds / (len(waiting) + 1))
        repeat_after = seconds / 2 if question.message or question.preview else math.inf

        def body_of(asked: Question, indices: List[int]) -> bytes:
            return encoded(
                **asked.members(indices), addresses=[mailbox(addresses[at]) for at in indices],
                refs=[refs.get(index) for index in indices] if refs else None)

        def read_by_index(indices: List[int], body: bytes) -> Dict[int, Kind]:
            return dict(zip(indices, read([addresses[at] for at in indices], fresh_until, body)))

        # One node's `unknown` must not end the request to a slower node, which may know better.
        with Race[Dict[int, Kind]](
                waiting, deadline, patience, repeat_after, may_fail_open) as race:
            while left:
                uncounted = partial(body_of, question.uncounted(), left) if question.tag else None
                request = Request(path, body_of(question, left), uncounted=uncounted)
                found = await race.next_usable(request, partial(read_by_index, left))
                if isinstance(found, Failure):
                    # A plain check with a revoked key fails closed, and does not raise.
                    is_unknown = kind is Answer and (
                        found.status in (401, 403) or self._on_refusal == "unknown")
                    has_no_route = found.status == 404 and found.is_refusal is None
                    is_refusal = found.is_refusal or (
                        is_strict and is_client_error(found.status or 0) and not has_no_route)
                    if is_refusal and left[0] not in answers and not is_unknown:
                        raise QuellError(found)
                    for index in left:
                        answers.setdefault(index, kind.unknown(addresses[index], found.cause))
                        answers[index]._is_outage = found.is_outage
                        answers[index]._may_have_counted = race.may_have_counted
                    break
                answers.update((index, found[1][index]) for index in left)
                left = [index for index in left if answers[index].is_unknown]
                if left:
                    found[0].note_unknown()
                else:
                    found[0].note_decision(any(one.may_send for one in found[1].values()))
        return [answers[index] for index in range(len(addresses))]

    async def _check_lines(self, question: Question, lines: bytes, codes: bytes) -> compact.Codes:
        """Asks about the lines whose code is still `UNKNOWN`, for `arrow.py`."""
        path = with_query(
            "/v1/check", stream=question.stream, topic=question.topic, message=question.message,
            tag=question.tag, preview="true" if question.preview else None,
            refuse_caps="true" if question.refuse_caps else None,
            **{f"attributes.{name}": value for name, value in question.attributes})
        headers = {"Content-Type": "text/plain", "Accept": compact.MEDIA_TYPE}
        deadline = time.monotonic() + self._deadline
        async with self._reads.turn(deadline):
            waiting, is_first = self._nodes.order(), True
            while waiting and (count := codes.count(compact.UNKNOWN)):
                found = await first_usable(
                    waiting, Request(path, compact.undecided(lines, codes), headers=headers),
                    partial(compact.read_codes, count), deadline, self._patience(count))
                if isinstance(found, Failure):
                    if found.is_refusal and is_first:
                        raise QuellError(found)
                    return compact.Codes(codes, found.cause if is_first else NO_LEASE)
                codes, is_first = compact.merged(codes, found[1]), False
                if compact.UNKNOWN in codes:
                    found[0].note_unknown()
        return compact.Codes(codes, NO_LEASE)

    async def _check_rows(
            self, question: Question, addresses: List[str], each: List[Pairs]) -> List[Answer]:
        """Asks in JSON, which has each row's attributes and its rule, for `arrow.py`."""
        async def ask(asked: Question, part: List[str], deadline: float) -> List[Answer]:
            return await self._decide("/v1/check", kind, read_checks, asked, part, {}, {}, deadline)
        kind: Type[Answer] = RowAnswer
        return await self._in_turn(ask, [
            (question._replace(each=tuple(each[part])), addresses[part])
            for part in batches(addresses, ATTRIBUTES_COST if each else 0)])

    def _patience(self, count: int) -> float:
        return self._hedge_after + PATIENCE_PER_ADDRESS * count

    async def _read(
            self, request: Request, read: Callable[[bytes], Result], count: int = 1) -> Result:
        return await self._have(
            self._reads, request, read, self._patience(count), is_repeatable=True)

    async def _write(self, request: Request, read: Callable[[bytes], Result]) -> Result:
        try:
            return await self._have(self._writes, request, read, WRITE_PATIENCE,
                                    is_repeatable=request.idempotency_key is not None)
        finally:
            if self._kept:
                self._kept.wrote()

    async def _have(
            self, gate: Gate, request: Request, read: Callable[[bytes], Result],
            patience: float, seconds: Optional[float] = None,
            is_repeatable: bool = False) -> Result:
        deadline = time.monotonic() + (seconds or self._deadline)
        async with gate.turn(deadline):
            found = await first_usable(self._nodes.order(), request, read, deadline, patience,
                                       self._deadline / 2 if is_repeatable else math.inf)
        if isinstance(found, Failure):
            raise QuellError(found, request.idempotency_key)
        return found[1]


def nodes_and_key(
        nodes: Optional[Sequence[str]], key: Optional[str]) -> Tuple[Tuple[str, ...], str]:
    """The arguments, or their defaults from the environment."""
    def variable(name: str, argument: str) -> str:
        if not os.environ.get(name, "").strip():
            raise ValueError(f"pass `{argument}`, or set the environment variable {name}")
        return os.environ[name].strip()
    if isinstance(nodes, str):
        raise TypeError("`nodes` is a list of addresses")
    if nodes is None:
        nodes = variable("QUELL_NODES", "nodes").replace(",", " ").split()
    return tuple(nodes), variable("QUELL_KEY", "key") if key is None else key


def tls_of_environment() -> Optional[ssl.SSLContext]:
    """A context that trusts the authority in `QUELL_CA_FILE`, if that is set."""
    file = os.environ.get("QUELL_CA_FILE")
    return ssl.create_default_context(cafile=file) if file else None


def subject(address: Optional[str], domain: Optional[str]) -> Dict[str, str]:
    """The field that says whose records are meant."""
    if address is not None and domain is None:
        return {"address": mailbox(address)}
    if domain is not None and address is None:
        return {"domain": domain}
    raise TypeError("pass either an address or `domain`")


def several(texts: Iterable[str]) -> List[str]:
    """A list of strings, or one string."""
    return [texts] if isinstance(texts, str) else list(texts)


def encoded(**fields: object) -> bytes:
    """JSON without the fields that are None, always with the same bytes for the same call."""
    given = {name: value for name, value in fields.items() if value is not None}
    return json.dumps(given, ensure_ascii=False, separators=(",", ":")).encode()


def with_query(path: str, **parameters: object) -> str:
    """A path with the parameters that are not None; a list repeats its parameter."""
    given = {name: value for name, value in parameters.items() if value is not None}
    return f"{path}?{urllib.parse.urlencode(given, True, quote_via=urllib.parse.quote)}"


def accepting(language: Optional[str]) -> Dict[str, str]:
    """The header that selects the language of titles."""
    return {"Accept-Language": printable(language, "language")} if language else {}


def unique(idempotency_key: Optional[str]) -> str:
    """The caller's idempotency key, or a new one."""
    chosen = str(uuid.uuid4()) if idempotency_key is None else idempotency_key
    return printable(chosen, "idempotency_key")


def printable(text: str, name: str) -> str:
    """A text that may stand in a header."""
    if not text or not (text.isascii() and text.isprintable()):
        raise ValueError(f"`{name}` is empty, or has characters that no header may have")
    return text
