"""Keeps the original To and Cc of a copy that a site's own backend passes on to SMTP.

Quell cannot see where such a backend sends a copy, and a backend that delivers to the headers would
mail everyone whom they name. So all fields of the copy name only its own recipient. The others are
added to the MIME message alone, and only while a backend that delivers to the envelope builds it.
Django tells a message nothing about its backend, so that is read from the stack.
"""

# mypy: disable-error-code="import"

import functools
import inspect
import sys
from typing import Any, Dict, Optional

from django.core.mail.backends.base import BaseEmailBackend

from .transport import ENVELOPE_PACKAGES, Transport


def show_to_envelope_backends(made: Any, hidden: Dict[str, Any], transport: Transport) -> None:
    """Replaces the method with which `message()` writes To and Cc.

    Replacing `message` itself would ignore what a wrapper changes in a shallow copy. If Django
    stops calling this method, the other recipients stay hidden.
    """
    if hidden:
        trusted = id(transport.backend) if transport.obeys_envelope else None
        made._set_list_header_if_not_empty = functools.partial(set_header, hidden, trusted)


def set_header(hidden: Dict[str, Any], trusted: Optional[int], built: Any, name: str,
               entries: Any) -> None:
    """A header that the wrapper has set itself takes precedence."""
    made = sys._getframe(1).f_locals["self"]  # This may be the wrapper's copy of Quell's copy.
    if name not in hidden or name in made.extra_headers or not is_for_envelope(trusted):
        type(made)._set_list_header_if_not_empty(made, built, name, entries)
    elif hidden[name] is not None:
        built[name] = hidden[name]


def is_for_envelope(trusted: Optional[int]) -> bool:
    """Whether the innermost backend runs an envelope package's code, or has the ID `trusted`."""
    frame = inspect.currentframe()
    while frame:
        if isinstance(backend := frame.f_locals.get("self"), BaseEmailBackend):
            package = frame.f_globals.get("__name__", "").partition(".")[0]
            return package in ENVELOPE_PACKAGES or id(backend) == trusted
        frame = frame.f_back
    return False
