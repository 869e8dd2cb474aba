"""Adapts copies to django-anymail, which sends through the HTTP APIs of email providers.

These APIs have no envelope: a provider delivers to the addresses that the headers show, and most
need one in To.
"""

# mypy: disable-error-code="import"

import sys
from typing import Any, Dict, Iterable, List

from ..addresses import mailbox
from ..envelopes import django_address
from .failures import SES_DEFERRALS, ses_statuses

PER_RECIPIENT = ("merge_data", "merge_metadata", "merge_headers")


def implements(backend: Any, setter: str) -> bool:
    """Whether the provider's payload class has a method. Anymail raises for the others."""
    modules = {base.__module__ for base in type(backend).__mro__} - {"anymail.backends.base"}
    return any(setter in vars(value)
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


def move_raw_headers(made: Any) -> None:
    """Makes ordinary headers of those in `esp_extra`, which would replace or double Quell's."""
    extra = getattr(made, "esp_extra", None)
    if not isinstance(extra, dict):
        return
    made.esp_extra = {}
    for key, value in extra.items():
        if key.lower().startswith("h:list-"):  # Mailgun
            made.extra_headers[key[2:]] = value
        elif key == "Headers" and isinstance(value, list):  # Postmark
            made.extra_headers.update((one["Name"], one["Value"]) for one in value)
        elif key == "headers" and isinstance(value, dict):
            made.extra_headers.update(value)
        else:
            made.esp_extra[key] = value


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


def deferred(made: Any, addresses: List[str]) -> List[str]:
    """The recipients of a template whom SES has throttled. Anymail only says `failed`."""
    statuses = ses_statuses(made.anymail_status.esp_response)
    if not any(status in SES_DEFERRALS for status in statuses):
        return []
    by_key = {key_of(str(entry)): status for entry, status in zip(made.to, statuses)}
    # Each entry also goes to the recipients in Cc and Bcc.
    others = "SUCCESS" if "SUCCESS" in statuses else SES_DEFERRALS[0]
    return [one for one in addresses if by_key.get(key_of(one), others) in SES_DEFERRALS]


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
