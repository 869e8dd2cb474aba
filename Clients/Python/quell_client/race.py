"""The attempts of one call: which node is called next, and whose response counts.

Every node with a majority behind it gives the same answer, so the first usable one wins. The next
node is called as soon as one fails, and also when one is slow: a frozen process accepts connections
and never responds. All attempts end at one deadline.

One bad connection is no outage. A firewall may have forgotten it, or a balancer may keep it on a
node that is cut off. So after each node's first attempt come a few repeats, on new connections.
"""

import asyncio
import math
import time
from typing import Callable, Dict, Generic, List, Optional, Tuple, TypeVar, Union

from .answers import Unusable
from .connection import Broken
from .nodes import Attempt, Failure, Node, Request

# The most repeats of one call.
REPEATS = 3
# The shortest wait for a response before a repeat, also with a `patience` of 0.
LEAST_SECONDS = 0.005

Read = TypeVar("Read")


class Race(Generic[Read]):
    """The attempts keep running between two responses, until the block ends.

    - `patience`: seconds without a response after which the next node is called
    - `repeat_after`: seconds of silence on a reused connection after which its request is repeated
    - `may_fail_open`: the caller sends unchecked without a decision, so any failure is repeated
    """

    def __init__(self, waiting: List[Node], deadline: float, patience: float,
                 repeat_after: float = math.inf, may_fail_open: bool = False) -> None:
        self._waiting, self._deadline, self._patience = waiting, deadline, patience
        self._repeat_after, self._may_fail_open = repeat_after, may_fail_open
        self._attempts: List[Attempt] = []
        self._running: Dict["asyncio.Task[Union[Read, Failure]]", Attempt] = {}
        self._failures: List[Tuple[Node, Failure]] = []
        self._repeated: List[Attempt] = []
        # The attempt whose request had the campaign tag, unless it is known not to have counted.
        self._tagged: Optional[Attempt] = None
        self._is_tag_lost = False

    def __enter__(self) -> "Race[Read]":
        return self

    def __exit__(self, *_: object) -> None:
        now = time.monotonic()
        for task, attempt in self._running.items():
            if task.cancel():
                attempt.node.rest()
                if now >= min(attempt.start + self._patience, self._deadline):
                    attempt.note_silence()

    @property
    def may_have_counted(self) -> bool:
        """Whether a node may have processed a request whose response is missing."""
        return self._tagged is not None

    async def next_usable(self, request: Request,
                          read: Callable[[bytes], Read]) -> Union[Tuple[Attempt, Read], Failure]:
        """The next response that can be read, which may belong to an earlier call's request."""
        self._request, self._read = request, read
        while (now := time.monotonic()) < self._deadline:
            due = now + self._start_next(now)
            if not self._running:
                break
            done, _ = await asyncio.wait(self._running, timeout=min(due, self._deadline) - now,
                                         return_when=asyncio.FIRST_COMPLETED)
            for task in done:
                attempt, result = self._running.pop(task), task.result()
                is_accounted = not isinstance(result, Failure) or result.is_unprocessed
                if attempt is self._tagged and is_accounted and not self._is_tag_lost:
                    self._tagged = None
                if not isinstance(result, Failure):
                    return attempt, result
                if result.is_refusal and result.status == request.final:
                    return Failure.of([(attempt.node, result)])
                attempt.note_failure(result)
                self._failures.append((attempt.node, result))
        if self._will_fail_open:
            for attempt in self._attempts:
                attempt.node.note_outage(attempt.is_repeat)
        late = [(one.node, Failure("no answer in time")) for one in self._running.values()]
        return Failure.of(self._failures + late)

    @property
    def _will_fail_open(self) -> bool:
        return self._may_fail_open and all(failure.is_outage for _, failure in self._failures)

    def _start_next(self, now: float) -> float:
        """Starts an attempt if one is due. Returns the seconds until the next may be due."""
        if self._waiting:
            self._start(self._waiting.pop(0))
            if self._waiting:
                return self._patience
        left = REPEATS - len(self._repeated) - any(one.has_reconnected for one in self._attempts)
        if left <= 0 or not self._attempts:
            return math.inf
        if not self._may_fail_open:
            return self._repeat_silent(now)
        # Each repeat must have time for a handshake and a response.
        last = self._attempts[-1].start
        interval = max(min(self._patience, (self._deadline - last) / (left + 1)), LEAST_SECONDS)
        if self._running and now < last + interval:
            return last + interval - now
        # Attempts on reused connections are repeated first, and those that never connected last.
        for attempt in sorted(self._attempts, key=lambda one: (not one.is_reused, not one.address)):
            if attempt not in self._repeated and self._allow_repeat(attempt):
                self._repeat(attempt)
                return self._start_next(now)
        return interval

    def _repeat_silent(self, now: float) -> float:
        for attempt in self._running.values():
            # An attempt that has only just started has no connection yet.
            if attempt not in self._repeated and (attempt.is_reused or attempt.start >= now):
                if now < attempt.start + self._repeat_after:
                    return attempt.start + self._repeat_after - now
                self._repeat(attempt)
                return self._start_next(now)
        return math.inf

    def _allow_repeat(self, attempt: Attempt) -> bool:
        node, failure = attempt.node, attempt.failure
        if attempt.is_undecided:
            return self._will_fail_open and node.allow_repeat()
        if failure and failure.is_unprocessed:
            return False
        if attempt.is_reused and failure is None:
            return True
        # Repeats must not pile up on a slow node. One dial covers all addresses of a name.
        most = max(2, node.dialer.address_count) if attempt.address else 2
        # The silence of a reused connection says nothing about the node.
        count = sum(one.node is node and (one in self._running.values() or not one.address)
                    for one in self._attempts if not one.is_reused)
        return count < most and node.allow_repeat()

    def _repeat(self, attempt: Attempt) -> None:
        self._repeated.append(attempt)
        if attempt.address:
            attempt.node.dialer.avoid(attempt.address)
        self._start(attempt.node, is_repeat=True)

    def _start(self, node: Node, is_repeat: bool = False) -> None:
        attempt = Attempt(node, self._deadline, is_repeat, self._may_fail_open)
        self._attempts.append(attempt)
        self._running[asyncio.ensure_future(self._run(attempt))] = attempt

    async def _run(self, attempt: Attempt) -> Union[Read, Failure]:
        """Every fault is a value, as other attempts may still succeed."""
        read = self._read

        def request_to_write() -> Request:
            """A campaign counts each request that has its tag, so only one at a time may."""
            nonlocal read
            request, read = self._request, self._read
            if self._tagged is None:
                self._tagged = attempt
                return request
            self._is_tag_lost |= self._tagged is attempt  # Its first connection was reset.
            return request._replace(body=request.uncounted()) if request.uncounted else request
        try:
            reply = await attempt.node.ask(attempt, request_to_write)
            if reply.status != 200:
                return Failure.of_reply(reply.status, reply.body)
            if self._request.headers.get("Accept", reply.media_type) != reply.media_type:
                return Failure("the answer has another media type")
            return read(reply.body)
        except (Broken, Unusable) as error:
            return Failure(str(error))
        except OSError as error:
            return Failure(error.strerror or type(error).__name__)
        except UnicodeError:
            return Failure("invalid host name")


async def first_usable(
        waiting: List[Node], request: Request, read: Callable[[bytes], Read], deadline: float,
        patience: float, repeat_after: float = math.inf) -> Union[Tuple[Attempt, Read], Failure]:
    """The first response that can be read; takes the nodes that it calls out of `waiting`."""
    with Race[Read](waiting, deadline, patience, repeat_after) as race:
        return await race.next_usable(request, read)
