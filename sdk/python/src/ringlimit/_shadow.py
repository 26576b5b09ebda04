"""Shadow limits, and how the client imitates them for nodes of version 0.7.0. This module does no I/O."""

from collections.abc import Mapping
from typing import Any

from ._options import to_flag
from ._types import Json

_FIELDS_OF_A_LIMIT = ("rule", "allowed", "limit", "remaining", "held", "in_use", "retry_after_ms", "reset_at", "reason")
_FIELDS_OF_THE_REQUEST = ("hold", "per_address")


def is_shadow(request: Mapping[str, Any] | None) -> bool:
    """Report whether the request has a shadow limit. The request may be invalid."""
    limit = request.get("limit") if request else None
    if not isinstance(limit, Mapping) or "shadow" not in limit:
        return False
    try:
        return to_flag("shadow", limit["shadow"])
    except ValueError:
        return False


def without_shadow(request: Json) -> Json:
    """Return the request with an enforced limit, which has the same counter."""
    if not is_shadow(request):
        return request
    limit = {name: value for name, value in request["limit"].items() if name != "shadow"}
    return {**request, "limit": limit}


def as_shadow(verdict: Json) -> Json:
    """Turn a node's answer for an enforced limit into the answer for a shadow limit."""
    if "rule" not in verdict or verdict.get("reason") == "blocked":  # the client is banned or exempt
        return verdict
    limits = verdict.get("limits") or [verdict]
    shadowed = _only(verdict, _FIELDS_OF_THE_REQUEST)
    shadowed["allowed"] = True
    shadowed["limits"] = [{**_only(limit, _FIELDS_OF_A_LIMIT), "shadow": True} for limit in limits]
    if "response" in verdict:
        shadowed["response"] = {"headers": {}}
    return shadowed


def _only(verdict: Json, fields: tuple[str, ...]) -> Json:
    return {name: verdict[name] for name in fields if name in verdict}
