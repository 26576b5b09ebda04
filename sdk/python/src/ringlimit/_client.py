"""The blocking client."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Self, TypeVar, Unpack

from ._base_client import BaseClient
from ._batcher import Batcher
from ._errors import Error, InputError
from ._exchange import Call, encode
from ._transport import Transport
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


class Client(BaseClient):
    """A client for a ringlimit cluster. Threads can share it, and it keeps working after a fork."""

    def check(self, key: str, **fields: Unpack[Fields]) -> Decision:
        """Decide whether a request is allowed, and count it if so. The only error raised is InputError."""
        return self._check({"key": key, **fields})

    def peek(self, key: str, **fields: Unpack[Fields]) -> Decision:
        """Return the decision that check would return, without counting anything."""
        return self._check({"key": key, "peek": True, **fields})

    def refund(self, key: str, **fields: Unpack[Fields]) -> Decision:
        """Give the cost of a request back."""
        return self._send(Call(b"/v1/refund", {"key": key, **fields}, parse_decision))

    def reset(self, key: str, *, rule: str | None = None, **fields: Unpack[Fields]) -> Reset:
        """Give a key its whole quota back, for all rules or for the named rule."""
        request = {"key": key, "rule": rule, **fields}
        return self._send(Call(b"/v1/reset", request, parse_reset, repeatable=True))

    def usage(self, key: str, **fields: Unpack[Fields]) -> Usage:
        """Report how much of each limit a key has used."""
        return self._send(Call(b"/v1/usage", {"key": key, **fields}, parse_usage, repeatable=True))

    @contextmanager
    def reserve(
        self, key: str, *, estimate: int | None = None, ttl: int = 60, **fields: Unpack[Fields]
    ) -> Iterator["Hold"]:
        """Reserve quota for at most ttl seconds, and settle when the block ends. Test hold.allowed in the block."""
        request = {"key": key, "estimate": estimate, "ttl_s": ttl, **fields}
        try:
            decision, hold_id = self._send(Call(b"/v1/reserve", request, parse_reservation))
        except Error as error:
            decision, hold_id = self._undecided(error), None
        hold = Hold(self, decision, hold_id, ttl)
        try:
            yield hold
        finally:
            hold.settle()

    def close(self) -> None:
        """Close the idle connections. A later call connects again."""
        self._transport.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def _init_connections(self) -> None:
        self._transport = Transport(self._nodes)
        self._batcher = Batcher(self._transport)

    def _after_fork(self) -> None:
        self.close()  # closes only the child's copies of the sockets
        super()._after_fork()

    def _check(self, request: Json) -> Decision:
        try:
            return self._batcher.check(encode(request), self._deadline())
        except Error as error:
            return self._undecided(error)

    def _send(self, call: Call[T]) -> T:
        return self._transport.send(call, self._deadline())


class Hold:
    """Quota that is reserved while a request runs."""

    def __init__(self, client: Client, decision: Decision, hold_id: str | None, ttl: int) -> None:
        self.decision = decision
        self.allowed = decision.allowed
        self._client = client
        self._id = hold_id
        self._ttl = ttl

    def __bool__(self) -> bool:
        return self.allowed

    def renew(self) -> bool:
        """Restart the hold's lifetime. Return False if the hold has already ended."""
        if not self._id:
            return False
        request = {"holds": [self._id], "ttl_s": self._ttl}
        return self._client._send(Call(b"/v1/renew", request, parse_renewed, repeatable=True))

    def settle(self, cost: int | None = None) -> bool:
        """End the hold and count the cost, which defaults to the estimate. Report whether this call stored the cost.

        The work is already done, so a failure goes to on_error. The only error raised is InputError.
        """
        if not self._id:
            return False
        request = {"hold": self._id, "cost": cost}
        try:
            settled = self._client._send(Call(b"/v1/settle", request, parse_settled, repeatable=True))
        except InputError:
            raise
        except Error as error:
            self._client._report(error)
            settled = False
        self._id = None
        return settled
