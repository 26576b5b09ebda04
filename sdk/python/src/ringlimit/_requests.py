"""Turns the arguments of a call into the request that the nodes get. This module does no I/O."""

from collections.abc import Mapping
from typing import Any

from ._errors import InputError
from ._keys import fit, id_text, to_key
from ._namespace import MISSING_NAMESPACE, own_prefix
from ._numbers import MAX_NUMBER, to_cost, to_number, to_quota
from ._options import to_flag
from ._types import Json

MAX_WINDOW_SECONDS = 36525 * 86400


class PreparedLimit(dict[str, Any]):
    """A limit as the nodes get it. A store sends the same one with many requests, so it must not be changed."""


def prepare(arguments: Mapping[str, Any], name_prefix: str | None) -> Json:
    """Return a new request, or raise InputError. Mistakes that this function does not know are left to the node."""
    # A node that is too old refuses the field readable. Without it, such a node would count differently.
    request = {"readable": False, **arguments}
    if "key" in request:
        request["key"] = to_key(request["key"])
    if request.get("cost") is not None:
        request["cost"] = to_cost("cost", request["cost"])
    if request.get("estimate") is not None:
        request["estimate"] = _to_estimate("estimate", request["estimate"])
    attributes = request.get("attributes")
    if attributes and isinstance(attributes, Mapping):
        request["attributes"] = {name: _attribute(value) for name, value in attributes.items()}
    limit = request.get("limit")
    if limit and not isinstance(limit, PreparedLimit) and isinstance(limit, Mapping):
        request["limit"] = prepare_limit(limit, name_prefix)
        if request.get("rule") and request["rule"] == limit.get("name"):
            request["rule"] = request["limit"]["name"]
    return request


def without_none(fields: Mapping[str, Any]) -> Json:
    return {name: value for name, value in fields.items() if value is not None}


def _to_estimate(field: str, value: object) -> int:
    """The real cost is not known yet, so a hold reserves at least one unit."""
    return max(to_cost(field, value), 1)


def _attribute(value: object) -> object:
    text = id_text(value)
    return value if text is None else fit(text)


def prepare_limit(given: Mapping[str, Any], name_prefix: str | None) -> PreparedLimit:
    limit = PreparedLimit(given)
    if "namespace" in limit:
        own = own_prefix(limit.pop("namespace"))
        name_prefix = name_prefix if own is None else own
    if name_prefix is None:
        raise InputError(MISSING_NAMESPACE, "limit")
    if "shadow" in limit:
        limit["shadow"] = _to_shadow(limit["shadow"])
    _fit_numbers(limit)
    _add_namespace(limit, name_prefix)
    return limit


def _to_shadow(value: object) -> bool:
    try:
        return to_flag("limit.shadow", value)
    except ValueError as error:
        raise InputError(str(error), "limit.shadow") from None


def _fit_numbers(limit: Json) -> None:
    if "limit" in limit:
        limit["limit"] = to_quota("limit.limit", limit["limit"])
    if limit.get("burst") is not None:
        limit["burst"] = to_quota("limit.burst", limit["burst"], MAX_NUMBER - 1)
    if limit.get("estimate") is not None:
        limit["estimate"] = _to_estimate("limit.estimate", limit["estimate"])
    if limit.get("window_s") is not None:
        _fit_window(limit)
    if limit.get("billing_day") is not None:
        limit["billing_day"] = _to_billing_day(limit["billing_day"])


def _to_billing_day(given: object) -> int:
    day = to_number("limit.billing_day", given)
    if day not in range(1, 32):
        raise InputError(f"limit.billing_day: is {given!r:.40}; it must be from 1 to 31", "limit.billing_day")
    return int(day)


def _fit_window(limit: Json) -> None:
    """The field window_s takes only whole seconds, so any other length goes into the field window."""
    seconds = to_number("limit.window_s", limit["window_s"])
    limit["window_s"] = to_cost("limit.window_s", seconds, MAX_WINDOW_SECONDS)
    if seconds < limit["window_s"] and limit.get("window") is None:
        del limit["window_s"]
        limit["window"] = f"{to_cost('limit.window_s', seconds * 1000)}ms"


def _add_namespace(limit: Json, name_prefix: str) -> None:
    """A store's label is shown in place of the name, so it gets the namespace too. An empty name stays invalid."""
    for field in ("name", "label"):
        text = limit.get(field)
        if text and isinstance(text, str):
            limit[field] = name_prefix + text
