"""Finds the client in a throttle's key."""

from collections.abc import Mapping
from typing import Any


class KeyFormat(str):
    """One throttle's cache_format. It sees the client, even if a subclass adds to the key or passes another scope."""

    def __init__(self, _: str) -> None:
        self.clients: dict[str, str] = {}

    def __mod__(self, values: Any) -> str:
        key: str = super().__mod__(values)
        if isinstance(values, Mapping) and "ident" in values:
            self.clients[key] = str(values["ident"])
        return key


def client_of(key: str, key_format: object, scope: object) -> str:
    """A subclass may also build a key of the usual form without the format. Any other key is its own client."""
    clients = key_format.clients if isinstance(key_format, KeyFormat) else {}
    if parts := [part for part in clients if part in key]:
        return clients[max(parts, key=len)]
    before, _, after = str(key_format).replace("%(scope)s", str(scope)).partition("%(ident)s")
    return key.removeprefix(before).removesuffix(after)
