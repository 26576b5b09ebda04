"""Finds the client and a name for the limit of a key of the limits library."""

import functools
from contextvars import ContextVar
from typing import Any

from limits.limits import RateLimitItem, safe_string

from ._storage_limits import Rate, parse_rate

_latest_key: ContextVar[tuple[str, tuple[Any, ...]]] = ContextVar("ringlimit_latest_key", default=("", ()))


@functools.cache
def watch_keys() -> None:
    """Make client_of work. The keys stay the same.

    The library joins the identifiers with slashes, which a prefix, a client and a scope may all contain. It has no hook
    that sees them before that, but each strategy makes the key just before it calls the storage.
    """
    join = RateLimitItem.key_for

    @functools.wraps(join)
    def key_for(item: RateLimitItem, *identifiers: Any) -> str:
        key = join(item, *identifiers)
        _latest_key.set((key, identifiers))
        return key

    RateLimitItem.key_for = key_for  # type: ignore[method-assign, assignment]


def client_of(key: str) -> str:
    """Flask-Limiter and slowapi pass an optional prefix, the client and the scope. Any other key is its own client."""
    latest, identifiers = _latest_key.get()
    if not identifiers or latest not in key:  # a subclass of the item may add to the key
        return key
    return safe_string(identifiers[-2] if len(identifiers) > 1 else identifiers[0])


def label_of(rate: Rate) -> str:
    """Return the rate. The scope is not used, because it may be a path or a key that a visitor has chosen."""
    if not parse_rate(rate):
        return "default"
    limit, multiples, unit = rate
    return f"{limit} per {unit}" if multiples == "1" else f"{limit} per {multiples} {unit}s"
