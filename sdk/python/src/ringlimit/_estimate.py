"""Keeps a reservation from taking much more than its caller meant."""

from collections.abc import Mapping

from ._errors import InputError
from ._exchange import Omitted
from ._numbers import Number
from ._shadow import is_shadow
from ._types import Fields


def require_amount(estimate: Number | Omitted | None, fields: Fields) -> Number | None:
    """Return the estimate to send. Raise InputError if the caller has not said how much to reserve."""
    if not isinstance(estimate, Omitted):
        return estimate
    if fields.get("cost") is None and not _sets_amount(fields.get("limit")) and not is_shadow(fields):
        advice = "pass an estimate, cost=1 for one request or one slot, or estimate=None for the rule's estimate"
        raise InputError(f"estimate: is missing; {advice}", "estimate")
    return None


def _sets_amount(limit: object) -> bool:
    return isinstance(limit, Mapping) and (limit.get("estimate") is not None or limit.get("algorithm") == "concurrency")
