"""Rate limiting middleware for ASGI applications on asyncio, such as FastAPI, Starlette and Django."""

import asyncio
from collections.abc import Awaitable, Callable, MutableMapping
from contextlib import AsyncExitStack
from typing import Any
from urllib.parse import quote

from ._async_client import AsyncClient
from ._errors import InputError
from ._gate import HOLD_KEY, Gate, refusal_for
from ._identity import HttpRequest, Identity
from ._responses import Headers, Refusal, admit
from ._types import Fields

__all__ = ["RateLimitMiddleware"]

Scope = MutableMapping[str, Any]
Message = MutableMapping[str, Any]
Receive = Callable[[], Awaitable[Message]]
Send = Callable[[Message], Awaitable[None]]
Application = Callable[[Scope, Receive, Send], Awaitable[None]]

_MESSAGES_WITH_HEADERS = ("http.response.start", "websocket.accept", "websocket.http.response.start")


class RateLimitMiddleware:
    def __init__(
        self,
        app: Application,
        client: AsyncClient,
        *,
        identity: Identity | None = None,
        key: Callable[[Scope], str | None] | None = None,
        fields: Callable[[Scope], Fields] | None = None,
        hold_ttl: int | None = None,
    ) -> None:
        """Check each HTTP request and WebSocket handshake against the cluster's rules.

        Args:
            identity: How to identify clients. The default is the X-API-Key header, or else the IP address.
            key: Returns the request's key. If it returns None, the client's IP address is the key.
            fields: Returns further fields of the check, such as tier, cost and attributes.
            hold_ttl: Reserves quota while each request runs, for at most this many seconds.
        """
        if not isinstance(client, AsyncClient):
            raise TypeError("the ASGI middleware needs an AsyncClient")
        self._app = app
        self._client = client
        self._gate = Gate(identity, key, fields)
        self._hold_ttl = hold_ttl

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] not in ("http", "websocket"):
            await self._app(scope, receive, send)
            return
        async with AsyncExitStack() as holds:
            try:
                headers = await self._admit(scope, holds)
            except (Refusal, InputError) as error:
                await _refuse(scope, send, refusal_for(error))
                return
            await self._app(scope, receive, _with_headers(send, headers))

    async def _admit(self, scope: Scope, holds: AsyncExitStack) -> Headers:
        key, fields = self._gate.read(_http_request(scope), scope)
        if not key:
            return []
        if self._hold_ttl:
            hold = await holds.enter_async_context(self._client.reserve(key, ttl=self._hold_ttl, **fields))
            scope[HOLD_KEY] = hold
            decision = hold.decision
        else:
            decision = await self._client.check(key, **fields)
        headers = admit(decision)
        if decision.delay:
            await asyncio.sleep(decision.delay)
        return headers


def _http_request(scope: Scope) -> HttpRequest:
    headers: dict[str, list[str]] = {}
    for name, value in scope["headers"]:
        headers.setdefault(name.decode("latin-1").lower(), []).append(value.decode("latin-1"))
    # Frameworks route by the decoded path. With raw_path, /a%2Fb would reach the handler of /a/b but avoid its rule.
    path = quote(scope["path"], errors="replace")
    peer = scope["client"][0] if scope.get("client") else ""
    return HttpRequest(scope.get("method", "GET").upper(), path, peer, headers)


def _encode(headers: Headers) -> list[tuple[bytes, bytes]]:
    return [(name.lower().encode(), value.encode()) for name, value in headers]


def _with_headers(send: Send, headers: Headers) -> Send:
    added = dict(_encode(headers))

    async def send_with_headers(message: Message) -> None:
        if message["type"] in _MESSAGES_WITH_HEADERS:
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
    await send({"type": f"{response}.body", "body": refusal.body})
