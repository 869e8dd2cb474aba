"""Gets the nodes' decisions, and lets the streams in `FAIL_OPEN_STREAMS` through without one."""

import math
import threading
import time
import weakref
from typing import Dict, List, Optional, Sequence, Set

from ..client import Question
from ..errors import QuellError
from ..nodes import Failure
from ..outages import LATE_SECONDS
from ..prepared import Prepared
from ..threads import Client
from .failures import NotSent, RequestRefused, logger
from .options import Options, client_for
from .progress import Delivery, MessageState

# Recipients per request: few enough to deliver within the minute for which an `allow` is valid.
BATCH_RECIPIENTS = 500
# Between two attempts to get an answer.
PAUSE_SECONDS = 0.25
# Two failures with at most this long and no answer between them belong to one outage.
OUTAGE_GAP_SECONDS = 5.0


class History:
    """What this process has learned through one client."""

    def __init__(self) -> None:
        self.marketing_streams: Set[str] = set()
        self.outage_start = self.last_failure = -math.inf
        self.lock, self.unchecked = threading.Lock(), 0


HISTORIES: "weakref.WeakKeyDictionary[Client, History]" = weakref.WeakKeyDictionary()


class Decider:
    """Calls the nodes for one call of `send_messages`."""

    def __init__(self, options: Options, is_queued: bool) -> None:
        self._options, self._is_queued = options, is_queued
        self._client = client_for(options)
        self._history = HISTORIES.setdefault(self._client, History())

    def decide(self, deliveries: List[Delivery], may_fail_open: bool) -> None:
        """Gets an answer for all of them, or raises before any of them is sent."""
        history, start = self._history, time.monotonic()
        short = self._options["fail_open_after"]
        outage_start = start
        if start - history.last_failure <= OUTAGE_GAP_SECONDS:
            outage_start = history.outage_start
        # Later in an outage, a message gets one short attempt. If each waited in full, a password
        # reset would stand behind the newsletters in a queue for hours.
        end = outage_start if may_fail_open or self._is_queued else start
        end += short if may_fail_open else self._options["wait"]
        seconds = short if may_fail_open or end < start else None
        while undecided := self._ask(deliveries, seconds, may_fail_open):
            history.outage_start, history.last_failure = outage_start, time.monotonic()
            rejected = [one for one in undecided
                        if one.prepared.is_unknown and not one.prepared._is_outage]
            if may_fail_open and rejected:
                for delivery in rejected:  # The caller now decides them like other mail.
                    delivery.may_fail_open = False
                return
            left = end - time.monotonic() - (PAUSE_SECONDS if may_fail_open else 0)
            if left <= 0:
                return self._give_up(undecided, may_fail_open)
            time.sleep(PAUSE_SECONDS)
            seconds = seconds and left
        history.last_failure = -math.inf

    def log_unchecked(self, state: MessageState) -> None:
        """Logs and counts the recipients of one message who got it without a decision."""
        count = sum(state.status[address] == "unchecked" for address in state.left)
        if count and state.choice.question:
            with self._history.lock:
                self._history.unchecked += count
                total = self._history.unchecked
            logger.warning(
                "Quell did not answer; sent %d recipients of stream %s unchecked (%d since start)",
                count, state.choice.question.stream, total)

    def _give_up(self, undecided: List[Delivery], may_fail_open: bool) -> None:
        error = NotSent(Failure(f"Quell cannot decide now: {undecided[0].prepared.reason}"))
        if not may_fail_open:
            raise error
        for delivery in undecided:
            if delivery.question.stream in self._history.marketing_streams:
                delivery.may_fail_open = False
            else:
                delivery.waive_check()

    def _ask(self, deliveries: List[Delivery], seconds: Optional[float],
             may_fail_open: bool, was_held_up: bool = False) -> List[Delivery]:
        """One attempt, which returns undecided recipients. None fails open without being asked."""
        groups: Dict[Question, List[Delivery]] = {}
        for delivery in deliveries:
            if delivery.is_undecided:
                groups.setdefault(delivery.question, []).append(delivery)
        undecided: List[Delivery] = []
        for question, group in groups.items():
            due = time.monotonic() + (seconds or math.inf)
            answers = self._prepare(question, group, seconds, may_fail_open)
            is_late = time.monotonic() > due + LATE_SECONDS
            for delivery, prepared in zip(group, answers):
                delivery.record(prepared)
                if prepared.person and not prepared.is_transactional:
                    self._note_marketing(question.stream)
            # A pause of this process is no outage, so the nodes get their time again, once.
            if may_fail_open and is_late and not was_held_up:
                outage = [one for one in group if one.is_undecided and one.prepared._is_outage]
                self._ask(outage, seconds, may_fail_open, was_held_up=True)
            undecided += [one for one in group if one.is_undecided]
            if undecided and not may_fail_open:
                break
        return undecided

    def _prepare(self, question: Question, group: List[Delivery], seconds: Optional[float],
                 may_fail_open: bool) -> Sequence[Prepared]:
        addresses, refs = [one.address for one in group], [one.ref for one in group]
        try:
            if seconds is None:
                return self._client.prepare_many(
                    addresses, stream=question.stream, topic=question.topic, refs=refs,
                    message=question.message, tag=question.tag,
                    attributes=dict(question.attributes), uncounted_tag=question.uncounted_tag,
                    tag_links=question.tag_links)
            arguments = seconds, question, list(zip(addresses, refs)), may_fail_open
            return self._client._background().run(lambda one: one._prepare_within(*arguments))
        except QuellError as error:
            raise RequestRefused(Failure(str(error), error.status)) from None

    def _note_marketing(self, stream: str) -> None:
        if stream not in self._history.marketing_streams:
            self._history.marketing_streams.add(stream)
            if stream in self._options["fail_open_streams"]:
                logger.error("Remove the marketing stream %s from FAIL_OPEN_STREAMS.", stream)
