"""The attribute cache of the throttles. Subclasses use it to read, change and delete a history."""

import inspect
import logging
import time
from typing import Any

from ._keys import short_key
from ._request_log import Names, Rate
from ._throttle_direct import guarded, unguarded, unsupported
from ._throttle_format import client_of
from ._throttle_history import History
from ._throttle_names import limit_name

_CANNOT_CLEAR = "the cluster cannot forget all keys at once; delete each key instead"

# A throttle has no rate until it has seen a view. The framework's longest period covers any history.
_UNKNOWN_RATE = Rate(0, 86400)

_logger = logging.getLogger("ringlimit")


class ThrottleCache:
    """Keeps a throttle's histories in the cluster, and everything else in Django's cache.

    A history is a list under the throttle's key, or under a key that its get_cache_key has returned.
    """

    def __init__(self, cache: Any, limit_name: str, throttle: Any) -> None:
        """The throttle is None if the cache was reached through the class."""
        self._cache = cache
        self._limit_name = limit_name
        self._throttle = throttle

    def __getattr__(self, name: str) -> Any:
        attribute = getattr(self._cache, name)
        if not inspect.ismethod(attribute):
            return attribute

        def call(*arguments: Any, **options: Any) -> Any:
            if "key" in options:
                options["key"] = unguarded(options["key"])
            return attribute(*map(unguarded, arguments[:1]), *arguments[1:], **options)

        return call

    def __contains__(self, key: str) -> bool:
        return self.get(key) is not None

    def get(self, key: str, default: Any = None, version: int | None = None) -> Any:
        key = unguarded(key)
        if not self._is_throttled(key):
            return self._cache.get(key, default, version)
        self._throttle._storage.use_cluster()
        if times := self.begin(key, version).read(self._now()):
            return times
        if isinstance(default, list):
            return default
        value = self._cache.get(key, default, version)
        return default if isinstance(value, list) else value  # the framework's own throttle has left that list

    def set(self, key: str, value: Any, *arguments: Any, **options: Any) -> Any:
        key = unguarded(key)
        if not self._is_throttled(key) or not isinstance(value, list):
            return self._cache.set(key, value, *arguments, **options)
        self.resume(key, options.get("version")).write(value, self._now(), may_deny=False)
        return None

    def delete(self, key: str, version: int | None = None) -> bool:
        """Any key may have a history, because a caller can build the key from cache_format."""
        self._cache.delete(unguarded(key), version)
        return self.begin(key, version).clear()

    def delete_many(self, keys: list[str], version: int | None = None) -> None:
        for key in keys:
            self.delete(key, version)

    def clear(self) -> Any:
        if self._throttle is not None:
            raise unsupported(type(self._throttle).__qualname__, f"it clears the cache, but {_CANNOT_CLEAR}")
        _logger.warning("clearing a throttle's cache keeps its counts, because %s", _CANNOT_CLEAR)
        return self._cache.clear()

    def guard(self, key: Any) -> Any:
        """Return the throttle's key in a form that notices if it bypasses this object."""
        return guarded(key, self._cache, self._throttle._storage)

    def begin(self, key: str, version: int | None = None) -> History:
        """Return the key's history, without what an earlier request has read."""
        full_key = self._cache.make_key(unguarded(key), version)  # KEY_PREFIX or KEY_FUNCTION separates sites
        history = History(self._limit_name, short_key(str(full_key)), self._rate(), self._names(str(key)))
        if self._throttle is not None:
            self._throttle._histories[key] = history
        return history

    def resume(self, key: str, version: int | None = None) -> History:
        """Return the key's history as it was last read, unless the rate has changed since then."""
        history: History | None = self._throttle._histories.get(key)
        if history is None or history.rate != self._rate():
            return self.begin(key, version)
        return history

    def _is_throttled(self, key: str) -> bool:
        if self._throttle is None:
            return False
        return key in self._throttle._returned_keys or key == getattr(self._throttle, "key", None)

    def _names(self, key: str) -> Names:
        if self._throttle is None:
            return Names()
        scope = getattr(self._throttle, "scope", None)
        client = client_of(key, self._throttle.cache_format, scope)
        return Names(client, str(scope or type(self._throttle).__name__))

    def _rate(self) -> Rate:
        requests = getattr(self._throttle, "num_requests", None)
        seconds = getattr(self._throttle, "duration", None)
        if requests is None or seconds is None:
            return _UNKNOWN_RATE
        return Rate.of(requests, seconds)

    def _now(self) -> float:
        return time.time() if self._throttle is None else float(self._throttle.timer())


class CacheAttribute:
    """Wraps the cache that a throttle class or an instance has chosen in a ThrottleCache."""

    def __init__(self, cache: Any) -> None:
        self._cache = cache
        self._limit_name = _limit_name(cache)

    def __get__(self, throttle: Any, owner: type) -> Any:
        if throttle is not None and "cache" in vars(throttle):
            return wrap(vars(throttle)["cache"], throttle)
        if not hasattr(type(self._cache), "__get__"):
            return ThrottleCache(_unwrap(self._cache), self._limit_name, throttle)
        if throttle is None:
            return self._cache
        return wrap(self._cache.__get__(throttle, owner), throttle)  # a property

    def __set__(self, throttle: Any, cache: Any) -> None:
        vars(throttle)["cache"] = cache


def wrap(cache: Any, throttle: Any) -> ThrottleCache:
    """Return the cache as the throttle should see it."""
    return ThrottleCache(_unwrap(cache), _limit_name(cache), throttle)


def _unwrap(cache: Any) -> Any:
    return cache._cache if isinstance(cache, ThrottleCache) else cache


def _limit_name(cache: Any) -> str:
    return cache._limit_name if isinstance(cache, ThrottleCache) else limit_name(cache)
