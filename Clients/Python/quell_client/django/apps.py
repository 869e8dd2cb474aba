"""The Django application, which only adds system checks for the mail settings."""

# mypy: disable-error-code="import"

from typing import Any, Dict, Iterator, List, Tuple

from django.apps import AppConfig
from django.conf import settings
from django.core import checks
from django.core.exceptions import ImproperlyConfigured
from django.utils.module_loading import import_string

from .backend import EmailBackend, QueueBackend
from .modules import ambiguity, module_name, submodules
from .options import REFUSE, SKIP, default_target, take_options, validate
from .recipients import has_recipients


class QuellConfig(AppConfig):  # type: ignore[misc]
    """Has no models."""

    name, label = "quell_client.django", "quell"

    def ready(self) -> None:
        """Called by Django at start."""
        checks.register(check_settings)


def check_settings(**_: Any) -> List[Any]:
    """Checks `EMAIL_BACKEND`, or each entry of `MAILERS`."""
    mailers = getattr(settings, "MAILERS", None) or {"default": {"BACKEND": settings.EMAIL_BACKEND}}
    found = {
        problem for alias, mailer in mailers.items() for problem in problems(
            mailer.get("BACKEND", ""), {**mailer.get("OPTIONS", {}), "alias": alias})}
    levels = {"E": checks.Error, "W": checks.Warning, "I": checks.Info}
    return [levels[code[0]](text, id=f"quell.{code}") for code, text in sorted(found)]


def problems(backend: str, arguments: Dict[str, Any]) -> Iterator[Tuple[str, str]]:
    """The code and text of each problem with one mailer."""
    options = take_options(arguments)
    if any(is_a(one, EmailBackend) for one in backends_behind(backend)):
        yield "W002", (
            "Password resets lose their stream in the mail queue. Use the backend "
            f"quell_client.django.QueueBackend, and set QUELL['QUEUE_BACKEND'] to {backend!r}.")
    elif is_a(backend, QueueBackend):
        if not options["queue_backend"]:
            yield "E001", "QueueBackend needs QUELL['QUEUE_BACKEND']."
        elif not all(is_a(one, EmailBackend) for one in backends_behind(options["queue_backend"])):
            yield "W003", ("Queued mail is not checked. Make the queue deliver through "
                           "quell_client.django.EmailBackend.")
    elif not is_a(backend, EmailBackend):
        return
    if backends_behind(options["delivery_backend"]):
        yield "W004", ("QUELL['DELIVERY_BACKEND'] is a queue, so an opt-out does not stop mail "
                       "that waits there. Use quell_client.django.QueueBackend.")
    else:
        try:
            delivery = import_string(options["delivery_backend"])
        except Exception as error:  # A package may raise anything while it loads.
            yield "I001", f"QUELL['DELIVERY_BACKEND'] cannot be imported: {error}"
        else:
            if options["mode"] != "observe" and has_default_recipients(delivery, arguments):
                yield "E004", (
                    "The recipients in Anymail's SEND_DEFAULTS get every copy unchecked, with "
                    "another person's unsubscribe link. Put them into each message's `bcc`, or for "
                    "an archive that opens no links, add 'quell.E004' to SILENCED_SYSTEM_CHECKS.")
    try:
        validate(options)
    except ImproperlyConfigured as error:
        yield "E001", str(error)
        return
    if options["is_chosen"] and options["topic"] not in (None, "*") and (
            options["stream"] in (None, SKIP, REFUSE)):
        yield "E002", f"The mailer {arguments['alias']!r} has a `topic`, so it needs a `stream`."
    elif default_target(options) is None:
        yield "E002", ("Set QUELL['STREAM'] for mail that nothing else classifies: 'refuse', "
                       "'skip' or a stream.")
    for entry in options["transactional_modules"]:
        if any(sign in module_name(entry) for sign in "=* /"):
            yield "W006", (f"{entry!r} in QUELL['TRANSACTIONAL_MODULES'] matches nothing. Write "
                           "'=MODULE' or 'PACKAGE.*'.")
        elif entry == module_name(entry) and (covered := submodules(entry)):
            yield "E003", f"{ambiguity(entry)}, which has {', '.join(covered)}."


def has_default_recipients(backend: Any, arguments: Dict[str, Any]) -> bool:
    """Whether Anymail adds recipients to each copy. An instance would need the provider's key."""
    if not any(base.__module__.startswith("anymail.") for base in getattr(backend, "__mro__", ())):
        return False
    from anymail.utils import get_anymail_setting
    own = get_anymail_setting(
        "send_defaults", None, getattr(backend, "esp_name", None), dict(arguments))
    defaults = {**get_anymail_setting("send_defaults", {}), **(own or {})}
    return has_recipients([defaults, defaults.get("esp_extra")])


def backends_behind(queue: str) -> List[str]:
    """The backends through which a known queue delivers. An empty name is Django's default."""
    if queue.startswith("mailer."):
        return [getattr(settings, "MAILER_EMAIL_BACKEND", "")]
    if queue.startswith("djcelery_email."):
        return [getattr(settings, "CELERY_EMAIL_BACKEND", "")]
    if not queue.startswith("post_office."):
        return []
    own = getattr(settings, "POST_OFFICE", {})
    if hasattr(settings, "MAILERS"):
        return [settings.MAILERS.get(own.get("DEFAULT_MAILER"), {}).get("BACKEND", "")]
    return list(own.get("BACKENDS", {}).values()) or [own.get("EMAIL_BACKEND", "")]


def is_a(path: str, kind: type) -> bool:
    """Whether a dotted path names this backend or a subclass."""
    try:
        return issubclass(import_string(path), kind)
    except (ImportError, TypeError):
        return False
