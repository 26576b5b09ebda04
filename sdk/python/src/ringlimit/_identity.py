"""Identifies the client of an HTTP request, in the same way as the Go middleware."""

import hashlib
import re
from collections.abc import Mapping, Sequence
from ipaddress import IPv4Address, IPv6Address, ip_address, ip_network
from typing import Literal, NamedTuple

from ._errors import InputError
from ._types import Fields

Address = IPv4Address | IPv6Address

_MAX_KEY_BYTES = 512
_KEY_SOURCE = re.compile(r"header:([\w!#$%&'*+.^`|~-]+)(:plain)?", re.ASCII)
_ADDRESS_HEADER = re.compile(r"(.*-)?(ip|ipv6|clientip|realip|remoteip|socketip|addr|remoteaddr|address)")
_PROXY_HEADER = re.compile(r"forwarded|via|x-real-ip|x-(forwarded|original|envoy)-.*")
_ADDRESS_WITH_PORT = re.compile(r"\[(.+)\](?::\d+)?|([^:]+):\d+")


class HttpRequest(NamedTuple):
    method: str
    path: str
    """The path, percent-encoded and without the query."""
    peer: str
    """The address of the connection. It is empty for a Unix socket."""
    headers: Mapping[str, Sequence[str]]
    """The values of each header, decoded as Latin-1. The names are in lowercase."""


class _KeySource(NamedTuple):
    header: str | None  # None stands for the client's address
    secret: bool


class _Origin(NamedTuple):
    address: Address | None
    via_trusted_proxy: bool
    certain: bool  # the address is the client's, and the client cannot change it
    via_unknown_proxy: bool  # all clients may share the address


class Identity:
    """How the middleware identifies clients. Each argument means the same as the node's setting under identity."""

    def __init__(
        self,
        *,
        key: Sequence[str] | None = None,
        missing: Literal["deny", "allow"] = "deny",
        trusted_proxies: Sequence[str] = (),
        address_limit: bool = True,
        ipv6_prefix: int = 64,
    ) -> None:
        if isinstance(key, str) or isinstance(trusted_proxies, str):
            raise ValueError("key and trusted_proxies must be lists")
        if missing not in ("deny", "allow"):
            raise ValueError(f"missing is {missing!r}; it must be deny or allow")
        if not 1 <= ipv6_prefix <= 128:
            raise ValueError(f"ipv6_prefix is {ipv6_prefix}; it must be from 1 to 128")
        self._sources = [_parse_source(text) for text in key or ["header:X-API-Key", "ip"]]
        # An application that names its users does not expect that strangers can name a user in X-API-Key.
        self._fallback_sources = self._sources if key else [_parse_source("ip")]
        self._allow_missing = missing == "allow"
        self._trusts_unix = "unix" in trusted_proxies
        self._trusted = [ip_network(text) for text in trusted_proxies if text != "unix"]
        self._address_limit = address_limit
        self._ipv6_host_bits = 128 - ipv6_prefix

    def read(self, request: HttpRequest, own_key: str | None = None) -> tuple[str, Fields]:
        """Return the key and the fields of the request's check. The key is empty if the request has none.

        own_key is None if the application never supplies keys, and empty if it has no key for this request.
        """
        origin = self._origin(request)
        fields: Fields = {"route": f"{request.method} {request.path}"}
        if origin.address:
            fields["ip"] = str(origin.address)
        if own_key:
            fields["claimed"] = self._address_limit and bool(origin.address) and not origin.via_unknown_proxy
            return _usable_key("key", own_key.encode(errors="surrogatepass")), fields
        for source in self._sources if own_key is None else self._fallback_sources:
            if source.header:
                if key := _header_key(request, source.header):
                    return self._describe_header_key(key, source.header, source.secret, origin, fields), fields
            elif origin.address:
                is_shared_preflight = origin.via_unknown_proxy and _is_preflight(request)
                return "" if is_shared_preflight else f"ip:{origin.address}", fields
        return "", fields

    def needs_key(self, request: HttpRequest) -> bool:
        """Report whether to deny the request if it has no key."""
        return not self._allow_missing and not _is_preflight(request)

    def _describe_header_key(self, key: str, header: str, secret: bool, origin: _Origin, fields: Fields) -> str:
        """Set the fields that depend on a key from a header, and return the key in its usual spelling."""
        may_claim = self._address_limit and bool(origin.address)
        address = _parse_address(key) if _ADDRESS_HEADER.fullmatch(header) else None
        if not address:
            fields["secret"] = secret
            fields["claimed"] = may_claim and not origin.via_unknown_proxy
            return _normalize_if_address(key)
        address = self._network(address)
        if origin.via_trusted_proxy and (not origin.certain or address == origin.address):
            fields["ip"] = str(address)
        else:
            fields["claimed"] = may_claim and origin.certain
        return str(address)

    def _origin(self, request: HttpRequest) -> _Origin:
        address = _parse_address(request.peer)
        trusted = self._trusts(address)
        if trusted:
            address, certain = self._follow_forwarded_for(address, request.headers.get("x-forwarded-for", ()))
        else:
            certain = self._trusts_unix or bool(self._trusted)  # if the proxies are known, any other peer is a client
        via_unknown_proxy = not certain and any(map(_PROXY_HEADER.fullmatch, request.headers))
        return _Origin(self._network(address) if address else None, trusted, certain, via_unknown_proxy)

    def _follow_forwarded_for(self, nearest: Address | None, lines: Sequence[str]) -> tuple[Address | None, bool]:
        """Return the last address that is not a trusted proxy, and whether a proxy reported it."""
        reported = False
        entries = [entry.strip() for entry in ",".join(lines).split(",")]
        for entry in filter(None, reversed(entries)):
            address = _parse_address(entry)
            if not address:
                return nearest, False
            nearest = address
            reported = True
            if not self._trusts(address):
                break
        return nearest, reported

    def _trusts(self, address: Address | None) -> bool:
        if not address:
            return self._trusts_unix
        return any(address in network for network in self._trusted)

    def _network(self, address: Address) -> Address:
        if address.version == 4:
            return address
        return IPv6Address(int(address) >> self._ipv6_host_bits << self._ipv6_host_bits)


