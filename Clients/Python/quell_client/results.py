"""What the calls other than checks return, and how each is read from a node's response."""

import functools
import json
from typing import Any, Callable, Dict, List, NamedTuple, Optional, TypeVar

from .answers import Unusable, document

Document = Dict[str, Any]
Result = TypeVar("Result")


class LinkFields(NamedTuple):
    """The fields of a `Link` that programs can unpack."""

    address: str
    url: str
    headers: Dict[str, str]


class Link(LinkFields):
    """An unsubscribe link, and the headers for the message that goes to `address`.

    `return_path` is the envelope sender to use, or None without a mail domain.
    """

    return_path: Optional[str] = None


class Suppression(NamedTuple):
    """A suppression that is stored.

    `durability` is `quorum` when a majority of the voters has it; `until` says when it ends, where
    it does so by itself; `note` says which mail goes on all the same.
    """

    id: str
    durability: str
    until: Optional[str]
    note: Optional[str]


class Consent(NamedTuple):
    """A consent that is stored. Mail is still stopped if `left` or `stopped_by` is not empty.

    `covered` counts the suppressions that it names, `left` has the IDs of the record's other
    suppressions, and `stopped_by` lists the records that still stop this mail.
    """

    covered: int
    left: List[str]
    stopped_by: List[Document]


class Topic(NamedTuple):
    """A topic in a recipient's preferences; `stopped_by` lists the reasons that stop it."""

    name: str
    title: str
    description: Optional[str]
    hidden: bool
    allowed: bool
    stopped_by: List[str]


class Preferences(NamedTuple):
    """The topics of a stream by name. Pass `version` to `set_preferences` to turn one back on."""

    version: str
    stream: str
    allowed: bool
    stopped_by: List[str]
    topics: Dict[str, Topic]


class Imported(NamedTuple):
    """The outcome of an import. The rows counted in `invalid` were not suppressed.

    `report` is the node's whole response, with `rejected`, `skipped` and `warnings`.
    """

    accepted: int
    already: int
    invalid: int
    id: Optional[str]
    report: Document


class Recipients(NamedTuple):
    """A page of suppressed recipients, each with `recipient`, `address` (or None) and `records`.

    Pass `next` as `after` until it is None; a page before the last one can be empty.
    """

    recipients: List[Document]
    next: Optional[str]


def reader(what: str) -> Callable[[Callable[[Document], Result]], Callable[[bytes], Result]]:
    """Makes a function of a JSON object into one of a body; a missing field is `Unusable`."""
    def wrap(read: Callable[[Document], Result]) -> Callable[[bytes], Result]:
        @functools.wraps(read)
        def read_body(body: bytes) -> Result:
            try:
                return read(json.loads(body))
            except (ValueError, RecursionError, AttributeError, KeyError, TypeError):
                raise Unusable(f"the answer does not say {what}") from None
        return read_body
    return wrap


@reader("what was stored")
def read_suppression(found: Document) -> Suppression:
    """The response of `POST /v1/suppressions`."""
    return Suppression(
        str(found["id"]), str(found["durability"]), found.get("until"), found.get("note"))


@reader("what was stored")
def read_consent(found: Document) -> Consent:
    """The response of `POST /v1/consents`."""
    return Consent(int(found["covered"]), list(found["left"]), list(found.get("stopped_by", [])))


@reader("which topics are allowed")
def read_preferences(found: Document) -> Preferences:
    """The response of `/v1/preferences`."""
    topics = [Topic(*(topic[name] for name in Topic._fields)) for topic in found["topics"]]
    return Preferences(found["version"], found["stream"], found["allowed"], found["stopped_by"],
                       {topic.name: topic for topic in topics})


@reader("where the page is")
def read_url(found: Document) -> str:
    """The response of `POST /v1/preferences/links`."""
    return str(found["url"])


@reader("which records exist")
def read_records(found: Document) -> List[Document]:
    """The response of `GET /v1/suppressions`."""
    return list(found["marks"])


@reader("who is suppressed")
def read_recipients(found: Document) -> Recipients:
    """The response of `GET /v1/recipients`."""
    return Recipients(list(found["recipients"]), found["next"])


@reader("what happened")
def read_history(found: Document) -> Document:
    """The response of `GET /v1/history`."""
    return {**found, "history": list(found["history"])}


@reader("what was imported")
def read_imported(found: Document) -> Imported:
    """The response of `POST /v1/import`."""
    return Imported(
        int(found["accepted"]), int(found["already"]), int(found["invalid"]), found.get("id"),
        found)


def read_links(addresses: List[str], body: bytes) -> List[Link]:
    """The links that a node made for these addresses."""
    found = document(body, "links")["links"]
    if len(found) != len(addresses):
        raise Unusable(f"{len(found)} links for {len(addresses)} addresses")
    links = []
    for address, one in zip(addresses, found):
        try:
            link = Link(
                address, str(one["url"]), {str(k): str(v) for k, v in one["headers"].items()})
        except (AttributeError, KeyError, TypeError):
            raise Unusable("the answer has a link without `url` or `headers`") from None
        link.return_path = one.get("return_path")
        links.append(link)
    return links


def read_hashes(count: int, body: bytes) -> List[List[str]]:
    """For each address its own hash and then any others that apply; none for an invalid one."""
    response = document(body, "people")
    people = response["people"]
    also = response.get("also", [[]] * len(people))
    if len(people) != count or not isinstance(also, list) or len(also) != count:
        raise Unusable(f"{len(people)} people for {count} addresses")
    return [[] if own is None else [own, *(others or [])] for own, others in zip(people, also)]
