"""Compares this process's CPU time per check with that of the Redis storage of limits.

Run it in sdk/python:

    RINGLIMIT_BIN=/path/to/ringlimit PYTHONPATH=src:tests python bench/cpu.py
"""

import asyncio
import statistics
import tempfile
import time
from collections.abc import Awaitable, Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

import limits.aio.storage
import limits.aio.strategies
from cluster import run_cluster, run_redis
from limits import parse
from limits.storage import RedisStorage
from limits.strategies import FixedWindowRateLimiter

from ringlimit.limits import AsyncRinglimitStorage, RinglimitStorage

CHECKS = 3200
ROUNDS = 5
ITEM = parse("1000000/hour")

Run = Callable[[int], None]


def run_threads(check: Callable[[str], object], concurrency: int) -> None:
    def work(number: int) -> None:
        for _ in range(CHECKS // concurrency):
            if not check(f"user{number}"):
                raise RuntimeError("a check was denied")

    with ThreadPoolExecutor(concurrency) as pool:
        list(pool.map(work, range(concurrency)))


def run_tasks(runner: asyncio.Runner, check: Callable[[str], Awaitable[object]], concurrency: int) -> None:
    async def work(number: int) -> None:
        for _ in range(CHECKS // concurrency):
            if not await check(f"user{number}"):
                raise RuntimeError("a check was denied")

    async def work_concurrently() -> None:
        await asyncio.gather(*map(work, range(concurrency)))

    runner.run(work_concurrently())


def microseconds_per_check(run: Run, concurrency: int) -> float:
    start = time.process_time()
    run(concurrency)
    return (time.process_time() - start) / CHECKS * 1e6


def compare(name: str, ringlimit: Run, redis: Run) -> None:
    """Alternate between the two, so that a change in the machine's load affects both."""
    for concurrency in (1, 64):
        ringlimit_times = []
        redis_times = []
        for _ in range(ROUNDS):
            ringlimit_times.append(microseconds_per_check(ringlimit, concurrency))
            redis_times.append(microseconds_per_check(redis, concurrency))
        ours = statistics.median(ringlimit_times)
        theirs = statistics.median(redis_times)
        print(f"{name:8} {concurrency:10} {ours:12.0f} {theirs:9.0f} {ours / theirs:6.2f}", flush=True)


def main(directory: Path) -> None:
    with run_cluster(directory) as nodes, run_redis(directory) as redis_uri, asyncio.Runner() as runner:
        addresses = ",".join(node.address for node in nodes)
        print("callers  concurrent ringlimit µs  Redis µs  ratio")

        storage = FixedWindowRateLimiter(RinglimitStorage(f"ringlimit://{addresses}", deadline=60))
        redis = FixedWindowRateLimiter(RedisStorage(redis_uri))
        compare(
            "threads", partial(run_threads, partial(storage.hit, ITEM)), partial(run_threads, partial(redis.hit, ITEM))
        )

        async_storage = limits.aio.strategies.FixedWindowRateLimiter(
            AsyncRinglimitStorage(f"async+ringlimit://{addresses}", deadline=60)
        )
        redis_storage = limits.aio.storage.RedisStorage(f"async+{redis_uri}", implementation="redispy")
        async_redis = limits.aio.strategies.FixedWindowRateLimiter(redis_storage)
        compare(
            "asyncio",
            partial(run_tasks, runner, partial(async_storage.hit, ITEM)),
            partial(run_tasks, runner, partial(async_redis.hit, ITEM)),
        )


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary:
        main(Path(temporary))
