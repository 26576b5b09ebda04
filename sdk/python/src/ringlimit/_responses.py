"""The headers and error responses that the middleware sends."""

import json
import math
import time
from http import HTTPStatus
from typing import NamedTuple

from ._types import Decision, Json

Headers = list[tuple[str, str]]

_QUOTA_EXCEEDED = "https://iana.org/assignments/http-problem-types#quota-exceeded"
_REDUCED_CAPACITY = "https://iana.org/assignments/http-problem-types#temporary-reduced-capacity"

_TYPES = {"unavailable": _REDUCED_CAPACITY, "missing_dimension": "about:blank"}
_DETAILS = {
    "unavailable": "the node that counts this limit could not be reached, and the rule fails closed",
    "missing_dimension": "the request lacks a value that this limit counts by",
    "cost_exceeds_limit": "the request costs more than this limit can ever allow",
    "in_use": "the limit is reserved by requests that are still running; try again when one of them has finished",
    "blocked": "the client is blocked",
    "too_many_holds": "too many requests are still running; try again when some of them have finished",
}
_REASONS_WITH_UNKNOWN_WAIT = ("in_use", "too_many_holds", "unavailable")


class Refusal(Exception):
    """Ends a request with an error response."""

    def __init__(self, status: HTTPStatus, members: Json, headers: Headers | None = None) -> None:
        problem = {"type": "about:blank", "title": status.phrase, "status": status.value, **members}
        self.status = status
        self.body = json.dumps(problem, separators=(",", ":")).encode()
        self.headers = [
            *(headers or ()),
            ("Content-Type", "application/problem+json"),
            ("Content-Length", str(len(self.body))),
            ("Cache-Control", "no-store"),
        ]


class _Reset(NamedTuple):
    seconds: float
    unix_time: float


def admit(decision: Decision) -> Headers:
    """Return the rate limit headers of an allowed request, or raise the Refusal of a denied request."""
    if decision.allowed:
        return _limit_headers(decision)
    if decision.error:
        raise Refusal(HTTPStatus.SERVICE_UNAVAILABLE, {"detail": "no node could be reached to decide the request"})
    headers = _limit_headers(decision)
    if decision.reason in _REASONS_WITH_UNKNOWN_WAIT:
        headers.append(("Retry-After", "1"))
    elif decision.retry_after:
        headers.append(("Retry-After", str(math.ceil(decision.retry_after))))
    status = HTTPStatus.SERVICE_UNAVAILABLE if decision.reason == "unavailable" else HTTPStatus.TOO_MANY_REQUESTS
    raise Refusal(status, _denial_members(decision), headers)


def _limit_headers(decision: Decision) -> Headers:
    if decision.limit is None or decision.reason == "unavailable":
        return []
    headers = [
        ("RateLimit-Limit", str(decision.limit)),
        ("RateLimit-Remaining", str(decision.remaining)),
        ("X-RateLimit-Limit", str(decision.limit)),
        ("X-RateLimit-Remaining", str(decision.remaining)),
    ]
    if reset := _reset(decision):
        headers.append(("RateLimit-Reset", str(math.ceil(reset.seconds))))
        headers.append(("X-RateLimit-Reset", str(math.ceil(reset.unix_time))))
    return headers


def _reset(decision: Decision) -> _Reset | None:
    """Return when a denied client may retry, or when an allowed client has its whole quota again."""
    now = time.time()
    if not decision.allowed:
        return _Reset(decision.retry_after, now + decision.retry_after) if decision.retry_after else None
    if not decision.reset_at:
        return None
    reset_at = decision.reset_at.timestamp()
    return _Reset(max(0, round(reset_at - now - decision.delay, 3)), reset_at)


def _denial_members(decision: Decision) -> Json:
    members: Json = {"type": _TYPES.get(decision.reason or "", _QUOTA_EXCEEDED)}
    if decision.rule:
        members["violated-policies"] = _violated_policies(decision)
    if decision.limit is not None:
        members["limit"] = decision.limit
    if decision.retry_after:
        members["retry_after"] = math.ceil(decision.retry_after)
    if decision.reason in _DETAILS:
        members["detail"] = _DETAILS[decision.reason]
    return members


def _violated_policies(decision: Decision) -> list[str | None]:
    """Return the limits whose quota is exceeded or, if there are none, the limits that no node could decide."""
    unavailable = decision.reason == "unavailable"
    denials = [limit for limit in decision.limits or [decision] if not limit.allowed and not limit.shadow]
    return [limit.rule for limit in denials if (limit.reason == "unavailable") == unavailable]
