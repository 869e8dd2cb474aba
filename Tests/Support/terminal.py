"""Runs commands with a terminal as their output."""

import contextlib
import os
import pty
import re
import subprocess

from cluster import BINARY, background, quell


def at_terminal(*arguments, cwd="/", env=None):
    """The exit code of `quell`, and what the terminal shows."""
    screen, terminal = pty.openpty()
    shown = b""
    with background(
            ["timeout", "90", BINARY, *map(str, arguments)], cwd=cwd, stdin=subprocess.DEVNULL,
            stdout=terminal, stderr=terminal,
            env={"PATH": os.environ["PATH"], "HOME": "/nonexistent", **(env or {})}) as process:
        os.close(terminal)
        # Linux reports the end of a terminal's output as an error.
        with contextlib.suppress(OSError):
            while part := os.read(screen, 4096):
                shown += part
        os.close(screen)
        return process.wait(), visible(shown.decode())


def commands(cluster):
    """Two functions that run a command: for its piped output, and for what a terminal shows."""
    def piped(command):
        done = quell(*command.split(), "--cluster", cluster.file, cwd=cluster.dir)
        done.check_returncode()
        return done.stdout

    def shown(command):
        return at_terminal(*command.split(), "--cluster", cluster.file, cwd=cluster.dir)[1]
    return piped, shown


def visible(text):
    """What remains on the screen after progress lines have been overwritten."""
    lines = re.split(r"\r*\n", re.sub(r"\x1b\[\d*[Km]", "", text))
    return "\n".join(line.rpartition("\r")[2] for line in lines)
