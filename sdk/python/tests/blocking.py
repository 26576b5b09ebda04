"""Lets one test drive both clients."""

import asyncio
import inspect
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from ringlimit import Client

Connect = Callable[..., Client]


class Blocking:
    """Gives an asyncio object, such as an AsyncClient, the interface of its blocking counterpart."""

    def __init__(self, target: Any, loop: asyncio.AbstractEventLoop) -> None:
        self._target = target
        self._loop = loop

    def __getattr__(self, name: str) -> Any:
        attribute = getattr(self._target, name)
        if inspect.iscoroutinefunction(attribute):
            return lambda *args, **kwargs: self._run(attribute(*args, **kwargs))
        return attribute

    @contextmanager
    def reserve(self, *args: Any, **kwargs: Any) -> Iterator["Blocking"]:
        manager = self._target.reserve(*args, **kwargs)
        hold = self._run(manager.__aenter__())
        try:
            yield Blocking(hold, self._loop)
        finally:
            self._run(manager.__aexit__(None, None, None))

    def _run(self, coroutine: Any) -> Any:
        return asyncio.run_coroutine_threadsafe(coroutine, self._loop).result()
