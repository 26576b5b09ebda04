"""Gives each of Django's caches its own limit name, because each cache has its own histories."""

import hashlib
from typing import Any
from urllib.parse import quote

from django.core.cache import DEFAULT_CACHE_ALIAS, caches
from django.core.cache.backends import locmem
from django.utils.connection import ConnectionProxy

# The attributes in which the backends for Redis, Memcached, databases and files, and django-redis, keep their LOCATION.
_LOCATIONS = ("_servers", "_table", "_dir", "_server")


def limit_name(cache: Any) -> str:
    if isinstance(cache, ConnectionProxy):
        return _name_of_alias(cache._alias)
    for alias in _default_first():
        if caches[alias] is cache:
            return _name_of_alias(alias)
    return _name_by_location(cache)


def _name_by_location(cache: Any) -> str:
    """Name a cache that the program has built itself, or has taken from another thread."""
    location = _location(cache)
    if location is None:
        return _name_of_alias(DEFAULT_CACHE_ALIAS)
    for alias in _default_first():
        if _location(caches[alias]) == location:
            return _name_of_alias(alias)
    return "throttle-" + hashlib.sha256(location.encode()).hexdigest()[:16]  # a location may contain a password


def _location(cache: Any) -> str | None:
    if isinstance(cache, locmem.LocMemCache):
        return next((f"memory {name}" for name, data in list(locmem._caches.items()) if data is cache._cache), None)
    return next((f"{name} {getattr(cache, name)}" for name in _LOCATIONS if hasattr(cache, name)), None)


def _default_first() -> list[str]:
    return sorted(caches, key=lambda alias: alias != DEFAULT_CACHE_ALIAS)


def _name_of_alias(alias: str) -> str:
    return "throttle" if alias == DEFAULT_CACHE_ALIAS else f"throttle-{quote(alias)}"
