"""Runs the real clients in virtual time, with a model in place of the network.

A caller is written once, as a coroutine. In a thread, that coroutine blocks and is never suspended.
"""

import asyncio
import heapq
import itertools
import json
import random
import selectors
import threading
from abc import ABC, abstractmethod
from collections.abc import AsyncIterator, Callable, Coroutine
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from types import SimpleNamespace
from typing import Any, TypeVar

import pytest
from model_node import ModelNode

from ringlimit import AsyncClient, Client, Decision, Error, _client, _clock, _retry
from ringlimit._exchange import Call
from ringlimit._types import Json

T = TypeVar("T")
Caller = Callable[[], Coroutine[Any, Any, None]]

CANCELLATIONS = (asyncio.CancelledError, KeyboardInterrupt)


class World(ABC):
    def __init__(self, node: ModelNode, patch: pytest.MonkeyPatch) -> None:
        self.now = 0.0
        self.latency = 0.0  # each way
        self.failure: Error | None = None  # of every call
        self.node = node
        self._patch = patch
        self._callers: list[tuple[Caller, float, float | None]] = []
        patch.setattr(_clock, "now", lambda: self.now)
        patch.setattr(_clock, "unix_time", lambda: self.now)
        patch.setattr(_retry, "_random", random.Random(1))

    def add(self, caller: Caller, at: float = 0, cancel_at: float | None = None) -> None:
        self._callers.append((caller, at, cancel_at))

    @abstractmethod
    def run(self) -> None:
        """Run all callers to their end."""

    @abstractmethod
    def connect(self, **options: Any) -> Any: ...

    @abstractmethod
    async def sleep(self, seconds: float) -> None: ...

    @abstractmethod
    async def wait(self, client: Any, **arguments: Any) -> Decision: ...

    @abstractmethod
    def job(self, client: Any, spent: int | None, **arguments: Any) -> AbstractAsyncContextManager[None]:
        """Reserve, and settle at the end of the block."""

    async def _send(self, call: Call[T]) -> T:
        if self.latency:
            await self.sleep(self.latency)
        if self.failure:
            raise self.failure
        answer = self.node.answer(call.path, json.loads(call.body), self.now)
        if self.latency:
            await self.sleep(self.latency)
        return call.parse(answer)

    async def _check(self, client: Client | AsyncClient, request: Json) -> Decision:
        try:
            return await self._send(client._decision_call(b"/v1/check", request))
        except Error as error:
            return client._failed(request, error)


class Tasks(World):
    def run(self) -> None:
        def pass_time(seconds: float | None = None) -> list[Any]:
            assert seconds is not None, "all callers wait forever"
            self.now += seconds
            return []

        def new_loop() -> asyncio.AbstractEventLoop:
            selector = selectors.DefaultSelector()
            loop = asyncio.SelectorEventLoop(selector)
            self._patch.setattr(selector, "select", pass_time)
            self._patch.setattr(loop, "time", lambda: self.now)
            return loop

        with asyncio.Runner(loop_factory=new_loop) as runner:
            runner.run(self._run_callers())

    def connect(self, **options: Any) -> AsyncClient:
        client = AsyncClient("127.0.0.1:1", **options)
        self._patch.setattr(client, "_send", self._send)
        self._patch.setattr(client, "_check", lambda request: self._check(client, request))
        self._patch.setattr(client._renewer, "add", lambda hold: None)  # its thread runs in real time
        return client

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    async def wait(self, client: AsyncClient, **arguments: Any) -> Decision:
        return await client.wait("key", **arguments)

    @asynccontextmanager
    async def job(self, client: AsyncClient, spent: int | None, **arguments: Any) -> AsyncIterator[None]:
        async with client.reserve("key", **arguments) as hold:
            yield
            await hold.settle(spent)

    async def _run_callers(self) -> None:
        tasks = []
        for caller, at, cancel_at in self._callers:
            if at > self.now:
                await asyncio.sleep(at - self.now)
            tasks.append(asyncio.create_task(caller()))
            if cancel_at is not None:
                asyncio.get_running_loop().call_at(cancel_at, tasks[-1].cancel)
        await asyncio.gather(*tasks)


