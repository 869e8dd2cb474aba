"""One call of `send_messages`: checks recipients in batches, and hands over their copies."""

import functools
import itertools
import smtplib
import time
from datetime import datetime
from typing import Any, Dict, List, Optional, Sequence

from ..nodes import Failure
from ..prepared import headers_to_add
from . import batches, providers
from .copies import add_headers, narrow, show_only_own, without_instructions
from .deciding import BATCH_RECIPIENTS, PAUSE_SECONDS, Decider
from .failures import (
    RETRY_SECONDS, NotSent, RequestRefused, describe, is_anymail, is_silenced, is_throttled, logger,
    may_have_arrived, retry_after)
from .options import Options
from .placeholders import insert_link
from .progress import Delivery, MessageState, assign_cap_ids
from .recipients import is_marketing
from .transport import Transport
from .wrappers import show_to_envelope_backends


class Mailing:
    """Sends the messages in their order, and records each recipient's status."""

    def __init__(self, states: List[MessageState], options: Options, transport: Transport, *,
                 fail_silently: bool, is_queued: bool) -> None:
        self._states, self._options, self._transport = states, options, transport
        self._fail_silently, self._is_queued = fail_silently, is_queued
        self._deliveries = [Delivery(state, address, options["fail_open_streams"])
                            for state in states for address in state.left]
        self._postponed: List[datetime] = []
        self._outage: Optional[NotSent] = None
        self._uses_return_path = (
            options["mode"] == "enforce" and options["return_path"] and transport.takes_return_path)

    @functools.cached_property
    def _decider(self) -> Decider:
        """Made on demand, so that error reports need no valid `NODES` and `KEY`."""
        return Decider(self._options, self._is_queued)

    def send(self) -> bool:
        """Returns False if `fail_silently` has hidden an error."""
        has_marketing_class = functools.cache(functools.partial(is_marketing, self._options))
        for state in self._states:
            state.recipients.refuse_unchecked(state.choice, has_marketing_class)
        assign_cap_ids(self._deliveries)
        end = 0
        for state in self._states:
            start, end = end, end + len(state.left)
            if self._transport.is_anymail and not (
                    state.is_delivered and hasattr(state.message, "anymail_status")):
                providers.reset_status(state.message)
            try:
                self._send_message(state, range(start, end))
            finally:
                state.message.extra_headers.update(state.new_headers)
                vars(state.message).update(state.new_attributes)
                if self._transport.is_anymail:
                    providers.finish_status(state.message, state.status)
                if state.choice.question and state.has_sent:
                    self._decider.log_unchecked(state)
        if self._outage:
            raise self._outage
        if self._postponed:
            error = NotSent(Failure(f"a function postponed {len(self._postponed)} recipients"))
            error.not_before = min(self._postponed)
            raise error
        if any(state.is_open for state in self._states):
            raise NotSent(Failure("the mail server did not accept some recipients for now"))
        # As in Django's SMTP backend, refusals are an error only if they leave nobody.
        for state in self._states:
            if state.is_refused and not self._fail_silently:
                raise state.refusal
        return not any(one.is_refused or "uncertain" in one.status.values() for one in self._states)

    def _send_message(self, state: MessageState, span: range) -> None:
        if span and self._is_one_copy(state, span):
            self._deliver(state, span)
        else:
            if size := self._batch_size(state):
                self._deliver(state, span[:size], is_batch=True)
            for index in span[size:]:
                self._deliver(state, range(index, index + 1))
        if state.has_native_errors:
            if state.is_delivered:  # Django ignores the other recipients' refusals, also with 4xx.
                state.status.update(dict.fromkeys(state.deferred, "refused"))
            is_failed = state.is_refused or (state.content_refusal and state.is_open)
            if is_failed and not self._fail_silently:
                raise state.refusal

    def _batch_size(self, state: MessageState) -> int:
        """The number of recipients who stay one batch: those in To, who come first."""
        if not (self._options["keep_batches"] and self._transport.is_anymail
                and batches.can_stay_whole(state.message, self._transport.backend)):
            return 0
        size = len(list(itertools.takewhile(state.is_in_to, state.left)))
        return size if size > 1 else 0

    def _is_one_copy(self, state: MessageState, span: range) -> bool:
        """Whether all allowed recipients get the same message, which then stays whole.

        Over SMTP, separate copies look the same, and only they reveal each recipient's refusal.
        """
        if state.choice.question is None:
            return True
        if state.recipients.unchecked_field and (self._transport.obeys_envelope or any(
                one.is_allowed and state.is_in_to(one.address) for one in self._decided(span))):
            return True  # Only transactional mail leaves, and each copy would reach them again.
        is_suppressing = self._options["mode"] == "suppress"
        if (self._transport.is_smtp or state.choice.needs_link or self._uses_return_path
                or (self._transport.obeys_envelope and not is_suppressing)):
            return False
        allowed = [one for one in self._decided(span) if one.is_allowed]
        return any(state.is_in_to(one.address) for one in allowed) and (
            is_suppressing or all(one.prepared.is_transactional for one in allowed))

    def _decided(self, span: Sequence[int]) -> List[Delivery]:
        """Those with a denial, or an `allow` that is valid now that the server is connected."""
        while True:
            group = {index: self._deliveries[index] for index in span
                     if not self._outage or self._deliveries[index].may_fail_open}
            if any(one.is_allowed for one in group.values()):
                self._transport.connect()
            first = next((index for index, one in group.items() if one.is_undecided), None)
            if first is None:
                return list(group.values())
            may_fail_open = group[first].may_fail_open
            batch = self._deliveries[first:first + BATCH_RECIPIENTS]
            try:
                self._decider.decide(
                    [one for one in batch if one.may_fail_open == may_fail_open], may_fail_open)
            except NotSent as error:
                self._outage = error

    def _is_dropped(self, delivery: Delivery) -> bool:
        """Records the status of a recipient who gets no copy."""
        status, prepared = delivery.state.status, delivery.prepared
        if delivery.is_allowed:
            return False
        if prepared.not_before:
            status[delivery.address] = "postponed"
            self._postponed.append(prepared.not_before)
        elif prepared.reason == "invalid":
            status[delivery.address] = "invalid"
            logger.warning("A recipient was dropped: it is not one valid email address.")
        else:
            status[delivery.address] = "suppressed"
            logger.info("A recipient was dropped: %s.", prepared.reason)
        return True

    def _deliver(self, state: MessageState, span: Sequence[int], is_batch: bool = False) -> None:
        """Sends one copy to the allowed recipients in `span`."""
        patience = self._options["wait"]
        while group := [one for one in self._decided(span) if not self._is_dropped(one)]:
            addresses, made = [one.address for one in group], self._copy(state, group, is_batch)
            try:
                deferred, pause = self._hand_over(state, made, group), RETRY_SECONDS
                if not deferred or not state.is_delivered or pause > patience:
                    return
                span = [index for index in span if self._deliveries[index].address in deferred]
            except Exception as error:
                # Separate copies can exceed a rate limit that the one message would not have.
                pause = max(retry_after(error), PAUSE_SECONDS)
                if not is_throttled(error) or not state.is_delivered or pause > patience:
                    return self._record_failure(state, addresses, error)
                state.status.update(dict.fromkeys(addresses, "unsent"))
            patience -= pause
            time.sleep(pause)

    def _headers(self, delivery: Delivery) -> Dict[str, str]:
        headers = headers_to_add(delivery.link) if self._options["mode"] == "enforce" else {}
        return self._transport.carried(delivery.state.message, headers)

    def _copy(self, state: MessageState, group: List[Delivery], is_batch: bool) -> Any:
        made, link = without_instructions(state.message), group[0].link
        if state.choice.question is None:
            return made
        # The first request for the stream's class may have had no answer.
        state.recipients.refuse_unchecked(state.choice, lambda _: bool(headers_to_add(link)))
        if state.choice.needs_link and not all(one.link.url for one in group):
            raise RequestRefused(
                Failure("cannot replace QUELL_UNSUBSCRIBE_URL: the node has no `public_url`", 422))
        headers = self._headers(group[0])
        self._address(made, state, [one.address for one in group], headers)
        if is_batch:
            batches.add_links(made, {
                providers.key_of(one.address): (one.link.url, self._headers(one)) for one in group})
            return made
        if state.choice.needs_link:
            insert_link(made, str(link.url))
        # Without `from_email`, the author is the stored template's, and must stay so.
        has_return_path = self._uses_return_path and made.from_email and len(group) == 1
        add_headers(made, headers, link.return_path if has_return_path else None)
        return made

    def _address(self, made: Any, state: MessageState, addresses: List[str],
                 headers: Dict[str, str]) -> None:
        """Leaves only these recipients, and clears the provider's fields of Quell's headers."""
        transport, entries = self._transport, state.recipients.personalizations
        if entries:
            replaced = set(map(str.lower, headers)) - {"list-id"}
            made.personalizations = entries.only(addresses, replaced)
            made.to, made.cc, made.bcc = addresses, [], []
        narrow(made, addresses, shows_others=not transport.is_anymail)
        if transport.is_anymail:
            providers.readdress(made, state.message, headers)
            if headers:
                providers.move_raw_headers(made)
            return
        if not transport.obeys_envelope or transport.may_delegate:
            show_to_envelope_backends(made, show_only_own(made))
        if state.message_id:
            made.extra_headers["Message-ID"] = state.message_id
        if transport.is_sendgrid and state.is_delivered:
            for name in ("status", "message_id"):  # The backend's results for an earlier copy
                made.extra_headers.pop(name, None)

    def _hand_over(self, state: MessageState, made: Any, group: List[Delivery]) -> List[str]:
        """Returns the addresses that the provider has throttled without an error."""
        addresses, refused = [one.address for one in group], []
        # Set first, so that it also stands after an interruption, such as a task's time limit.
        state.status.update(dict.fromkeys(addresses, "uncertain"))
        headers, attributes = dict(made.extra_headers), set(vars(made))
        earlier_status = getattr(made, "anymail_status", None)
        try:
            is_sent = self._transport.send(made) != 0
        finally:
            state.new_headers.update((name, value) for name, value in made.extra_headers.items()
                                     if name not in headers or headers[name] != value)
            state.new_attributes.update(
                (name, value) for name, value in vars(made).items() if name not in attributes)
            if self._transport.is_anymail:
                refused = providers.collect_status(state.message, made, addresses)
        # Anymail may also be behind a backend of the site's own.
        has_status = getattr(made, "anymail_status", None) is not earlier_status
        deferred = providers.deferred(made, addresses) if has_status else []
        state.has_sent |= is_sent and not (deferred and {*deferred, *refused} == set(addresses))
        for one in group:
            if one.address in deferred:
                state.status[one.address] = "unsent"
            elif is_sent and one.address not in refused:
                is_checked = state.choice.question and not one.prepared.is_unchecked
                state.status[one.address] = "sent" if is_checked else "unchecked"
            else:  # Anymail returns 0 if a receiver of its `pre_send` signal cancels the message.
                is_final = state.has_native_errors or self._transport.is_anymail
                state.status[one.address] = "refused" if is_final else "unsent"
        return deferred

    def _record_failure(self, state: MessageState, addresses: List[str], error: Exception) -> None:
        """Raises the error unless it concerns only this copy."""
        if isinstance(error, smtplib.SMTPRecipientsRefused):
            code = min(code for code, _ in error.recipients.values())
            state.refusals.update(error.recipients)
            logger.warning("The mail server refused a recipient with status %d.", code)
            if code == 421:
                state.content_refusal = error
                self._transport.disconnect()
            elif code < 500:
                state.deferred += addresses
            is_final = code >= 500
        elif isinstance(error, smtplib.SMTPDataError):
            state.content_refusal, is_final = error, error.smtp_code >= 500
            logger.warning("The mail server refused a copy with status %d.", error.smtp_code)
            self._transport.disconnect()
        elif is_anymail(error, "AnymailRecipientsRefused") or (
                self._transport.is_postmarker and str(error).startswith("[406]")):
            state.content_refusal, is_final = error, True
            logger.warning("The provider refused a recipient.")
        else:
            if may_have_arrived(error):
                logger.warning("The connection failed during a message, which may have been sent.")
            else:
                state.status.update(dict.fromkeys(addresses, "unsent"))
            self._transport.disconnect()
            if not self._fail_silently or not is_silenced(error):
                raise error
            logger.log(state.error_level, "A message was not sent: %s", describe(error))
            return
        state.status.update(dict.fromkeys(addresses, "refused" if is_final else "unsent"))
