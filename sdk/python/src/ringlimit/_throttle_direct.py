"""Refuses calls that take a throttle's key to Django's cache directly, because that cache does not have the history."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from django.core.exceptions import ImproperlyConfigured


def unsupported(name: str, problem: str) -> ImproperlyConfigured:
    return ImproperlyConfigured(f"the throttle {name} cannot count in ringlimit: {problem}")


@dataclass
class ClassStorage:
    """Whether a throttle class is known to keep its counts in the cluster."""

    name: str
    in_cluster: bool


@dataclass
class Storage:
    """Where one throttle keeps its counts. With its own allow_request, it may use either place, but not both.

    The class does not remember a use of Django's cache, or one stray call would make all later requests fail.
    """

    of_class: ClassStorage
    in_djangos_cache: bool = False

    def use_cluster(self) -> None:
        if self.in_djangos_cache:
            raise self._error()
        self.of_class.in_cluster = True

    def use_djangos_cache(self) -> None:
        if self.of_class.in_cluster:
            raise self._error()
        self.in_djangos_cache = True

    def _error(self) -> ImproperlyConfigured:
        problem = "its key is used with Django's cache, which does not have the history; use self.cache instead"
        return unsupported(self.of_class.name, problem)


class _KeyGuard:
    """Wraps a cache's key function, through which every call with a key passes."""

    def __init__(self, key_function: Callable[..., Any]) -> None:
        self._key_function = key_function

    def __call__(self, key: Any, *arguments: Any, **options: Any) -> Any:
        if isinstance(key, _GuardedKey) and key.guard is self:
            key.storage.use_djangos_cache()
        return self._key_function(key, *arguments, **options)


class _GuardedKey(str):
    """A result of get_cache_key. A key that is built from it is an ordinary string."""

    guard: _KeyGuard
    storage: Storage

    def __reduce__(self) -> tuple[type[str], tuple[str]]:
        return str, (str(self),)


def guarded(key: Any, cache: Any, storage: Storage) -> Any:
    """Return a key whose use with this cache of Django's is reported to the storage."""
    if not isinstance(key, str) or not hasattr(cache, "key_func"):
        return key
    if not isinstance(cache.key_func, _KeyGuard):
        cache.key_func = _KeyGuard(cache.key_func)
    result = _GuardedKey(key)
    result.guard = cache.key_func
    result.storage = storage
    return result


def unguarded(keys: Any) -> Any:
    """Return a key, or the argument of a method such as get_many, in a form that Django's cache accepts."""
    if isinstance(keys, dict):
        return {unguarded(key): value for key, value in keys.items()}
    if isinstance(keys, list | tuple | set):
        return [unguarded(key) for key in keys]
    return str(keys) if isinstance(keys, _GuardedKey) else keys
