"""What is known about a message only at the moment when the application sends it.

A mail queue delivers from another process, so `QueueBackend` stores this in a header.
"""

import inspect
import json
from types import FrameType
from typing import Any, NamedTuple, Optional

from .failures import InvalidMessage
from .modules import package_of
from .options import Options, callback_of, configured_target
from .rules import TARGET

ORIGIN_HEADER = "X-Quell-Origin"
ACCOUNT_MODULES = ("django.contrib.auth.forms", "allauth")
# Frames of these modules lie between the code that sends a message and the backend.
MAIL_MODULES = ("quell_client.django", "django.core.mail", "django.utils.deprecation")


class Caller(NamedTuple):
    """The code that sends, and whether it does so by `mail_admins` or `mail_managers`."""

    module: str
    is_for_staff: bool
    frame: Optional[FrameType]


class Origin(NamedTuple):
    """The caller, and the targets that the connection and the callback have chosen, if any."""

    module: str
    is_for_staff: bool
    connection: Optional[str] = None
    callback: Optional[str] = None
    tag: Optional[str] = None


def find_caller() -> Caller:
    """Reads the stack, because Django passes a backend nothing that marks a password reset.

    Only the direct caller counts: `django.contrib.auth` is further up the stack of most views, and
    allauth is above each receiver of its signals.
    """
    frame, is_for_staff = inspect.currentframe(), False
    while frame:
        module, function = frame.f_globals.get("__name__", ""), frame.f_code.co_name
        is_subclass = function == "send" and hasattr(frame.f_locals.get("self"), "extra_headers")
        if not module.startswith(MAIL_MODULES) and function != "send_messages":
            queue_frame = frame.f_back if is_subclass else frame
            return Caller(overridden_module(frame) or module, is_for_staff, queue_frame)
        is_for_staff |= function in ("mail_admins", "mail_managers")
        frame = frame.f_back
    return Caller("", is_for_staff, None)


def overridden_module(frame: Optional[FrameType]) -> Optional[str]:
    """Finds a site's own `send_mail` in a subclass of allauth's adapter or of the reset form."""
    # A queue that is emptied from within that method sends other mail too.
    while frame and frame.f_globals.get("__name__") not in ("mailer.engine", "post_office.mail"):
        if frame.f_code.co_name == "send_mail":
            for base in type(frame.f_locals.get("self")).__mro__:
                if package_of(base.__module__, ACCOUNT_MODULES):
                    return base.__module__
        frame = frame.f_back
    return None


def origin_of(message: Any, options: Options, caller: Caller) -> Origin:
    """The origin that was stored with a queued message, or else the present one."""
    if ORIGIN_HEADER in message.extra_headers:
        try:
            return Origin(**json.loads(message.extra_headers[ORIGIN_HEADER]))
        except (TypeError, ValueError):
            raise InvalidMessage(f"the header {ORIGIN_HEADER} is malformed") from None
    origin = Origin(caller.module, caller.is_for_staff, tag=options["tag"])
    if options["is_chosen"]:
        return origin._replace(connection=configured_target(options))
    if caller.is_for_staff or not options["classify"]:
        return origin
    try:
        target = callback_of(options)(message)
    except Exception as error:
        raise InvalidMessage(f"the function in CLASSIFY raised {type(error).__name__}") from error
    if target is not None and not (isinstance(target, str) and TARGET.fullmatch(target)):
        raise InvalidMessage("CLASSIFY must return STREAM, STREAM/TOPIC, `skip`, `refuse` or None")
    return origin._replace(callback=target)
