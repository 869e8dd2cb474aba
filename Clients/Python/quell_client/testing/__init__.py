"""An in-memory Quell, so that you can test your own code without a cluster."""

from .fake import FakeQuell

__all__ = ["FakeQuell"]