class _Thread:
    def __init__(self, cancel_at: float | None) -> None:
        self.cancel_at = cancel_at
        self.resumed = threading.Semaphore(0)
        self.event = -1  # the only event that resumes the thread


class Threads(World):
    """Real threads, of which one runs at a time. Time passes when all of them sleep."""

    def __init__(self, node: ModelNode, patch: pytest.MonkeyPatch) -> None:
        super().__init__(node, patch)
        self._events: list[tuple[float, int, _Thread]] = []
        self._numbers = itertools.count()
        self._running = _Thread(None)
        self._done = threading.Event()
        self._errors: list[BaseException] = []
        patch.setattr(_client, "time", SimpleNamespace(sleep=self._block))
        patch.setattr(_client, "ThreadAlarm", lambda: _Alarm(self))

    def run(self) -> None:
        for caller, at, cancel_at in self._callers:
            thread = _Thread(cancel_at)
            self._resume_at(at, thread)
            threading.Thread(target=self._run_caller, args=(caller, thread), daemon=True).start()
        self._run_next()
        assert self._done.wait(300)
        if self._errors:
            raise self._errors[0]

    def connect(self, **options: Any) -> Client:
        client = Client("127.0.0.1:1", **options)
        self._patch.setattr(client, "_send_blocking", lambda call: _finish(self._send(call)))
        self._patch.setattr(client, "_check", lambda request: _finish(self._check(client, request)))
        self._patch.setattr(client._renewer, "add", lambda hold: None)  # its thread runs in real time
        return client

    async def sleep(self, seconds: float) -> None:
        self._block(seconds)

    async def wait(self, client: Client, **arguments: Any) -> Decision:
        return client.wait("key", **arguments)

    @asynccontextmanager
    async def job(self, client: Client, spent: int | None, **arguments: Any) -> AsyncIterator[None]:
        with client.reserve("key", **arguments) as hold:
            yield
            hold.settle(spent)

    def _run_caller(self, caller: Caller, thread: _Thread) -> None:
        thread.resumed.acquire()
        try:
            _finish(caller())
        except BaseException as error:
            self._errors.append(error)
        self._run_next()

    def _block(self, seconds: float) -> None:
        thread = self._running
        until = self.now + seconds
        self._resume_at(until if thread.cancel_at is None else min(until, thread.cancel_at), thread)
        self._run_next()
        thread.resumed.acquire()
        if thread.cancel_at is not None and self.now >= thread.cancel_at:
            thread.cancel_at = None
            raise KeyboardInterrupt

    def _resume_at(self, at: float, thread: _Thread) -> None:
        thread.event = next(self._numbers)
        heapq.heappush(self._events, (at, thread.event, thread))

    def _run_next(self) -> None:
        while self._events:
            at, event, thread = heapq.heappop(self._events)
            if event == thread.event:
                self.now = max(self.now, at)
                self._running = thread
                thread.resumed.release()
                return
        self._done.set()


class _Alarm:
    def __init__(self, world: Threads) -> None:
        self._world = world
        self._thread = world._running
        self._is_asleep = False
        self._is_woken = False

    def wake(self) -> None:
        self._is_woken = True
        if self._is_asleep:
            self._world._resume_at(self._world.now, self._thread)

    def sleep(self, seconds: float) -> None:
        assert self._world.now < 86400, "a caller waits forever"
        if not self._is_woken:
            self._is_asleep = True
            self._world._block(min(seconds, 3600))
        self._is_asleep = self._is_woken = False


def _finish(coroutine: Coroutine[Any, Any, T]) -> T:
    try:
        coroutine.send(None)
    except StopIteration as end:
        result: T = end.value
        return result
    raise AssertionError("a thread's coroutine was suspended")
