"""Checks addresses in Python. ../client_costs.py describes the input and output."""

import http.client
import json
import os
import sys
import time

from quell_client import Client

MAIL = {"stream": "marketing", "topic": "news"}
HEADERS = {"Authorization": f"Bearer {os.environ['QUELL_KEY']}", "Content-Type": "application/json"}
quell = Client()
connection = http.client.HTTPSConnection(os.environ["QUELL_NODES"].removeprefix("https://"))


def allowed(route: str | None, addresses: list[str]) -> int:
    if route:
        body = json.dumps(MAIL | {"addresses": addresses}).encode()
        connection.request("POST", route, body, HEADERS)
        results = json.load(connection.getresponse())["results"]
        return sum(result["decision"] == "allow" for result in results)
    if len(addresses) == 1:
        return quell.check(addresses[0], **MAIL).may_send
    return sum(answer.may_send for answer in quell.check_many(addresses, **MAIL))


for line in sys.stdin:
    route, lists = json.loads(line)
    before = time.process_time()
    count = sum(allowed(route, addresses) for addresses in lists)
    print(json.dumps([time.process_time() - before, count]), flush=True)
