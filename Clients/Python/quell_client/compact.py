"""The compact batch check: one address per line in, one byte per address out."""

from typing import List, NamedTuple

from .answers import Answer, Unusable

MEDIA_TYPE = "application/octet-stream"
UNKNOWN, ALLOW, INVALID, DENY, LATER = 0, 1, 2, 3, 4
# Every other value denies too, for a reason that this release does not know.
REASONS = {
    2: "invalid", 11: "unsubscribe", 12: "complaint", 13: "hard_bounce", 14: "soft_bounce",
    15: "manual", 16: "import", 17: "legal", 18: "erasure", 19: "pause"}
CODES = {reason: code for code, reason in REASONS.items()}


class Codes(NamedTuple):
    """A byte for each line, and the cause of any that are `UNKNOWN`."""

    values: bytes
    cause: str


def read_codes(count: int, body: bytes) -> bytes:
    """The response to `count` lines."""
    if len(body) != count:
        raise Unusable(f"{len(body)} answers to {count} questions")
    return body


def code_of(answer: Answer) -> int:
    """The byte that a compact response would have had in place of this answer."""
    if answer._decision != "deny":
        return ALLOW if answer._decision == "allow" else UNKNOWN
    return LATER if answer.not_before else CODES.get(answer.reason, DENY)


def undecided(lines: bytes, codes: bytes) -> bytes:
    """The lines whose code is `UNKNOWN`."""
    if not any(codes):
        return lines
    left: List[bytes] = [line for line, code in zip(lines.split(b"\n"), codes) if code == UNKNOWN]
    return b"\n".join(left) + b"\n"


def merged(codes: bytes, newer: bytes) -> bytes:
    """The codes, with each `UNKNOWN` replaced by the next of `newer`."""
    if len(newer) == len(codes):
        return newer
    following = iter(newer)
    return bytes(next(following) if code == UNKNOWN else code for code in codes)
