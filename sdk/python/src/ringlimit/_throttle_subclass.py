"""Finds what a throttle class does that the cluster cannot do, so that the class fails instead of miscounting."""

import ast
import inspect
import re
import time
from collections.abc import Iterator
from types import FunctionType
from typing import Any

from ._request_log import MAX_WINDOW_SECONDS
from ._throttle_cache import CANNOT_CLEAR
from ._throttle_history import ONLY_PAST_TIMES

_LIBRARY_MODULES = ("ringlimit.rest_framework", "rest_framework.throttling")
_DJANGOS_CACHE = re.compile(r"\w*cache|caches\[.*\]")
_REPLACED = {"allow_request", "cache", "throttle_success", "wait"}


def problems(throttle: type) -> Iterator[str]:
    """Yield each reason why the class cannot behave as it would with the framework's throttles."""
    if _has_own_clock(throttle):
        yield "its timer is not the real clock, and the nodes use their own clocks"
    if _period(throttle) > MAX_WINDOW_SECONDS:
        yield "the period of its rate is longer than 100 years"
    for base in _hidden_bases(throttle):
        yield f"ringlimit's throttle hides the attributes of {base.__qualname__}; list that base class first"
    methods = list(_methods(throttle))
    direct_calls = {name for method in methods for name in _direct_cache_calls(method)}
    has_own_counts = {"get", "set"} <= direct_calls or "incr" in direct_calls
    counts_by_itself = has_own_counts and _decides_by_itself(methods)
    if direct_calls and not counts_by_itself:
        name = min(direct_calls)
        yield f"it calls {name} on Django's cache, which does not have the history; call self.cache.{name} instead"
    for method in methods:
        for call in _calls(method):
            function = ast.unparse(call.func)
            if function in ("cache.clear", "self.cache.clear"):
                yield f"{method.name} clears the cache, but {CANNOT_CLEAR}"
            if function in ("self.history.insert", "self.history.append") and not counts_by_itself:
                yield from _problems_of_entry(method, call.args[-1])


def _decides_by_itself(methods: list[ast.FunctionDef]) -> bool:
    """Report whether the class has an allow_request that does not ask the cluster."""
    for method in methods:
        if method.name == "allow_request":
            functions = [ast.unparse(call.func) for call in _calls(method)]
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


def _problems_of_entry(method: ast.FunctionDef, entry: ast.expr) -> Iterator[str]:
    text = ast.unparse(entry)
    is_other_attribute = isinstance(entry, ast.Attribute) and "now" not in entry.attr and "time" not in entry.attr
    is_sum = isinstance(entry, ast.BinOp) and isinstance(entry.op, ast.Add)
    if is_other_attribute or is_sum or isinstance(entry, ast.Tuple | ast.Dict | ast.List):
        yield f"{method.name} adds {text} to the history, but {ONLY_PAST_TIMES}"


def _has_own_clock(throttle: type) -> bool:
    try:
        now = float(_blank(throttle).timer())
    except Exception:  # the timer may need state that only a request provides
        return False
    return all(abs(now - clock()) > 60 for clock in (time.time, time.monotonic))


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


def _methods(throttle: type) -> Iterator[ast.FunctionDef]:
    """Yield the source of the application's methods, as far as it is available."""
    for base in throttle.__mro__:
        if base.__module__ in _LIBRARY_MODULES:
            continue
        for member in vars(base).values():
            function = member.__func__ if isinstance(member, classmethod | staticmethod) else member
            if isinstance(function, FunctionType):
                yield from _parse(function)


def _parse(function: FunctionType) -> Iterator[ast.FunctionDef]:
    try:
        tree = ast.parse("if True:\n" + inspect.getsource(function))  # the source is indented
    except (OSError, SyntaxError):
        return
    yield from (node for node in ast.walk(tree) if isinstance(node, ast.FunctionDef))


def _calls(method: ast.FunctionDef) -> Iterator[ast.Call]:
    return (node for node in ast.walk(method) if isinstance(node, ast.Call))


def _direct_cache_calls(method: ast.FunctionDef) -> Iterator[str]:
    """Yield the names of the methods that are called on Django's own cache with the throttle's key."""
    assigned = {ast.unparse(node.targets[0]): node.value for node in ast.walk(method) if isinstance(node, ast.Assign)}

    def resolve(expression: ast.expr) -> ast.expr:
        return assigned.get(expression.id, expression) if isinstance(expression, ast.Name) else expression

    for call in _calls(method):
        if not isinstance(call.func, ast.Attribute) or not call.args:
            continue
        receiver = ast.unparse(resolve(call.func.value))
        if _DJANGOS_CACHE.fullmatch(receiver) and _is_throttle_key(resolve(call.args[0])):
            yield call.func.attr


def _is_throttle_key(expression: ast.expr) -> bool:
    if isinstance(expression, ast.Call):
        return ast.unparse(expression.func).endswith(".get_cache_key")
    return ast.unparse(expression) == "self.key"
