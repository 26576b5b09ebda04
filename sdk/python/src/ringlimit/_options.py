"""Converts options, which arrive as strings if they come from the environment, a configuration file or a URI.

Each function takes the option's name for its error. A value that could mean two things raises ValueError.
"""

import math
import re
import ssl
from collections.abc import Iterable
from contextlib import suppress
from datetime import timedelta
from typing import Literal, SupportsFloat

Durability = Literal["sync", "async"]

_TRUE_WORDS = ("true", "yes", "on", "1")
_FALSE_WORDS = ("false", "no", "off", "0")

_DURATION = re.compile(r"([0-9]+\.?[0-9]*|\.[0-9]+) ?(ms|s|m|h|)")
_UNIT_SECONDS = {"ms": 0.001, "s": 1, "m": 60, "h": 3600, "": 1}


def to_bool(name: str, value: object) -> bool:
    """None and the empty string, which stand for a variable that is not set, are refused like any other word."""
    word = str(value).strip().lower() if isinstance(value, str | int) else None
    if word in _TRUE_WORDS:
        return True
    if word in _FALSE_WORDS:
        return False
    raise ValueError(f"{name} is {value!r}; it must be true or false")


def to_flag(name: str, value: object) -> bool:
    """Convert an option that is off unless it is set."""
    return not is_unset(value) and to_bool(name, value)


def to_seconds(name: str, value: object) -> float:
    """Accept a positive number, a timedelta, or a string such as "0.25" or "250ms"."""
    seconds = _seconds(value)
    if not 0 < seconds < math.inf:
        raise ValueError(f"{name} is {value!r}; it must be a positive number of seconds")
    return seconds


def to_whole_seconds(name: str, value: object, highest: int) -> int:
    seconds = _seconds(value)
    if not 1 <= seconds <= highest or not seconds.is_integer():
        raise ValueError(f"{name} is {value!r}; it must be a whole number of seconds from 1 to {highest}")
    return int(seconds)


def to_int(name: str, value: object, lowest: int, highest: int) -> int:
    if isinstance(value, str | int) and not isinstance(value, bool):
        with suppress(ValueError):
            if lowest <= int(value) <= highest:
                return int(value)
    raise ValueError(f"{name} is {value!r}; it must be from {lowest} to {highest}")


def to_list(name: str, value: object) -> list[str]:
    """Accept a list of strings, or one string with commas. Spaces around an entry and empty entries are dropped."""
    entries = value.split(",") if isinstance(value, str) else value
    if not isinstance(entries, Iterable):
        raise ValueError(f"{name} is {value!r}; it must be a list of strings, or one string with commas")
    texts = []
    for entry in entries:
        if not isinstance(entry, str):
            raise ValueError(f"{name} has an entry of type {type(entry).__name__}; each entry must be a string")
        if entry.strip():
            texts.append(entry.strip())
    return texts


def to_token(name: str, value: object) -> str | None:
    """Drop the line break that ends a token from a file. The errors never show the token."""
    if value is None:
        return None
    if not isinstance(value, str):
        raise ValueError(f"{name} has the type {type(value).__name__}; it must be a string")
    token = value.strip()
    if not token.isprintable():
        raise ValueError(f"the {name} contains a line break or another control character")
    return token or None


def to_tls(name: str, value: object) -> ssl.SSLContext | None:
    """Accept a context, or true for a context with the system's CAs."""
    if isinstance(value, ssl.SSLContext):
        return value
    try:
        enabled = to_flag(name, value)
    except ValueError:
        raise ValueError(f"{name} is {value!r}; it must be an ssl.SSLContext, true or false") from None
    return ssl.create_default_context() if enabled else None


def to_durability(name: str, value: object) -> Durability | None:
    if is_unset(value):
        return None
    if value == "sync":
        return "sync"
    if value == "async":
        return "async"
    raise ValueError(f"{name} is {value!r}; it must be sync or async")


def check_function(name: str, value: object) -> None:
    if value is not None and not callable(value):
        raise TypeError(f"{name} is {value!r}; it must be a function")


def is_unset(value: object) -> bool:
    return value is None or (isinstance(value, str) and not value.strip())


def _seconds(value: object) -> float:
    """Return NaN if the value is not a duration."""
    if isinstance(value, timedelta):
        return value.total_seconds()
    if isinstance(value, str) and (match := _DURATION.fullmatch(value.strip())):
        return float(match[1]) * _UNIT_SECONDS[match[2]]
    if isinstance(value, SupportsFloat) and not isinstance(value, bool):
        return float(value)
    return math.nan
