"""Rate limiting middleware for WSGI applications, such as Flask and Django."""

import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack
from typing import Any
from urllib.parse import quote
from wsgiref.types import StartResponse, WSGIApplication, WSGIEnvironment

from ._client import Client
from ._errors import InputError
from ._gate import HOLD_KEY, Gate, refusal_for
from ._identity import HttpRequest, Identity
from ._responses import Headers, Refusal, admit
from ._types import Fields

__all__ = ["RateLimitMiddleware"]


class RateLimitMiddleware:
    def __init__(
        self,
        app: WSGIApplication,
        client: Client,
        *,
        identity: Identity | None = None,
        key: Callable[[WSGIEnvironment], str | None] | None = None,
        fields: Callable[[WSGIEnvironment], Fields] | None = None,
        hold_ttl: int | None = None,
    ) -> None:
        """Check each request against the cluster's rules.

        Args:
            identity: How to identify clients. The default is the X-API-Key header, or else the IP address.
            key: Returns the request's key. If it returns None, the client's IP address is the key.
            fields: Returns further fields of the check, such as tier, cost and attributes.
            hold_ttl: Reserves quota while each request runs, for at most this many seconds.
        """
        if not isinstance(client, Client):
            raise TypeError("the WSGI middleware needs a Client")
        self._app = app
        self._client = client
        self._gate = Gate(identity, key, fields)
        self._hold_ttl = hold_ttl

    def __call__(self, environ: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]:
        with ExitStack() as holds:
            try:
                headers = self._admit(environ, holds)
            except (Refusal, InputError) as error:
                refusal = refusal_for(error)
                start_response(f"{refusal.status.value} {refusal.status.phrase}", refusal.headers)
                return [refusal.body]
            body = self._app(environ, _with_headers(start_response, headers))
            return _HeldBody(body, holds.pop_all()) if self._hold_ttl else body

    def _admit(self, environ: WSGIEnvironment, holds: ExitStack) -> Headers:
        key, fields = self._gate.read(_http_request(environ), environ)
        if not key:
            return []
        if self._hold_ttl:
            hold = holds.enter_context(self._client.reserve(key, ttl=self._hold_ttl, **fields))
            environ[HOLD_KEY] = hold
            decision = hold.decision
        else:
            decision = self._client.check(key, **fields)
        headers = admit(decision)
        if decision.delay:
            time.sleep(decision.delay)
        return headers


class _HeldBody:
    """A response body that settles the request's hold when the server closes the body."""

    def __init__(self, body: Iterable[bytes], holds: ExitStack) -> None:
        self._body = body
        self._holds = holds

    def __iter__(self) -> Iterator[bytes]:
        return iter(self._body)

    def close(self) -> None:
        with self._holds:
            if hasattr(self._body, "close"):
                self._body.close()


def _http_request(environ: WSGIEnvironment) -> HttpRequest:
    headers = {
        name.removeprefix("HTTP_").replace("_", "-").lower(): [value]
        for name, value in environ.items()
        if name.startswith("HTTP_")
    }
    # Flask routes //a like /a, so extra leading slashes must not avoid a rule.
    path_info = "/" + environ.get("PATH_INFO", "").lstrip("/")
    path = quote(environ.get("SCRIPT_NAME", "") + path_info, encoding="latin-1", errors="replace")
    # Flask and Django accept a method in any case.
    return HttpRequest(environ["REQUEST_METHOD"].upper(), path, environ.get("REMOTE_ADDR", ""), headers)


def _with_headers(start_response: StartResponse, added: Headers) -> StartResponse:
    added_names = {name.lower() for name, _ in added}

    def start_with_headers(status: str, headers: Headers, exc_info: Any = None, /) -> Callable[[bytes], object]:
        kept = [(name, value) for name, value in headers if name.lower() not in added_names]
        return start_response(status, kept + added, exc_info)

    return start_with_headers
