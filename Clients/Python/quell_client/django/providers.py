"""Adapts copies to django-anymail, which sends through the HTTP APIs of email providers.

These APIs have no envelope: a provider delivers to the addresses that the headers show, and most
need one in To.
"""

# mypy: disable-error-code="import"

import sys
from typing import Any, Dict, Iterable, List

from ..addresses import mailbox
from ..envelopes import django_address

PER_RECIPIENT = ("merge_data", "merge_metadata", "merge_headers")


def takes_envelope_sender(backend: Any) -> bool:
    """Whether the provider's payload class implements it. Anymail raises for the others."""
    modules = {base.__module__ for base in type(backend).__mro__} - {"anymail.backends.base"}
    return any("set_envelope_sender" in vars(value)
               for module in modules for value in vars(sys.modules[module]).values()
               if type(value) is type and value.__module__ == module)


def readdress(made: Any, message: Any, replaced_headers: Iterable[str]) -> None:
    """Gives a narrowed copy an address in To, and only its own recipients' template values."""
    sources = [mailbox(entry) for entry in (*made.to, *made.cc, *made.bcc)]
    fallback = None
    if not made.to:
        made.to, made.cc, made.bcc = [*made.cc, *made.bcc] or made.recipients(), [], []
        # A recipient in Cc or Bcc reads what the recipient in To reads.
        fallback = key_of(str(message.to[0])) if message.to else None
    for name in PER_RECIPIENT:
        values = getattr(message, name, None)
        if isinstance(values, dict):
            found = values if all(one in values for one in sources) else {
                key_of(str(address)): value for address, value in values.items()}
            own = {one: found.get(one, found.get(one.lower(), found.get(fallback)))
                   for one in sources}
            setattr(made, name, {one: value for one, value in own.items() if value is not None})
    if isinstance(getattr(made, "merge_headers", None), dict):
        dropped = {name.lower() for name in replaced_headers} - {"list-id"}
        made.merge_headers = {
            address: {name: value for name, value in headers.items() if name.lower() not in dropped}
            for address, headers in made.merge_headers.items()}


def key_of(entry: str) -> str:
    """The same text for all spellings of an address."""
    return (django_address(entry) or entry).lower()


def reset_status(message: Any) -> None:
    """Gives a message an empty `anymail_status`, as Anymail does before it sends."""
    from anymail.message import AnymailStatus
    message.anymail_status = AnymailStatus()


def collect_status(message: Any, made: Any, addresses: List[str]) -> List[str]:
    """Adds a copy's results to the original, and returns the addresses that were refused."""
    spellings = {key_of(address): address for address in addresses}
    results = {spellings.get(key_of(address), address): result
               for address, result in made.anymail_status.recipients.items()}
    message.anymail_status.recipients.update(results)
    message.anymail_status.esp_response = made.anymail_status.esp_response
    return [address for address in addresses if address in results
            and results[address].status in ("rejected", "invalid", "failed")]


def finish_status(message: Any, statuses: Dict[str, str]) -> None:
    """Reports dropped recipients as a provider reports those on its own suppression list."""
    from anymail.message import AnymailRecipientStatus
    total, words = message.anymail_status, {"suppressed": "rejected", "invalid": "invalid"}
    dropped = {address: AnymailRecipientStatus(None, words[status])
               for address, status in statuses.items() if status in words}
    total.recipients = {key: one for key, one in total.recipients.items() if key not in dropped}
    if total.recipients:
        total.set_recipient_status({})
    if dropped:
        message_id = total.message_id  # A single ID must not become a set with None.
        total.set_recipient_status(dropped)
        total.message_id = message_id
