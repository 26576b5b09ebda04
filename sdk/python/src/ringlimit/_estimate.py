"""Detects a reservation that has taken much more than its caller probably meant."""

from ._numbers import Number
from ._types import Decision, Fields

_DEFAULT_ESTIMATE = 1000

MISSING_ESTIMATE = (
    "reserve was called without an estimate or a cost, and has reserved %d units. Unless the rule has an estimate, "
    "such a call reserves 1,000 units or all that are left, and counts them if you do not settle another cost. "
    "Pass cost=1 to count one request, or estimate=N if the cost is not known yet."
)


def names_amount(estimate: Number | None, fields: Fields) -> bool:
    limit = fields.get("limit")
    return estimate is not None or fields.get("cost") is not None or bool(limit and limit.get("estimate") is not None)


def held_by_default(decision: Decision) -> int:
    """Return the units held if they look like the default estimate, or else 0. A concurrency limit holds one unit."""
    for limit in (decision, *decision.limits):
        if limit.held == _DEFAULT_ESTIMATE or (limit.held > 1 and limit.remaining == 0):
            return limit.held
    return 0
