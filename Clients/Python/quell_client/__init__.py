"""Asks Quell whether a message may still be sent; anything but a fresh yes is a no."""

from .answers import Answer, Answers
from .cache import Cache
from .client import AsyncClient
from .errors import QuellError
from .feed import Change, Fresh
from .prepared import Prepared, PreparedAnswers
from .results import Consent, Imported, Link, Preferences, Recipients, Suppression, Topic
from .threads import Client

__all__ = [
    "Answer", "Answers", "AsyncClient", "Cache", "Change", "Client", "Consent", "Fresh", "Imported",
    "Link", "Preferences", "Prepared", "PreparedAnswers", "QuellError", "Recipients",
    "Suppression", "Topic"]
