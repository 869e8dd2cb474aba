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
from typing import Any, Dict

from django.core.mail.backends.base import BaseEmailBackend

from .transport import obeys_envelope


def show_to_envelope_backends(made: Any, hidden: Dict[str, Any]) -> None:
    """Replaces the method with which `message()` writes To and Cc.

    Replacing `message` itself would ignore what a wrapper changes in a shallow copy. If Django
    stops calling this method, the other recipients stay hidden.
    """
    if hidden:
        made._set_list_header_if_not_empty = functools.partial(set_header, hidden)


def set_header(hidden: Dict[str, Any], built: Any, name: str, entries: Any) -> None:
    """A header that the wrapper has set itself takes precedence."""
    made = sys._getframe(1).f_locals["self"]  # This may be the wrapper's copy of Quell's copy.
    shown = {key: value for key, value in hidden.items() if key not in made.extra_headers}
    if not is_for_envelope():
        shown.clear()
    if name not in shown:
        type(made)._set_list_header_if_not_empty(made, built, name, entries)
    for key, value in shown.items():
        if value is not None and (key == name or key.title() == f"Resent-{name}"):
            built[key] = value


def is_for_envelope() -> bool:
    """Whether the innermost backend on the stack delivers to the envelope."""
    frame = inspect.currentframe()
    while frame:
        if isinstance(backend := frame.f_locals.get("self"), BaseEmailBackend):
            return obeys_envelope(backend)
        frame = frame.f_back
    return False
