"""Identifies the client of an HTTP request, in the same way as the Go middleware."""

import logging
import re
from collections.abc import Mapping, Sequence
from ipaddress import IPv6Address
from typing import Literal, NamedTuple

from ._address_source import parse_header_address, split_entries, to_address_source
from ._addresses import SIDECARS, Address, is_internal, parse_address, parse_bare_address, parse_proxies
from ._errors import InputError
from ._keys import escape, fit, is_address_key
from ._options import is_unset, to_bool, to_int, to_list
from ._peers import ReplacedPeerWarning, is_unix_peer
from ._types import Fields, Json

_KEY_SOURCE = re.compile(r"header:([\w!#$%&'*+.^`|~-]+)(:plain)?", re.ASCII)
_ADDRESS_HEADER = re.compile(r"(.*-)?(ip|ipv6|clientip|realip|remoteip|socketip|addr|remoteaddr|address)")
_PROXY_HEADER = re.compile(r"forwarded|via|x-real-ip|x-(forwarded|original|envoy)-.*")
_CREDENTIAL_HEADER = re.compile(r"authorization|cookie|.*(key|token|secret).*")
_CONNECTION_HEADERS = ("host", "content-length", "transfer-encoding", "trailer")

_DEFAULT_IPV6_PREFIX = 64

# What Go trims from a header's value. An application may trim the same, and would then take many keys for one client.
_SPACES = " \t\n\v\f\r\x85\xa0\u1680\u2028\u2029\u202f\u205f\u3000" + "".join(map(chr, range(0x2000, 0x200B)))

_SHARED_ADDRESS = (
    "a request came through a proxy, so its client's address is unknown. Add %s to Identity's trusted_proxies if it is "
    "not trusted, and make the proxy send %s."
)
_POSSIBLE_PROXY = (
    "denied %s, which sends X-Forwarded-For. If it is your proxy, its clients share one limit until you add it to "
    "Identity's trusted_proxies."
)
_SILENT_SIDECAR = (
    "clients share one limit because the sidecar at %s does not send X-Forwarded-For. Declare the port as HTTP in your "
    "service mesh, and make your ingress send that header."
)
_MISSING_SOURCE = (
    "denied a request whose address is not from where Identity's %s expects it, so clients may share one limit. Check "
    "that every proxy passes on %s, and that your server does not replace the connection's address."
)
_ALL_TRUSTED = (
    "every address is a trusted proxy, so a client can choose its own IP address. List only your proxies in Identity's "
    "trusted_proxies."
)

_logger = logging.getLogger("ringlimit")


class HttpRequest(NamedTuple):
    method: str
    path: str
    """The path, percent-encoded and without the query."""
    peer: str
    """The address of the connection. For a Unix socket, see is_unix_peer."""
    headers: Mapping[str, Sequence[str]]
    """The values of each header, decoded as Latin-1. The names are in lowercase."""
    has_body: bool = False
    """Whether the server has found a body that the headers may not announce."""
    peer_is_replaced: bool = False
    """Whether the server is known to have taken peer from X-Forwarded-For, so that the connection's address is lost."""


class _KeySource(NamedTuple):
    header: str | None  # None stands for the client's address
    secret: bool
    readable: bool = False


class _Origin(NamedTuple):
    address: Address | None
    via_trusted_proxy: bool
    named: bool = False  # a trusted proxy or the application has said who the client is
    forwarded: bool = False  # the address is from a header
    from_source: bool = False  # the address is from the place that client_ip_header or proxy_count names


