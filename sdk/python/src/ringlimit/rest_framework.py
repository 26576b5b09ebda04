"""Throttles for Django REST framework. They replace those in rest_framework.throttling, and use the same rates.

The setting RINGLIMIT is a dictionary with the arguments of Client, such as
{"addresses": "10.0.0.1:7700", "namespace": "shop"}. It may also have "durability", which is "sync" or "async".
"""

import inspect
import logging
from collections.abc import Callable
from typing import Any, Self

from rest_framework import throttling

from ._throttle_cache import CacheAttribute, ThrottleCache, wrap
from ._throttle_direct import ClassStorage, Storage, unsupported
from ._throttle_format import KeyFormat
from ._throttle_history import History, Unavailable, check_namespace
from ._throttle_subclass import adds_methods, problems
from ._types import Decision

__all__ = ["AnonRateThrottle", "ScopedRateThrottle", "SimpleRateThrottle", "Unavailable", "UserRateThrottle"]

_logger = logging.getLogger("ringlimit")

check_namespace()  # at import, so that manage.py check finds the mistake before a deploy


class SimpleRateThrottle(throttling.SimpleRateThrottle):
    """Counts in the cluster instead of in Django's cache. A subclass defines get_cache_key, and scope or rate.

    A subclass can use history, now and cache as with the framework's class. A subclass that does what the cluster
    cannot do gets ImproperlyConfigured.
    """

    cache: Any = CacheAttribute(throttling.SimpleRateThrottle.cache)

    _denial: Decision | None = None
    _histories: dict[str, History]
    _returned_keys: set[str]
    _storage: Storage
    _class_storage = ClassStorage("SimpleRateThrottle", in_cluster=True)
    _may_never_count = False
    cache_format: str
    get_cache_key: Callable[..., Any]

    def __init_subclass__(cls, **options: Any) -> None:
        super().__init_subclass__(**options)
        cache = inspect.getattr_static(cls, "cache")
        if not isinstance(cache, CacheAttribute):
            cls.cache = CacheAttribute(cache)
        problem = next(problems(cls), None)
        if problem is not None:
            raise unsupported(cls.__qualname__, problem)
        has_own_decision = cls.allow_request.__module__ not in (__name__, throttling.__name__)
        cls._class_storage = ClassStorage(cls.__qualname__, in_cluster=not has_own_decision)
        cls._may_never_count = not adds_methods(
            cls
        )  # such a method may count only some requests, such as failed logins

    def __new__(cls, *arguments: Any, **options: Any) -> Self:
        """Subclasses, such as the framework's ScopedRateThrottle, often skip __init__."""
        throttle: Self = super().__new__(cls)
        throttle._storage = Storage(cls._class_storage)
        throttle._histories = {}
        throttle._returned_keys = set()
        throttle.get_cache_key = _remembering_keys(throttle)
        if isinstance(cls.cache_format, str):  # it may be a property
            throttle.cache_format = KeyFormat(cls.cache_format)
        return throttle

    def __getattr__(self, name: str) -> Any:
        """Read the history only if it is used, because that takes further calls."""
        if name != "history" or getattr(self, "key", None) is None:
            return object.__getattribute__(self, name)
        self.history = self.cache.resume(self.key).read(self.now if hasattr(self, "now") else self.timer())
        return self.history

    def __setattr__(self, name: str, value: Any) -> None:
        """A subclass may build its key without get_cache_key."""
        if name == "key" and type(value) is str:
            value = self._guard(value)
        super().__setattr__(name, value)

    def allow_request(self, request: Any, view: Any) -> bool:
        self._denial = None
        self._storage.use_cluster()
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
        self._storage.use_cluster()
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
        elif allowed and self._may_never_count and self._histories:
            self._warn_unless_counted()
        return allowed

    def _warn_unless_counted(self) -> None:
        """Look only at the class's first request. This is no error, because a view may do the counting."""
        type(self)._may_never_count = False
        if not any(history.is_written for history in self._histories.values()):
            _logger.warning(
                "the throttle %s did not count a request, because its throttle_success did not call super()",
                type(self).__qualname__,
            )

    def _guard(self, key: Any) -> Any:
        cache = getattr(self, "cache", None)  # a property may need attributes that are not set yet
        return cache.guard(key) if isinstance(cache, ThrottleCache) else key

    def _conclude(self, decision: Decision) -> bool:
        if decision.allowed:
            return True
        self._denial = decision
        return bool(self.throttle_failure())


def _remembering_keys(throttle: SimpleRateThrottle) -> Callable[..., Any]:
    """Collect the keys that have a history, so that both caches can tell them from other keys."""
    get_cache_key = throttle.get_cache_key

    def remember(*arguments: Any, **options: Any) -> Any:
        key = get_cache_key(*arguments, **options)
        throttle._returned_keys.add(key)
        return throttle._guard(key)

    return remember


class AnonRateThrottle(throttling.AnonRateThrottle, SimpleRateThrottle):
    """Limits each IP address of anonymous users to the rate of the scope anon."""


class UserRateThrottle(throttling.UserRateThrottle, SimpleRateThrottle):
    """Limits each user, or the IP address of an anonymous user, to the rate of the scope user."""


class ScopedRateThrottle(throttling.ScopedRateThrottle, SimpleRateThrottle):
    """Limits each user to the rate of the view's throttle_scope."""
