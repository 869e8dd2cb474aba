"""Keeps the progress of a failed call with the queue's own record of the job.

A queue builds the message again for each attempt, and passes a backend nothing that identifies it.
Its content does not: a site may send the same text twice. So the job is found on the stack, and
the progress goes into a header of the queued message or of the Celery task.
"""

import base64
import json
import sys
import zlib
from typing import Any, Dict, Optional

from .origins import Caller

PROGRESS_HEADER = "X-Quell-Progress"
# The newest failed calls of a task. About 60 bytes each; RabbitMQ allows 128 KiB of headers.
KEPT_CALLS = 200


class Job:
    """Holds one entry for each call that failed, by a hash of the call's messages."""

    # Whether the job is one message, whose text may be rendered anew for each attempt.
    is_one_message = True

    def __init__(self, record: Any) -> None:
        self.record = record

    def load(self, key: str) -> Any:
        """The entry that an earlier attempt has saved, or None."""
        return self._entries().get(key)

    def save(self, key: str, entry: Any) -> None:
        """Stores an entry; None removes it."""
        before = self._entries()
        if before.get(key) == entry:
            return
        entries = {name: one for name, one in {**before, key: entry}.items() if one is not None}
        headers = {name: one for name, one in self._headers().items() if name != PROGRESS_HEADER}
        if entries:
            packed = zlib.compress(json.dumps(list(entries.items())[-KEPT_CALLS:]).encode())
            headers[PROGRESS_HEADER] = base64.b64encode(packed).decode()
        self._store(headers)

    def _entries(self) -> Dict[str, Any]:
        text = self._headers().get(PROGRESS_HEADER)
        return dict(json.loads(zlib.decompress(base64.b64decode(text)))) if text else {}

    def _headers(self) -> Dict[str, Any]:
        return self.record.headers if isinstance(self.record.headers, dict) else {}

    def _store(self, headers: Dict[str, Any]) -> None:
        self.record.headers = headers


class MailerJob(Job):
    """A row of django-mailer, which holds the pickled message."""

    def _headers(self) -> Dict[str, Any]:
        return dict(self.record.email.extra_headers)

    def _store(self, headers: Dict[str, Any]) -> None:
        message = self.record.email
        message.extra_headers = headers
        self.record.email = message
        self.record.save(update_fields=["message_data"])


class PostOfficeJob(Job):
    """A row of django-post-office."""

    def _store(self, headers: Dict[str, Any]) -> None:
        super()._store(headers)
        type(self.record).objects.filter(pk=self.record.pk).update(headers=headers)


class CeleryJob(Job):
    """The request of a running task, whose headers Celery passes on to a retry."""

    is_one_message = False

    def load(self, key: str) -> Any:
        """Each entry applies once in an attempt: a second, equal call sends new messages."""
        used = vars(self.record).setdefault("_quell_used", set())
        entry = None if key in used else super().load(key)
        used.add(key)
        return entry


def find_job(caller: Caller) -> Optional[Job]:
    """The job for which the backend was called, if that was by a queue that is known here."""
    if caller.frame:
        for module, models, name, kind in (
                ("mailer.engine", "mailer.models", "Message", MailerJob),
                ("post_office.models", "post_office.models", "Email", PostOfficeJob)):
            if caller.frame.f_globals.get("__name__") == module:
                for value in caller.frame.f_locals.values():
                    if isinstance(value, getattr(sys.modules[models], name)):
                        return kind(value)
    app = getattr(sys.modules.get("celery"), "current_app", None)
    task = app and app.current_worker_task
    return CeleryJob(task.request) if task else None
