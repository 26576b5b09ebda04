"""Reads the client's IP address from the place where the application has said that trusted proxies put it."""

import re
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from ._addresses import Address, parse_address
from ._options import is_unset, to_int

_HEADER_NAME = re.compile(r"[\w!#$%&'*+.^`|~-]+", re.ASCII)
_MAX_PROXIES = 1000


class AddressSource(NamedTuple):
    option: str
    header: str  # in lowercase
    position: int  # of the entry, counted from the right, because anything further left may come from the client

    def read(self, headers: Mapping[str, Sequence[str]]) -> Address | None:
        entries = split_entries(headers.get(self.header, ()))
        if len(entries) < self.position:
            return None
        return parse_header_address(self.header, entries[-self.position])


def to_address_source(client_ip_header: object, proxy_count: object) -> AddressSource | None:
    """Convert the two options of Identity. Return None if neither is set."""
    count = 0 if is_unset(proxy_count) else to_int("proxy_count", proxy_count, 0, _MAX_PROXIES)
    if is_unset(client_ip_header):
        return AddressSource("proxy_count", "x-forwarded-for", count) if count else None
    if count:
        raise ValueError("proxy_count cannot be combined with client_ip_header; remove one of them")
    header = client_ip_header.strip().lower() if isinstance(client_ip_header, str) else ""
    if not _HEADER_NAME.fullmatch(header):
        raise ValueError(f"client_ip_header is {client_ip_header!r}; it must be the name of a header")
    if header in ("x-forwarded-for", "forwarded"):
        raise ValueError(
            f"client_ip_header is {client_ip_header!r}, which is a list of proxies; name a header with a single "
            "address, or remove the argument to read X-Forwarded-For"
        )
    return AddressSource("client_ip_header", header, 1)


def parse_header_address(header: str, text: str) -> Address | None:
    """Parse an address from the header with this lowercase name."""
    # CloudFront always appends a port, and puts no brackets around an IPv6 address.
    if header == "cloudfront-viewer-address" and (address := parse_address(text.rpartition(":")[0])):
        return address
    return parse_address(text)


def split_entries(lines: Sequence[str]) -> list[str]:
    """Return the entries of a comma-separated header, without empty ones."""
    return [entry for text in ",".join(lines).split(",") if (entry := text.strip())]
