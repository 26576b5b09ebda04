import http.client
import itertools
import os
import random
import sys
import threading
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from pathlib import Path

from cluster import free_address, run_cluster, run_server, wait_until
from limits import parse
from limits.strategies import FixedWindowRateLimiter

from ringlimit import Client
from ringlimit.limits import RinglimitStorage

LIMIT = 50  # of the rule for GET /load
TESTS = Path(__file__).parent


@contextmanager
def run_applications(nodes: str) -> Iterator[list[str]]:
    """Run FastAPI under Uvicorn and Flask under Gunicorn."""
    environment = {**os.environ, "NODES": nodes, "PYTHONPATH": f"{TESTS}:{TESTS.parent / 'src'}"}
    asgi_address = free_address()
    wsgi_address = free_address()
    port = asgi_address.split(":")[1]
    uvicorn = f"uvicorn --host 127.0.0.1 --port {port} --timeout-keep-alive 600 --factory restart_apps:asgi_app"
    gunicorn = (
        f"gunicorn --bind {wsgi_address} --threads 8 --keep-alive 600 --timeout 0 --no-control-socket"
        " restart_apps:wsgi_app()"
    )
    with (
        run_server([sys.executable, "-m", *uvicorn.split()], asgi_address, environment),
        run_server([sys.executable, "-m", *gunicorn.split()], wsgi_address, environment),
    ):
        yield [asgi_address, wsgi_address]


class Load:
    """Sends about 80 requests for each key. At any moment, some keys are new and others are near their limit."""

    def __init__(self) -> None:
        self.stop = threading.Event()
        self.responses: list[tuple[str, int]] = []
        self.stored_hits = 0
        self._numbers = itertools.count()

    def send_requests(self, address: str) -> None:
        with closing(http.client.HTTPConnection(address, timeout=120)) as connection:
            while not self.stop.is_set():
                key = f"user{next(self._numbers) // 80 + random.randrange(10)}"
                connection.request("GET", "/load", headers={"X-API-Key": key})
                response = connection.getresponse()
                response.read()
                self.responses.append((key, response.status))

    def hit_storage(self, limiter: FixedWindowRateLimiter) -> None:
        while not self.stop.wait(0.002):
            assert limiter.hit(parse("1000000/hour"))
            self.stored_hits += 1

    def wait_for_requests(self, count: int) -> None:
        target = len(self.responses) + count
        wait_until(lambda: len(self.responses) >= target)


def test_rolling_restart_fails_no_request_and_allows_nothing_extra(tmp_path: Path) -> None:
    load = Load()
    with run_cluster(tmp_path) as nodes:
        addresses = ",".join(node.address for node in nodes)
        limiter = FixedWindowRateLimiter(RinglimitStorage(f"ringlimit://{addresses}", deadline=60))
        with run_applications(addresses) as applications, ThreadPoolExecutor(9) as pool:
            workers = [pool.submit(load.send_requests, address) for address in applications * 4]
            workers.append(pool.submit(load.hit_storage, limiter))
            try:
                for node in nodes:
                    load.wait_for_requests(500)
                    node.restart()
                load.wait_for_requests(500)
            finally:
                load.stop.set()
            for worker in workers:
                worker.result()

        assert {status for _, status in load.responses} == {200, 429}
        sent = Counter(key for key, _ in load.responses)
        allowed = Counter(key for key, status in load.responses if status == 200)
        assert allowed == {key: min(count, LIMIT) for key, count in sent.items()}
        with Client(addresses, deadline=60) as client:
            assert allowed == {key: LIMIT - (client.peek(key, route="GET /load").remaining or 0) for key in sent}
        assert limiter.get_window_stats(parse("1000000/hour")).remaining == 1_000_000 - load.stored_hits
