"""Nodes with another clock: what ends in a minute has ended there, or their machine was paused."""

import struct
import time
from pathlib import Path

from preloaded import compiled

SOURCE = Path(__file__).with_name("clockshim.c")


def shim(directory):
    """The environment that loads the other clock."""
    return {"LD_PRELOAD": str(compiled(SOURCE, directory))}


def clock_at(moment, directory):
    """The environment of a node that begins at a moment, in seconds since 1970."""
    return shim(directory) | {"CLOCKSHIM_AHEAD": str(round(moment - time.time()))}


class Steps:
    """A time of day that a test sets while the node runs."""

    def __init__(self, directory):
        self.file = Path(directory) / "step"
        self.file.write_bytes(struct.pack("q", 0))
        self.env = shim(directory) | {"CLOCKSHIM_STEP": str(self.file)}

    def set_ahead(self, seconds):
        with self.file.open("r+b") as file:
            file.write(struct.pack("q", seconds))


class Pauses:
    """The clocks of a machine that is paused; only the processor's counter goes on."""

    def __init__(self, directory):
        self.file = Path(directory) / "lost"
        self.file.write_bytes(struct.pack("q", 0))
        self.env = shim(directory) | {"CLOCKSHIM_LOST": str(self.file)}

    def lose(self, seconds):
        """They go on where they stood so long ago."""
        with self.file.open("r+b") as file:
            file.write(struct.pack("q", round(seconds * 1e9)))
