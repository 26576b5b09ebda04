"""Finds the client and a name for the limit in a key of the limits library."""

from ._storage_limits import parse_key


def client_of(key: str, limiter_prefix: str) -> str:
    """Flask-Limiter and slowapi write LIMITER/PREFIX/CLIENT/SCOPE/5/1/minute, where the prefix is optional."""
    if not parse_key(key):
        return key
    _, _, identifiers = key.rsplit("/", 3)[0].partition("/")
    if limiter_prefix:
        identifiers = identifiers.removeprefix(f"{limiter_prefix}/")
    client, separator, _ = identifiers.partition("//")  # slowapi's scope is the request's path
    return client if separator else identifiers.rsplit("/", 1)[0]


def label_of(key: str) -> str:
    """Return the rate. The scope is not used, because it may be a path or a key that a visitor has chosen."""
    if not parse_key(key):
        return "default"
    _, limit, multiples, unit = key.rsplit("/", 3)
    return f"{limit} per {unit}" if multiples == "1" else f"{limit} per {multiples} {unit}s"
