"""Combines the rate limit headers of nested middlewares."""

import math
import re
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from ._gate import Headers

_POLICIES = "RateLimit-Policy"
_STANDINGS = "RateLimit"

# A member of either list has a quoted name, which may contain commas, and parameters, which do not.
_MEMBER = re.compile(r'("(?:[^"\\]|\\.)*")[^,]*')
_AVAILABLE = re.compile(r'";a=(\d+)[^"]*$')


class _Listing(NamedTuple):
    """A limit's members of the two lists. A limit without a counter has no standing."""

    policy: str
    standing: str

    @property
    def remaining(self) -> float:
        available = _AVAILABLE.search(self.standing)
        return float(available[1]) if available else math.inf


def combine(layers: Sequence[Headers]) -> Headers:
    """Take each middleware's headers, the outermost first.

    The two lists name all limits. The other headers are those of the middleware with the least quota left.
    """
    listings = _listings(layers)
    strictest = min(reversed(layers), key=_remaining)
    combined = dict(strictest)
    combined[_POLICIES] = _join(listing.policy for listing in listings)
    combined[_STANDINGS] = _join(listing.standing for listing in listings)
    return [(name, value) for name, value in combined.items() if value]


def _listings(layers: Sequence[Headers]) -> list[_Listing]:
    """Of several limits with one name, list the limit with the least quota left, because it denies first."""
    by_name: dict[str, _Listing] = {}
    for headers in layers:
        standings = _members(headers, _STANDINGS)
        for name, policy in _members(headers, _POLICIES).items():
            listing = _Listing(policy, standings.get(name, ""))
            if name not in by_name or listing.remaining < by_name[name].remaining:
                by_name[name] = listing
    return list(by_name.values())


def _members(headers: Headers, header: str) -> dict[str, str]:
    """Return the members by name. Names do not differ by letter case alone."""
    return {member[1].lower(): member[0] for member in _MEMBER.finditer(dict(headers).get(header, ""))}


def _join(members: Iterable[str]) -> str:
    return ", ".join(member for member in members if member)


def _remaining(headers: Headers) -> float:
    return float(dict(headers).get("RateLimit-Remaining", math.inf))
