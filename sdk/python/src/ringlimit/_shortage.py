"""Tells a node that cannot be reached from a process that has run out of descriptors, ports or memory."""

import encodings.idna  # noqa: F401 - the first connection would import it, which needs a descriptor
import errno
import os
import socket
import ssl

from ._errors import UnavailableError, WrongNodeError

_SHORTAGES = (errno.EMFILE, errno.ENFILE, errno.ENOBUFS, errno.ENOMEM)


def connect_error(host: str, cause: OSError) -> UnavailableError:
    kind = WrongNodeError if isinstance(cause, ssl.SSLCertVerificationError) else UnavailableError
    error = kind(f"cannot connect: {str(cause) or 'timed out'}")
    error.overloaded = _is_shortage(host, cause)
    return error


def main_error(errors: list[OSError]) -> OSError:
    """Choose among the errors of a host's addresses. If IPv6 is turned off, its error must not hide that of IPv4."""
    telling = [error for error in errors if error.errno != errno.EADDRNOTAVAIL] or errors
    return telling[-1] if telling else OSError("the host has no address")


def _is_shortage(host: str, error: OSError) -> bool:
    if isinstance(error, socket.gaierror):
        return _is_out_of_descriptors()  # a resolver that cannot open its files may report that the name is unknown
    if error.errno == errno.EADDRNOTAVAIL:
        return ":" not in host  # for an IPv6 address, the error usually means that IPv6 is turned off
    return error.errno in _SHORTAGES


def _is_out_of_descriptors() -> bool:
    try:
        os.close(os.open(os.devnull, os.O_RDONLY))
    except OSError as error:
        return error.errno in _SHORTAGES
    return False
