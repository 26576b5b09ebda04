"""Keeps the callers that wait for one counter in order. This module does no I/O, and takes no locks."""

import math
from collections import OrderedDict
from collections.abc import Callable
from dataclasses import replace
from itertools import islice

from ._retry import Retry
from ._types import Decision
from ._wait_request import BUCKETS, WaitRequest

# How many callers may check at the same time while nobody in their line has been denied. Allowed calls then rarely
# wait for each other, and a large batch does not send all its checks in vain.
_MOST_UNINFORMED = 32
# How many callers may check at the same time if a decision has shown that there is quota for them.
_MOST_RELEASED = 256
# A large batch would take quadratic time if each late caller went through the whole line. So in a long line, the
# callers that seem late are judged together, at an interval of _REST_PER_CALLER seconds for each caller.
_LONG_LINE = 256
_REST_PER_CALLER = 20e-6


class Place:
    """One caller's place in a line. wake interrupts the caller's sleep, and must not block."""

    def __init__(self, request: WaitRequest, wake: Callable[[], None]) -> None:
        self.request = request
        self.wake = wake
        self.is_released = False  # the caller may check
        self.has_checked = False
        self.end = math.inf  # of the time that the caller has
        self.dismissal: Decision | None = None  # the caller has too little time, and its units have left the line
        self.judged_at = math.inf  # the caller seems late, and has to ask for its dismissal again at this time
        self.joined_until = 0  # the line's joined units, including this caller's
        self.served_before = 0  # the line's served units at the release


