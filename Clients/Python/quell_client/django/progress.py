"""What the backend knows about a message, during a call and between a failed call and its retry.

A recipient can be checked several times: after an `allow` has expired, and in each retry. A
frequency cap and a campaign must still count one message, so the ID for the cap and the first link
are kept on the message object.
"""

import collections
import contextlib
import hashlib
import logging
import math
import smtplib
import uuid
from typing import Any, Container, Counter, Dict, Iterator, List, NamedTuple, Optional, Tuple

from ..client import Question
from ..envelopes import django_address
from ..outages import waiver
from ..prepared import Prepared
from .copies import shared_message_id
from .options import Options
from .origins import Caller, origin_of
from .queues import Job
from .recipients import Recipients
from .streams import choose
from .transport import Transport

DELIVERED = ("sent", "unchecked")
# The statuses of recipients whom a repeated call skips.
FINAL = (*DELIVERED, "uncertain", "suppressed", "invalid", "refused")
# The statuses that a queue's next attempt starts with. It repeats a copy that failed, as it does
# without Quell; otherwise it would record success for a message that may never have arrived.
QUEUED = (*DELIVERED, "suppressed", "postponed")


class Progress(NamedTuple):
    """What a failed call leaves on a message for its retry."""

    fingerprint: bytes
    status: Dict[str, str]
    # The message ID for frequency caps, by address.
    cap_ids: Dict[str, str]
    # The first `allow`, by address, question and external ID.
    links: Dict[Tuple[str, Optional[Question], Optional[str]], Prepared]


def fingerprint(message: Any) -> bytes:
    """Differs if the caller has reused the message object for another text."""
    alternatives = (content for content, _ in getattr(message, "alternatives", ()))
    texts = [str(text) for text in (message.subject, message.body, *alternatives)]
    texts += [str(getattr(message, name, "")) for name in ("template_id", "merge_global_data")]
    texts += [str(getattr(message, name)) for name in ("dynamic_template_data", "substitutions")
              if hasattr(message, name)]
    return hashlib.sha256(ascii(texts).encode()).digest()


class MessageState:
    """One of the caller's messages, for the length of a call."""

    def __init__(self, message: Any, options: Options, caller: Caller,
                 transport: Transport) -> None:
        self.message, self.has_sent = message, False
        origin = origin_of(message, options, caller)
        self.choice = choose(message, options, origin)
        self.has_native_errors = options["native_errors"] or self.choice.question is None
        # Logging an error about an error report could send another report, without end.
        self.error_level = logging.WARNING if origin.is_for_staff else logging.ERROR
        self.recipients = Recipients(message, transport)
        self.message_id = shared_message_id(message)
        new = Progress(fingerprint(message), {}, {}, {})
        earlier: Progress = getattr(message, "_quell_progress", None) or new
        if earlier.fingerprint != new.fingerprint:
            earlier = new
        self.status: Dict[str, str] = {
            address: earlier.status.get(address, "unsent") for address in self.recipients.addresses}
        if self.has_native_errors and not self.is_delivered:
            # Without Quell, a refused message is offered again and raises again.
            self.status = {address: "unsent" if status == "refused" else status
                           for address, status in self.status.items()}
        self.progress = earlier._replace(status=self.status)
        self.left = [address for address, status in self.status.items() if status not in FINAL]
        self.refusals: Dict[str, Any] = {}
        self.content_refusal: Optional[Exception] = None
        # The recipients whom the mail server has refused with 4xx.
        self.deferred: List[str] = []
        # What the delivery backend has written on the copies, such as a provider's message ID.
        self.new_headers: Dict[str, Any] = {}
        self.new_attributes: Dict[str, Any] = {}

    def is_in_to(self, address: str) -> bool:
        """False for a recipient who is only in Cc or Bcc."""
        return address.lower() in self.recipients.to

    def ref_of(self, address: str) -> Optional[str]:
        """The external ID belongs to the only recipient, or to the only one in To."""
        is_owner = len(self.status) == 1 or self.recipients.to == {address.lower()}
        return self.choice.ref if is_owner else None

    @property
    def is_delivered(self) -> bool:
        """Whether this call or an earlier one has sent a copy."""
        return any(status in DELIVERED for status in self.status.values())

    @property
    def refusal(self) -> Exception:
        """What the delivery backend would have raised for the whole message."""
        return self.content_refusal or smtplib.SMTPRecipientsRefused(self.refusals)

    @property
    def is_open(self) -> bool:
        """Whether a retry has recipients to send to."""
        return any(status not in FINAL for status in self.status.values())

    @property
    def is_refused(self) -> bool:
        """Whether the mail server has refused a copy and has accepted none."""
        return bool(self.refusals or self.content_refusal) and not self.is_delivered


