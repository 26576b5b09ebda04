"""Decides when a waiting caller checks, sleeps or gives up. This module does no I/O."""

import math
import threading
from typing import Literal, Self

from ._errors import DeniedError, InputError
from ._line import Line, Place
from ._retry import Retry, gathering_time, least_pause
from ._turns import SpareTurns
from ._types import Decision
from ._wait_request import enforced_limits, is_concurrency

_MAX_SPARE_TIME = 1.0
_MAX_KNOWN_DELAYS = 10_000

Step = Literal["check", "peek"] | float
"""A request to send, or the seconds to sleep unless the caller is woken."""


class Lines:
    """The lines of a client's threads, or of the tasks in one event loop."""

    def __init__(self, spare_turns: SpareTurns) -> None:
        self.lock = threading.Lock()  # nothing blocks while it is held, so it also suits tasks and green threads
        self.by_counter: dict[str, Line] = {}
        self.spare_turns = spare_turns
        self.longest_delays: dict[str, float] = {}  # by counter, as far as decisions have shown them

    def free(self, counter: str) -> None:
        """Wake a counter's line, because this process has settled a hold on that counter."""
        with self.lock:
            if line := self.by_counter.get(counter):
                line.free()


class Wait:
    """One caller's wait. The caller follows next_step in a with block, until answered returns a decision.

    The methods raise DeniedError as soon as waiting cannot help.
    """

    def __init__(self, lines: Lines, place: Place, timeout: float | None, now: float) -> None:
        if timeout is not None and not timeout >= 0:
            raise InputError(f"timeout is {timeout}; it must be a number of seconds, or None", "timeout")
        self._lines = lines
        self._place = place
        self._request = place.request
        self._line: Line | None = None
        self._end = math.inf if timeout is None else now + timeout
        self._retry = Retry()
        self._sleeps_until: float | None = None
        self._step: Step = 0.0
        self._turn_is_in_time = False  # a peek has just shown it
        self._allowed: Decision | None = None
        self._turn = 0.0

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        with self._lines.lock:
            if self._line and self._place in self._line.places:
                self._line.leave(self._place, self._allowed)
            if self._line and not self._line.places:
                self._lines.by_counter.pop(self._request.counter, None)

    def next_step(self, now: float) -> Step:
        with self._lines.lock:
            line = self._line or self._join(now)
            pause = self._time_in_line(line, now) or self._time_until_retry(line, now)
        self._step = pause or ("peek" if self._needs_peek(now) else "check")
        return self._step

    def answered(self, decision: Decision, now: float, unix_time: float) -> Decision | None:
        """Take the answer to a step. Return the decision with which the caller is served, after its delay."""
        self._turn_is_in_time = False
        if self._step == "peek" and not decision.error:
            if turn := self._take_spare_turn(decision, now):
                return self._serve(turn, now)
            if decision.allowed:
                self._refuse_late_turn(decision, now)
                return None
        if not decision.allowed:
            self._denied(decision, now, unix_time)
            return None
        self._refuse_unkept_slot(decision)
        self._note_delay(decision)
        return self._serve(decision, now)

    def time_until_turn(self, now: float) -> float:
        """Return the delay that is left for a served caller. Raise DeniedError if its turn comes after the timeout."""
        if self._allowed and self._allowed.delay and self._turn > self._end:
            raise _late_turn(self._allowed)
        return max(self._turn - now, 0)

    def give_back_turn(self, now: float) -> None:
        """Leave the turn of a served caller that has given up to a later caller."""
        if self._allowed:
            self._lines.spare_turns.give_back(self._request.name, self._allowed, self._turn, now)

    def _join(self, now: float) -> Line:
        self._line = self._lines.by_counter.get(self._request.counter) or Line()
        self._line.join(self._place, self._end, now)
        self._lines.by_counter[self._request.counter] = self._line
        return self._line

    def _time_in_line(self, line: Line, now: float) -> float:
        """Return how long the caller can sleep unless it is released, or 0 if it may check."""
        if line.may_check(self._place):
            return 0
        time_left = self._end - now
        denial = line.dismissal_of(self._place, now)
        if denial is not None:
            raise DeniedError(denial) from denial.error
        if time_left <= 0:  # nothing suggests that the quota is used up, so even a timeout of 0 gets its check
            line.release(self._place)
        return max(min(time_left, self._place.judged_at - now), 0)

    def _time_until_retry(self, line: Line, now: float) -> float:
        if self._sleeps_until is None:
            return 0
        if line.is_freed:
            line.is_freed = False
            self._retry = Retry(after_settle=True)
        elif now < self._sleeps_until:
            return self._sleeps_until - now
        self._sleeps_until = None
        return 0

    def _denied(self, denial: Decision, now: float, unix_time: float) -> None:
        with self._lines.lock:
            line = self._lines.by_counter[self._request.counter]
            least = least_pause(denial, is_waiting=line.denial is not None)
            if least is None or least >= self._end - now:
                raise DeniedError(denial) from denial.error
            is_first = line.denied(self._place, denial, self._retry, now)
        if is_first:
            self._retry.gathering = gathering_time(self._request, denial, unix_time)
            self._sleeps_until = now + self._retry.pause(denial, least, self._end - now)
            self._retry.denials += 1

    def _serve(self, decision: Decision, now: float) -> Decision:
        self._allowed = decision
        self._turn = now + decision.delay
        return decision

    def _refuse_unkept_slot(self, decision: Decision) -> None:
        if self._request.holds or self._request.algorithm:  # the request itself shows a limit in code
            return
        if self._request.is_free:  # no limit has counted it, so all of them look like concurrency limits
            return
        for each in enforced_limits(decision):
            if is_concurrency(each):
                raise keeps_no_slot(each.rule)

    def _needs_peek(self, now: float) -> bool:
        """A turn that was taken cannot be given back, so peek if a leaky bucket's turn may come too late."""
        if self._turn_is_in_time:
            return False
        if not self._request.holds and self._lines.spare_turns.has(self._request.name, now):
            return True
        if self._end == math.inf or not self._request.may_delay:
            return False
        longest = self._lines.longest_delays.get(self._request.counter, math.inf)
        return longest > 0 and now + longest > self._latest_turn(now)

    def _note_delay(self, allowed: Decision) -> None:
        if not self._request.may_delay or allowed.error:
            return
        longest = self._request.longest_delay(allowed)
        if longest is None:
            return
        if len(self._lines.longest_delays) >= _MAX_KNOWN_DELAYS:
            self._lines.longest_delays = {}
        self._lines.longest_delays[self._request.counter] = longest

    def _take_spare_turn(self, preview: Decision, now: float) -> Decision | None:
        if self._request.holds:  # a spare turn has no hold
            return None
        return self._lines.spare_turns.take(self._request.name, preview, now, self._latest_turn(now))

    def _refuse_late_turn(self, preview: Decision, now: float) -> None:
        if preview.delay and now + preview.delay > self._latest_turn(now):
            raise _late_turn(preview)
        self._turn_is_in_time = True

    def _latest_turn(self, now: float) -> float:
        """Keep some time free before the timeout.

        Under overload, every caller gets nearly the latest turn that it accepts. Without spare time, the time that the
        check takes would make all of them too late.
        """
        return self._end - min((self._end - now) / 10, _MAX_SPARE_TIME)


def keeps_no_slot(name: object) -> InputError:
    return InputError(
        f"the limit {name!r} is a concurrency limit, and wait cannot keep a slot; use reserve with a timeout", "limit"
    )


def _late_turn(decision: Decision) -> DeniedError:
    return DeniedError(Decision(allowed=False, retry_after=decision.delay, rule=decision.rule))
