"""Finds what a throttle class does that the cluster cannot do, so that the class fails instead of miscounting."""

import inspect
import time
from collections.abc import Iterator
from typing import Any

from ._requests import MAX_WINDOW_SECONDS

_LIBRARY_MODULES = ("ringlimit.rest_framework", "rest_framework.throttling")
_REPLACED = {"allow_request", "cache", "throttle_success", "wait"}
_DAY = 86400


def problems(throttle: type) -> Iterator[str]:
    """Yield each reason why the class cannot behave as it would with the framework's throttles."""
    if _has_own_clock(throttle):
        yield "its timer is not the real clock, and the nodes use their own clocks"
    if _period(throttle) > MAX_WINDOW_SECONDS:
        yield "the period of its rate is longer than 100 years"
    for base in _hidden_bases(throttle):
        yield f"ringlimit's throttle hides the attributes of {base.__qualname__}; list that base class first"


def adds_methods(throttle: type) -> bool:
    """Report whether the application gives the class a method that the framework does not call."""
    ours = [base for base in throttle.__mro__ if base.__module__ in _LIBRARY_MODULES]
    theirs = [base for base in throttle.__mro__[:-1] if base not in ours]
    methods = {name for base in theirs for name, member in vars(base).items() if inspect.isroutine(member)}
    return any(not hasattr(ours[0], name) for name in methods)


def _hidden_bases(throttle: type) -> Iterator[type]:
    """Yield the throttles that come between ringlimit's base class and the framework's, and that would be ignored."""
    ours, frameworks = (base for base in throttle.__mro__ if _is_base_class(base))
    between = throttle.__mro__[throttle.__mro__.index(ours) + 1 : throttle.__mro__.index(frameworks)]
    for base in between:
        if base.__module__ not in _LIBRARY_MODULES and vars(base).keys() & _REPLACED:
            yield base


def _is_base_class(base: type) -> bool:
    return base.__name__ == "SimpleRateThrottle" and base.__module__ in _LIBRARY_MODULES


def _has_own_clock(throttle: type) -> bool:
    """A timer may be in another time zone. A test may have frozen the time while it imports the class."""
    owner = next(base for base in throttle.__mro__ if "timer" in vars(base))
    if owner.__module__ in _LIBRARY_MODULES:
        return False
    try:
        now = float(_blank(throttle).timer())
    except Exception:  # the timer may need state that only a request provides
        return False
    return abs(now - time.time()) > _DAY and abs(now - time.monotonic()) > 60


def _period(throttle: type) -> float:
    blank = _blank(throttle)
    try:
        rate = inspect.getattr_static(throttle, "rate", None) or blank.THROTTLE_RATES[blank.scope]
        return float(blank.parse_rate(rate)[1])
    except Exception:  # the rate is not known before a request
        return 0


def _blank(throttle: type) -> Any:
    """Return an instance without calling __init__, which may need a database."""
    return object.__new__(throttle)
