"""Makes one copy of a Django message for each recipient, because each needs their own link."""

# mypy: disable-error-code="import"

import copy
import email.utils
import functools
from typing import Any, Dict, List, Optional

import django
from django.core.mail.utils import DNS_NAME

from ..addresses import mailbox
from ..envelopes import EMPTY_GROUP, RECIPIENT_HEADERS, django_address, django_entry
from ..headers import WholeHeader, WholeLegacyHeader, set_on_django_message
from .placeholders import refuse_in_headers
from .streams import HEADER_PREFIX


def shared_message_id(message: Any) -> Optional[str]:
    """One Message-ID for all copies, so that the recipients' replies form one thread."""
    has_own = any(name.lower() == "message-id" for name in message.extra_headers)
    if has_own or len(message.recipients()) == 1:
        return None
    return email.utils.make_msgid(domain=str(DNS_NAME))


def with_headers(message: Any, headers: Dict[str, Any]) -> Any:
    """A shallow copy with other headers."""
    made = copy.copy(message)
    for name in vars(made).keys() & {"connection", "_connection", "_quell_progress"}:
        setattr(made, name, None)  # Some backends make a deep copy, which must not include these.
    made.extra_headers = headers
    return made


def without_instructions(message: Any) -> Any:
    """A copy without the `X-Quell-` headers, which a backend can change without affecting others.
    """
    made = with_headers(message, {name: value for name, value in message.extra_headers.items()
                                  if not name.lower().startswith(HEADER_PREFIX)})
    for name, value in vars(made).items():
        if type(value) is list:
            setattr(made, name, list(value))
    return made


def add_headers(made: Any, headers: Dict[str, str], return_path: Optional[str]) -> None:
    """Puts the recipient's headers and return path on their copy."""
    set_on_django_message(made, headers, return_path)
    refuse_in_headers(made)
    if django.VERSION < (6,):
        made.message = functools.partial(with_whole_headers, made)


def with_whole_headers(message: Any) -> Any:
    """`message()` for Django 5, which turns each header into a plain string that is then folded."""
    built = type(message).message(message)
    for name, value in message.extra_headers.items():
        if isinstance(value, WholeHeader) and name in built:
            built.replace_header(name, WholeLegacyHeader(name, str(value)))
    return built


def narrow(message: Any, addresses: List[str], shows_others: bool) -> None:
    """Leaves only these envelope recipients. With `shows_others`, To and Cc still name all.

    Invalid entries are left out of the headers, because Django would refuse the copy for them.
    """
    if shows_others and len(message.recipients()) > 1:
        for header, entries in (("To", message.to), ("Cc", message.cc)):
            shown = [entry if EMPTY_GROUP.fullmatch(entry) else django_entry(entry)
                     for entry in map(str, entries)]
            if any(shown):
                message.extra_headers.setdefault(header, ", ".join(filter(None, shown)))
    unplaced = set(addresses)
    for field in ("to", "cc", "bcc"):
        own = []
        for entry in map(str, getattr(message, field)):
            if (address := mailbox(entry).strip()) in unplaced:
                unplaced.remove(address)
                own.append(django_entry(entry))
        setattr(message, field, own)
    # Recipients that a subclass adds, such as an archive, get their own copies.
    message.recipients = functools.partial(envelope, message, sorted(unplaced))


def show_only_own(made: Any) -> Dict[str, Any]:
    """For a backend that may deliver to the headers of a narrowed copy. Most need one in To.

    Returns the headers that this has changed, with None for one that the copy did not have.
    """
    hidden = {name: value for name, value in made.extra_headers.items()
              if name.title() in RECIPIENT_HEADERS}
    made.extra_headers = {name: value for name, value in made.extra_headers.items()
                          if name not in hidden}
    if not made.to:
        hidden = {"To": None, "Cc": ", ".join(made.cc) or None, **hidden}
        made.to, made.cc, made.bcc = [*made.cc, *made.bcc] or made.recipients(), [], []
    return hidden


def envelope(message: Any, added: List[str]) -> List[str]:
    """A copy's bare addresses, without those that the delivery backend has removed since."""
    entries = map(str, (*message.to, *message.cc, *message.bcc, *added))
    return list(dict.fromkeys(django_address(entry) or entry for entry in entries))
