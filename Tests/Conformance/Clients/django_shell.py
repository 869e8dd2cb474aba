"""A Django application that runs the code that a test sends it, one JSON line for each piece.

It is a process of its own because Django 5 and 6 need different interpreters and libraries.
"""

import json
import logging
import sys
import textwrap
import traceback

import django
from django.conf import settings
from django.core import mail

LOGGED: list[str] = []


class Log(logging.Handler):
    """Keeps the backend's messages."""

    def emit(self, record: logging.LogRecord) -> None:
        LOGGED.append(record.getMessage())


def main() -> None:
    """Takes the settings as its argument, and answers each line with `result` and the log."""
    settings.configure(**json.loads(sys.argv[1]))
    django.setup()
    logging.getLogger("quell_client").addHandler(Log())
    for line in sys.stdin:
        code, variables = json.loads(line)
        names = {"__name__": "shop.views", "mail": mail, "settings": settings, **variables}
        settings.QUELL = {"STREAM": "marketing"}
        LOGGED.clear()
        try:
            exec(textwrap.dedent(code), names)
            answer = {"result": names.get("result")}
        except Exception:
            answer = {"error": traceback.format_exc()}
        print(json.dumps({**answer, "log": LOGGED}, default=str), flush=True)


if __name__ == "__main__":
    main()
