"""The fake's suppressions, and the rules that decide which mail they stop."""

import dataclasses
import hashlib
import re
import unicodedata
from datetime import datetime, timedelta, timezone
from typing import Dict, Iterable, List, Mapping, NamedTuple, Optional, Set

from ..answers import Unusable, moment

# In order of precedence.
REASONS = ("legal", "erasure", "complaint", "unsubscribe", "hard_bounce", "manual", "import",
           "soft_bounce", "pause")
TENANT_WIDE = ("legal", "erasure", "complaint")
STOP_TRANSACTIONAL = ("legal", "erasure", "hard_bounce", "manual")
DEFAULT_DAYS = {"soft_bounce": 14, "pause": 30}
LONGEST_DURATION = timedelta(days=5 * 366)
ATOM, LABEL = r'[^ ."(),:;<>@\[\]\\]+', r"(?!-)[\w-]{1,63}(?<!-)"
ADDRESS = re.compile(
    rf'(?:"([^"]+)"|({ATOM}(?:\.{ATOM})*))@({LABEL}(?:\.{LABEL})*|\[[0-9.]+\])\.?')


class Refusal(Exception):
    """An HTTP status and its explanation."""


class Scope(NamedTuple):
    """A stream and a topic; `*` means all."""

    stream: str
    topic: str

    def covers(self, other: "Scope") -> bool:
        """Whether all mail of `other` is in this scope."""
        return self.stream in ("*", other.stream) and self.topic in ("*", other.topic)


@dataclasses.dataclass
class Entry:
    """One suppression. `exceptions` are the parts of its scope that the recipient turned on."""

    id: int
    person: str
    scope: Scope
    reason: str
    until: Optional[datetime]
    ref: Optional[str]
    since: datetime = dataclasses.field(default_factory=lambda: datetime.now(timezone.utc))
    is_removed: bool = False
    exceptions: Set[Scope] = dataclasses.field(default_factory=set)

    @property
    def is_active(self) -> bool:
        """False once it is removed or has expired."""
        return not self.is_removed and (not self.until or self.until > datetime.now(timezone.utc))


class Records:
    """The streams and suppressions of one tenant."""

    def __init__(self, streams: Mapping[str, Iterable[str]], transactional: Iterable[str]) -> None:
        if any(isinstance(names, str) for names in (transactional, *streams.values())):
            raise TypeError("pass topics and transactional streams as lists")
        self.transactional = list(transactional)
        self.topics: Dict[str, List[str]] = {
            name: list(streams.get(name, ())) for name in (*streams, *self.transactional)}
        self.entries: List[Entry] = []

    def scope(self, stream: str, topic: Optional[str] = None) -> Scope:
        """Refuses names that do not exist."""
        if stream == "*":
            return Scope("*", "*")
        if stream not in self.topics:
            raise Refusal(404, "Unknown stream; pass it to FakeQuell.")
        if topic and topic not in ("*", *self.topics[stream]):
            raise Refusal(404, "Unknown topic; pass it to FakeQuell.")
        return Scope(stream, topic or "*")

    def add(self, person: str, scope: Scope, ref: Optional[str], reason: Optional[str] = None,
            until: Optional[str] = None) -> Entry:
        """Stores a suppression; without a reason, an opt-out."""
        reason = reason or ("manual" if scope.stream in self.transactional else "unsubscribe")
        if reason not in REASONS:
            raise Refusal(400, f"`reason` must be one of {', '.join(REASONS)}.")
        scope = Scope("*", "*") if reason in TENANT_WIDE else scope
        entry = Entry(len(self.entries), person, scope, reason, expiry(reason, until), ref)
        self.entries.append(entry)
        return entry

    def stopping(self, person: str, scope: Scope) -> List[Entry]:
        """The suppressions that stop any mail in a scope, in order of precedence."""
        reasons = STOP_TRANSACTIONAL if scope.stream in self.transactional else REASONS
        return [one for reason in reasons for one in self.entries
                if (one.person, one.reason) == (person, reason) and one.is_active
                and (one.scope.covers(scope) or scope.covers(one.scope))
                and not any(exception.covers(scope) for exception in one.exceptions)]


def expiry(reason: str, until: Optional[str]) -> Optional[datetime]:
    """When a new suppression expires. A date means the end of that day."""
    now = datetime.now(timezone.utc)
    if until is None:
        return now + timedelta(days=DEFAULT_DAYS[reason]) if reason in DEFAULT_DAYS else None
    try:
        end = moment(until if "T" in until else until + "T23:59:59Z")
    except Unusable:
        end = now
    if reason not in DEFAULT_DAYS or not now < end < now + LONGEST_DURATION:
        raise Refusal(400, "`until` is a time in the next 5 years, for `pause` or `soft_bounce`.")
    return end.astimezone(timezone.utc)


def person_of(address: str) -> Optional[str]:
    """A hash that is equal for all spellings of an address; None for an invalid one."""
    found = ADDRESS.fullmatch(unicodedata.normalize("NFC", address.strip(" \t\r\n").lower()))
    if not found or not found[0].isprintable():
        return None
    local = (found[1] or found[2]).encode()
    whole = local + b"@" + b".".join(
        label.encode() if label.isascii() else b"xn--" + label.encode("punycode")
        for label in found[3].split("."))
    is_too_long = len(local) > 64 or len(whole) > 254
    return None if is_too_long else hashlib.sha256(whole).hexdigest()[:32]


def required_person(address: str) -> str:
    """As `person_of`, for the routes that refuse an invalid address."""
    person = person_of(address)
    if person is None:
        raise Refusal(400, "The address is malformed.")
    return person
