"""Makes the keys of other libraries fit for the nodes."""

import hashlib

_MAX_KEY_BYTES = 512


def short_key(key: str) -> str:
    """Hash a key that the nodes would refuse."""
    encoded = key.encode(errors="surrogatepass")
    if 0 < len(encoded) <= _MAX_KEY_BYTES and key.isprintable():
        return key
    return "sha256:" + hashlib.sha256(encoded).hexdigest()