def _parse_source(text: str) -> _KeySource:
    if text == "ip":
        return _KeySource(None, secret=False)
    match = _KEY_SOURCE.fullmatch(text)
    if not match:
        raise ValueError(f"the key source {text!r} is unknown; it must be header:NAME, header:NAME:plain or ip")
    return _KeySource(match[1].lower(), secret=not match[2])


def _parse_address(text: str) -> Address | None:
    """Parse an address that may have a port."""
    if match := _ADDRESS_WITH_PORT.fullmatch(text):
        text = match[1] or match[2]
    return _parse_bare_address(text)


def _parse_bare_address(text: str) -> Address | None:
    try:
        address = ip_address(text)
    except ValueError:
        return None
    if isinstance(address, IPv6Address):
        return address.ipv4_mapped or IPv6Address(address.packed)  # without the zone
    return address


def _normalize_if_address(key: str) -> str:
    address = _parse_bare_address(key) if ":" in key else None
    return str(address) if address else key


def _header_key(request: HttpRequest, name: str) -> str:
    values = request.headers.get(name)
    if not values:
        return ""
    if len(values) > 1:
        raise InputError(f"{name}: appears {len(values)} times; send it only once", name)
    value = values[0].strip(" \t")
    if name == "authorization":
        value = _normalize_credentials(value)
    return _usable_key(name, value.encode("latin-1"))


def _normalize_credentials(value: str) -> str:
    scheme, _, credentials = value.partition(" ")
    if credentials and scheme.lower() in ("bearer", "basic"):
        return f"{scheme.capitalize()} {credentials.lstrip(' ')}"
    return value


def _usable_key(field: str, value: bytes) -> str:
    if len(value) > _MAX_KEY_BYTES:
        return "sha256:" + hashlib.sha256(value).hexdigest()
    if value.startswith(b"ip:"):
        raise InputError(f'{field}: must not begin with "ip:", which is reserved for IP addresses', field)
    try:
        return value.decode()
    except UnicodeDecodeError:
        raise InputError(f"{field}: is not valid UTF-8", field) from None


def _is_preflight(request: HttpRequest) -> bool:
    headers = request.headers
    return request.method == "OPTIONS" and "origin" in headers and "access-control-request-method" in headers
