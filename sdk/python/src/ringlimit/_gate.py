"""Turns an HTTP request into a check, and the decision into a response, for both kinds of middleware."""

import json
import logging
from http import HTTPStatus
from typing import NamedTuple

from ._errors import OVERLOAD_RETRY_SECONDS, InputError
from ._identity import HttpRequest, Identity
from ._keys import KEY_TYPES, id_text, is_address_key
from ._options import check_function, to_whole_seconds
from ._shadow import is_shadow
from ._types import Decision, Fields, Json

Headers = list[tuple[str, str]]
OwnKey = object  # no type can require that a class has its own __str__

HOLD_KEY = "ringlimit.hold"
IP_KEY = "ringlimit.ip"

_MAX_TTL = 86400

_UNTRUSTED_SOCKET = (
    "a request came through a Unix socket, so its client's address is unknown. If your proxy sets X-Forwarded-For, "
    'pass identity=Identity(trusted_proxies=["unix"]) to the middleware.'
)

_logger = logging.getLogger("ringlimit")


class Subject(NamedTuple):
    """Whom a middleware counts."""

    key: str | None
    per_address: bool = False
    """The middleware, or the rule that has denied the request, counts every request by its IP address."""
    names_users: bool = False
    """The application gives the middleware its keys."""
    anonymous: bool = False
    """The middleware limits users, but has found none, as after a failed login."""

    def is_refunded_by(self, denied: "Subject") -> bool:
        """An outer limit protects the authentication, even if the limit behind it falls back to the same key."""
        if denied.anonymous and not self.names_users:
            return False
        return self.key is not None and self.key == denied.key and (denied.per_address or not self.per_address)


class Denial(NamedTuple):
    """The response that the middleware would send for a denied request."""

    status: int
    headers: dict[str, str]
    """The rate limit headers, including Retry-After."""
    body: bytes
    """A problem document in JSON."""


class Refusal(Exception):
    """Ends a request with an error response."""

    def __init__(self, status: int, headers: dict[str, str], body: str) -> None:
        self.status = HTTPStatus(status)
        self.body = body.encode()
        self.headers = [*headers.items(), ("Content-Length", str(len(self.body)))]
        self.subject = Subject(None)

    def denial(self) -> Denial | None:
        """Return None for an invalid or undecided request."""
        if self.status == HTTPStatus.BAD_REQUEST or self.status >= HTTPStatus.INTERNAL_SERVER_ERROR:
            return None
        kept = {name: value for name, value in self.headers if name.lower() not in ("content-type", "content-length")}
        return Denial(self.status.value, kept, self.body)


class Gate:
    def __init__(self, identity: Identity | None, hold_ttl: int | str, **functions: object) -> None:
        for name, function in functions.items():
            check_function(name, function)
        if identity is not None and not isinstance(identity, Identity):
            raise TypeError(f"identity is {identity!r}; it must be an Identity")
        self._identity = identity or Identity()
        self._has_own_keys = functions["key"] is not None
        self._per_address = self._identity.uses_only_address()
        self._warned_of_socket = False
        self.hold_ttl = to_whole_seconds("hold_ttl", hold_ttl, _MAX_TTL)

    def client_ip(self, request: HttpRequest) -> str | None:
        return self._identity.client_ip(request)

    def read(self, request: HttpRequest, own_key: OwnKey, own_fields: Fields | None) -> Json:
        """Return the check for a request. Without a key, the check only applies the blocked and exempt lists."""
        key_text = _key_text(own_key) if self._has_own_keys else None
        try:
            key, fields = self._identity.read(request, key_text, own_fields)
            preflight = self._identity.read_preflight(request, key_text, own_fields)
        except InputError as error:
            if not own_fields or not is_shadow(own_fields):
                raise _invalid(error) from None
            key = ""
            preflight = None
            fields = self._identity.read_without_key(request)
            fields["limit"] = own_fields["limit"]
        if "ip" not in fields and not self._warned_of_socket and self._identity.distrusts_socket(request):
            self._warned_of_socket = True
            _logger.warning(_UNTRUSTED_SOCKET)
        check = {"response": True, "ttl_s": self.hold_ttl, **(preflight or fields)}
        if preflight:
            return check
        if key:
            check["key"] = key
        if network := self._identity.wide_network(key, fields):
            check["client"] = network
        return check

    def subject(self, check: Json, own_key: OwnKey, decision: Decision | None) -> Subject:
        key = check.get("key")
        if self._has_own_keys:
            return Subject(key, names_users=True, anonymous=not _key_text(own_key) or is_address_key(key or ""))
        if decision is not None and not decision.allowed and decision.rule in (decision.per_address or ()):
            return Subject(key, self._per_address or check["key"].startswith("ip:"))
        return Subject(key, self._per_address)

    def decide_rejected(self, request: HttpRequest, check: Json, error: InputError) -> Decision:
        """Decide a request whose check the node has rejected. Only a request that needs no key can pass."""
        if error.field.partition(".")[0] == "limit":  # the application's own limit, which no visitor can correct
            _logger.error("ringlimit refused the limit that the fields function returned: %s", error)
            raise problem(HTTPStatus.INTERNAL_SERVER_ERROR, {"detail": "the rate limit is not set up correctly"})
        if "key" in check or error.field != "key":
            raise _invalid(error)
        self._refuse_if_key_is_needed(request)
        return Decision(allowed=True, response={"headers": {}})

    def admit(self, request: HttpRequest, check: Json, decision: Decision) -> Headers:
        """Return the rate limit headers of an allowed request, or raise the Refusal of a denied request."""
        if response := decision.response:
            if not decision.allowed:
                if is_address_key(check.get("key", "")):
                    self._identity.note_denied_address(request)
                raise Refusal(response["status"], response["headers"], response["body"])
            return list(response["headers"].items())
        if is_shadow(check) and decision.allowed:
            return []
        if "key" not in check:
            self._refuse_if_key_is_needed(request)  # failing open does not waive the key
        if decision.error and decision.error.overloaded:
            raise _overloaded()
        if not decision.allowed:
            raise problem(HTTPStatus.SERVICE_UNAVAILABLE, {"detail": "no node could be reached to decide the request"})
        return []

    def _refuse_if_key_is_needed(self, request: HttpRequest) -> None:
        if self._identity.needs_key(request):
            sources = self._identity.describe_sources(self._has_own_keys)
            detail = f"the request does not identify its client; it needs {sources}"
            raise problem(HTTPStatus.TOO_MANY_REQUESTS, {"detail": detail})


def _key_text(key: object) -> str:
    text = "" if key is None else id_text(key)
    if text is None:
        raise TypeError(f"the key function returned a {key.__class__.__name__}; it must return None, {KEY_TYPES}")
    return text


def _invalid(error: InputError) -> Refusal:
    return problem(HTTPStatus.BAD_REQUEST, {"detail": str(error), "field": error.field})


def _overloaded() -> Refusal:
    refusal = problem(HTTPStatus.SERVICE_UNAVAILABLE, {"detail": "the rate limiter is overloaded"})
    refusal.headers += [("Retry-After", str(OVERLOAD_RETRY_SECONDS)), ("Ringlimit-Overloaded", "1")]
    return refusal


def problem(status: HTTPStatus, members: Json) -> Refusal:
    document = {"type": "about:blank", "title": status.phrase, "status": status.value, **members}
    headers = {"Content-Type": "application/problem+json", "Cache-Control": "no-store"}
    return Refusal(status, headers, json.dumps(document, separators=(",", ":")))
