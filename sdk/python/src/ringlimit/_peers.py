"""Interprets what a server reports as the address of a connection."""

import logging
from collections.abc import Callable, Sequence

from ._address_source import split_entries
from ._addresses import Address, is_internal, parse_address

# What servers report as the peer of a Unix socket. Waitress says localhost, Werkzeug <local>, and uWSGI 0.0.0.0.
_UNIX_PEERS = ("", "localhost", "<local>", "0.0.0.0")

_REPLACED_PEER = (
    "the server seems to take the connection's address from X-Forwarded-For, and skipped the later entry %s. Unless "
    "that is your proxy, clients can choose their own address. Make the server leave the address alone, and list your "
    "proxies in Identity's trusted_proxies."
)

_logger = logging.getLogger("ringlimit")


def is_unix_peer(peer: str) -> bool:
    """Report whether the request came over a Unix socket, or without a connection.

    On Lambda behind a load balancer, Mangum reports the whole X-Forwarded-For header for lack of a connection.
    """
    return peer in _UNIX_PEERS or "," in peer


def hides_visitor(host: str, port: int, forwarded_for: Sequence[str]) -> bool:
    """Report whether the peer and its port are an entry of X-Forwarded-For that a public address follows.

    Either the server has believed a forged entry, or a client that connects directly has listed itself and has forged
    the later entry. The two requests look the same, so neither address can be believed.
    """
    entries = split_entries(forwarded_for)
    for index, entry in enumerate(entries):
        entry_host, _, entry_port = entry.rpartition(":")
        if host in entry_host and _to_port(entry_port) == port:
            later = map(parse_address, entries[index + 1 :])
            return any(address and not is_internal(address) for address in later)
    return False


def _to_port(text: str) -> int | None:
    """Accept every spelling that Uvicorn accepts."""
    try:
        return int(text)
    except ValueError:
        return None


class ReplacedPeerWarning:
    """Warns once if a server that leaves no trace has replaced the connection's address with a doubtful entry.

    This leads only to a warning. The real address is lost, and a client that connects directly can send the same
    request by putting its own address in X-Forwarded-For.
    """

    def __init__(self, trusts: Callable[[Address], bool]) -> None:
        self._trusts = trusts
        self._warned = False

    def check(self, peer: str, forwarded_for: Sequence[str]) -> None:
        entries = split_entries(forwarded_for)
        if self._warned or len(entries) < 2:
            return
        peer_address = parse_address(peer)
        skipped = None
        for entry in reversed(entries):
            address = parse_address(entry)
            if entry == peer or (address and address == peer_address):
                break
            if address and not is_internal(address) and not self._trusts(address):
                skipped = skipped or address
        else:
            return
        if skipped:
            self._warned = True
            _logger.warning(_REPLACED_PEER, skipped)
