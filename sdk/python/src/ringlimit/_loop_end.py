"""Notices the end of an event loop. Test clients and serverless adapters may run each request in a new loop."""

import asyncio
from collections.abc import AsyncGenerator, Callable
from contextlib import suppress


def at_loop_end(callback: Callable[[], None]) -> object:
    """Call back when the running loop shuts down, or when the returned object is dropped.

    asyncio has no hook for this, but a loop closes its unfinished asynchronous generators before it ends.
    """
    watcher = _watch(callback)
    with suppress(StopIteration):
        watcher.asend(None).send(None)  # runs it up to its yield
    return watcher


async def _watch(callback: Callable[[], None]) -> AsyncGenerator[None, None]:
    try:
        yield
    finally:
        callback()
        await asyncio.sleep(0)  # transports close their sockets in the next turn
