"""Parses IP addresses, so that all spellings of an address are equal."""

import re
from ipaddress import IPv4Address, IPv4Network, IPv6Address, IPv6Network, ip_address, ip_network

Address = IPv4Address | IPv6Address
Network = IPv4Network | IPv6Network

_WITH_PORT = re.compile(r"\[(.+)\](?::[0-9]+)?|([^:]+):[0-9]+")

# The last four bytes of such an address are those of an IPv4 client behind a NAT64 translator.
_TRANSLATED = IPv6Network("64:ff9b::/96")

# Istio's sidecar delivers the requests of other machines from these addresses.
SIDECARS = (ip_address("127.0.0.6"), ip_address("::6"))

# Unlike is_private, these leave out the ranges for documentation, which examples use for clients.
PRIVATE_NETWORKS: list[Network] = [
    *map(IPv4Network, ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10"]),
    *map(IPv4Network, ["127.0.0.0/8", "169.254.0.0/16"]),
    *map(IPv6Network, ["fc00::/7", "fe80::/10", "::1", "::6"]),
]


def is_internal(address: Address) -> bool:
    """Report whether no client on the internet can have this address."""
    return any(address in network for network in PRIVATE_NETWORKS)


def parse_address(text: str) -> Address | None:
    """Parse an address that may have brackets and a port."""
    if match := _WITH_PORT.fullmatch(text):
        text = match[1] or match[2]
    return parse_bare_address(text)


def parse_bare_address(text: str) -> Address | None:
    try:
        return _normalize(ip_address(text))
    except ValueError:
        return None


def parse_proxies(text: str) -> list[Network]:
    """Return the networks that an entry of trusted_proxies stands for."""
    return PRIVATE_NETWORKS if text.lower() == "private" else [parse_network(text)]


def parse_network(text: str) -> Network:
    """Parse a network or a single address. Raise ValueError if it has bits set beyond its prefix length."""
    network = ip_network(text.strip())
    address = _normalize(network.network_address)
    if address.version != network.version:
        return IPv4Network((address, network.prefixlen - 96))
    return network


def _normalize(address: Address) -> Address:
    if isinstance(address, IPv4Address):
        return address
    if address in _TRANSLATED:
        return IPv4Address(address.packed[12:])
    return address.ipv4_mapped or IPv6Address(address.packed)  # without the zone