class Delivery:
    """One recipient of a message, with the newest answer about them."""

    def __init__(self, state: MessageState, address: str, open_streams: Container[str]) -> None:
        self.state, self.address, self.ref = state, address, state.ref_of(address)
        question = state.choice.question
        self.is_allowed = question is None
        self.prepared = (Prepared.unknown(address, "not asked yet") if question
                         else Prepared.allow(address, math.inf))
        self.may_fail_open = question is None or (
            question.stream in open_streams and not state.choice.needs_link
            and state.status[address] != "postponed")
        self._key, self._may_have_counted = (address, question, self.ref), False

    @property
    def is_undecided(self) -> bool:
        """True for `unknown` and for an `allow` that has expired."""
        return self.prepared.ask_again and self.prepared.not_before is None

    @property
    def question(self) -> Question:
        """Has the tag only until the first `allow`, so that a campaign counts that one alone."""
        question, progress = self.state.choice.question, self.state.progress
        assert question, "a skipped message is never undecided"
        if self._key in progress.links or self._may_have_counted:
            question = question.uncounted(tag_links=self._key not in progress.links)
        return question._replace(message=question.message or progress.cap_ids[self.address])

    @property
    def link(self) -> Prepared:
        """The first `allow`, because the links of later checks have no tag."""
        return self.state.progress.links.get(self._key, self.prepared)

    def record(self, prepared: Prepared) -> None:
        """Takes a new answer."""
        self.prepared, self.is_allowed = prepared, bool(prepared.url or prepared.may_send)
        self._may_have_counted |= prepared._may_have_counted
        if self.is_allowed and not django_address(self.address):
            self.record(Prepared.deny(self.address, "invalid"))
        elif prepared.url:
            self.state.progress.links.setdefault(self._key, prepared)

    def waive_check(self) -> None:
        """Allows the recipient without a link, for as long as a node's `allow` would be valid."""
        self.record(waiver(self.address))


@contextlib.contextmanager
def kept_with(job: Optional[Job], states: List[MessageState]) -> Iterator[None]:
    """Continues a queued job's failed attempt, and saves this one if it fails too."""
    if job is None:
        yield
        return
    key = hashlib.sha256(ascii([
        (sorted(state.status), job.is_one_message or state.progress.fingerprint)
        for state in states]).encode()).hexdigest()[:32]
    # By position, so that the header contains no address.
    every = [(state, address) for state in states for address in sorted(state.status)]
    for (state, address), (status, cap_id) in zip(every, job.load(key) or ()):
        state.status[address] = status if status in QUEUED else "unsent"
        if cap_id:
            state.progress.cap_ids[address] = cap_id
    for state in states:
        state.left = [address for address, status in state.status.items() if status not in FINAL]
    try:
        yield
    finally:
        has_failed = any(state.message._quell_progress for state in states)
        job.save(key, [[state.status[address], state.progress.cap_ids.get(address)]
                       for state, address in every] if has_failed else None)


def assign_cap_ids(batch: List[Delivery]) -> None:
    """A request has one ID for all addresses, so copies share it unless they have one recipient."""
    batch_id = uuid.uuid4().hex
    copies: Counter[str] = collections.Counter()
    for delivery in batch:
        cap_ids, recipient = delivery.state.progress.cap_ids, delivery.address.lower()
        if delivery.address not in cap_ids:
            copies[recipient] += 1
            cap_ids[delivery.address] = f"{batch_id}.{copies[recipient]}"
