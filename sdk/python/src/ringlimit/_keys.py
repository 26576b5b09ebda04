"""Turns any text or ID into a key that the nodes accept."""

import hashlib
from uuid import UUID

from ._errors import InputError

Key = str | int | UUID

MAX_KEY_BYTES = 512


def id_text(value: object) -> str | None:
    """Return None for other types, because an object's text may differ in each request or be the same for all users."""
    if isinstance(value, str):
        return value
    if isinstance(value, int) and not isinstance(value, bool):
        return str(int(value))
    return str(value) if isinstance(value, UUID) else None


def to_key(value: object) -> str:
    """Return the key that a middleware has for the same value."""
    text = id_text(value)
    if text is None:
        found = "is None" if value is None else f"has the type {type(value).__name__}"
        raise InputError(f"key: {found}; it must be a str, int or UUID", "key")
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