class Identity:
    """How the middleware identifies clients. Each argument means the same as the node's setting under identity.

    By default, proxies on private networks are trusted, but a forwarded address earns an exemption only if you set
    trusted_proxies.

    If ipv6_prefix is below 64, the blocked and exempt lists see only the client's network.
    """

    def __init__(
        self,
        *,
        key: Sequence[str] | None = None,
        missing: Literal["deny", "allow"] = "deny",
        trusted_proxies: Sequence[str] | None = None,
        client_ip_header: str | None = None,
        proxy_count: int | str | None = None,
        address_limit: bool | str = True,
        ipv6_prefix: int | str = _DEFAULT_IPV6_PREFIX,
    ) -> None:
        key = to_list("key", key or ())
        is_default = is_unset(trusted_proxies)
        trusted_proxies = ["private"] if is_default else _to_proxies(trusted_proxies)
        self._has_explicit_trust = bool(trusted_proxies) and not is_default
        if missing not in ("deny", "allow"):
            raise ValueError(f"missing is {missing!r}; it must be deny or allow")
        self._sources = [_parse_source(text) for text in key or ["header:X-API-Key", "ip"]]
        # An application that names its users does not expect that strangers can name a user in X-API-Key.
        self._fallback_sources = self._sources if key else [_parse_source("ip")]
        self._allow_missing = missing == "allow"
        self._trusts_unix = "unix" in trusted_proxies
        self._trusted = [network for text in trusted_proxies if text != "unix" for network in parse_proxies(text)]
        self._trusts_nearby_proxy = self._trusts_unix or any(is_internal(net.network_address) for net in self._trusted)
        self._source = to_address_source(client_ip_header, proxy_count)
        self._address_header = self._source.header if self._source else "x-forwarded-for"
        if self._source and not trusted_proxies:
            advice = 'also set trusted_proxies, for example to ["private"]'
            raise ValueError(f"{self._source.option} applies only to requests from a trusted proxy; {advice}")
        if any(network.prefixlen == 0 for network in self._trusted):
            _logger.warning(_ALL_TRUSTED)
        self._address_limit = to_bool("address_limit", address_limit)
        self._ipv6_prefix = to_int("ipv6_prefix", ipv6_prefix, 1, 128)
        self._warned_of_proxy = False
        self._warned_of_denial = False
        self._replaced_peer = ReplacedPeerWarning(self._trusts)

    def read(
        self, request: HttpRequest, own_key: str | None = None, own_fields: Fields | None = None
    ) -> tuple[str, Fields]:
        """Return the key and the fields of the request's check. The key is empty if the request has none.

        own_key is None if the application never supplies keys, and empty if it has no key for this request.
        """
        origin, overrides = self._locate(request, own_fields)
        key, fields = self._read(request, own_key, origin)
        if "secret" in overrides:  # the application knows more about the key than the header's name tells
            fields.pop("readable", None)
        return key, fields | overrides

    def read_without_key(self, request: HttpRequest) -> Fields:
        """Return the fields that bans apply to, even if read has raised an error."""
        return self._route_and_address(request, self._origin(request))

    def read_preflight(self, request: HttpRequest, own_key: str | None, own_fields: Fields | None) -> Json | None:
        """Return the key and the fields for a CORS preflight, or None if the result of read applies to the request."""
        if not is_preflight(request):
            return None
        origin, overrides = self._locate(request, own_fields)
        key, fields = self._read(request, own_key, origin)
        preflight = {**fields, **overrides, "key": key, "claimed": self._address_limit, "preflight": True}
        if key and not is_address_key(key):
            # Only a key from a header such as X-API-Key sets "secret". Browsers send no such header in a preflight.
            if "secret" in fields or overrides.get("secret"):
                return None
            return preflight | {"claimed": self._address_limit and "ip" in fields}
        sources = self._sources if own_key is None else self._fallback_sources
        needs_header = all(source.header for source in sources)
        if self._allow_missing and (needs_header or not origin.address):
            return None
        if not origin.address:
            return preflight | {"key": "ip:unknown", "claimed": False, "secret": False}
        preflight["key"] = f"ip:{self._network(origin.address)}"
        if needs_header:  # anonymous clients have no quota, and so no backstop
            return preflight | {"claimed": False}
        return preflight

    def client_ip(self, request: HttpRequest) -> str | None:
        """Return the part of the client's IP address that limits count by."""
        address = self._origin(request).address
        return str(self._network(address)) if address else None

    def wide_network(self, key: str, fields: Fields) -> str | None:
        """Return the IPv6 network that an address key stands for, if it is wider than a node assumes."""
        if self._ipv6_prefix >= _DEFAULT_IPV6_PREFIX or fields.get("claimed"):
            return None
        first = fields.get("ip", "")
        return f"{first}/{self._ipv6_prefix}" if ":" in first and key.removeprefix("ip:") == first else None

    def needs_key(self, request: HttpRequest) -> bool:
        """Report whether to deny the request if it has no key."""
        return not self._allow_missing and not is_preflight(request)

    def uses_only_address(self) -> bool:
        return self._sources[0].header is None

    def distrusts_socket(self, request: HttpRequest) -> bool:
        """Report whether the request has no address only because its Unix socket is not a trusted proxy."""
        return is_unix_peer(request.peer) and not self._trusts_unix and self._address_header in request.headers

    def note_denied_address(self, request: HttpRequest) -> None:
        """Warn if a denied address may be a proxy's.

        These warnings wait for a denial, because any client can send X-Forwarded-For, and because a trusted sidecar
        also relays health probes without that header.
        """
        if self._warned_of_proxy or self._warned_of_denial:
            return
        origin = self._origin(request)
        forwards = "x-forwarded-for" in request.headers
        proxied = origin.via_trusted_proxy or _is_set_by_server(origin)
        if self._source and proxied and not origin.from_source:
            self._warned_of_denial = True
            _logger.warning(_MISSING_SOURCE, self._source.option, _canonical(self._source.header))
        elif origin.address in SIDECARS:
            self._warned_of_denial = True
            _logger.warning(_SILENT_SIDECAR, origin.address)
        elif forwards and not origin.via_trusted_proxy and not _is_set_by_server(origin):
            self._warned_of_denial = True
            _logger.warning(_POSSIBLE_PROXY, origin.address)

    def describe_sources(self, has_own_keys: bool) -> str:
        """Name what a request without a key lacks."""
        sources = self._fallback_sources if has_own_keys else self._sources
        headers = [source.header for source in sources]
        return " or ".join(f"the header {_canonical(name)}" if name else "a known client address" for name in headers)

    def _locate(self, request: HttpRequest, own_fields: Fields | None) -> tuple[_Origin, Fields]:
        """Return where the request comes from, and the application's fields other than ip."""
        origin = self._origin(request)
        overrides = own_fields.copy() if own_fields else Fields()
        if own_ip := overrides.pop("ip", None):
            origin = self._with_own_address(origin, own_ip)
        elif not self._warned_of_proxy and self._is_proxy(request, origin):
            self._warned_of_proxy = True
            _logger.warning(_SHARED_ADDRESS, origin.address, _canonical(self._address_header))
        if not own_ip and not origin.via_trusted_proxy and not request.peer_is_replaced:
            self._replaced_peer.check(request.peer, request.headers.get("x-forwarded-for", ()))
        return origin, overrides

    def _is_proxy(self, request: HttpRequest, origin: _Origin) -> bool:
        """This leads only to a warning. A client must not be able to change how it is counted by posing as a proxy."""
        address = origin.address
        if not address or origin.from_source:
            return False
        if origin.via_trusted_proxy and not origin.named:
            return self._has_proxy_header(request)
        forwards = address in SIDECARS or (is_internal(address) and self._forwards_other(request, address))
        return forwards and not self._trusts(address) and not _is_set_by_server(origin)

    def _with_own_address(self, origin: _Origin, text: str) -> _Origin:
        address = parse_address(text)
        if not address:
            raise InputError("ip: is not an IP address", "ip")
        if self._in_network_of(origin, address):
            return origin._replace(address=address)
        return origin._replace(address=address, named=True, forwarded=False)

    def _route_and_address(self, request: HttpRequest, origin: _Origin) -> Fields:
        fields: Fields = {"route": f"{request.method} {request.path}"}
        if origin.address:
            self._set_address(fields, origin.address, forwarded=origin.forwarded)
        return fields

    def _set_address(self, fields: Fields, address: Address, *, forwarded: bool) -> None:
        fields["ip"] = self._ip_field(address)
        if forwarded and not self._has_explicit_trust:
            fields["unverified_ip"] = True

    def _read(self, request: HttpRequest, own_key: str | None, origin: _Origin) -> tuple[str, Fields]:
        fields = self._route_and_address(request, origin)
        if own_key and not self._is_key_of_address(own_key, origin):
            fields["claimed"] = self._address_limit and bool(origin.address)
            return escape(own_key), fields
        for source in self._sources if own_key is None else self._fallback_sources:
            if source.header:
                if key := _header_key(request, source.header):
                    return self._describe_header_key(key, source.header, source, origin, fields), fields
            elif origin.address:
                return f"ip:{self._network(origin.address)}", fields
        return "", fields

    def _is_key_of_address(self, own_key: str, origin: _Origin) -> bool:
        """An application that returns the key of the request's own address has found no user."""
        if not is_address_key(own_key) or not origin.address or self._fallback_sources[0].header:
            return False
        return own_key == f"ip:{self._network(origin.address)}"

    def _describe_header_key(self, key: str, header: str, source: _KeySource, origin: _Origin, fields: Fields) -> str:
        """Set the fields that depend on a key from a header, and return the key in its usual spelling."""
        may_claim = self._address_limit and bool(origin.address)
        has_addresses = _ADDRESS_HEADER.fullmatch(header) or (self._source and header == self._source.header)
        address = parse_header_address(header, key) if has_addresses else None
        if not address:
            fields["secret"] = source.secret
            if source.readable:
                fields["readable"] = True
            fields["claimed"] = may_claim
            return _normalize_if_address(key)
        if origin.via_trusted_proxy and not origin.named:
            self._set_address(fields, address, forwarded=True)
        elif not (origin.via_trusted_proxy and self._in_network_of(origin, address)):
            fields["claimed"] = may_claim
        return str(self._network(address))

    def _origin(self, request: HttpRequest) -> _Origin:
        entries = split_entries(request.headers.get("x-forwarded-for", ()))
        if request.peer_is_replaced and entries:
            # The server has trusted the connection. Only the last entry is certain to come from that proxy.
            address = parse_address(entries[-1])
            trusted = self._trusts_nearby_proxy or (address is not None and self._trusts(address))
        else:
            address = None if self._trusts_unix and is_unix_peer(request.peer) else parse_address(request.peer)
            trusted = self._trusts(address) if address else self._trusts_unix and is_unix_peer(request.peer)
        if not trusted:
            is_listed = address is not None and address in map(parse_address, entries)
            return _Origin(address, via_trusted_proxy=False, forwarded=is_listed)
        if self._source and (reported := self._source.read(request.headers)):
            return _Origin(reported, via_trusted_proxy=True, named=True, forwarded=True, from_source=True)
        return self._follow_forwarded_for(address, entries)

    def _has_proxy_header(self, request: HttpRequest) -> bool:
        return self._address_header in request.headers or any(map(_PROXY_HEADER.fullmatch, request.headers))

    def _forwards_other(self, request: HttpRequest, address: Address) -> bool:
        if entries := split_entries(request.headers.get("x-forwarded-for", ())):
            return parse_address(entries[0]) != address
        return self._has_proxy_header(request)

    def _follow_forwarded_for(self, peer: Address | None, entries: Sequence[str]) -> _Origin:
        """Find the last address that is not a trusted proxy."""
        origin = _Origin(peer, via_trusted_proxy=True)
        for entry in reversed(entries):
            address = parse_address(entry)
            if not address:
                return origin._replace(named=False)
            origin = _Origin(address, via_trusted_proxy=True, named=True, forwarded=True)
            if not self._trusts(address):
                break
        return origin

    def _trusts(self, address: Address) -> bool:
        return any(address in network for network in self._trusted)

    def _network(self, address: Address) -> Address:
        if address.version == 4:
            return address
        host_bits = 128 - self._ipv6_prefix
        return IPv6Address(int(address) >> host_bits << host_bits)

    def _in_network_of(self, origin: _Origin, address: Address) -> bool:
        return origin.address is not None and self._network(address) == self._network(origin.address)

    def _ip_field(self, address: Address) -> str:
        """A list entry may name a single IPv6 address, so the node needs the whole address.

        The node counts by its own prefix, so a shorter prefix has to be applied here.
        """
        return str(self._network(address) if self._ipv6_prefix < _DEFAULT_IPV6_PREFIX else address)


