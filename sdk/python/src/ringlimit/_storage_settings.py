"""Reads the URI and the options of a storage for limits."""

import re
import ssl
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Generic, TypeVar
from urllib.parse import unquote

from limits.errors import ConfigurationError

from ._base_client import BaseClient
from ._namespace import MISSING_NAMESPACE
from ._nodes import Node
from ._options import Durability, is_unset, to_bool, to_durability, to_flag, to_list, to_seconds

ClientT = TypeVar("ClientT", bound=BaseClient)

# The Redis storage's timeouts. The first one that is set becomes the deadline, unless that is set too.
_TIMEOUTS = ("socket_timeout", "stream_timeout", "socket_connect_timeout", "connect_timeout")

# These options tune Redis's connections. The client manages its own, and never repeats a check.
_IGNORED = (
    "client_name",
    "decode_responses",
    "health_check_interval",
    "implementation",
    "limiter_prefix",  # the storage finds the client without it
    "max_connections",
    "retry",
    "retry_on_error",
    "retry_on_timeout",
    "socket_keepalive",
    "socket_keepalive_options",
)

_TLS_FILES: tuple[str, ...] = ("ssl_ca_certs", "ssl_certfile", "ssl_keyfile")

_CLIENT_OPTIONS = ("deadline", "fail_open", "namespace", "on_error", "tls", "token")

_TOKEN_INSIDE_SETTING = re.compile(r"=[^&]*(token|password)=|(^|&)(token|password):|[,;\s][^&]*@")
_SEPARATOR = re.compile(r"[@,;\s]")

_URI_ADVICE = "write the URI like ringlimit://:TOKEN@HOST:PORT?NAME=VALUE&NAME=VALUE, with percent-encoded values"


@dataclass(frozen=True)
class Settings(Generic[ClientT]):
    client: ClientT
    key_prefix: str
    wrap_exceptions: bool
    durability: Durability | None


def read_settings(kind: type[ClientT], uri: str, options: dict[str, Any]) -> Settings[ClientT]:
    """An option that is set overrides the same setting in the URI."""
    try:
        addresses, settings = _parse_uri(uri)
        settings |= {name: value for name, value in options.items() if not is_unset(value)}
        if _scheme_asks_for_tls(uri) and not to_bool("ssl", settings.setdefault("ssl", True)):
            raise ValueError("ssl is false, but the scheme asks for TLS")
        key_prefix = str(settings.pop("key_prefix", ""))
        wrap_exceptions = to_flag("wrap_exceptions", settings.pop("wrap_exceptions", False))
        durability = to_durability("durability", settings.pop("durability", None))
        client = kind(addresses, **_client_options(settings))
        if client._name_prefix is None:
            raise ValueError(MISSING_NAMESPACE)
        return Settings(client, key_prefix, wrap_exceptions, durability)
    except (OSError, TypeError, ValueError) as error:
        raise ConfigurationError(f"ringlimit storage: {error}") from error


def _parse_uri(uri: str) -> tuple[str, dict[str, Any]]:
    """Return the addresses and the settings. The standard parser expects only one host."""
    _, _, rest = uri.partition("://")
    authority, _, query = rest.partition("?")
    credentials, _, addresses = authority.rpartition("@")
    # Later errors quote addresses and values, so a token that has slipped into one must be caught here.
    for position, address in enumerate(to_list("addresses", addresses), start=1):
        if not _is_address(address):
            raise ValueError(f"the address of node {position} is invalid; {_URI_ADVICE}")
    if _TOKEN_INSIDE_SETTING.search(query):
        raise ValueError(_URI_ADVICE)
    if _SEPARATOR.search(credentials):
        raise ValueError("write the token only once, before the first node, and percent-encode it")
    settings: dict[str, Any] = {}
    for parameter in filter(None, query.split("&")):
        name, equals, value = parameter.partition("=")
        if not equals or "@" in name:
            raise ValueError("each setting in the URI must be NAME=VALUE, and a token must be percent-encoded")
        if value:
            settings[unquote(name)] = unquote(value)  # a plus sign is not a space, because tokens contain it
    if credentials:
        user, _, password = credentials.partition(":")
        settings["token"] = unquote(password or user)
    return addresses, settings


def _is_address(text: str) -> bool:
    try:
        node = Node(text, token=None, tls=None)
    except ValueError:
        return False
    return "=" not in node.host  # as in localhost&token=SECRET


def _scheme_asks_for_tls(uri: str) -> bool:
    scheme, _, _ = uri.partition("://")
    return scheme.lower().endswith("ringlimits")


def _client_options(settings: dict[str, Any]) -> dict[str, Any]:
    _convert_timeouts(settings)
    _convert_token(settings)
    _convert_tls(settings)
    for name in settings:
        if name not in _CLIENT_OPTIONS and name not in _IGNORED:
            raise ValueError(f"the option {name} is not supported")
    return {name: value for name, value in settings.items() if name in _CLIENT_OPTIONS}


def _convert_timeouts(settings: dict[str, Any]) -> None:
    for name in _TIMEOUTS:
        if name in settings:
            settings.setdefault("deadline", to_seconds(name, settings.pop(name)))


def _convert_token(settings: dict[str, Any]) -> None:
    names = [name for name in ("token", "token_file", "password") if name in settings]
    if len(names) > 1:
        raise ValueError(f"{' and '.join(names)} are set; set only one of them")
    if "token_file" in settings:
        settings["token"] = Path(settings.pop("token_file")).read_text()
    if "password" in settings:
        settings["token"] = settings.pop("password")


def _convert_tls(settings: dict[str, Any]) -> None:
    if settings.pop("ssl_cert_reqs", "required") not in ("required", ssl.CERT_REQUIRED):
        raise ValueError("ssl_cert_reqs must be required; to trust a private CA, set ssl_ca_certs")
    if not to_bool("ssl_check_hostname", settings.pop("ssl_check_hostname", True)):
        raise ValueError("ssl_check_hostname must be true; for other checks, pass an ssl.SSLContext as tls")
    files = {name: settings.pop(name) for name in _TLS_FILES if name in settings}
    if not to_flag("ssl", settings.pop("ssl", False)) and not files:
        return
    tls = settings.get("tls", True)
    if isinstance(tls, ssl.SSLContext):
        if files:
            raise ValueError(f"tls is an ssl.SSLContext, so {' and '.join(files)} must not be set")
    elif to_bool("tls", tls):
        settings["tls"] = _load_context(files)
    else:
        raise ValueError("tls is false, but the scheme or another option asks for TLS")


def _load_context(files: dict[str, Any]) -> ssl.SSLContext:
    if "ssl_keyfile" in files and "ssl_certfile" not in files:
        raise ValueError("ssl_keyfile needs ssl_certfile")
    try:
        context = ssl.create_default_context(cafile=files.get("ssl_ca_certs"))
        if "ssl_certfile" in files:
            context.load_cert_chain(files["ssl_certfile"], files.get("ssl_keyfile"))
    except OSError as error:
        listed = ", ".join(f"{name}={path}" for name, path in files.items())
        raise ValueError(f"cannot load {listed}: {error}") from error
    return context
