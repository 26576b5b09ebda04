"""Rate limiting middleware for ASGI applications on asyncio, such as FastAPI, Starlette and Django."""

import asyncio
import inspect
import sys
from collections.abc import Awaitable, Callable, MutableMapping
from http import HTTPStatus
from typing import Any, TypeVar
from urllib.parse import quote

from ._async_client import AsyncClient, AsyncHold
from ._errors import InputError
from ._gate import IP_KEY, Denial, Gate, Headers, OwnKey, Refusal, Subject, problem
from ._holds import DEFAULT_TTL
from ._identity import HttpRequest, Identity, is_preflight
from ._keys import to_key
from ._nesting import MAX_REFUND_WAIT_SECONDS, Layer, take_outer_layers
from ._peers import hides_visitor
from ._types import Decision, Fields, Json

__all__ = ["Denial", "RateLimitMiddleware", "refund_outer_limits"]

T = TypeVar("T")

Scope = MutableMapping[str, Any]
Message = MutableMapping[str, Any]
Receive = Callable[[], Awaitable[Message]]
Send = Callable[[Message], Awaitable[None]]
Application = Callable[[Scope, Receive, Send], Awaitable[None]]

# What Starlette's TestClient reports instead of an IP address.
_STARLETTE_TEST_CLIENT = "testclient"

_MESSAGES_WITH_HEADERS = ("http.response.start", "websocket.accept", "websocket.http.response.start")


class RateLimitMiddleware:
    def __init__(
        self,
        app: Application,
        client: AsyncClient,
        *,
        identity: Identity | None = None,
        key: Callable[[Scope], OwnKey] | None = None,
        fields: Callable[[Scope], Fields | Awaitable[Fields]] | None = None,
        skip: Callable[[Scope], bool | Awaitable[bool]] | None = None,
        handler: Callable[[Scope, Denial], Application | Awaitable[Application]] | None = None,
        hold_ttl: int | str = DEFAULT_TTL,
    ) -> None:
        """Check each HTTP request and WebSocket handshake against the cluster's rules.

        The functions key, fields, skip and handler may be async. The first two find the client's IP address in
        scope["ringlimit.ip"]. An IPv6 address is cut to ipv6_prefix, and the value is None if the request has no
        address.

        Args:
            identity: How to identify clients. The default is the X-API-Key header, or else the IP address.
            key: Returns the request's key: a str, a number, or an ID object with its own __str__, such as a UUID.
                If it returns None, the client's IP address is the key, unless identity has its own key argument.
            fields: Returns further fields of the check, such as tier, cost and attributes. An unknown tier is ignored.
            skip: Returns true for a request that passes without a check, such as a health probe.
            handler: Returns the application that answers a denied request, such as the framework's response object.
                It does not run for status 400, 500 or 503, or for a WebSocket.
            hold_ttl: The seconds after which a request's hold expires if this process dies.
        """
        if not isinstance(client, AsyncClient):
            raise TypeError("the ASGI middleware needs an AsyncClient")
        self._gate = Gate(identity, hold_ttl, key=key, fields=fields, skip=skip, handler=handler)
        self._app = app
        self._own_prefix = _own_prefix(app)
        self._client = client
        self._key = key
        self._fields = fields
        self._skip = skip
        self._handler = handler

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] not in ("http", "websocket") or (self._skip and await _resolve(self._skip(scope))):
            await self._app(scope, receive, send)
            return
        try:
            request = _http_request(scope, self._own_prefix)
            # From HTTP/2 on, a request can have a body that no header announces.
            if is_preflight(request) and scope.get("http_version", "1.1") not in ("1.0", "1.1"):
                has_body, receive = await _peek_at_body(receive)
                request = request._replace(has_body=has_body)
            layer = await self._admit(scope, request)
        except Refusal as refusal:
            await _undo_outer_layers(scope, refusal.subject)
            if self._handler and scope["type"] == "http" and (denial := refusal.denial()):
                response: Application = await _resolve(self._handler(scope, denial))
                await response(scope, receive, send)
            else:
                await _refuse(scope, send, refusal)
            return
        layer.enter(scope)
        try:
            await self._app(scope, receive, _with_headers(send, layer))
        finally:
            layer.close()
            await layer.hold.settle()

    async def _admit(self, scope: Scope, request: HttpRequest) -> Layer[AsyncHold]:
        if self._key or self._fields:
            scope[IP_KEY] = self._gate.client_ip(request)
        own_key = await _resolve(self._key(scope)) if self._key else None
        own_fields = await _resolve(self._fields(scope)) if self._fields else None
        check = self._gate.read(request, own_key, own_fields)
        decision = None
        try:
            decision = await self._decide(request, check)
            headers = self._gate.admit(request, check, decision)
        except Refusal as refusal:
            refusal.subject = self._gate.subject(check, own_key, decision)
            raise
        hold = await self._client._begin(decision, self._gate.hold_ttl)
        return Layer(self._gate.subject(check, own_key, decision), check, hold, headers)

    async def _decide(self, request: HttpRequest, check: Json) -> Decision:
        try:
            return await self._client._check(check)
        except InputError as error:
            return self._gate.decide_rejected(request, check, error)


