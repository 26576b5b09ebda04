"""Storages for the limits library.

Importing this module registers the schemes ringlimit:// and async+ringlimit://, and ringlimits:// and
async+ringlimits:// for TLS.
"""

import warnings
from typing import Any

from . import _limits_version  # noqa: F401 - comes first, because older versions lack some of the names below

# isort: split
from limits import aio
from limits.storage import MovingWindowSupport, SlidingWindowCounterSupport, Storage
from limits.storage.base import TimestampedSlidingWindow  # marks storages whose windows are aligned with the clock

from ._async_client import AsyncClient
from ._blocking import run_blocking
from ._client import Client
from ._errors import Error
from ._flask_denials import note_hit, watch_requests
from ._storage import Method, Operations
from ._storage_settings import read_settings
from ._types import Json

__all__ = ["AsyncRinglimitStorage", "RinglimitStorage"]

_NO_RESET = "ringlimit cannot reset all keys at once; clear each limit instead"
_NO_ELASTIC_EXPIRY = "ringlimit does not support fixed-window-elastic-expiry, and counts as fixed-window instead"


class RinglimitStorage(Storage, MovingWindowSupport, SlidingWindowCounterSupport, TimestampedSlidingWindow):
    """Supports the strategies fixed-window, moving-window and sliding-window-counter."""

    STORAGE_SCHEME = ["ringlimit", "ringlimits"]  # noqa: RUF012 - the base class does not declare a ClassVar

    def __init__(self, uri: str, wrap_exceptions: bool | str | None = None, **options: Any) -> None:
        """The URI lists the nodes, as in ringlimit://a:7700,b:7700?namespace=shop. The options include Client's."""
        settings = read_settings(Client, uri, {"wrap_exceptions": wrap_exceptions, **options})
        super().__init__(uri, wrap_exceptions=settings.wrap_exceptions)
        self.storage = settings.client  # the library's storages use this name, and Flask-Limiter's commands read it
        self._operations = Operations(settings, self._call_client)
        watch_requests(self, RinglimitStorage._report_denial)

    @property
    def base_exceptions(self) -> type[Exception]:
        return Error

    def incr(self, key: str, expiry: int, amount: int = 1, *, elastic_expiry: bool = False) -> int:
        if elastic_expiry:  # only limits 4 has this strategy
            warnings.warn(_NO_ELASTIC_EXPIRY, stacklevel=2)
        note_hit(key)
        return run_blocking(self._operations.incr(key, expiry, amount))

    def get(self, key: str) -> int:
        return run_blocking(self._operations.get(key))

    def get_expiry(self, key: str) -> float:
        return run_blocking(self._operations.get_expiry(key))

    def acquire_entry(self, key: str, limit: int, expiry: int, amount: int = 1) -> bool:
        note_hit(key)
        return run_blocking(self._operations.acquire_entry(key, limit, expiry, amount))

    def get_moving_window(self, key: str, limit: int, expiry: int) -> tuple[float, int]:
        return run_blocking(self._operations.get_moving_window(key, limit, expiry))

    def acquire_sliding_window_entry(self, key: str, limit: int, expiry: int, amount: int = 1) -> bool:
        note_hit(key)
        return run_blocking(self._operations.acquire_sliding_window_entry(key, limit, expiry, amount))

    def get_sliding_window(self, key: str, expiry: int) -> tuple[int, float, int, float]:
        return run_blocking(self._operations.get_sliding_window(key, expiry))

    def clear_sliding_window(self, key: str, expiry: int) -> None:
        run_blocking(self._operations.clear(key))

    def clear(self, key: str) -> None:
        run_blocking(self._operations.clear(key))

    def check(self) -> bool:
        return run_blocking(self._operations.check())

    def reset(self) -> int | None:
        raise NotImplementedError(_NO_RESET)

    def _report_denial(self, key: str) -> None:
        run_blocking(self._operations._report_denial(key))

    async def _call_client(self, method: Method, key: str, fields: Json) -> Any:
        return getattr(self.storage, method)(key, **fields)


class AsyncRinglimitStorage(
    Operations,
    aio.storage.Storage,
    aio.storage.MovingWindowSupport,
    aio.storage.SlidingWindowCounterSupport,
    TimestampedSlidingWindow,
):
    """The storage for limits.aio. It shares its counters with RinglimitStorage."""

    STORAGE_SCHEME = ["async+ringlimit", "async+ringlimits"]  # noqa: RUF012 - the base class does not declare a ClassVar

    def __init__(self, uri: str, wrap_exceptions: bool | str | None = None, **options: Any) -> None:
        """The URI lists the nodes, as in async+ringlimit://a:7700,b:7700. The options include those of AsyncClient."""
        settings = read_settings(AsyncClient, uri, {"wrap_exceptions": wrap_exceptions, **options})
        aio.storage.Storage.__init__(self, uri, wrap_exceptions=settings.wrap_exceptions)
        self.storage = settings.client  # the library's storages use this name, and Flask-Limiter's commands read it
        Operations.__init__(self, settings, self._call_client)

    @property
    def base_exceptions(self) -> type[Exception]:
        return Error

    async def incr(self, key: str, expiry: int, amount: int = 1, *, elastic_expiry: bool = False) -> int:
        if elastic_expiry:  # only limits 4 has this strategy
            warnings.warn(_NO_ELASTIC_EXPIRY, stacklevel=2)
        return await super().incr(key, expiry, amount)

    async def clear_sliding_window(self, key: str, expiry: int) -> None:
        await super().clear(key)

    async def reset(self) -> int | None:
        raise NotImplementedError(_NO_RESET)

    async def _call_client(self, method: Method, key: str, fields: Json) -> Any:
        return await getattr(self.storage, method)(key, **fields)
