"""Lets one test drive both clients."""

import asyncio
import inspect
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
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

    def group(self, *limits: Any) -> "Blocking":
        return Blocking(self._target.group(*limits), self._loop)

    def reserve(self, *args: Any, **kwargs: Any) -> AbstractContextManager["Blocking"]:
        return self._enter(self._target.reserve(*args, **kwargs))

    def acquire(self, *args: Any, **kwargs: Any) -> AbstractContextManager["Blocking"]:
        return self._enter(self._target.acquire(*args, **kwargs))

    @contextmanager
    def _enter(self, manager: Any) -> Iterator["Blocking"]:
        hold = self._run(manager.__aenter__())
        try:
            yield Blocking(hold, self._loop)
        finally:
            self._run(manager.__aexit__(None, None, None))

    def _run(self, coroutine: Any) -> Any:
        return asyncio.run_coroutine_threadsafe(coroutine, self._loop).result()
