"""What a waiting caller can tell about its counter from its request and the decisions. This module does no I/O."""

import math
import re
from collections.abc import Mapping
from dataclasses import dataclass

from ._types import Decision, Json

BUCKETS = ("token_bucket", "leaky_bucket")

# From this limit on, a node may answer from a lease. Such an answer can show the whole quota as remaining.
_LEAST_LEASED_LIMIT = 400

_DURATION_PART = re.compile(r"([0-9]+\.?[0-9]*|\.[0-9]+)(ms|s|m|h|d)")
_UNIT_SECONDS = {"ms": 0.001, "s": 1, "m": 60, "h": 3600, "d": 86400}


@dataclass(frozen=True, slots=True)
class Rate:
    """A limit in code that allows some units in a window of a known length. Decisions do not show this of a rule."""

    algorithm: str
    limit: int
    window: float


class WaitRequest:
    """The facts of a prepared request. It may still be invalid, which the first check then shows."""

    def __init__(self, request: Json, *, holds: bool) -> None:
        limit = request.get("limit")
        limit = limit if isinstance(limit, Mapping) else {}
        cost = request.get("cost")
        estimate = (request.get("estimate") or limit.get("estimate")) if holds else None
        self.holds = holds
        self.counter = counter_of(request)
        self.name = repr([self.counter, cost, request.get("claimed"), request.get("secret")])  # of its turns
        # None for rules. The nodes' default may also be fixed_window, for which a caller waits in the same way.
        self.algorithm: str | None = (limit.get("algorithm") or "sliding_window") if limit else None
        may_need_slot = holds and self.algorithm in (None, "concurrency")
        self.is_free = cost == 0 and not may_need_slot  # it needs nothing that other callers wait for
        has_queue = self.algorithm == "leaky_bucket" and limit.get("burst") != 0
        self.may_delay = cost != 0 and (not limit or has_queue)
        self.rate = _rate_of(self.algorithm, limit)
        self.cost: int = cost or 1  # unlike an estimate, it must fit into the limit
        self.least_units = 1 if holds else self.cost  # a job may turn out to cost next to nothing
        self.units: int = cost or estimate or 1
        self._names_amount = bool(cost or estimate)

    def cost_under(self, decision: Decision) -> int:
        """Return how much of the decision's remaining quota this request needs."""
        if self.holds and not self._names_amount:
            return decision.held or 1  # the rule's estimate
        return self.units

    def counts_requests(self, decision: Decision) -> bool:
        """Report whether this request's own decision shows that the limit ignores costs."""
        if self.algorithm is not None or decision.limit is None:
            return self.algorithm == "concurrency"
        holds_one_slot = self.holds and decision.allowed and decision.held <= 1 and bool(decision.remaining)
        return holds_one_slot or self.cost > decision.limit

    def longest_delay(self, allowed: Decision) -> float | None:
        """Return the delay of a full queue, judging by this request's own decision, or None if that shows nothing."""
        longest = 0.0
        is_shown = True
        for each in enforced_limits(allowed):
            if each.limit is None or each.remaining is None or each.limit <= 1:
                continue
            ahead = each.limit - each.remaining - (each.held or self.units)  # at most 1 too high
            if each.delay:
                longest = max(longest, each.delay * each.limit / (ahead - 1) if ahead > 1 else math.inf)
            elif ahead < 1:  # an empty queue delays nobody either
                is_shown = False
        return longest if is_shown or longest else None


def counter_of(request: Json) -> str:
    """Return a name for the fields of a prepared request that select its counters."""
    limit = request.get("limit")
    if isinstance(limit, Mapping):
        selection = [_sorted({name: value for name, value in limit.items() if name != "estimate"})]
    else:
        selection = [request.get("route"), request.get("tier"), _sorted(request.get("attributes"))]
    return repr([request.get("key"), request.get("ip"), *selection])


def enforced_limits(decision: Decision) -> list[Decision]:
    return [each for each in decision.limits or (decision,) if not each.shadow]


def is_concurrency(checked: Decision) -> bool:
    """Judge by a limit that has allowed an ordinary check. Any other algorithm has counted at least one unit."""
    if checked.source != "owner" or checked.remaining is None or (checked.limit or 0) >= _LEAST_LEASED_LIMIT:
        return False
    return checked.remaining + checked.in_use == checked.limit and checked.remaining > 0


def _sorted(fields: object) -> object:
    return sorted(map(repr, fields.items())) if isinstance(fields, Mapping) else fields


def _rate_of(algorithm: str | None, limit: Mapping[str, object]) -> Rate | None:
    units = limit.get("limit")
    window = limit.get("window_s") or _seconds_of(limit.get("window"))
    if isinstance(algorithm, str) and isinstance(units, int) and isinstance(window, int | float) and units and window:
        return Rate(algorithm, units, window)
    return None


def _seconds_of(window: object) -> float | None:
    """Return None for anything but a duration such as "1m30s". The length of a calendar window varies."""
    if not isinstance(window, str) or _DURATION_PART.sub("", window):
        return None
    return sum(float(number) * _UNIT_SECONDS[unit] for number, unit in _DURATION_PART.findall(window))
