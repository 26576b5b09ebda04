"""The worker that `go run -C bench ./workers` measures. Its arguments are "asyncio" or "threads", and a plan.

bench/workers/rows.go describes the plan and the output.
"""

import asyncio
import json
import os
import random
import signal
import sys
import threading
import time
import traceback
from collections.abc import Callable
from typing import Any

from ringlimit import AsyncClient, Client, Limit

KEY = "provider"
TIMEOUT = 3600

Plan = dict[str, Any]


def limit_of(plan: Plan) -> Limit:
    if plan["algorithm"] == "concurrency":
        return Limit(name=plan["name"], limit=plan["limit"], algorithm="concurrency")
    if plan["algorithm"] == "leaky_bucket":
        return Limit(name=plan["name"], limit=plan["limit"], algorithm="leaky_bucket", window="1s", burst=plan["limit"])
    return Limit(name=plan["name"], limit=plan["limit"], window="1s")


def announce(event: str) -> None:
    os.write(1, f"{event} {time.time_ns() // 1_000_000}\n".encode())


def await_start() -> None:
    print("ready", flush=True)
    signal.sigwait([signal.SIGHUP])


async def run_tasks(plan: Plan) -> None:
    client = AsyncClient(plan["servers"], namespace="bench")
    limit = limit_of(plan)

    async def make_calls() -> None:
        while True:
            await client.wait(KEY, limit=limit, timeout=TIMEOUT)
            announce("called")

    async def make_large_calls() -> None:
        while True:
            await asyncio.sleep(random.uniform(1, 2))
            announce("large-asked")
            await client.wait(KEY, limit=limit, cost=plan["largeCost"], timeout=TIMEOUT)
            announce("large-called")

    async def run_job() -> None:
        async with client.reserve(KEY, limit=limit, cost=1, timeout=TIMEOUT):
            announce("called")
            await asyncio.sleep(1)
            announce("finished")

    await client.peek(KEY, limit=limit)  # connects
    await asyncio.to_thread(await_start)
    caller = run_job if plan["algorithm"] == "concurrency" else make_calls
    callers = [caller() for _ in range(plan["callers"])]
    if plan["largeCost"]:
        callers.append(make_large_calls())
    await asyncio.gather(*callers)
    await asyncio.Event().wait()  # the worker runs until it is killed


def run_threads(plan: Plan) -> None:
    client = Client(plan["servers"], namespace="bench")
    limit = limit_of(plan)
    started = threading.Event()

    def make_calls() -> None:
        while True:
            client.wait(KEY, limit=limit, timeout=TIMEOUT)
            announce("called")

    def make_large_calls() -> None:
        while True:
            time.sleep(random.uniform(1, 2))
            announce("large-asked")
            client.wait(KEY, limit=limit, cost=plan["largeCost"], timeout=TIMEOUT)
            announce("large-called")

    def run_job() -> None:
        with client.reserve(KEY, limit=limit, cost=1, timeout=TIMEOUT):
            announce("called")
            time.sleep(1)
            announce("finished")

    def run(caller: Callable[[], None]) -> None:
        started.wait()
        try:
            caller()
        except Exception:
            traceback.print_exc()
            os._exit(1)

    client.peek(KEY, limit=limit)  # connects
    callers = [run_job if plan["algorithm"] == "concurrency" else make_calls] * plan["callers"]
    if plan["largeCost"]:
        callers.append(make_large_calls)
    for caller in callers:
        threading.Thread(target=run, args=[caller]).start()
    await_start()
    started.set()
    threading.Event().wait()  # the worker runs until it is killed


if __name__ == "__main__":
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGHUP])
    if sys.argv[1] == "asyncio":
        asyncio.run(run_tasks(json.loads(sys.argv[2])))
    else:
        run_threads(json.loads(sys.argv[2]))
