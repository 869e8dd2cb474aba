"""`prepare` with `fail_open_after`: allows transactional mail that no node decides in time."""

import logging
import math
import time
from typing import Awaitable, Callable, List, Set

from .nodes import IDLE_CONNECTIONS
from .pool import Gate
from .prepared import Prepared

logger = logging.getLogger("quell_client")
# An attempt that ends this long after its deadline was held up by the program, not by the nodes.
LATE_SECONDS = 0.05


def may_fail_open(stream: str) -> bool:
    """False if the name alone shows that this is not one transactional stream."""
    return stream.lower() not in ("marketing", "*") and "/" not in stream


class FailOpen:
    """What one client knows about streams and outages."""

    def __init__(self, fresh_for: float) -> None:
        # A gate of its own, so that a password reset does not wait behind a campaign.
        self._gate, self._fresh_for = Gate(IDLE_CONNECTIONS), fresh_for
        self._marketing_streams: Set[str] = set()
        self._answered_at, self._failed_at, self._unchecked = -math.inf, -math.inf, 0

    def learn(self, stream: str, answers: List[Prepared]) -> None:
        """Takes note of any response to `prepare`."""
        if any(one.person and not one.is_transactional for one in answers):
            self._marketing_streams.add(stream)
        if any(one.person and not one.is_unknown for one in answers):
            self._answered_at = time.monotonic()

    async def prepare(self, stream: str, seconds: float,
                      ask: Callable[[float, bool], Awaitable[List[Prepared]]]) -> List[Prepared]:
        """`ask` takes a deadline and whether the mail may fail open. It raises if it is refused."""
        if not may_fail_open(stream):
            raise ValueError(f"`fail_open_after` is for transactional streams, not `{stream}`")
        if isinstance(seconds, bool) or not 0 < seconds < math.inf:
            raise ValueError("`fail_open_after` must be a number of seconds above 0")
        start = time.monotonic()
        async with self._gate.turn(math.inf):
            # The wait for a turn counts only if the requests ahead of this one have failed.
            since = max(start, self._answered_at)
            deadline = (since if self._failed_at > since else time.monotonic()) + seconds
            due = max(deadline, time.monotonic())
            may_waive = stream not in self._marketing_streams
            answers = await ask(deadline, may_waive)
            if time.monotonic() > due + LATE_SECONDS and any(one._is_outage for one in answers):
                again = await ask(time.monotonic() + seconds, may_waive)
                answers = [new if old._is_outage else old for old, new in zip(answers, again)]
            if any(one.is_unknown for one in answers):
                self._failed_at = time.monotonic()
        if stream in self._marketing_streams:
            logger.error("Remove `fail_open_after` for the marketing stream %s.", stream)
            return answers
        if count := sum(one._is_outage for one in answers):
            self._unchecked += count
            logger.warning("Quell did not answer; allowed %d recipients of stream %s unchecked "
                           "(%d since start)", count, stream, self._unchecked)
        return [waiver(one.address, self._fresh_for) if one._is_outage else one for one in answers]


def waiver(address: str, fresh_for: float = 60.0) -> Prepared:
    """An `allow` without a check or a link."""
    made = Prepared.allow(address, fresh_for)
    made.is_transactional = made.is_unchecked = True
    return made
