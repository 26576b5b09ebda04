"""A storage for the limits library. Importing this module registers the scheme ringlimit://."""

import hashlib
import time
from typing import Any

from limits.errors import ConfigurationError
from limits.limits import GRANULARITIES
from limits.storage import MovingWindowSupport, Storage

from ._client import Client
from ._errors import Error, UnavailableError
from ._types import Decision, Limit

__all__ = ["RinglimitStorage"]

_MAX_KEY_BYTES = 512
_MAX_COUNT = 2**53 - 1
_MAX_MOVING_WINDOW_LIMIT = 1_000_000


class RinglimitStorage(Storage, MovingWindowSupport):
    """Supports the strategies fixed-window and moving-window."""

    STORAGE_SCHEME = ["ringlimit"]  # noqa: RUF012 - the base class does not declare a ClassVar

    def __init__(self, uri: str, wrap_exceptions: bool = False, **options: Any) -> None:
        """The URI lists the nodes, as in ringlimit://a:7700,b:7700. The options are those of Client."""
        super().__init__(uri, wrap_exceptions=wrap_exceptions)
        self._fail_open = bool(options.get("fail_open"))
        try:
            self._client = Client(uri.removeprefix("ringlimit://"), **options)
        except (TypeError, ValueError) as error:
            raise ConfigurationError(f"ringlimit storage: {error}") from error

    @property
    def base_exceptions(self) -> type[Exception]:
        return Error

    def incr(self, key: str, expiry: int, amount: int = 1) -> int:
        if amount == 0:
            return self.get(key)
        decision = self._client.check(_short_key(key), cost=amount, limit=_counter(expiry), secret=True)
        return _count(self._decided(decision))

    def get(self, key: str) -> int:
        return _count(self._peek_counter(key))

    def get_expiry(self, key: str) -> float:
        decision = self._peek_counter(key)
        return decision.reset_at.timestamp() if decision.reset_at else time.time()

    def acquire_entry(self, key: str, limit: int, expiry: int, amount: int = 1) -> bool:
        if amount == 0:
            return True
        decision = self._client.check(_short_key(key), cost=amount, limit=_log(limit, expiry), secret=True)
        return self._decided(decision).allowed

    def get_moving_window(self, key: str, limit: int, expiry: int) -> tuple[float, int]:
        """Return the time of the oldest entry, and the number of entries."""
        log = _log(limit, expiry)
        decision = self._peek(key, log)
        remaining = decision.remaining or 0
        if decision.limit is None:
            return time.time(), 0 if decision.allowed else limit
        if 0 < remaining < limit:
            # A request for one unit too many has to wait until the oldest entry expires.
            decision = self._peek(key, log, cost=remaining + 1)
        oldest = time.time() + (decision.retry_after or expiry) - expiry
        return oldest, limit - remaining

    def clear(self, key: str) -> None:
        """Clear the key for both strategies, because a storage is not told which strategy is in use."""
        limit, expiry = _parse_key(key)
        self._client.reset(_short_key(key), limit=_counter(expiry), secret=True)
        if limit <= _MAX_MOVING_WINDOW_LIMIT:
            self._client.reset(_short_key(key), limit=_log(limit, expiry), secret=True)

    def check(self) -> bool:
        decision = self._client.peek("health", limit=_counter(1))
        return decision.error is None and decision.reason != "unavailable"

    def reset(self) -> int | None:
        raise NotImplementedError("ringlimit cannot reset all keys at once; clear each limit instead")

    def _peek_counter(self, key: str) -> Decision:
        _, expiry = _parse_key(key)
        return self._peek(key, _counter(expiry))

    def _peek(self, key: str, limit: Limit, cost: int = 1) -> Decision:
        return self._decided(self._client.peek(_short_key(key), cost=cost, limit=limit, secret=True))

    def _decided(self, decision: Decision) -> Decision:
        """Raise an error if nothing was decided, as the Redis storage does, unless the storage fails open."""
        if decision.reason == "unavailable":
            decision = self._client._undecided(UnavailableError("the node that owns the counter did not answer"))
        if decision.error and not self._fail_open:
            raise decision.error
        return decision


def _counter(expiry: int) -> Limit:
    """Return a limit that only counts, because the fixed-window strategy compares the count itself.

    The default durability may lose a share of the limit in a crash, which here would be the whole count.
    """
    return Limit(
        name=f"limits-{expiry}s",
        algorithm="fixed_window",
        limit=_MAX_COUNT,
        window_s=expiry,
        starts="first_request",
        durability="sync",
        on_failure="deny",
    )


def _log(limit: int, expiry: int) -> Limit:
    name = f"limits-{limit}-per-{expiry}s"
    return Limit(name=name, algorithm="sliding_window_log", limit=limit, window_s=expiry, on_failure="deny")


def _count(decision: Decision) -> int:
    if not decision.allowed:  # the key is blocked
        return _MAX_COUNT
    if decision.remaining is None:  # the key is exempt, or the storage has failed open
        return 0
    return _MAX_COUNT - decision.remaining


def _parse_key(key: str) -> tuple[int, int]:
    """Return the limit and the window in seconds, which limits writes at the end of each key: .../5/1/minute."""
    try:
        _, limit, multiples, unit = key.rsplit("/", 3)
        return int(limit), int(multiples) * GRANULARITIES[unit].GRANULARITY.seconds
    except (KeyError, ValueError):
        raise ValueError("the ringlimit storage needs a key from RateLimitItem.key_for") from None


def _short_key(key: str) -> str:
    """Hash a key that the nodes would refuse."""
    encoded = key.encode(errors="surrogatepass")
    if len(encoded) <= _MAX_KEY_BYTES and key.isprintable():
        return key
    return "sha256:" + hashlib.sha256(encoded).hexdigest()
