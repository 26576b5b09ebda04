"""Transports that make each request of an HTTP client wait for a group. They work with both httpx and httpx2."""

import sys
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import asynccontextmanager, contextmanager
from functools import cache
from typing import TYPE_CHECKING, Any, Self
from urllib.request import getproxies, proxy_bypass

from ._async_client import AsyncGroup
from ._attempts import Attempt, Scope, Sender
from ._blocking import run_blocking
from ._client import Group
from ._keys import Key
from ._numbers import Number

__all__ = ["AsyncCall", "AsyncTransport", "Call", "Transport"]

# The two libraries have separate base classes, which only type checkers insist on.
if TYPE_CHECKING:
    _BaseTransport = Any
else:
    _BaseTransport = object


class Transport(_BaseTransport):  # type: ignore[misc]
    """A transport for httpx.Client. Each request waits for the group, and holds the estimate until its body ends.

    A response with status 429 or 503 and a Retry-After header pauses the group for all processes.
    """

    def __init__(
        self, group: Group, base: Any = None, *, key: Key | Callable[[Any], Key] | None = None, priority: int = 0
    ) -> None:
        """Create a transport.

        Args:
            group: The limits for each request.
            base: The transport that sends the requests. The default uses the proxies in the environment.
            key: The key, or a function that returns it for a request. The default is the URL's host.
            priority: The priority of each request.
        """
        if not isinstance(group, Group):
            raise TypeError("group must come from Client.group; for an AsyncClient, use AsyncTransport")
        self._bases = _Bases(base, "HTTPTransport")
        self._sender = _ThreadSender(group, key, priority, self._bases.for_request)

    @contextmanager
    def call(self, *, timeout: float | None = None) -> Iterator["Call"]:
        """Let the block report the real cost of its request.

        A request is not sent if it has had to wait, and too little of the timeout is left for an answer.
        """
        scope = Scope(timeout)
        outer = self._sender.scope.get()
        self._sender.scope.set(scope)
        try:
            yield Call(scope)
        finally:
            self._sender.scope.set(outer)  # reset would fail in a generator that is resumed in another context
            run_blocking(scope.end())

    def handle_request(self, request: Any) -> Any:
        return run_blocking(self._sender.send(request))

    def close(self) -> None:
        for base in self._bases.take_all():
            base.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()


class AsyncTransport(_BaseTransport):  # type: ignore[misc]
    """A transport for httpx.AsyncClient. It has the arguments and the behavior of Transport."""

    def __init__(
        self, group: AsyncGroup, base: Any = None, *, key: Key | Callable[[Any], Key] | None = None, priority: int = 0
    ) -> None:
        if not isinstance(group, AsyncGroup):
            raise TypeError("group must come from AsyncClient.group; for a Client, use Transport")
        self._bases = _Bases(base, "AsyncHTTPTransport")
        self._sender = _TaskSender(group, key, priority, self._bases.for_request)

    @asynccontextmanager
    async def call(self, *, timeout: float | None = None) -> AsyncIterator["AsyncCall"]:
        """Let the block report the real cost of its request.

        A request is not sent if it has had to wait, and too little of the timeout is left for an answer.
        """
        scope = Scope(timeout)
        outer = self._sender.scope.get()
        self._sender.scope.set(scope)
        try:
            yield AsyncCall(scope)
        finally:
            self._sender.scope.set(outer)  # reset would fail in a generator that is resumed in another context
            await scope.end()

    async def handle_async_request(self, request: Any) -> Any:
        return await self._sender.send(request)

    async def aclose(self) -> None:
        for base in self._bases.take_all():
            await base.aclose()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.aclose()


class Call:
    """The requests that a block of Transport.call makes."""

    def __init__(self, scope: Scope) -> None:
        self._scope = scope

    def spent(self, cost: Number) -> None:
        """Count this cost instead of the estimate, for the latest request that has been answered."""
        run_blocking(self._scope.spent(cost))


