"""The asyncio client."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Self, TypeVar, Unpack

from ._async_batcher import AsyncBatcher
from ._async_transport import AsyncTransport
from ._base_client import BaseClient
from ._errors import Error, InputError
from ._exchange import Call, encode
from ._types import (
    Decision,
    Fields,
    Json,
    Reset,
    Usage,
    parse_decision,
    parse_renewed,
    parse_reservation,
    parse_reset,
    parse_settled,
    parse_usage,
)

T = TypeVar("T")


class AsyncClient(BaseClient):
    """An asyncio client for a ringlimit cluster. It keeps separate connections for each event loop."""

    async def check(self, key: str, **fields: Unpack[Fields]) -> Decision:
        """Decide whether a request is allowed, and count it if so. The only error raised is InputError."""
        return await self._check({"key": key, **fields})

    async def peek(self, key: str, **fields: Unpack[Fields]) -> Decision:
        """Return the decision that check would return, without counting anything."""
        return await self._check({"key": key, "peek": True, **fields})

    async def refund(self, key: str, **fields: Unpack[Fields]) -> Decision:
        """Give the cost of a request back."""
        return await self._send(Call(b"/v1/refund", {"key": key, **fields}, parse_decision))

    async def reset(self, key: str, *, rule: str | None = None, **fields: Unpack[Fields]) -> Reset:
        """Give a key its whole quota back, for all rules or for the named rule."""
        request = {"key": key, "rule": rule, **fields}
        return await self._send(Call(b"/v1/reset", request, parse_reset, repeatable=True))

    async def usage(self, key: str, **fields: Unpack[Fields]) -> Usage:
        """Report how much of each limit a key has used."""
        return await self._send(Call(b"/v1/usage", {"key": key, **fields}, parse_usage, repeatable=True))

    @asynccontextmanager
    async def reserve(
        self, key: str, *, estimate: int | None = None, ttl: int = 60, **fields: Unpack[Fields]
    ) -> AsyncIterator["AsyncHold"]:
        """Reserve quota for at most ttl seconds, and settle when the block ends. Test hold.allowed in the block."""
        request = {"key": key, "estimate": estimate, "ttl_s": ttl, **fields}
        try:
            decision, hold_id = await self._send(Call(b"/v1/reserve", request, parse_reservation))
        except Error as error:
            decision, hold_id = self._undecided(error), None
        hold = AsyncHold(self, decision, hold_id, ttl)
        try:
            yield hold
        finally:
            await hold.settle()

    async def close(self) -> None:
        """Wait for the checks of the running event loop, and close its idle connections."""
        await self._batcher().close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.close()

    def _init_connections(self) -> None:
        self._batchers: dict[asyncio.AbstractEventLoop, AsyncBatcher] = {}

    def _batcher(self) -> AsyncBatcher:
        loop = asyncio.get_running_loop()
        if loop not in self._batchers:
            self._forget_closed_loops()
            self._batchers[loop] = AsyncBatcher(AsyncTransport(self._nodes))
        return self._batchers[loop]

    def _forget_closed_loops(self) -> None:
        for loop in list(self._batchers):
            if loop.is_closed():
                self._batchers.pop(loop, None)

    async def _check(self, request: Json) -> Decision:
        try:
            return await self._batcher().check(encode(request), self._deadline())
        except Error as error:
            return self._undecided(error)

    async def _send(self, call: Call[T]) -> T:
        return await self._batcher().transport.send(call, self._deadline())


class AsyncHold:
    """Quota that is reserved while a request runs."""

    def __init__(self, client: AsyncClient, decision: Decision, hold_id: str | None, ttl: int) -> None:
        self.decision = decision
        self.allowed = decision.allowed
        self._client = client
        self._id = hold_id
        self._ttl = ttl

    def __bool__(self) -> bool:
        return self.allowed

    async def renew(self) -> bool:
        """Restart the hold's lifetime. Return False if the hold has already ended."""
        if not self._id:
            return False
        request = {"holds": [self._id], "ttl_s": self._ttl}
        return await self._client._send(Call(b"/v1/renew", request, parse_renewed, repeatable=True))

    async def settle(self, cost: int | None = None) -> bool:
        """End the hold and count the cost, which defaults to the estimate. Report whether this call stored the cost.

        The work is already done, so a failure goes to on_error. The only error raised is InputError.
        """
        if not self._id:
            return False
        request = {"hold": self._id, "cost": cost}
        try:
            settled = await self._client._send(Call(b"/v1/settle", request, parse_settled, repeatable=True))
        except InputError:
            raise
        except Error as error:
            self._client._report(error)
            settled = False
        self._id = None
        return settled
