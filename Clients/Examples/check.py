"""Reads addresses from standard input, and prints send, drop, later or unknown for each.

If QUELL_CACHE is set, the program uses the client-side cache.
"""

import os
import sys

from quell_client import Cache, Client

cache = Cache(os.environ["QUELL_CACHE"].split()) if "QUELL_CACHE" in os.environ else None
quell = Client(os.environ["QUELL_NODES"].split(), os.environ["QUELL_KEY"], cache=cache)

for line in sys.stdin:
    for answer in quell.check_many(line.split(), stream="marketing", topic="news"):
        if answer.may_send:
            print("send", answer.address)
        elif answer.ask_again:
            print("later" if answer.not_before else "unknown", answer.address)
        else:
            print("drop", answer.address)
    sys.stdout.flush()
