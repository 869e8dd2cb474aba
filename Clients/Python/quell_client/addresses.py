"""Addresses as callers pass them: with display names, in long lists, and sometimes broken."""

import re
from typing import Iterable, Iterator, List, Optional

# What a node accepts in one request: addresses, and body bytes less room for the other fields.
BATCH_ADDRESSES = 10_000
BATCH_BYTES = (4 << 20) - (64 << 10)
# A node treats any longer text as invalid.
ADDRESS_CHARACTERS = 1_024
REF_BYTES = 64
# A display name and an address in angle brackets. Group 1 is the name, group 2 the address.
NAMED = re.compile(r'((?:"(?:[^"\\\r\n]|\\.)*"|[^"<>\r\n])*)<([^<>\r\n]*)>')
TRAILING_COMMENT = re.compile(r"[ \t]\([^()<>@\r\n]*\)$")
NOT_IN_REF = re.compile(r"[@\x00-\x1f\x7f]")
QUOTED = re.compile(r'"(?:[^"\\]|\\.)*"')
# A comment that no library can take for a list of recipients.
COMMENT = re.compile(r"\([^()\\,;:]*\)")


def mailbox(text: str) -> str:
    """The address in `Ann Lee <ann@example.com>` or `ann@example.com (Ann)`, or else the text.

    A text that may name several addresses stays whole, so that a node rejects it. An `allow` for
    one of them must not let the message through to the others.
    """
    if ("<" not in text and "(" not in text) or len(text) > ADDRESS_CHARACTERS:
        return text
    plain = TRAILING_COMMENT.sub("", text.strip()).strip()
    named = NAMED.fullmatch(plain)
    if not named:
        return plain
    name, address = QUOTED.sub("", named[1]).strip(), named[2].strip()
    if "," in name or ";" in name:
        name = named[1]  # Before a comma, even a quoted name is a recipient to some libraries.
    else:
        name = COMMENT.sub("", name)
    return address if "@" not in name or name.lower() == address.lower() else text


def is_sendable(text: str) -> bool:
    """False for a text that would make a node refuse the whole request.

    That is an oversized text, or one with a lone surrogate, which stands for an unreadable byte.
    """
    try:
        text.encode()
    except UnicodeEncodeError:
        return False
    return len(text) <= ADDRESS_CHARACTERS


def one_address(address: str, method: str) -> str:
    """The argument of a method that takes one address."""
    if not isinstance(address, str):
        raise TypeError(f"`{method}` takes one address; `{method}_many` takes several")
    return address


def listed(addresses: Iterable[str]) -> List[str]:
    """The addresses as a list. Refuses a single string, which would be read letter by letter."""
    if isinstance(addresses, (str, bytes)):
        raise TypeError("`addresses` is one text; put it into a list")
    every = list(addresses)
    for index, address in enumerate(every):
        if not isinstance(address, str):
            raise TypeError(f"`addresses[{index}]` is not a string")
    return every


def checked_refs(refs: Optional[Iterable[Optional[str]]], count: int) -> List[Optional[str]]:
    """An external ID or None for each of `count` addresses."""
    every: List[Optional[str]] = [None] * count if refs is None else list(refs)
    if isinstance(refs, str) or len(every) != count:
        raise ValueError("`refs` has one entry for each address")
    for ref in every:
        if ref is not None and not (
                isinstance(ref, str) and 0 < len(ref.encode()) <= REF_BYTES
                and not NOT_IN_REF.search(ref)):
            raise ValueError(
                f"a `ref` is a string of 1 to {REF_BYTES} bytes without `@` or control codes")
    return every


def batches(addresses: List[str], extra_bytes: int = 0) -> Iterator[slice]:
    """The parts of a list that each fit into one request, with `extra_bytes` for each address."""
    start, room = 0, BATCH_BYTES
    for index, address in enumerate(addresses):
        cost = 6 * len(address) + 3 + extra_bytes  # No character takes more than 6 bytes in JSON.
        if index > start and (cost > room or index - start == BATCH_ADDRESSES):
            yield slice(start, index)
            start, room = index, BATCH_BYTES
        room -= cost
    if start < len(addresses):
        yield slice(start, len(addresses))
