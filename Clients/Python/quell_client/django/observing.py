"""Observe mode: reports each message to a node, which counts what enforcement would do."""

import math
import threading
import time
from typing import Any, Dict, List, NamedTuple, Optional

from django.core.exceptions import ImproperlyConfigured  # type: ignore[import]

from ..addresses import is_sendable
from ..client import encoded
from ..envelopes import django_address
from .copies import recipients
from .failures import InvalidMessage, describe, logger
from .options import Options, client_for, validate
from .origins import Caller, origin_of
from .streams import choose, rule_name

# What `/v1/observe` accepts in one request.
BATCH_RECIPIENTS = 500
DEADLINE_SECONDS = 1.0
# No request is made for this long after a failure, so that an outage does not slow the site.
PAUSE_SECONDS = 5.0


class Label(NamedTuple):
    """The fields of a request other than its addresses."""

    rule: Optional[str]
    stream: Optional[str] = None
    topic: Optional[str] = None
    outcome: Optional[str] = None


class Observer:
    """Counts the recipients that this process could not report."""

    def __init__(self) -> None:
        self._lock, self._missed, self._paused_until = threading.Lock(), 0, -math.inf

    def report(self, messages: List[Any], options: Options, caller: Caller) -> None:
        """Never raises. Logs only warnings, because Django mails errors to the site's staff."""
        left, cause = 0, None
        try:
            left = sum(len(recipients(message)) for message in messages)
            if time.monotonic() >= self._paused_until:
                validate(options)
                for label, addresses in labelled(messages, options, caller).items():
                    for start in range(0, len(addresses), BATCH_RECIPIENTS):
                        part = addresses[start:start + BATCH_RECIPIENTS]
                        body = encoded(**label._asdict(), addresses=part)
                        client_for(options)._background().run(
                            lambda client: client._observe(DEADLINE_SECONDS, body))
                        left -= len(part)
        except Exception as error:
            if type(error).__name__ == "SoftTimeLimitExceeded":
                raise  # Celery interrupts the task with this, wherever it is.
            self._paused_until = time.monotonic() + PAUSE_SECONDS
            cause = str(error) if isinstance(error, ImproperlyConfigured) else describe(error)
            if getattr(error, "status", None) == 404:
                cause = f"observe mode needs Quell 0.4.0 ({cause})"
        with self._lock:
            self._missed += left
        if cause:
            logger.warning("%d recipients were not observed since start: %s", self._missed, cause)


def labelled(messages: List[Any], options: Options, caller: Caller) -> Dict[Label, List[str]]:
    """The recipients of all messages. One that enforcement would drop as invalid is empty."""
    groups: Dict[Label, List[str]] = {}
    for message in messages:
        groups.setdefault(label_of(message, options, caller), []).extend(
            one if is_sendable(one) and django_address(one) else "" for one in recipients(message))
    return groups


def label_of(message: Any, options: Options, caller: Caller) -> Label:
    """Classifies a message as enforcement does."""
    rule: Optional[str] = "callback"
    try:
        origin = origin_of(message, options, caller)
        rule = rule_name(message, options, origin)
        question = choose(message, options, origin).question
    except InvalidMessage as error:
        logger.warning("Enforcement would refuse a message: %s.", error)
        return Label(rule, outcome="error")
    return Label(rule, question.stream, question.topic) if question else Label(rule, outcome="skip")


observer = Observer()
