"""What changes, from whichever node is there: an iterator that goes on where it was.

A node says something every second, if only that nothing has changed. So a silence means that it is
gone or stands still, and the next one is asked behind the last cursor.
"""

import http.client
import itertools
import json
import time
import urllib.parse
from typing import Dict, Iterator, List, NamedTuple, Optional, Tuple

from .answers import Unusable
from .nodes import Failure, Node, detail

# A node that says nothing for so many seconds is taken for gone.
SILENCE_SECONDS = 5.0
# Between two rounds of questions, when no node answers.
PAUSE_SECONDS = 1.0
# Statuses that say that the question is wrong; another node would say the same.
WRONG = range(400, 405)


class Change(NamedTuple):
    """What holds for a mark now.

    `person` is the digest that `people` gives of an address. `suppressed` false means that a
    consent has lifted this mark; others may stand. `cursor` is what to store once the change is
    dealt with, and where to go on.
    """

    cursor: str
    person: str
    ref: Optional[str]
    stream: Optional[str]
    topic: Optional[str]
    reason: str
    suppressed: bool
    since: Optional[str]
    until: Optional[str]
    source: Optional[str]


class Refused(Exception):
    """The question itself is wrong."""

    def __init__(self, failure: Failure) -> None:
        super().__init__(failure.cause)
        self.failure = failure


def follow(nodes: List[Node], after: str, stream: Optional[str]) -> Iterator[Change]:
    """Changes without an end, from one node after the other."""
    for number, node in enumerate(itertools.cycle(nodes), 1):
        try:
            for after, change in events(node, after, stream):
                if change is not None:
                    yield change
        except (OSError, http.client.HTTPException, Unusable):
            pass  # The next node may know more.
        if number % len(nodes) == 0:
            time.sleep(PAUSE_SECONDS)


def events(
        node: Node, after: str, stream: Optional[str]) -> Iterator[Tuple[str, Optional[Change]]]:
    """What one node says, each with the place behind it, until it ends or falls silent."""
    query = {} if stream is None else {"stream": stream}
    connection = node.connection(SILENCE_SECONDS)
    try:
        path = f"{node.path}/v1/changes?{urllib.parse.urlencode(query)}"
        connection.request("GET", path, headers={
            **node.fields, "Accept": "text/event-stream", "Last-Event-ID": after})
        reply = connection.getresponse()
        if reply.status != 200:
            failure = Failure(f"{reply.status} {detail(reply.read())}".rstrip(), reply.status)
            if reply.status in WRONG:
                raise Refused(failure)
            return
        event: Dict[str, str] = {}
        for line in reply:
            name, _, value = line.decode().rstrip("\n").partition(": ")
            if name:
                event[name] = value
                continue
            yield event["id"], None if "event" in event else read(event["data"])
            event = {}
    finally:
        connection.close()


def read(text: str) -> Change:
    """A line of the feed; fields that this version does not know are left out."""
    try:
        found = json.loads(text)
        return Change(*(found[name] for name in Change._fields))
    except (ValueError, RecursionError, KeyError, TypeError):
        raise Unusable("a change cannot be read") from None
