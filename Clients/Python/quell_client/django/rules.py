"""The setting `RULES`, in the syntax of the milter's rules: a condition, then a target."""

import contextlib
import email.errors
import email.header
import functools
import re
import unicodedata
from typing import Any, List, NamedTuple, Optional, Tuple

from ..addresses import mailbox

TARGET = re.compile(r"[^\s/@=]+(?:/[^\s/@=]+)?")
CONDITION = re.compile(
    r"default|(?:sender|from) [^\s*<>]*@[^\s*<>@]+|header [^\s:=]+(?:=.*)?", re.IGNORECASE)
ENCODED_WORDS = re.compile(r"{0}(?:\s+{0})*".format(r"=\?[^?\s]+\?[bBqQ]\?[^?\s]*\?="))


class Rule(NamedTuple):
    """`condition` is as written, and `kind` and `pattern` are its two parts in lower case."""

    condition: str
    kind: str
    pattern: str
    target: str

    def matches(self, message: Any) -> bool:
        """False for the rule `default`, which applies later than the others."""
        if self.kind == "default":
            return False
        if self.kind == "header":
            name, _, text = self.pattern.partition("=")
            value = header(message, name)
            return value is not None and text in folded(ENCODED_WORDS.sub(decoded, value))
        entry = header(message, "from") if self.kind == "from" else message.from_email
        address = folded(mailbox(str(entry)))
        return self.pattern in (address, address[address.find("@"):])


@functools.lru_cache(maxsize=32)
def parse_rules(texts: Tuple[str, ...]) -> Tuple[Rule, ...]:
    """Raises `ValueError` for a malformed rule."""
    rules: List[Rule] = []
    for text in texts:
        condition, _, target = " ".join(text.split()).rpartition(" ")
        if not CONDITION.fullmatch(condition) or not TARGET.fullmatch(target):
            raise ValueError(
                f"`{text}` is not a rule; write `sender ADDRESS`, `from @DOMAIN`, "
                "`header NAME=TEXT` or `default`, followed by STREAM/TOPIC or `skip`")
        if rules and rules[-1].kind == "default":
            raise ValueError(f"`{text}` is never reached; put `default` last")
        kind, _, pattern = folded(condition).partition(" ")
        rules.append(Rule(condition, kind, pattern, target))
    return tuple(rules)


def header(message: Any, name: str) -> Optional[str]:
    """The value that a header will have, without building the message."""
    for own, value in message.extra_headers.items():
        if own.lower() == name:
            return str(value)
    entries = {"subject": [message.subject], "from": [message.from_email], "to": message.to,
               "cc": message.cc, "reply-to": message.reply_to}.get(name)
    return ", ".join(map(str, entries)) if entries else None


def decoded(words: "re.Match[str]") -> str:
    """The text of encoded words (RFC 2047). Malformed ones stay as they are."""
    with contextlib.suppress(ValueError, LookupError, email.errors.MessageError):
        return str(email.header.make_header(email.header.decode_header(words[0])))
    return words[0]


def folded(text: str) -> str:
    """The form in which texts are compared."""
    return " ".join(unicodedata.normalize("NFC", text.lower()).split())
