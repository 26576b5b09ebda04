"""Rate limiting middleware for WSGI applications, such as Flask and Django."""

import inspect
import socket
from collections.abc import Callable, Iterable
from typing import Any
from urllib.parse import quote
from wsgiref.types import StartResponse, WSGIApplication, WSGIEnvironment

from . import _clock
from ._addresses import parse_address
from ._blocking import run_blocking
from ._client import Client, Hold
from ._errors import InputError
from ._gate import IP_KEY, Denial, Gate, Headers, OwnKey, Refusal, Subject
from ._held_body import SelfClosingBody, settle_on_close
from ._holds import DEFAULT_TTL
from ._identity import HttpRequest, Identity
from ._nesting import MAX_REFUND_WAIT_SECONDS, Layer, take_outer_layers
from ._types import Decision, Fields, Json

__all__ = ["Denial", "RateLimitMiddleware"]

_SET_BY_SERVERS = ("SERVER_SOFTWARE", "uwsgi.version", "eventlet.input")


class RateLimitMiddleware:
    def __init__(
        self,
        app: WSGIApplication,
        client: Client,
        *,
        identity: Identity | None = None,
        key: Callable[[WSGIEnvironment], OwnKey] | None = None,
        fields: Callable[[WSGIEnvironment], Fields] | None = None,
        skip: Callable[[WSGIEnvironment], bool] | None = None,
        handler: Callable[[WSGIEnvironment, Denial], WSGIApplication] | None = None,
        hold_ttl: int | str = DEFAULT_TTL,
    ) -> None:
        """Check each request against the cluster's rules.

        The functions key and fields find the client's IP address in environ["ringlimit.ip"].
        An IPv6 address is cut to ipv6_prefix, and the value is None if the request has no address.

        Args:
            identity: How to identify clients. The default is the X-API-Key header, or else the IP address.
            key: Returns the request's key: a str, a number, or an ID object with its own __str__, such as a UUID.
                If it returns None, the client's IP address is the key, unless identity has its own key argument.
            fields: Returns further fields of the check, such as tier, cost and attributes. An unknown tier is ignored.
            skip: Returns true for a request that passes without a check, such as a health probe.
            handler: Returns the application that answers a denied request, such as the framework's response object.
                It does not run for status 400, 500 or 503.
            hold_ttl: The seconds after which a request's hold expires if this process dies.
        """
        if not isinstance(client, Client):
            raise TypeError("the WSGI middleware needs a Client")
        if any(map(inspect.iscoroutinefunction, (handler, skip, key, fields))):
            raise TypeError("in the WSGI middleware, handler, skip, key and fields must not be async")
        self._gate = Gate(identity, hold_ttl, key=key, fields=fields, skip=skip, handler=handler)
        self._app = app
        self._client = client
        self._key = key
        self._fields = fields
        self._skip = skip
        self._handler = handler

    def __call__(self, environ: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]:
        if self._skip and self._skip(environ):
            return self._app(environ, start_response)
        try:
            layer = self._admit(environ)
        except Refusal as refusal:
            _undo_outer_layers(environ, refusal.subject)
            if self._handler and (denial := refusal.denial()):
                return self._handler(environ, denial)(environ, start_response)
            start_response(f"{refusal.status.value} {refusal.status.phrase}", refusal.headers)
            return [] if environ["REQUEST_METHOD"].upper() == "HEAD" else [refusal.body]
        layer.enter(environ)
        hold = layer.hold
        starter = _Starter(start_response, layer)
        try:
            body = self._app(environ, starter)
        except BaseException:
            layer.close()
            hold.settle()
            raise
        if not hold.decision.hold_id:
            return body
        if _is_from_server(environ):
            return settle_on_close(body, hold, environ.get("wsgi.file_wrapper"))
        return SelfClosingBody(body, hold, starter.length)

    def _admit(self, environ: WSGIEnvironment) -> Layer[Hold]:
        request = _http_request(environ)
        if self._key or self._fields:
            environ[IP_KEY] = self._gate.client_ip(request)
        own_key = self._key(environ) if self._key else None
        own_fields = self._fields(environ) if self._fields else None
        check = self._gate.read(request, own_key, own_fields)
        decision = None
        try:
            decision = self._decide(request, check)
            headers = self._gate.admit(request, check, decision)
        except Refusal as refusal:
            refusal.subject = self._gate.subject(check, own_key, decision)
            raise
        hold = Hold(self._client, decision, self._gate.hold_ttl)
        if decision.delay:  # Client._begin would make every request pay for a coroutine
            run_blocking(hold._wait_for_turn(decision.delay))
        return Layer(self._gate.subject(check, own_key, decision), check, hold, headers)

    def _decide(self, request: HttpRequest, check: Json) -> Decision:
        try:
            return self._client._check(check)
        except InputError as error:
            return self._gate.decide_rejected(request, check, error)


