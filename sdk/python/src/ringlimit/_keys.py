"""Turns any text or ID into a key that the nodes accept."""

import hashlib
import math
from decimal import Decimal
from uuid import UUID

from ._errors import InputError

Key = str | int | float | Decimal | UUID

KEY_TYPES = "a str, a finite number, or an ID object with its own __str__"

MAX_KEY_BYTES = 512


def id_text(value: object) -> str | None:
    """Return None for other types, because an object's text may differ in each request or be the same for all users."""
    if isinstance(value, str):
        return value
    if isinstance(value, int) and not isinstance(value, bool):
        return str(int(value))
    if isinstance(value, float | Decimal):
        return _number_text(value)
    return str(value) if _is_id_object(value) else None


def _number_text(number: float | Decimal) -> str | None:
    """A whole number has the same key in any type. NaN is what many failed conversions have in common."""
    if not math.isfinite(number):
        return None
    return str(int(number)) if number == int(number) else str(number)


def _is_id_object(value: object) -> bool:
    if isinstance(value, bool | bytes | bytearray):
        return False
    if hasattr(value, "is_authenticated") or hasattr(value, "pk"):
        return False  # the text of a user or of a Django model is a name for people, such as "AnonymousUser"
    return value.__class__.__str__ is not object.__str__  # unlike type, __class__ sees through a framework's proxy


def to_key(value: object) -> str:
    """Return the key that a middleware has for the same value."""
    text = id_text(value)
    if text is None:
        found = "is None" if value is None else f"has the type {type(value).__name__}"
        raise InputError(f"key: {found}; it must be {KEY_TYPES}", "key")
    return fit(text)


def fit(text: str) -> str:
    """Return the text, or its hash if it is too long or is not valid UTF-8, as in Go."""
    if text.isascii() and len(text) <= MAX_KEY_BYTES:
        return text
    encoded = _bytes_of(text)
    if len(encoded) > MAX_KEY_BYTES:
        return _hash(encoded)
    try:
        return encoded.decode()
    except UnicodeDecodeError:
        return _hash(encoded)


def escape(text: str) -> str:
    """Like fit, for a text that a visitor may have chosen, which must not lead to the counter of an IP address.

    Doubling the prefix gives a key that no other text has.
    """
    if not text.startswith("ip:"):
        return fit(text)
    escaped = fit("ip:" + text)
    return escaped if escaped.startswith("ip:") else _hash(_bytes_of(text))


def is_address_key(key: str) -> bool:
    """Report whether a middleware's key stands for an IP address, and is not a result of escape."""
    return key.startswith("ip:") and not key.startswith("ip:ip:")


def short_key(key: str) -> str:
    """Return a store's key. Unlike fit, it also hashes a key that is empty or not printable."""
    encoded = key.encode(errors="surrogatepass")
    if 0 < len(encoded) <= MAX_KEY_BYTES and key.isprintable():
        return key
    return _hash(encoded)


def _bytes_of(text: str) -> bytes:
    """Python decodes invalid bytes to surrogates, which stand for those bytes. Other surrogates can come from JSON."""
    try:
        return text.encode(errors="surrogateescape")
    except UnicodeEncodeError:
        return text.encode(errors="surrogatepass")


def _hash(encoded: bytes) -> str:
    return "sha256:" + hashlib.sha256(encoded).hexdigest()
