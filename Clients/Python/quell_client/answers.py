"""What a check answers, as types that cannot be taken for a yes by mistake.

A sender's program is wrong in one of two ways: it reads "not denied" as allowed, or it goes on
believing an answer that has grown old. So an answer has no truth value and equals no text, and
`may_send` is true for a fresh `allow` alone.
"""

import json
import time
from datetime import datetime
from typing import Any, Dict, List, NoReturn, Optional, Sequence, Tuple, Type, TypeVar

from .addresses import mailbox

Kind = TypeVar("Kind", bound="Answer")
NO_LEASE = "the node cannot confirm that it is up to date"


def boot_seconds() -> float:
    """Seconds since the machine started. An answer grows old while the machine sleeps, too, and
    `time.monotonic` stands still then on Linux."""
    if hasattr(time, "CLOCK_BOOTTIME"):
        return time.clock_gettime(time.CLOCK_BOOTTIME)
    return time.monotonic()


class Unusable(Exception):
    """A reply that answers nothing; the text says why and names no address."""


class Answer:
    """Whether a message may be sent to one address now.

    Three cases, to be asked for in this order: `may_send`; else `ask_again`, where the message
    stays in its queue; else the person is not to get it.
    """

    __slots__ = (
        "_address", "_decision", "_reason", "_not_before", "_fresh_until", "_rule", "_is_outage",
        "_may_have_counted")

    def __init__(
            self, address: str, decision: str, reason: str = "",
            not_before: Optional[datetime] = None, fresh_until: float = 0.0) -> None:
        self._address, self._decision, self._reason = address, decision, reason
        self._not_before, self._fresh_until = not_before, fresh_until
        self._rule: Tuple[Optional[str], Optional[str]] = (None, None)
        # Whether mail may fail open. The client clears it if the request was rejected.
        self._is_outage = decision == "unknown"
        # For `unknown`: whether a node may have allowed the message in a response that was lost.
        self._may_have_counted = False

    @classmethod
    def allow(cls: Type[Kind], address: str, fresh_for: float = 60.0) -> Kind:
        """An answer that says yes for so many seconds, for tests of your own."""
        return cls(address, "allow", fresh_until=boot_seconds() + fresh_for)

    @classmethod
    def deny(
            cls: Type[Kind], address: str, reason: str,
            not_before: Optional[datetime] = None) -> Kind:
        """An answer that says no; with `not_before` only until then."""
        return cls(address, "deny", reason, not_before)

    @classmethod
    def unknown(cls: Type[Kind], address: str, cause: str) -> Kind:
        """An answer of which nobody knows what it would be."""
        return cls(address, "unknown", cause)

    @property
    def address(self) -> str:
        """Whom it is about, as it was asked."""
        return self._address

    @property
    def may_send(self) -> bool:
        """True for an `allow` that is still fresh, and for nothing else."""
        return self._decision == "allow" and boot_seconds() < self._fresh_until

    @property
    def ask_again(self) -> bool:
        """True when a later answer may be another one: keep the message in its queue."""
        if self._decision == "deny":
            return self._not_before is not None
        return not self.may_send

    @property
    def is_unknown(self) -> bool:
        """True when nobody could say, as `reason` tells: worth an alert when it lasts."""
        return self._decision == "unknown"

    @property
    def reason(self) -> str:
        """Why not; empty only while `may_send` is true.

        Of a no, the reason of the mark (`unsubscribe`, `complaint`, ...), `invalid` for what is no
        address, or `function` where a deployed function said it. Else what went wrong, and where.
        """
        if self._decision == "allow" and not self.may_send:
            return "the allow has expired"
        return self._reason

    @property
    def not_before(self) -> Optional[datetime]:
        """When to ask again, where a deployed function holds the message back until then."""
        return self._not_before

    @property
    def rule(self) -> Optional[str]:
        """The check function that denied or postponed the message."""
        return self._rule[0]

    @property
    def rule_reason(self) -> Optional[str]:
        """That function's reason, or Quell's, such as `frequency_cap`; None if it gave none."""
        return self._rule[1]

    def __bool__(self) -> NoReturn:
        raise TypeError("an answer is neither true nor false; ask for `may_send`")

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, Answer):
            raise TypeError("an answer equals nothing else; ask for `may_send`")
        return self is other

    __hash__ = object.__hash__

    def __reduce__(self) -> Tuple[object, ...]:
        """A yes that is carried to another process, or stored, has grown old there."""
        arguments = (self._address, self._decision, self._reason, self._not_before)
        return Answer, arguments, (None, {"_rule": self._rule})

    def __repr__(self) -> str:
        """For logs, so without the address."""
        if self.may_send:
            return "<Answer: send>"
        return f"<Answer: {'ask again' if self.ask_again else 'do not send'}: {self.reason}>"


class Answers(Tuple[Answer, ...]):
    """The answers about several addresses, in the order asked."""

    __slots__ = ()

    def __bool__(self) -> NoReturn:
        raise TypeError("answers are neither true nor false; ask each one for `may_send`")


def document(body: bytes, member: str) -> Dict[str, Any]:
    """A reply that has a list under this name."""
    try:
        found = json.loads(body)
    except (ValueError, RecursionError):
        raise Unusable("the answer is no JSON") from None
    if not isinstance(found, dict) or not isinstance(found.get(member), list):
        raise Unusable(f"the answer has no list `{member}`")
    return found


def read_checks(addresses: Sequence[str], fresh_until: float, body: bytes) -> List[Answer]:
    """Reads the reply to a check of these addresses; all of it has to fit, or none of it counts."""
    pairs = paired(document(body, "results"), addresses)
    return [judged(Answer, result, address, fresh_until) for result, address in pairs]


def paired(reply: Dict[str, Any], addresses: Sequence[str]) -> List[Tuple[Any, str]]:
    """Each result of a reply with the address that it must be about."""
    if len(reply["results"]) != len(addresses):
        raise Unusable(f"{len(reply['results'])} answers to {len(addresses)} questions")
    return list(zip(reply["results"], addresses))


def judged(kind: Type[Kind], result: Any, address: str, fresh_until: float) -> Kind:
    """One result of a reply."""
    if not isinstance(result, dict) or result.get("address") != mailbox(address):
        raise Unusable("an answer is about somebody else")
    decision, reason = result.get("decision"), result.get("reason")
    held = result.get("not_before")
    not_before = None if held is None else moment(held)
    if decision == "allow" and not_before is None:
        return kind(address, "allow", fresh_until=fresh_until)
    if decision == "deny" or decision == "allow":
        denied = kind.deny(address, reason if isinstance(reason, str) else "function", not_before)
        denied._rule = result.get("rule"), result.get("rule_reason")
        return denied
    if decision == "unknown":
        return kind.unknown(address, NO_LEASE)
    raise Unusable("an answer is none of allow, deny and unknown")


def moment(text: Any) -> datetime:
    """A time as RFC 3339 writes it."""
    try:
        found = datetime.fromisoformat(text.replace("Z", "+00:00"))
    except (AttributeError, ValueError):
        found = None
    if found is None or found.tzinfo is None:
        raise Unusable("an answer has a time that cannot be read")
    return found
