"""Batches of SendGrid's events for the shipped function `webhook`."""

import json
import time
import uuid

PATH = "/f/webhook"


def unsubscribes(count: int) -> bytes:
    """A body in which so many new recipients unsubscribe."""
    name, now = uuid.uuid4().hex[:8], int(time.time())
    return json.dumps([
        {"email": f"{name}-{number}@example.com", "event": "unsubscribe", "timestamp": now,
         "sg_event_id": f"{name}{number}"} for number in range(count)]).encode()
