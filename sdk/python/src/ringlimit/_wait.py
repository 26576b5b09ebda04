"""Decides how long wait sleeps, and when it gives up. This module does no I/O."""

import math
import random
from collections.abc import Callable, Iterator

from ._errors import DeniedError, InputError
from ._types import Decision

_MIN_PAUSE = 0.001
_MAX_JITTER = 10.0
_MAX_SPARE_TIME = 1.0

# Nobody knows when running requests will end. Most end soon, so the pause starts short and then doubles.
_REASONS_OF_HOLDS = ("in_use", "too_many_holds")
_FIRST_PAUSE_FOR_HOLDS = 0.1
_LAST_PAUSE_FOR_HOLDS = 1.0

# The budget is measured in seconds. It gains ten retries per second, and one for every five calls of wait.
_RETRY_COST = 0.1
_FIRST_ATTEMPT_EARNS = _RETRY_COST / 5
_RESERVE = 256 * _RETRY_COST

# The default generator would repeat the same pauses in processes that were forked without Python's hooks.
_random = random.SystemRandom()


class RetryBudget:
    """Limits a client's failed retries, so that denied callers do not multiply the load.

    Threads share it without a lock, because a race miscounts only one retry.
    """

    def __init__(self) -> None:
        self._full_at = -math.inf

    def earn(self) -> None:
        self._full_at -= _FIRST_ATTEMPT_EARNS

    def spend(self, now: float) -> bool:
        full_at = max(now, self._full_at) + _RETRY_COST
        if full_at - now > _RESERVE:
            return False
        self._full_at = full_at
        return True

    def give_back(self) -> None:
        self._full_at -= _RETRY_COST


class Wait:
    """The state of one call of wait."""

    def __init__(self, budget: RetryBudget, timeout: float | None, now: float) -> None:
        if timeout is not None and not timeout >= 0:
            raise InputError(f"timeout is {timeout}; it must be a number of seconds, or None", "timeout")
        self._budget = budget
        self._end = math.inf if timeout is None else now + timeout
        self._denials = 0
        budget.earn()

    @property
    def has_timeout(self) -> bool:
        return self._end < math.inf

    def refuse_late_turn(self, preview: Decision, now: float) -> None:
        """Raise DeniedError if a peek shows a turn that leaves no spare time before the timeout.

        Under overload, every caller gets nearly the latest turn that it accepts. Without spare time, the time that the
        check takes would make all of them too late.
        """
        if preview.delay and now + preview.delay > self.latest_turn(now):
            raise _late_turn(preview)

    def latest_turn(self, now: float) -> float:
        return self._end - min((self._end - now) / 10, _MAX_SPARE_TIME)

    def pauses_after(self, denial: Decision, clock: Callable[[], float]) -> Iterator[float]:
        """Yield the times to sleep until the next check is due, and the budget permits it."""
        yield self.pause_after(denial, clock())
        jitter = _RETRY_COST
        while not self._budget.spend(clock()):
            yield self._with_jitter(denial, _RETRY_COST, jitter, clock())
            jitter = min(2 * jitter, _MAX_JITTER)

    def pause_after(self, denial: Decision, now: float) -> float:
        """Return how long to sleep until the next check is due. Raise DeniedError if waiting cannot help."""
        if denial.error:  # the check may have been counted
            raise DeniedError(denial) from denial.error
        if denial.retry_after is not None:
            pause = max(denial.retry_after, _MIN_PAUSE)
            jitter = min(self._doubled(pause), _MAX_JITTER)
        elif denial.reason in _REASONS_OF_HOLDS:
            pause = min(self._doubled(_FIRST_PAUSE_FOR_HOLDS), _LAST_PAUSE_FOR_HOLDS)
            jitter = pause
        else:
            raise DeniedError(denial)
        self._denials += 1
        return self._with_jitter(denial, pause, jitter, now)

    def time_until_turn(self, decision: Decision, now: float) -> float:
        """Return the delay of an allowed request. Raise DeniedError if its turn comes after the timeout."""
        if self._denials:
            self._budget.give_back()
        if decision.delay and now + decision.delay > self._end:
            raise _late_turn(decision)
        return decision.delay

    def _with_jitter(self, denial: Decision, pause: float, jitter: float, now: float) -> float:
        spare_time = self._end - now - pause
        if spare_time <= 0:
            raise DeniedError(denial)
        return pause + _random.uniform(0, min(jitter, spare_time / 2))  # the other half is for the next check

    def _doubled(self, seconds: float) -> float:
        return math.ldexp(seconds, min(self._denials, 32))


def _late_turn(decision: Decision) -> DeniedError:
    return DeniedError(Decision(allowed=False, retry_after=decision.delay, rule=decision.rule))
