"""Decides how long the first caller of a line sleeps after a denial. This module does no I/O."""

import math
import random
from dataclasses import dataclass

from ._errors import NodeError
from ._types import Decision
from ._wait_request import BUCKETS, WaitRequest

_MIN_PAUSE = 0.001
# This lets the lines of all processes take turns, and leaves little quota unused.
_MAX_JITTER = 0.1
# The longest that a line lets quota build up, so that it can serve several callers for each denial.
_MAX_GATHERING = 0.15

# Nobody knows when other processes' jobs end, or when a node is back. Most do soon, so the pause starts short.
_FIRST_POLL = 0.05
_LAST_POLL = 0.2
# For a few milliseconds after a settle, a node may still repeat an earlier denial.
_FIRST_POLL_AFTER_SETTLE = 0.002

# The default generator would repeat the same pauses in processes that were forked without Python's hooks.
_random: random.Random = random.SystemRandom()


def least_pause(denial: Decision, is_waiting: bool) -> float | None:
    """Return the time before which another check is of no use, or None if no check will be.

    is_waiting means that the caller's line has been told to wait. Such a line also sits out a failure. The failed check
    may have been counted, which wastes quota but never exceeds a limit.
    """
    has_failed = denial.error is not None or denial.reason == "unavailable"
    if has_failed and (not is_waiting or isinstance(denial.error, NodeError)):
        return None
    if denial.retry_after is not None:
        return max(denial.retry_after, _MIN_PAUSE)
    return _MIN_PAUSE if has_failed or denial.reason in ("in_use", "too_many_holds") else None


def gathering_time(request: WaitRequest, denial: Decision, unix_time: float) -> float:
    """Return how long a line can leave quota unused at little or no loss.

    A bucket loses nothing until it is full. In a window, each unit returns later by the time that it was unused.
    """
    if not denial.limit or denial.reset_at is None or denial.retry_after is None:
        return 0
    rate = request.rate
    if rate is None:
        # The time until the reset stands for the window. The second bound holds for a bucket even if clocks differ.
        window = max(denial.reset_at.timestamp() - unix_time, 0)
        least_refill = denial.retry_after * (denial.limit - 1) / min(request.units, denial.limit)
        return min(window / 20, least_refill, _MAX_GATHERING)
    if rate.algorithm in BUCKETS:
        return min(rate.window * (denial.limit - 1) / rate.limit / 2, _MAX_GATHERING)
    return min(rate.window / 20, _MAX_GATHERING)


@dataclass(slots=True)
class Retry:
    """What the pause depends on, apart from the denial."""

    denials: int = 0  # the earlier denials of this caller, or those since the settle
    after_settle: bool = False  # this process has settled a hold since the caller became the first
    has_followers: bool = False
    recent_share: float = 0  # of the line
    gathering: float = 0

    def pause(self, denial: Decision, least: float, time_left: float) -> float:
        shortest, longest = self._bounds(denial, least)
        latest = least + (time_left - least) / 2  # the other half is for the answer
        return _random.uniform(min(shortest, latest), min(longest, latest))

    def _bounds(self, denial: Decision, least: float) -> tuple[float, float]:
        if denial.retry_after is None:
            first = _FIRST_POLL_AFTER_SETTLE if self.after_settle else _FIRST_POLL
            poll = min(math.ldexp(first, min(self.denials, 32)), _LAST_POLL)
            return poll, poll * 1.5
        if not self.has_followers:
            return least, least + min(least / 10, _MAX_JITTER)
        if least < self.gathering / 2:
            return self.gathering / 2, self.gathering
        # The quota of a window may return all at once, and the line that asks first gets it. So the more a line has
        # got lately, the later it asks.
        latest = min(least / 25, _MAX_JITTER)
        handicap = latest * math.sqrt(self.recent_share)
        return least + handicap, least + handicap + latest / 10