def _undo_outer_layers(environ: WSGIEnvironment, denied: Subject) -> None:
    layers: list[Layer[Hold]] = take_outer_layers(environ)
    threads = [thread for layer in layers for thread in layer.hold._undo(layer.refund_for(denied))]
    give_up_at = _clock.now() + MAX_REFUND_WAIT_SECONDS
    for thread in threads:
        thread.join(max(give_up_at - _clock.now(), 0))


def _is_from_server(environ: WSGIEnvironment) -> bool:
    """Servers close each body after they have sent it. Test clients and serverless adapters may not."""
    return any(name in environ for name in _SET_BY_SERVERS)


def _http_request(environ: WSGIEnvironment) -> HttpRequest:
    headers = {
        name.removeprefix("HTTP_").replace("_", "-").lower(): [value]
        for name, value in environ.items()
        if name.startswith("HTTP_")
    }
    if length := environ.get("CONTENT_LENGTH"):
        headers["content-length"] = [str(length)]
    # Flask routes //a like /a, so extra leading slashes must not avoid a rule.
    path_info = "/" + environ.get("PATH_INFO", "").lstrip("/")
    # SCRIPT_NAME is left out, because some servers take it from a request header.
    path = quote(path_info, encoding="latin-1", errors="replace")
    method = environ["REQUEST_METHOD"].upper()  # Flask and Django accept a method in any case
    before_proxy_fix = environ.get("werkzeug.proxy_fix.orig")
    if before_proxy_fix and parse_address(peer := before_proxy_fix.get("REMOTE_ADDR") or ""):
        return HttpRequest(method, path, peer, headers)
    is_replaced = bool(before_proxy_fix) or _is_from_load_balancer(environ)
    return HttpRequest(method, path, _peer(environ), headers, peer_is_replaced=is_replaced)


def _is_from_load_balancer(environ: WSGIEnvironment) -> bool:
    """On Lambda behind a load balancer, apig-wsgi reports the first entry of X-Forwarded-For."""
    return "elb" in environ.get("apig_wsgi.full_event", {}).get("requestContext", {})


def _peer(environ: WSGIEnvironment) -> str:
    """On a Unix socket, Gunicorn's workers report an empty address, a path, or no address at all."""
    peer: str = environ.get("REMOTE_ADDR", "unknown")
    connection = environ.get("gunicorn.socket") or environ.get("gunicorn.sock")
    if connection and getattr(connection, "family", None) == socket.AF_UNIX and not parse_address(peer):
        return ""
    return peer


class _Starter:
    """A start_response function that adds the rate limit headers, and notes the length of the body."""

    def __init__(self, start_response: StartResponse, layer: Layer[Hold]) -> None:
        self._start_response = start_response
        self._layer = layer
        self.length: int | None = None

    def __call__(self, status: str, headers: Headers, exc_info: Any = None) -> Callable[[bytes], object]:
        self._layer.close()
        added = self._layer.headers
        added_names = {name.lower() for name, _ in added}
        kept = [(name, value) for name, value in headers if name.lower() not in added_names]
        for name, value in kept:
            if name.lower() == "content-length" and str(value).isdecimal():
                self.length = int(value)
        if exc_info is None:  # the start_response of other middleware may take only two arguments
            return self._start_response(status, kept + added)
        return self._start_response(status, kept + added, exc_info)