def _is_set_by_server(origin: _Origin) -> bool:
    """Report whether the server seems to have taken the connection's address from X-Forwarded-For."""
    return origin.forwarded and not origin.via_trusted_proxy


def _to_proxies(option: object) -> list[str]:
    entries = to_list("trusted_proxies", option)
    proxies = [entry for entry in entries if entry.lower() != "none"]
    if proxies and proxies != entries:
        raise ValueError("trusted_proxies has both none and a proxy; remove one of them")
    return proxies


def _parse_source(text: str) -> _KeySource:
    if text == "ip":
        return _KeySource(None, secret=False)
    match = _KEY_SOURCE.fullmatch(text)
    if not match:
        raise ValueError(f"the key source {text!r} is unknown; it must be header:NAME, header:NAME:plain or ip")
    if match[1].lower() in _CONNECTION_HEADERS:
        raise ValueError(f"{match[1]} is a connection-level header and cannot be a key source")
    header = match[1].lower()
    if match[2]:
        return _KeySource(header, secret=False)
    return _KeySource(header, secret=True, readable=not _CREDENTIAL_HEADER.fullmatch(header))


def _normalize_if_address(key: str) -> str:
    address = parse_bare_address(key) if ":" in key else None
    return str(address) if address else key


def _header_key(request: HttpRequest, name: str) -> str:
    values = request.headers.get(name)
    if not values:
        return ""
    field = _canonical(name)
    if len(values) > 1:
        raise InputError(f"{field}: appears {len(values)} times; send it only once", field)
    value = values[0].encode("latin-1").decode(errors="surrogateescape").strip(_SPACES)
    if name == "authorization":
        value = _normalize_credentials(value)
    return _usable_key(field, value)


def _canonical(header: str) -> str:
    return "-".join(map(str.capitalize, header.split("-")))


def _normalize_credentials(value: str) -> str:
    scheme, _, credentials = value.partition(" ")
    if credentials and scheme.lower() in ("bearer", "basic"):
        return f"{scheme.capitalize()} {credentials.lstrip(' ')}"
    return value


def _usable_key(field: str, text: str) -> str:
    key = fit(text)
    if key.startswith("ip:"):
        raise InputError(f'{field}: must not begin with "ip:", which is reserved for IP addresses', field)
    return key


def is_preflight(request: HttpRequest) -> bool:
    if request.method != "OPTIONS" or _has_body(request):
        return False
    if "authorization" in request.headers or "cookie" in request.headers:
        return False  # browsers send no credentials in a preflight
    required = ("origin", "access-control-request-method")
    return all(request.headers.get(name, [""])[0] for name in required)


def _has_body(request: HttpRequest) -> bool:
    if request.has_body or "transfer-encoding" in request.headers:
        return True
    return any(length.lstrip("0") for length in request.headers.get("content-length", []))
