"""The requests and results of the HTTP API."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, Literal, Required, TypedDict

from ._errors import Error
from ._keys import Key
from ._numbers import Number

Json = dict[str, Any]


class Limit(TypedDict, total=False):
    """A limit that applies instead of the cluster's rules. Each field has the same meaning as in a rule."""

    name: Required[str]
    namespace: str
    """Replaces the client's namespace and RINGLIMIT_NAMESPACE, so that several services can share the limit."""
    algorithm: Literal[
        "token_bucket",
        "leaky_bucket",
        "fixed_window",
        "sliding_window",
        "sliding_window_log",
        "sliding_window_counter",
        "concurrency",
    ]
    """The default is sliding_window, or fixed_window for a calendar period, or with starts."""
    limit: Required[Number]
    """A fraction is rounded down, but not to 0. No number is too large, so math.inf means unlimited."""
    window: str
    """A duration such as "15m", or the calendar's "day", "week", "month" or "year", which begins in timezone."""
    window_s: Number
    burst: Number
    """The size of a token bucket, or of a leaky bucket's queue. The default is the limit, and 0 means no queue."""
    starts: Literal["clock", "first_request"]
    timezone: str
    billing_day: int | None
    """The day on which the client's month starts, from 1 to 31. The default is the day in the client's entry, or 1."""
    estimate: Number
    durability: Literal["auto", "async", "sync", "disk", "none"]
    on_failure: Literal["local", "allow", "deny"]
    shadow: bool
    """Makes the limit a dry run, which counts requests, but never denies, delays or fails them."""


class Fields(TypedDict, total=False):
    """The optional fields of a request."""

    route: str
    cost: Number
    """A fraction is rounded up. A cost of 0 is free."""
    tier: str
    ip: str
    unverified_ip: bool
    """The client may have chosen ip, so the address earns no exemption."""
    attributes: Mapping[str, Key]
    secret: bool
    readable: bool
    """Restricts secret to nodes with names: hashed. It is for a key that is not a credential."""
    claimed: bool
    limit: Limit


@dataclass(slots=True)
class Decision:
    """The answer to a check. It is true only if the request is allowed.

    Durations are in seconds. The figures are None if no counter applies.
    """

    allowed: bool
    limit: int | None = None
    remaining: int | None = None
    retry_after: float | None = None
    reset_at: datetime | None = None
    rule: str | None = None
    source: str | None = None
    reason: str | None = None
    delay: float = 0
    held: int = 0
    in_use: int = 0
    shadow: bool = False
    limits: tuple["Decision", ...] = ()
    error: Error | None = None
    """Why the cluster did not decide. A shadow limit then allows, overload denies, and otherwise fail_open decides."""
    hold_id: str | None = field(default=None, repr=False)
    response: Json | None = field(default=None, repr=False)
    """The HTTP response that the node has prepared. Only the middleware asks for it."""
    per_address: Sequence[str] | None = field(default=None, repr=False)
    """The rules that count by IP address. Only the middleware gets them."""
    delayed: Sequence[str] | None = field(default=None, repr=False)
    """The rules in whose queues the request waits. They come with per_address."""
    node_address: str | None = field(default=None, repr=False, compare=False)
    """The node that has answered the middleware."""

    def __bool__(self) -> bool:
        return self.allowed


@dataclass(slots=True)
class LimitUsage:
    """How much of one limit a client has used."""

    rule: str
    limit: int
    used: int
    remaining: int
    reset_at: datetime | None
    in_use: int
    blocked_until: datetime | None
    shared: bool
    region_share: float | None
    over: int = 0
    """How many units are used beyond the limit."""


@dataclass(slots=True)
class Usage:
    """How much of each limit a client has used."""

    limits: list[LimitUsage]
    exempt: bool
    blocked: bool
    blocked_until: datetime | None
    plan_unknown: bool = False
    """The usage fits several tiers. Pass the tier that the client's requests name."""


@dataclass(slots=True)
class Quota:
    """What a client has used of one limit in code."""

    used: int
    """It includes held units, and can exceed the limit, for example after the limit was lowered."""
    limit: int
    """It includes any raise."""
    remaining: int
    reset_at: datetime
    """When all usage so far will have expired. For a calendar period, it is always the period's end."""


@dataclass(slots=True)
class Reset:
    """The rules that were reset, and the nodes and regions that did not confirm the reset."""

    rules: list[str]
    unreached_nodes: list[str]
    unreached_regions: list[str]


def parse_decision(body: Json) -> Decision:
    retry_after_ms = body.get("retry_after_ms")
    limits = body.get("limits")
    return Decision(  # with more keywords, Python would build a dictionary for the call
        body["allowed"],
        body.get("limit"),
        body.get("remaining"),
        None if retry_after_ms is None else retry_after_ms / 1000,
        reset_at=_parse_time(body.get("reset_at")),
        rule=body.get("rule"),
        source=body.get("source"),
        reason=body.get("reason"),
        delay=body.get("delay_ms", 0) / 1000,
        held=body.get("held", 0),
        in_use=body.get("in_use", 0),
        shadow=body.get("shadow", False),
        limits=tuple(map(parse_decision, limits)) if limits else (),
        hold_id=body.get("hold"),
        response=body.get("response"),
        per_address=body.get("per_address"),
        delayed=body.get("delayed"),
    )


def parse_usage(body: Json) -> Usage:
    return Usage(
        limits=[_parse_limit_usage(limit) for limit in body["limits"]],
        exempt=body.get("exempt", False),
        blocked=body.get("blocked", False),
        blocked_until=_parse_time(body.get("blocked_until")),
        plan_unknown=body.get("plan_unknown", False),
    )


def parse_quota(body: Json) -> Quota:
    own = body["limits"][0]
    used = own["used"] + own.get("over", 0)
    return Quota(used, own["limit"], own["remaining"], datetime.fromisoformat(own["reset_at"]))


def parse_reset(body: Json) -> Reset:
    return Reset(body["rules"], body.get("unreached_nodes", []), body.get("unreached_regions", []))


def parse_unknown_holds(body: Json) -> list[str]:
    return list(body["unknown"])


def parse_paused(body: Json) -> bool:
    return bool(body["paused"])


def parse_settled(body: Json) -> bool:
    return bool(body["settled"])


def _parse_limit_usage(body: Json) -> LimitUsage:
    return LimitUsage(
        rule=body["rule"],
        limit=body["limit"],
        used=body["used"],
        remaining=body["remaining"],
        reset_at=_parse_time(body.get("reset_at")),
        in_use=body.get("in_use", 0),
        blocked_until=_parse_time(body.get("blocked_until")),
        shared=body.get("shared", False),
        region_share=body.get("region_share"),
        over=body.get("over", 0),
    )


def _parse_time(text: str | None) -> datetime | None:
    return datetime.fromisoformat(text) if text else None
