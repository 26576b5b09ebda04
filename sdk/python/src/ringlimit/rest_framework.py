"""Throttles for Django REST framework. They replace those in rest_framework.throttling, and use the same rates.

The setting RINGLIMIT is a dictionary with the arguments of Client, such as
{"addresses": "10.0.0.1:7700", "namespace": "shop"}. It may also have "durability", which is "sync" or "async".
"""

import inspect
import logging
from collections.abc import Callable
from typing import Any, Self

from django.core.exceptions import ImproperlyConfigured
from rest_framework import throttling

from ._throttle_cache import CacheAttribute, ThrottleCache, wrap
from ._throttle_history import History, Unavailable, check_namespace
from ._throttle_subclass import never_counts, problems
from ._types import Decision

__all__ = ["AnonRateThrottle", "ScopedRateThrottle", "SimpleRateThrottle", "Unavailable", "UserRateThrottle"]

_logger = logging.getLogger("ringlimit")

check_namespace()  # at import, so that manage.py check finds the mistake before a deploy


class SimpleRateThrottle(throttling.SimpleRateThrottle):
    """Counts in the cluster instead of in Django's cache. A subclass defines get_cache_key, and scope or rate.

    A subclass can use history, now and cache as with the framework's class. Defining a subclass that cannot work
    raises ImproperlyConfigured.
    """

    cache: Any = CacheAttribute(throttling.SimpleRateThrottle.cache)

    _denial: Decision | None = None
    _histories: dict[str, History]
    _returned_keys: set[str]
    get_cache_key: Callable[..., Any]

    def __init_subclass__(cls, **options: Any) -> None:
        super().__init_subclass__(**options)
        cache = inspect.getattr_static(cls, "cache")
        if not isinstance(cache, CacheAttribute):
            cls.cache = CacheAttribute(cache)
        problem = next(problems(cls), None)
        if problem is not None:
            raise ImproperlyConfigured(f"the throttle {cls.__qualname__} cannot count in ringlimit: {problem}")
        if never_counts(cls):
            _logger.warning(
                "the throttle %s counts no requests, because its throttle_success does not call super()",
                cls.__qualname__,
            )

    def __new__(cls, *arguments: Any, **options: Any) -> Self:
        """Subclasses, such as the framework's ScopedRateThrottle, often skip __init__."""
        throttle: Self = super().__new__(cls)
        throttle._histories = {}
        throttle._returned_keys = set()
        throttle.get_cache_key = _remembering_keys(throttle.get_cache_key, throttle._returned_keys)
        return throttle

    def __getattr__(self, name: str) -> Any:
        """Read the history only if it is used, because that takes further calls."""
        if name != "history" or getattr(self, "key", None) is None:
            return object.__getattribute__(self, name)
        self.history = self.cache.resume(self.key).read(self.now if hasattr(self, "now") else self.timer())
        return self.history

    def allow_request(self, request: Any, view: Any) -> bool:
        self._denial = None
        if not isinstance(self.cache, ThrottleCache):  # the class has been given another cache since its definition
            self.cache = wrap(self.cache, self)
        if type(self).throttle_success is not SimpleRateThrottle.throttle_success:
            return self._allow_by_history(request, view)
        if self.rate is None:
            return True
        self.key = self.get_cache_key(request, view)
        if self.key is None:
            return True
        self.now = self.timer()
        self.__dict__.pop("history", None)
        return self._conclude(self.cache.begin(self.key).take())

    def throttle_success(self) -> bool:
        """Count the request. Unlike the framework, deny it if concurrent requests have used up the rate."""
        self.history.insert(0, self.now)
        decision = self.cache.resume(self.key).write(self.history, self.timer(), may_deny=True)
        if not decision.allowed:
            self.history.pop(0)
        return self._conclude(decision)

    def wait(self) -> float | None:
        if self._denial is not None:
            return self._denial.retry_after
        if not hasattr(self, "now"):  # a subclass has denied the request without looking at the history
            return None
        seconds: float | None = super().wait()
        return seconds

    def _allow_by_history(self, request: Any, view: Any) -> bool:
        """The subclass decides what to count. The framework denies after it has only read the history."""
        allowed = bool(super().allow_request(request, view))
        if not allowed and self._denial is None:
            self.cache.resume(self.key).report_denial()
        return allowed

    def _conclude(self, decision: Decision) -> bool:
        if decision.allowed:
            return True
        self._denial = decision
        return bool(self.throttle_failure())


def _remembering_keys(get_cache_key: Callable[..., Any], keys: set[str]) -> Callable[..., Any]:
    """Collect the keys that have a history, so that the throttle's cache can tell them from other keys."""

    def remember(*arguments: Any, **options: Any) -> Any:
        key = get_cache_key(*arguments, **options)
        keys.add(key)
        return key

    return remember


class AnonRateThrottle(throttling.AnonRateThrottle, SimpleRateThrottle):
    """Limits each IP address of anonymous users to the rate of the scope anon."""


class UserRateThrottle(throttling.UserRateThrottle, SimpleRateThrottle):
    """Limits each user, or the IP address of an anonymous user, to the rate of the scope user."""


class ScopedRateThrottle(throttling.ScopedRateThrottle, SimpleRateThrottle):
    """Limits each user to the rate of the view's throttle_scope."""
