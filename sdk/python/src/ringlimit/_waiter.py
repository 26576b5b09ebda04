"""What a waiting caller sends to /v1/acquire, and what it gets back. This module does no I/O."""

import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from ._errors import InputError
from ._exchange import Endpoint
from ._numbers import Number, to_cost
from ._requests import prepare, without_none
from ._shadow import is_shadow
from ._types import Decision, Json, parse_decision

LONGEST_OPEN_SECONDS = 2.0
"""How long a node may keep an open request before it answers."""

# A longer timeout does not fit into a node's durations, and is as good as none.
_LONGEST_TIMEOUT_SECONDS = 10 * 365 * 86400


class Pace(NamedTuple):
    """Says that n more units need at least (n - burst) * unit seconds."""

    unit: float
    burst: int
    is_per_call: bool  # each call is one unit, whatever it costs


@dataclass(slots=True)
class Answer:
    decision: Decision
    is_final: bool = False  # waiting cannot help
    ticket: str | None = None  # keeps the caller's place among the callers of all processes
    width: int = 1  # how many callers of the queue may ask at once
    retry_in: float = 0
    pace: Pace | None = None
    slots_hold_id: str | None = None


def _parse_answer(body: Json) -> Answer:
    pace = body.get("pace")
    return Answer(
        parse_decision(body),
        is_final=body.get("final", False),
        ticket=body.get("ticket"),
        width=max(body.get("width", 1), 1),
        retry_in=body.get("retry_in_ms", 0) / 1000,
        pace=Pace(pace["unit_ms"] / 1000, pace.get("burst", 0), pace.get("per_call", False)) if pace else None,
        slots_hold_id=body.get("slots_hold"),
    )


ACQUIRE = Endpoint(b"/v1/acquire", b"waiters", _parse_answer, is_patient=True)


@dataclass(slots=True)
class Waiter:
    """A caller that wants all its checks to be allowed at once. Its fields are the application's own values."""

    checks: Sequence[Json]
    timeout: float | None
    ttl: int | None = None  # of the hold; None takes no hold
    cost: Number | None = None
    priority: int = 0
    splits_hold: bool = False  # the slots get a hold of their own
    time_needed: Callable[[], float] = float  # returns the seconds at the end of the timeout that are not for waiting

    def is_dry_run(self) -> bool:
        return all(map(is_shadow, self.checks))

    def deadline(self, now: float) -> float:
        if self.timeout is None or self.timeout > _LONGEST_TIMEOUT_SECONDS:
            return math.inf
        if not self.timeout >= 0:
            raise InputError(f"timeout is {self.timeout}; it must be a number of seconds, or None", "timeout")
        return now + self.timeout

    def request(self, name_prefix: str | None, falls_back: bool) -> Json:
        """Return the fields that all requests of the caller have in common."""
        request: Json = {"checks": [without_none(prepare(check, name_prefix)) for check in self.checks]}
        if self.cost is not None:
            request["cost"] = to_cost("cost", self.cost)
        if self.ttl is not None:
            request.update(hold=True, ttl_s=self.ttl)
        if self.splits_hold:
            request["split_hold"] = True
        if self.priority:
            request["priority"] = self.priority
        if falls_back:
            request["fall_back"] = True
        return request


def waiter_for_check(check: Json, timeout: float | None) -> Waiter:
    """Return a group of one that counts what an ordinary check counts, which is never an estimate."""
    if _needs_slot(check) and not is_shadow(check):
        name = check["limit"].get("name")
        raise InputError(
            f"the limit {name!r} is a concurrency limit, and wait cannot keep a slot; use reserve with a timeout",
            "limit",
        )
    return Waiter([{"cost": 1, **without_none(check)}], timeout)


def cost_of(request: Json) -> int:
    """Return the cost that the caller has named, or else 1."""
    cost: int = request.get("cost", request["checks"][0].get("cost", 1))
    return cost


def queue_name(request: Json) -> str:
    """Return a name for the request's counters and its priority."""
    checks = [{**check, "cost": None, "estimate": None} for check in request["checks"]]
    return repr([request.get("priority"), *map(_sorted, checks)])


def _needs_slot(check: Json) -> bool:
    limit = check.get("limit")
    return isinstance(limit, dict) and limit.get("algorithm") == "concurrency"


def _sorted(value: object) -> object:
    if not isinstance(value, dict):
        return value
    return sorted((str(name), repr(_sorted(field))) for name, field in value.items())
