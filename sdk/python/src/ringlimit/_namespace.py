"""The namespace, which keeps a service's limits in code apart from those of other services."""

import os
import re
from collections.abc import Sequence

from ._errors import InputError
from ._options import is_unset

MISSING_NAMESPACE = (
    "a limit in code needs a namespace, so that other services cannot use it up; set namespace or RINGLIMIT_NAMESPACE "
    'to the name of your service, or to "none" to keep the counters that it has without one'
)

_VARIABLE = "RINGLIMIT_NAMESPACE"
_NO_PREFIX = "none"
_VALID = re.compile(r"[A-Za-z0-9._-]{1,40}")  # without a colon, so that no two namespaces have a name in common

_private_addresses: set[str] = set()


def note_private_node(address: str) -> None:
    """Note a node that this process has started for its tests. No other service uses it."""
    _private_addresses.add(address)


def read_prefix(namespace: object, addresses: Sequence[str]) -> str | None:
    """Return the text that goes before each limit's name, or None if the client must not use limits in code."""
    in_code = _to_namespace("namespace", namespace)
    chosen = _to_namespace(_VARIABLE, os.environ.get(_VARIABLE)) or in_code
    if chosen is None:
        return "" if _private_addresses.issuperset(addresses) else None
    return _to_prefix(chosen)


def own_prefix(namespace: object) -> str | None:
    """Return the prefix for a limit that names its own namespace, which the variable does not replace."""
    try:
        chosen = _to_namespace("limit.namespace", namespace)
    except ValueError as error:
        raise InputError(str(error), "limit.namespace") from None
    return None if chosen is None else _to_prefix(chosen)


def _to_prefix(namespace: str) -> str:
    return "" if namespace == _NO_PREFIX else f"{namespace}:"


def _to_namespace(name: str, value: object) -> str | None:
    if is_unset(value):
        return None
    if isinstance(value, str) and _VALID.fullmatch(value.strip()):
        return value.strip()
    raise ValueError(f"{name} is {value!r}; it must have at most 40 letters, digits, dots, hyphens and underscores")
