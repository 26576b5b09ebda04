"""Finds what a throttle class does that the cluster cannot do, so that the class fails instead of miscounting."""

import ast
import inspect
import time
from collections.abc import Iterator
from typing import Any

from ._requests import MAX_WINDOW_SECONDS
from ._throttle_cache import CANNOT_CLEAR, CacheAttribute
from ._throttle_history import ONLY_PAST_TIMES
from ._throttle_source import Method, methods_of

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
    yield from _problems_of_source(_methods(throttle), _djangos_cache(throttle))


def never_counts(throttle: type) -> bool:
    """Report whether the class replaces throttle_success, and no method stores a request instead."""
    methods = _methods(throttle)
    if not any(method.name == "throttle_success" and method.has_source for method in methods):
        return False
    functions = {function for method in methods for function in method.called_functions()}
    functions.discard("self.throttle_success")
    return not any(function.endswith((".throttle_success", ".set", ".incr")) for function in functions)


def _problems_of_source(methods: list[Method], cache: Any) -> Iterator[str]:
    direct_calls = {name for method in methods for name in _direct_cache_calls(method, cache)}
    has_own_counts = {"get", "set"} <= direct_calls or "incr" in direct_calls
    if has_own_counts and _decides_by_itself(methods):
        return
    for name in sorted(direct_calls):
        yield f"it calls {name} on Django's cache, which does not have the history; call self.cache.{name} instead"
    for method in methods:
        if _clears_cache(method, cache):
            yield f"{method.name} clears the cache, but {CANNOT_CLEAR}"
        for entry in _history_entries(method):
            if _is_not_a_past_time(entry):
                yield f"{method.name} adds {ast.unparse(entry)} to the history, but {ONLY_PAST_TIMES}"


def _direct_cache_calls(method: Method, cache: Any) -> Iterator[str]:
    """Yield the names of the methods that are called on Django's own cache with the throttle's key."""
    for name, call in method.calls_on(cache):
        if call.args and method.is_throttle_key(call.args[0]):
            yield name


def _clears_cache(method: Method, cache: Any) -> bool:
    if "self.cache.clear" in method.called_functions():
        return True
    return any(name == "clear" for name, _ in method.calls_on(cache))


def _decides_by_itself(methods: list[Method]) -> bool:
    """Report whether the class has an allow_request that does not ask the cluster."""
    for method in methods:
        if method.name == "allow_request":
            functions = method.called_functions()
            return not any(function.endswith((".allow_request", "self.cache.get")) for function in functions)
    return False


def _hidden_bases(throttle: type) -> Iterator[type]:
    """Yield the throttles that come between ringlimit's base class and the framework's, and that would be ignored."""
    ours, frameworks = (base for base in throttle.__mro__ if _is_base_class(base))
    between = throttle.__mro__[throttle.__mro__.index(ours) + 1 : throttle.__mro__.index(frameworks)]
    for base in between:
        if base.__module__ not in _LIBRARY_MODULES and vars(base).keys() & _REPLACED:
            yield base


def _is_base_class(base: type) -> bool:
    return base.__name__ == "SimpleRateThrottle" and base.__module__ in _LIBRARY_MODULES


def _history_entries(method: Method) -> Iterator[ast.expr]:
    for call in method.calls:
        if call.args and ast.unparse(call.func) in ("self.history.insert", "self.history.append"):
            yield call.args[-1]


def _is_not_a_past_time(entry: ast.expr) -> bool:
    """Recognize only the clear cases. History.write checks the values themselves."""
    if isinstance(entry, ast.Attribute):
        return entry.attr in ("id", "pk", "username", "email")
    if isinstance(entry, ast.BinOp):
        return isinstance(entry.op, ast.Add)
    return isinstance(entry, ast.Tuple | ast.Dict | ast.List)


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


def _methods(throttle: type) -> list[Method]:
    """Return the application's methods."""
    bases = [base for base in throttle.__mro__ if base.__module__ not in _LIBRARY_MODULES]
    return [method for base in bases for method in methods_of(base)]


def _djangos_cache(throttle: type) -> Any:
    """Return the cache in which the framework would keep the history."""
    attribute: CacheAttribute = inspect.getattr_static(throttle, "cache")
    return attribute.djangos_cache
