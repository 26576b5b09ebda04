"""The worker that `go run -C bench ./workers` measures. Its arguments are "asyncio" or "threads", and a setup.

bench/workers/protocol.go describes the setup, the orders and the events.
"""

import asyncio
import json
import os
import sys
import threading
import time
import traceback
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager
from typing import Any

from ringlimit import AsyncClient, Client, Limit

Setup = dict[str, Any]
Order = dict[str, Any]
Start = Callable[[Order], Future[None]]


def limits_of(setup: Setup) -> list[Limit]:
    if not setup["slots"]:
        return [Limit(name="bucket", limit=setup["tokens"], window="1m", estimate=1000, algorithm="token_bucket")]
    return [
        Limit(name="slots", limit=setup["slots"], algorithm="concurrency"),
        Limit(name="tokens", limit=setup["tokens"], window="1m", estimate=1000),
        Limit(name="requests", limit=setup["requests"], window="1m", algorithm="leaky_bucket"),
    ]


def announce(event: str, order_id: int) -> None:
    os.write(1, f"{event} {order_id} {time.time_ns() // 1_000_000}\n".encode())


@contextmanager
def timed(order: Order) -> Iterator[None]:
    announce("started", order["id"])
    yield
    announce("ended", order["id"])


def use_tasks(setup: Setup) -> Start:
    group = AsyncClient(setup["servers"], namespace="bench").group(*limits_of(setup))

    async def carry_out(order: Order) -> None:
        if order["isPause"]:
            with timed(order):
                await group.pause(setup["key"], order["millis"] / 1000)
            return
        async with group.acquire(setup["key"], order["cost"], priority=order["priority"]):
            with timed(order):
                await asyncio.sleep(order["millis"] / 1000)

    loop = asyncio.new_event_loop()
    threading.Thread(target=loop.run_forever).start()
    return lambda order: asyncio.run_coroutine_threadsafe(carry_out(order), loop)


def use_threads(setup: Setup) -> Start:
    group = Client(setup["servers"], namespace="bench").group(*limits_of(setup))

    def carry_out(order: Order) -> None:
        if order["isPause"]:
            with timed(order):
                group.pause(setup["key"], order["millis"] / 1000)
            return
        with group.acquire(setup["key"], order["cost"], priority=order["priority"]), timed(order):
            time.sleep(order["millis"] / 1000)

    threads = ThreadPoolExecutor(max_workers=1000)
    return lambda order: threads.submit(carry_out, order)


def exit_on_failure(outcome: Future[None]) -> None:
    error = outcome.exception()
    if error:
        traceback.print_exception(error)
        os._exit(1)


if __name__ == "__main__":
    use = use_tasks if sys.argv[1] == "asyncio" else use_threads
    start = use(json.loads(sys.argv[2]))
    announce("ready", 0)
    for line in sys.stdin:
        start(json.loads(line)).add_done_callback(exit_on_failure)
    os._exit(0)
