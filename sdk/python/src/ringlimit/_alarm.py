"""Sleeps that a queue can interrupt. A wake before the sleep ends that sleep at once."""

import asyncio
import threading

_LONGEST_SLEEP = 3600.0  # locks refuse very long timeouts, and the caller simply sleeps again


class ThreadAlarm:
    """Only one thread at a time may call wake."""

    def __init__(self) -> None:
        self._asleep = threading.Lock()  # unlike an Event, it never lets another green thread run during wake
        self._asleep.acquire()

    def wake(self) -> None:
        if self._asleep.locked():
            self._asleep.release()

    async def sleep(self, seconds: float) -> None:
        self._asleep.acquire(timeout=min(max(seconds, 0), _LONGEST_SLEEP))


class TaskAlarm:
    def __init__(self) -> None:
        self._loop = asyncio.get_running_loop()
        self._woken = asyncio.Event()

    def wake(self) -> None:
        if not self._loop.is_closed():  # the garbage collector ends the tasks that a closed loop has left
            self._woken.set()

    async def sleep(self, seconds: float) -> None:
        timer = self._loop.call_later(min(seconds, _LONGEST_SLEEP), self._woken.set)
        try:
            await self._woken.wait()
        finally:
            timer.cancel()
            self._woken.clear()