async def refund_outer_limits(scope: Scope, key: object) -> None:
    """Tell each RateLimitMiddleware around the caller that a limit on this key has denied the request.

    All their holds end at no cost, and their limits on the same key are refunded. Failures go to on_error.
    """
    text = to_key(key)
    await _undo_outer_layers(scope, Subject(text, anonymous=text.startswith("ip:")))


async def _undo_outer_layers(scope: Scope, denied: Subject) -> None:
    layers: list[Layer[AsyncHold]] = take_outer_layers(scope)
    tasks = [task for layer in layers for task in layer.hold._undo(layer.refund_for(denied))]
    if tasks:
        await asyncio.wait(tasks, timeout=MAX_REFUND_WAIT_SECONDS)


async def _resolve(result: T | Awaitable[T]) -> T:
    return await result if inspect.isawaitable(result) else result


async def _peek_at_body(receive: Receive) -> tuple[bool, Receive]:
    """Return whether the request has a body, and a replacement for receive that still delivers all of it."""
    first = await receive()
    while first.get("more_body") and not first.get("body"):
        first = await receive()
    unread = [first]

    async def replay() -> Message:
        return unread.pop() if unread else await receive()

    return bool(first.get("body")), replay


def _own_prefix(app: Application) -> str:
    """Return the prefix that a Django or FastAPI application uses instead of the server's root_path, if any."""
    django_asgi = sys.modules.get("django.core.handlers.asgi")
    if django_asgi and isinstance(app, django_asgi.ASGIHandler):
        return sys.modules["django.conf"].settings.FORCE_SCRIPT_NAME or ""
    fastapi = sys.modules.get("fastapi")
    if fastapi and isinstance(app, fastapi.FastAPI):
        return getattr(app, "root_path", "") or ""  # FastAPI has deprecated root_path, and may remove it
    return ""


def _http_request(scope: Scope, own_prefix: str) -> HttpRequest:
    headers: dict[str, list[str]] = {}
    for name, value in scope["headers"]:
        headers.setdefault(name.decode("latin-1").lower(), []).append(value.decode("latin-1"))
    # Frameworks route by the decoded path. With raw_path, /a%2Fb would reach the handler of /a/b but avoid its rule.
    path = quote(_routed_path(scope, own_prefix), errors="replace")
    host, port = scope.get("client") or ("", None)
    if port and hides_visitor(host, port, headers.get("x-forwarded-for", ())):
        raise problem(HTTPStatus.BAD_REQUEST, {"detail": "X-Forwarded-For contradicts the connection's address"})
    # No connection has port 0, which Uvicorn and Hypercorn report with a forwarded address. Mangum always reports it.
    is_replaced = port == 0 and "aws.event" not in scope
    return HttpRequest(scope.get("method", "GET").upper(), path, _peer(scope), headers, peer_is_replaced=is_replaced)


def _routed_path(scope: Scope, own_prefix: str) -> str:
    """Return the path without the application's prefix. Frameworks serve a path both with and without the prefix."""
    path: str = scope["path"]
    prefix: str = (own_prefix or scope.get("root_path", "")).rstrip("/")
    if path == prefix or path.startswith(prefix + "/"):
        return path.removeprefix(prefix) or "/"
    return path


def _peer(scope: Scope) -> str:
    if client := scope.get("client"):
        return "127.0.0.1" if client[0] == _STARLETTE_TEST_CLIENT else str(client[0])
    _, server_port = scope.get("server") or (None, None)
    if not isinstance(server_port, int):
        return ""  # a Unix socket, whose port is None, or a character of its path under Gunicorn
    # Uvicorn reports no address if the client resets the connection at once, but still runs the request.
    raise problem(HTTPStatus.BAD_REQUEST, {"detail": "the connection has no client address"})


def _encode(headers: Headers) -> list[tuple[bytes, bytes]]:
    return [(name.lower().encode(), value.encode()) for name, value in headers]


def _with_headers(send: Send, layer: Layer[AsyncHold]) -> Send:
    async def send_with_headers(message: Message) -> None:
        if message["type"] in _MESSAGES_WITH_HEADERS:
            layer.close()
            added = dict(_encode(layer.headers))
            kept = [(name, value) for name, value in message.get("headers", ()) if name.lower() not in added]
            message = {**message, "headers": [*kept, *added.items()]}
        await send(message)

    return send_with_headers


async def _refuse(scope: Scope, send: Send, refusal: Refusal) -> None:
    response = "http.response" if scope["type"] == "http" else "websocket.http.response"
    if scope["type"] == "websocket" and response not in (scope.get("extensions") or {}):
        await send({"type": "websocket.close"})  # the server answers with 403
        return
    await send({"type": f"{response}.start", "status": refusal.status.value, "headers": _encode(refusal.headers)})
    is_head = scope.get("method", "").upper() == "HEAD"
    await send({"type": f"{response}.body", "body": b"" if is_head else refusal.body})