class AsyncCall:
    """The requests that a block of AsyncTransport.call makes."""

    def __init__(self, scope: Scope) -> None:
        self._scope = scope

    async def spent(self, cost: Number) -> None:
        """Count this cost instead of the estimate, for the latest request that has been answered."""
        await self._scope.spent(cost)


class _Bases:
    """The application's transport, or else default transports.

    A client with its own transport ignores the proxies in the environment, so the defaults have to use them.
    """

    def __init__(self, given: Any, class_name: str) -> None:
        self._given = given
        self._class_name = class_name
        self._defaults: dict[tuple[Any, str | None], Any] = {}
        self._proxies = getproxies()

    def for_request(self, request: Any) -> Any:
        if self._given is not None:
            return self._given
        library = _library_of(request)
        proxy = self._proxy_for(request.url)
        if (library, proxy) not in self._defaults:
            limits = library.Limits(max_connections=None, max_keepalive_connections=100)  # only the group may delay
            self._defaults.setdefault((library, proxy), getattr(library, self._class_name)(proxy=proxy, limits=limits))
        return self._defaults[library, proxy]

    def take_all(self) -> list[Any]:
        defaults, self._defaults = self._defaults, {}
        return list(defaults.values()) if self._given is None else [self._given]

    def _proxy_for(self, url: Any) -> str | None:
        proxy = self._proxies.get(url.scheme) or self._proxies.get("all")
        if not proxy or proxy_bypass(url.netloc.decode()):
            return None
        return proxy if "://" in proxy else f"http://{proxy}"


class _ThreadSender(Sender):
    async def _round_trip(self, request: Any) -> Any:
        return self._base_for(request).handle_request(request)

    def _watch_body(self, request: Any, response: Any, attempt: Attempt) -> None:
        response.stream = _stream_class(_Body, _library_of(request).SyncByteStream)(response.stream, attempt)

    async def _close(self, response: Any) -> None:
        response.stream.close()


class _TaskSender(Sender):
    async def _round_trip(self, request: Any) -> Any:
        return await self._base_for(request).handle_async_request(request)

    def _watch_body(self, request: Any, response: Any, attempt: Attempt) -> None:
        response.stream = _stream_class(_AsyncBody, _library_of(request).AsyncByteStream)(response.stream, attempt)

    async def _close(self, response: Any) -> None:
        await response.stream.aclose()


class _Body:
    def __init__(self, stream: Any, attempt: Attempt) -> None:
        self._stream = stream
        self._attempt = attempt

    def __iter__(self) -> Iterator[bytes]:
        try:
            yield from self._stream
        except GeneratorExit:  # the garbage collector may raise it while this thread holds one of the client's locks
            raise
        except BaseException:
            run_blocking(self._attempt.end(is_complete=False))
            raise
        run_blocking(self._attempt.end(is_complete=True))

    def close(self) -> None:
        try:
            self._stream.close()
        finally:
            run_blocking(self._attempt.end(is_complete=True))  # a library may stop reading at the last event


class _AsyncBody:
    def __init__(self, stream: Any, attempt: Attempt) -> None:
        self._stream = stream
        self._attempt = attempt

    async def __aiter__(self) -> AsyncIterator[bytes]:
        try:
            async for chunk in self._stream:
                yield chunk
        except GeneratorExit:  # the body is still open
            raise
        except BaseException:
            await self._attempt.end(is_complete=False)
            raise
        await self._attempt.end(is_complete=True)

    async def aclose(self) -> None:
        try:
            await self._stream.aclose()
        finally:
            await self._attempt.end(is_complete=True)  # a library may stop reading at the last event


def _library_of(request: Any) -> Any:
    """Return httpx or httpx2. The application has imported it, so this package needs neither."""
    library_class = type(request).__mro__[-2]  # the last before object, in case of a subclass
    return sys.modules[library_class.__module__.partition(".")[0]]


@cache
def _stream_class(body: type, library_stream: type) -> type:
    return type(body.__name__, (body, library_stream), {})
