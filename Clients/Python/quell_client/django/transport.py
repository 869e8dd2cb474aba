"""The delivery backend and its connection."""

# mypy: disable-error-code="import"

import contextlib
from typing import Any

from django.core.mail.backends import smtp

from .failures import is_anymail


class Transport:
    """Connects on demand, and again after an error."""

    def __init__(self, backend: Any) -> None:
        self.backend, self._is_connected = backend, False
        self.is_smtp = isinstance(backend, smtp.EmailBackend)
        self.is_anymail = is_anymail(backend, "AnymailBaseBackend")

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
