"""Observe mode: reports each message to a node, which counts what enforcement would do."""

import functools
import re
from typing import Any, Dict, List, Optional, Set, Tuple

from django.core.exceptions import ImproperlyConfigured  # type: ignore[import]

from ..addresses import is_sendable, mailbox
from ..envelopes import django_address
from ..observing import BATCH_RECIPIENTS, Label, Unobserved
from .failures import InvalidMessage, Unclassified, describe, logger
from .modules import package_of
from .options import Options, client_for, validate
from .origins import Caller, Origin, origin_of
from .recipients import Recipients, is_marketing
from .rules import header
from .streams import choose, rule_name
from .transport import Transport

# Sources, and causes, that one process names. A node keeps 250 of them a day for a tenant.
DETAILS = 50
# These send on behalf of other code, so their name says nothing about a message.
QUEUE_MODULES = ("mailer", "post_office", "djcelery_email")


class Observer:
    """Reports the messages of this process."""

    def __init__(self) -> None:
        self._unobserved = Unobserved(logger)
        self._details: Dict[str, Set[str]] = {"unclassified": set(), "error": set()}

    def report(self, messages: List[Any], options: Options, caller: Caller,
               transport: Transport) -> None:
        """Never raises."""
        left, cause = 0, None
        try:
            read = [(message, Recipients(message, transport)) for message in messages]
            left = sum(len(recipients.addresses) for _, recipients in read)
            if not self._unobserved.is_paused:
                validate(options)
                for label, addresses in self._labelled(read, options, caller).items():
                    for start in range(0, len(addresses), BATCH_RECIPIENTS):
                        part = addresses[start:start + BATCH_RECIPIENTS]
                        client_for(options)._background().run(
                            lambda client: client._observe(label, part))
                        left -= len(part)
        except Exception as error:
            if type(error).__name__ == "SoftTimeLimitExceeded":
                raise  # Celery interrupts the task with this, wherever it is.
            cause = str(error) if isinstance(error, ImproperlyConfigured) else describe(error)
        self._unobserved.add(left, cause)

    def _labelled(self, messages: List[Tuple[Any, Recipients]], options: Options,
                  caller: Caller) -> Dict[Label, List[str]]:
        """The recipients of all messages. One that enforcement would drop as invalid is empty."""
        groups: Dict[Label, List[str]] = {}
        for message, recipients in messages:
            groups.setdefault(self._label(message, recipients, options, caller), []).extend(
                one if is_sendable(one) and django_address(one) else ""
                for one in recipients.addresses)
        return groups

    def _label(self, message: Any, recipients: Recipients, options: Options,
               caller: Caller) -> Label:
        """Classifies a message as enforcement does."""
        rule: Optional[str] = "callback"
        module = caller.module
        try:
            origin = origin_of(message, options, caller)
            module, rule = origin.module, rule_name(message, options, origin)
            choice = choose(message, options, origin)
            recipients.refuse_unchecked(choice, functools.partial(is_marketing, options))
            question = choice.question
        except Unclassified:
            rule = rule or self._name("unclassified", source_of(message, origin), options)
            return Label(rule, outcome="error")
        except InvalidMessage as error:
            logger.warning("Enforcement would refuse a message of %s: %s.", module, error)
            # What follows is advice, or a value that may be personal.
            cause = re.split("[:;]", str(error))[0].replace("QUELL_UNSUBSCRIBE_URL", "the link")
            return Label(self._name("error", cause, options) or rule, outcome="error")
        rule = rule or self._name("unclassified", source_of(message, origin), options)
        if question is None:
            return Label(rule, outcome="skip")
        return Label(rule, question.stream, question.topic)

    def _name(self, kind: str, detail: str, options: Options) -> Optional[str]:
        if not options["observe_details"]:
            return None
        known = self._details[kind]
        if len(known) < DETAILS:
            known.add(detail)
        return f"{kind}: {detail}" if detail in known else None


def source_of(message: Any, origin: Origin) -> str:
    """The sending module, or else the sender without a `+` part, which may identify a recipient."""
    if origin.module and not package_of(origin.module, QUEUE_MODULES):
        return f"module {origin.module}"
    return "from " + re.sub(r"\+.*@", "@", mailbox(header(message, "from") or "").lower())


observer = Observer()