class Line:
    """Once a caller is denied, only the first caller checks again, and then those for whom there is quota.

    If all of them did, a newcomer could overtake a caller any number of times.
    """

    def __init__(self) -> None:
        self.places: OrderedDict[Place, None] = OrderedDict()
        self.denial: Decision | None = None  # the first denial, or the latest that a first caller has got
        self.is_freed = False  # this process has settled a hold since the first caller last looked
        self._retry_at = 0.0  # of that denial
        self._largest_cost = math.inf  # that the limit of that denial can allow
        self._next_dismissal = -math.inf  # the earliest time to go through the line again

        # These count the least that the callers cost.
        self._joined = 0
        self._left = 0
        self._released = 0

        self._served = 0  # the units of the callers that have been allowed; only differences matter
        self._served_at_denial = 0
        # The part of the limit that the line has been served between two denials of its first caller, on average.
        self._recent_share = 0.0

    @property
    def first(self) -> Place:
        return next(iter(self.places))

    def join(self, place: Place, end: float, now: float) -> None:
        place.end = end
        self.places[place] = None
        self._joined += place.request.least_units
        place.joined_until = self._joined
        if self._lets_newcomer_check(place, now):
            self.release(place)

    def release(self, place: Place) -> None:
        if place.is_released or place.dismissal is not None:
            return
        place.is_released = True
        place.served_before = self._served
        self._released += place.request.least_units
        place.wake()

    def may_check(self, place: Place) -> bool:
        if self._may_never_fit(place):
            self.release(place)  # it learns at once that its cost can never fit
        return place.is_released

    def denied(self, place: Place, denial: Decision, retry: Retry, now: float) -> bool:
        """Report whether the caller is the first, and then describe the line in retry. Others wait for a release."""
        place.has_checked = True
        is_first = place is self.first
        if self.denial is None:
            for other in self.places:
                other.wake()  # it can now tell whether it has enough time
        if is_first or self.denial is None:
            self.denial = denial
            self._retry_at = now + (denial.retry_after or 0)
            is_unbounded = denial.limit is None or place.request.counts_requests(denial)
            self._largest_cost = math.inf if is_unbounded else denial.limit or 0
        if not is_first:
            self._withdraw_release(place)
            return False
        share = min((self._served - self._served_at_denial) / (denial.limit or 1), 1)
        self._recent_share += (share - self._recent_share) / 4
        self._served_at_denial = self._served
        retry.recent_share = self._recent_share
        retry.has_followers = len(self.places) > 1
        return True

    def free(self) -> None:
        """Wake the first caller, because this process has settled a hold on the line's counter."""
        self.is_freed = True
        self.first.wake()

    def leave(self, place: Place, allowed: Decision | None) -> None:
        """Take a caller out of the line. allowed is its decision, if it has been served."""
        if place is self.first:
            self._retry_at = -math.inf  # the next caller may need less quota
        self._withdraw_release(place)
        del self.places[place]
        if place.dismissal is None:
            self._left += place.request.least_units
        if not self.places:
            return
        if self.denial is None:
            for other in islice(self.places, _MOST_UNINFORMED):
                self.release(other)
        else:
            self.release(self.first)
        if allowed and not allowed.error:
            self._serve(place, allowed)

    def dismissal_of(self, place: Place, now: float) -> Decision | None:
        """Return the denial for a caller that waits for its release, if it cannot be served in time."""
        if self.denial is None or place.dismissal is not None:
            return place.dismissal
        least = self._least_wait(place, place.joined_until - self._left - self._released, now)
        seems_late = least >= place.end - now
        place.judged_at = math.inf
        if now >= place.end:
            self._dismiss(place, self.denial, least)
        elif seems_late and now < self._next_dismissal:
            place.judged_at = self._next_dismissal
        elif seems_late:
            self._dismiss_late_callers(self.denial, now)
        return place.dismissal

    def _dismiss_late_callers(self, denial: Decision, now: float) -> None:
        """Go through the line in order, because a caller does not wait for those ahead who are about to give up."""
        if len(self.places) > _LONG_LINE:
            self._next_dismissal = now + len(self.places) * _REST_PER_CALLER
        ahead = 0
        for place in self.places:
            if place.is_released or place.dismissal is not None or self._may_never_fit(place):
                continue
            least = self._least_wait(place, ahead + place.request.least_units, now)
            if least < place.end - now:
                ahead += place.request.least_units
            else:
                self._dismiss(place, denial, least)

    def _dismiss(self, place: Place, denial: Decision, least_wait: float) -> None:
        place.dismissal = replace(denial, retry_after=None if denial.retry_after is None else least_wait)
        self._left += place.request.least_units
        place.wake()

    def _least_wait(self, place: Place, units: int, now: float) -> float:
        """Return the least time until a caller is served, if so many units wait for a release, including its own."""
        if self.denial is None or self.denial.retry_after is None:
            return 0
        until_retry = max(self._retry_at - now, 0)
        rate = place.request.rate
        if rate is None or not self.denial.limit:
            return until_retry
        windows = max(units, 0) / rate.limit
        if rate.algorithm == "leaky_bucket":  # the owner's queue is full too
            windows += max(self.denial.limit - 1 - place.request.units, 0) / rate.limit
        if rate.algorithm not in BUCKETS:  # the quota of a whole window may return at once
            windows = math.floor(windows)
        return until_retry + windows * rate.window

    def _may_never_fit(self, place: Place) -> bool:
        return not place.has_checked and place.request.cost > self._largest_cost

    def _lets_newcomer_check(self, place: Place, now: float) -> bool:
        """After a denial, a newcomer checks only if that check is sure to be denied too.

        The newcomer then does not wait in vain after a reset or a refund, which the first caller sleeps through.
        """
        if self.denial is None:
            return len(self.places) <= _MOST_UNINFORMED
        return place.request.units >= self.first.request.units and self._retry_at - now > 1

    def _withdraw_release(self, place: Place) -> None:
        if place.is_released:
            place.is_released = False
            self._released -= place.request.least_units

    def _serve(self, place: Place, allowed: Decision) -> None:
        """Release the next callers, as far as quota is left. Otherwise a line would serve one caller per round trip."""
        counts_requests = place.request.counts_requests(allowed)

        def cost_of(other: Place) -> int:
            return 1 if counts_requests else other.request.cost_under(allowed)

        left = math.inf if allowed.remaining is None else allowed.remaining
        left -= self._served - place.served_before  # other callers may have been served since the decision
        self._served += cost_of(place)
        if allowed.delay:  # no quota goes unused, and the turns must stay in order
            return
        for other in islice(self.places, _MOST_RELEASED):
            left -= cost_of(other)
            if left < 0:
                return
            self.release(other)
