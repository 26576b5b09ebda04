"""Workers that wait, with real nodes."""

import asyncio
import os
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest
from blocking import Connect
from cluster import run_cluster, wait_until

from ringlimit import AsyncClient, Client, DeniedError, InputError, Limit

ENVIRONMENT = {**os.environ, "PYTHONPATH": str(Path(__file__).parents[1] / "src")}
SLOT = Limit(name="slot", algorithm="concurrency", limit=1)

WORKER = """
import sys, time
from ringlimit import Client

with Client(sys.argv[1], deadline=60).reserve(sys.argv[2], route="GET /single", cost=1, timeout=None, ttl=2):
    print("running", flush=True)
    time.sleep(600)
"""

FORKING_WORKER = """
import os, sys, threading, time
from ringlimit import Client

client = Client(sys.argv[1], deadline=60)

def job():
    with client.reserve(sys.argv[2], route="GET /single", cost=1, timeout=30):
        pass

with client.reserve(sys.argv[2], route="GET /single", cost=1):
    threading.Thread(target=job).start()
    while not any(queue.denial for queue in list(client._queues.by_name.values())):
        time.sleep(0.01)
    if not (child := os.fork()):
        job()  # the thread ahead of it exists only in the parent
        os._exit(0)
assert os.waitpid(child, 0)[1] == 0
"""

GREEN_WORKER = """
import sys
from ringlimit import Client

client = Client(sys.argv[1], deadline=60)
import gevent, gevent.monkey
gevent.monkey.patch_all()

def job(seconds):
    with gevent.Timeout(seconds, False), client.reserve(sys.argv[2], route="GET /single", cost=1, timeout=None):
        return "served"

with client.reserve(sys.argv[2], route="GET /single", cost=1):
    impatient, patient = gevent.spawn(job, 0.2), gevent.spawn(job, 60)
    assert impatient.get() is None
assert patient.get() == "served"
assert not client._queues.by_name
"""


@pytest.mark.parametrize("fields", [{"limit": SLOT}, {"route": "GET /single"}], ids=["in code", "rule"])
def test_only_reserve_waits_for_a_slot(connect: Connect, addresses: list[str], key: str, fields: Any) -> None:
    client = connect(addresses)
    with pytest.raises(InputError, match="concurrency limit"):
        client.wait(key, **fields)
    with client.reserve(key, cost=1, timeout=0, **fields):
        for arguments in (fields, {**fields, "timeout": 0.1}):
            with pytest.raises(DeniedError, match="in_use"), client.reserve(key, cost=1, **arguments):
                pass


def test_shadow_limit_has_a_slot_for_everybody(connect: Connect, addresses: list[str], key: str) -> None:
    client = connect(addresses)
    limit = SLOT | {"shadow": True}
    with client.reserve(key, limit=limit, timeout=None), client.reserve(key, limit=limit, timeout=None):
        assert client.wait(key, limit=limit)


def test_event_loops_share_a_slot(addresses: list[str], key: str) -> None:
    client = AsyncClient(addresses, deadline=60)
    running = threading.Lock()

    async def job() -> None:
        async with client.reserve(key, limit=SLOT, timeout=None):
            assert running.acquire(blocking=False)
            await asyncio.sleep(0.02)
            running.release()

    async def work() -> None:
        await asyncio.wait_for(asyncio.gather(job(), job(), job()), 60)

    with ThreadPoolExecutor(3) as pool:
        list(pool.map(asyncio.run, [work() for _ in range(3)]))


@pytest.mark.parametrize("program", [FORKING_WORKER, GREEN_WORKER], ids=["fork", "gevent timeout"])
def test_caller_that_is_gone_holds_up_nobody(addresses: list[str], key: str, program: str) -> None:
    subprocess.run([sys.executable, "-c", program, addresses[0], key], env=ENVIRONMENT, check=True, timeout=120)


def test_worker_keeps_its_slot_until_it_is_killed(client: Client, addresses: list[str], key: str) -> None:
    command = [sys.executable, "-c", WORKER, addresses[0], key]
    with subprocess.Popen(command, env=ENVIRONMENT, stdout=subprocess.PIPE) as worker:
        try:
            assert worker.stdout and worker.stdout.readline()
            with pytest.raises(DeniedError), client.reserve(key, route="GET /single", cost=1, timeout=3):
                pass
        finally:
            worker.kill()
    with client.reserve(key, route="GET /single", cost=1, timeout=10) as hold:
        assert hold.decision.held == 1


def test_1000_threads_and_1000_tasks_survive_a_rolling_restart(tmp_path: Path) -> None:
    """The limit is so low that they still wait after the restarts. Resets then let all of them through."""
    limit = Limit(name="api", algorithm="token_bucket", limit=5, window="1s", burst=500)
    slots = Limit(name="slots", algorithm="concurrency", limit=2)
    served: list[str] = []
    restarted = threading.Event()

    def call() -> None:
        client.wait("threads", limit=limit, timeout=600)
        served.append("threads")

    def run_jobs() -> None:
        while not restarted.is_set():
            with client.reserve("jobs", limit=slots, timeout=600):
                time.sleep(0.05)
            served.append("jobs")

    async def call_in_task(client: AsyncClient) -> None:
        await client.wait("tasks", limit=limit, timeout=600)
        served.append("tasks")

    async def run_tasks() -> None:
        async with AsyncClient(addresses, deadline=60) as client:
            await asyncio.gather(*(call_in_task(client) for _ in range(1000)))

    def wait_for_progress() -> None:
        before = len(served)
        wait_until(lambda: set(served[before:]) == {"threads", "tasks", "jobs"})

    with run_cluster(tmp_path) as nodes, ThreadPoolExecutor(1010) as pool:
        addresses = [node.address for node in nodes]
        with Client(addresses, deadline=60) as client:
            for key in ("threads", "tasks"):
                assert client.check(key, limit=limit, cost=500)
            workers = [pool.submit(call) for _ in range(1000)]
            workers += [pool.submit(run_jobs) for _ in range(6)]
            workers.append(pool.submit(asyncio.run, run_tasks()))
            try:
                for node in nodes:
                    wait_for_progress()
                    node.restart()
                wait_for_progress()
            finally:
                restarted.set()
                while not all(worker.done() for worker in workers):
                    client.reset("threads", limit=limit)
                    client.reset("tasks", limit=limit)
                    time.sleep(0.2)
            for worker in workers:
                worker.result()
    assert (served.count("threads"), served.count("tasks")) == (1000, 1000)
