"""The backend's exceptions, and what an exception of the delivery backend means for a copy.

The backend's own exceptions are all `SMTPException`s. django-mailer defers a message for those,
and stops the whole queue for any other.
"""

import logging
import smtplib
import traceback
from datetime import datetime
from typing import Any, List, Optional, Set

from ..errors import QuellError

logger = logging.getLogger("quell_client.django")
# What SES reports, with status 200, for an entry of a template that it may accept later.
SES_DEFERRALS = ("ACCOUNT_THROTTLED", "ACCOUNT_DAILY_QUOTA_EXCEEDED", "TRANSIENT_FAILURE")
# The pause before a throttled copy is sent again, unless the provider names one.
RETRY_SECONDS = 1.0


class NotSent(QuellError, smtplib.SMTPException):
    """Quell could not decide, a function postponed recipients, or the mail server did with 4xx.

    Send the messages in `unsent` again later. `sent` counts the messages that did go out, and
    `not_before` is the earliest time that a function named, if any.
    """

    not_before: Optional[datetime] = None
    unsent: List[Any]
    sent: int


class RequestRefused(QuellError, smtplib.SMTPException):
    """The nodes do not know the stream, the topic or the API key."""


class InvalidMessage(ValueError, smtplib.SMTPException):
    """The message has a wrong `X-Quell-` header or placeholder, or the callback failed for it."""


class Unclassified(InvalidMessage):
    """Nothing names the stream of the message, or its target is `refuse`."""


def is_anymail(value: object, name: str) -> bool:
    """`isinstance` for a class of django-anymail, which need not be installed."""
    return any(base.__name__ == name and base.__module__.startswith("anymail.")
               for base in type(value).__mro__)


def is_silenced(error: Exception) -> bool:
    """Whether `fail_silently` hides an error. As in Django, it does not hide a wrong header."""
    return not isinstance(error, InvalidMessage) and (
        isinstance(error, OSError) or is_anymail(error, "AnymailError") or bool(http_status(error)))


def response_of(error: BaseException) -> Any:
    """The provider's response in an exception of requests or boto3, or else the exception."""
    inner = error.__context__
    # Any other context may be an error that the application was handling when it sent mail.
    if not (inner and functions_in(inner, "postmarker.core")
            and functions_in(error, "postmarker.core")):
        inner = error.__cause__
    responses = (getattr(one, "response", None) for one in (error, inner))
    return next((one for one in responses if one is not None), error)


def http_status(error: Exception) -> Optional[int]:
    """The status of a provider's response."""
    response = response_of(error)
    if isinstance(response, dict):
        status = response.get("ResponseMetadata", {}).get("HTTPStatusCode")
    else:
        status = getattr(response, "status_code", getattr(error, "status_code", None))
    return status if isinstance(status, int) else None


def ses_statuses(response: Any) -> List[str]:
    """The status of each entry in SES's response to a template; empty for any other response."""
    results = response.get("BulkEmailEntryResults", ()) if isinstance(response, dict) else ()
    return [result.get("Status") for result in results]


def is_throttled(error: Exception) -> bool:
    """Whether an error is a provider's rate or sending limit, so that nothing was accepted."""
    response = response_of(error)
    if statuses := ses_statuses(response):
        return all(status in SES_DEFERRALS for status in statuses)
    code = response.get("Error", {}).get("Code") if isinstance(response, dict) else None
    return http_status(error) in (420, 429) or code in ("Throttling", "ThrottlingException")


def retry_after(error: Exception) -> float:
    """The seconds that a provider asks a client to wait."""
    headers = getattr(response_of(error), "headers", None) or {}
    value = str(headers.get("Retry-After", ""))
    return float(value) if value.isdecimal() else RETRY_SECONDS


def may_have_arrived(error: Exception) -> bool:
    """False if the server refused the message, or if the failure came before its content.

    smtplib raises the same exception for an idle connection that the server has closed as for a
    lost final reply. Only the traceback tells them apart.
    """
    if statuses := ses_statuses(response_of(error)):
        return "SUCCESS" in statuses
    if status := http_status(error):
        return status < 300 or status in (502, 504)  # A gateway has passed the request on.
    if isinstance(error, (smtplib.SMTPResponseException, ValueError)):
        return False
    if calls := functions_in(error, "smtplib"):
        return "data" in calls
    # HTTP libraries wrap the error of their connection several times.
    cause: Optional[BaseException] = error
    while cause and not functions_in(cause, "urllib3.connection"):
        cause = cause.__context__
    return not cause or "connect" not in functions_in(cause, "urllib3.connection")


def functions_in(error: BaseException, module: str) -> Set[str]:
    """The functions of one module in a traceback."""
    return {frame.f_code.co_name for frame, _ in traceback.walk_tb(error.__traceback__)
            if frame.f_globals.get("__name__") == module}


def describe(error: Exception) -> str:
    """An error for the log. A server's own words are left out: they often name the address."""
    if isinstance(error, smtplib.SMTPResponseException):
        return f"SMTP status {error.smtp_code}"
    if status := http_status(error):
        return f"HTTP status {status}"
    is_private = isinstance(error, smtplib.SMTPRecipientsRefused) or not isinstance(
        error, (OSError, QuellError))
    return type(error).__name__ if is_private else str(error)
