"""The delivery backend and its connection."""

# mypy: disable-error-code="import"

import contextlib
import functools
from typing import Any, Dict, Set

from django.core.mail.backends import base, smtp

from ..headers import WholeHeader
from .failures import is_anymail, logger
from .providers import implements

# These deliver to `recipients()`. Any other backend may deliver to the addresses in the headers.
ENVELOPE_PACKAGES = {"django", "django_ses", "django_amazon_ses"}


def packages_of(backend: Any) -> Set[str]:
    """The packages of a backend's class and of its bases, without the base of all backends."""
    return {kind.__module__.partition(".")[0] for kind in type(backend).__mro__
            if kind is not base.BaseEmailBackend}


def obeys_envelope(backend: Any) -> bool:
    """Whether a backend is, or extends, one that delivers to `recipients()`."""
    return not is_anymail(backend, "AnymailBaseBackend") and bool(
        packages_of(backend) & ENVELOPE_PACKAGES)


class Transport:
    """Connects on demand, and again after an error."""

    def __init__(self, backend: Any) -> None:
        self.backend, self._is_connected = backend, False
        self.is_smtp = isinstance(backend, smtp.EmailBackend)
        self.is_anymail = is_anymail(backend, "AnymailBaseBackend")
        packages, self.obeys_envelope = packages_of(backend), obeys_envelope(backend)
        # A subclass with its own `send_messages` may pass a copy on to any other backend.
        sender = next((kind for kind in type(backend).__mro__ if "send_messages" in vars(kind)),
                      type(backend))
        self.may_delegate = sender.__module__.partition(".")[0] not in ENVELOPE_PACKAGES
        self.is_sendgrid = "sendgrid_backend" in packages
        self.is_postmarker = "postmarker" in packages

    @property
    def takes_return_path(self) -> bool:
        """False for a backend that would refuse it, ignore it or show it as the author."""
        if self.is_anymail:
            return implements(self.backend, "set_envelope_sender")
        return not self.is_sendgrid and not self.is_postmarker

    def carried(self, message: Any, headers: Dict[str, str]) -> Dict[str, str]:
        """Quell's headers without those for which the provider would refuse the message."""
        provider = self.backend.esp_name if self.is_anymail else None
        if headers and provider == "SparkPost" and isinstance(
                getattr(message, "template_id", None), str):
            warn_of_lost_headers()
            return {}
        return {name: value for name, value in headers.items()
                if (provider, name) != ("Mailjet", "List-Id")}

    def send(self, made: Any) -> Any:
        """Returns what the backend's `send_messages` returns for one copy."""
        headers = {name: str(value) for name, value in made.extra_headers.items()
                   if self.is_postmarker and isinstance(value, WholeHeader)}
        if not headers:
            return self.backend.send_messages([made])
        # postmarker drops a message's headers, but its client takes them as an argument.
        self.backend.open()
        emails = self.backend.client.emails
        original = emails.send_batch
        emails.send_batch = functools.partial(original, Headers=headers)
        try:
            return self.backend.send_messages([made])
        finally:
            emails.send_batch = original

    def connect(self) -> None:
        """Does nothing if there is a connection."""
        if not self._is_connected:
            self.backend.open()
            self._is_connected = True

    def disconnect(self) -> None:
        """An error during QUIT must not look like a failure to send, which invites a retry."""
        self._is_connected = False
        with contextlib.suppress(OSError):
            self.backend.close()


@functools.lru_cache(maxsize=None)
def warn_of_lost_headers() -> None:
    """Logs once in each process."""
    logger.warning(
        "SparkPost with template_id cannot send Quell's unsubscribe headers. Put them into the "
        "stored template, or use anymail.backends.sparkpost.EmailBackend with the content in the "
        "message.")
