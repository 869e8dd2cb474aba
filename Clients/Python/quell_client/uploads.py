"""Sends a list of any length to `/v1/import`, with blocking calls and without reading it whole."""

import contextlib
import csv
import http.client
import io
import json
import os
from typing import BinaryIO, Dict, Iterable, List, Tuple, Union

from .addresses import listed
from .answers import Unusable
from .errors import QuellError
from .nodes import Failure, Node
from .results import Imported, read_imported

Source = Union[str, "os.PathLike[str]", bytes, Iterable[str]]
# How long a node may neither read nor answer. It pauses an upload while its disk is behind.
STALL_SECONDS = 120.0


def materialized(source: Source) -> Union[str, bytes]:
    """A file's path or content."""
    if isinstance(source, (str, os.PathLike)):
        return os.fspath(source)
    if isinstance(source, bytes):
        return source
    if hasattr(source, "read"):
        raise TypeError("pass the file's path or its content as bytes, not the open file")
    # Quoted, because a comma in a display name would start a new column.
    rows = io.StringIO()
    csv.writer(rows, quoting=csv.QUOTE_ALL).writerows(
        [one] for one in ["address", *listed(source)])
    return rows.getvalue().encode(errors="surrogateescape")


def opened(source: Union[str, bytes]) -> BinaryIO:
    """A file that can be sent again to the next node."""
    return open(source, "rb") if isinstance(source, str) else io.BytesIO(source)


def upload(nodes: List[Node], path: str, file: BinaryIO) -> Imported:
    """Sends the file to one node after the other until one has stored all of it."""
    failures: List[Tuple[Node, Failure]] = []
    for node in nodes:
        try:
            status, body = post(node, path, file)
            if status == 200:
                return completed(read_imported(body))
            failure = Failure.of_reply(status, body)
            if status == 400 and failure.is_refusal:
                # Not shortened, because its end names the option that decides, and the ID.
                failure = failure._replace(cause=f"400 {json.loads(body)['detail']}")
        except (OSError, http.client.HTTPException, Unusable) as error:
            failure = Failure(str(error) or type(error).__name__)
        failures.append((node, failure))
        if failure.status == 400:
            break
    raise QuellError(Failure.of(failures))


def completed(done: Imported) -> Imported:
    """The result, unless the node has rejected a row with a valid address or needs a reason."""
    if count := done.report.get("valid_rejected"):
        causes: Dict[str, int] = {}
        for row in done.report["rejected"]:
            causes.setdefault(row["why"], row["line"])
        lines = "; ".join(f"line {line}: {why}" for why, line in causes.items())
        raise QuellError(Failure(
            f"rows with a valid address were rejected: {count} ({lines}). The import's ID is "
            f"{done.id}, and it has stored {done.accepted + done.already} rows", 422))
    if done.report.get("without_reason"):
        raise QuellError(Failure(
            "rows without a reason do not block an essential stream, and were stored for all "
            "marketing mail instead; pass the reason unsubscribe or manual. The import's ID is "
            f"{done.id}", 422))
    return done


def post(node: Node, path: str, file: BinaryIO) -> Tuple[int, bytes]:
    """One node's status and response."""
    length = file.seek(0, os.SEEK_END)
    file.seek(0)
    with contextlib.closing(node.connection(STALL_SECONDS)) as connection:
        connection.connect()
        # A node that refuses the list says why and closes before it has read all of it.
        with contextlib.suppress(ConnectionError):
            connection.request("POST", node.path + path, file, {
                **node.fields, "Content-Type": "application/octet-stream",
                "Content-Length": str(length)})
        reply = connection.getresponse()
        return reply.status, reply.read()
