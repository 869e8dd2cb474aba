"""Asks Quell whether a message may still be sent; anything but a fresh yes is a no."""

from .answers import Answer, Answers
from .cache import Cache
from .client import AsyncClient, Link, QuellError, Suppression
from .feed import Change
from .threads import Client

__all__ = [
    "Answer", "Answers", "AsyncClient", "Cache", "Change", "Client", "Link", "QuellError",
    "Suppression"]
