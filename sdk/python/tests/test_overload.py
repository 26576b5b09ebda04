"""Only a cluster that is down fails open."""

import asyncio
import errno
import os
import signal
import socket
import subprocess
import sys
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

import pytest
from blocking import Connect
from cluster import free_address, run_cluster, wait_until
from fake_node import OVERLOADED, UNAVAILABLE, Reply, Request, allow_all, fake_node

from ringlimit import AsyncClient, Decision, DeniedError, _clock
from ringlimit._monitor import _OVERDUE_SHARE, _PROBE_SHARE
from ringlimit._shortage import connect_error

MARK = b"Ringlimit-Overloaded: 1\r\n"

CHECK_WITHOUT_DESCRIPTORS = """
import asyncio, concurrent.futures.thread, contextlib, os, resource, sys
from ringlimit import AsyncClient, Client

async def main():
    resource.setrlimit(resource.RLIMIT_NOFILE, (64, 64))
    with contextlib.suppress(OSError):
        while True:
            os.open(os.devnull, os.O_RDONLY)
    for address in sys.argv[1:]:
        blocking = Client(address, fail_open=True).check("k")
        for decision in blocking, await AsyncClient(address, fail_open=True).check("k"):
            assert not decision.allowed and decision.error.overloaded, decision

asyncio.run(main())
"""


def is_overloaded(decision: Decision) -> bool:
    return not decision.allowed and decision.error is not None and decision.error.overloaded


def set_probe_times(monkeypatch: pytest.MonkeyPatch, deadline: float, *, overdue: float, probe: float) -> None:
    """By default, a probe ends shortly before the deadline, and a busy machine could reverse that order."""
    monkeypatch.setattr("ringlimit._monitor._OVERDUE_SHARE", overdue / deadline)
    monkeypatch.setattr("ringlimit._monitor._PROBE_SHARE", probe / deadline)


@contextmanager
def slow_node() -> Iterator[str]:
    """Pass probes, but answer no call."""
    release = threading.Event()

    def wait(_: Request) -> None:
        release.wait()

    with fake_node(wait, alive=True) as (address, _):
        try:
            yield address
        finally:
            release.set()


@pytest.mark.parametrize(
    ("reply", "headers"),
    [
        ((503, {"status": 503}), MARK),
        ((503, OVERLOADED), b""),
        ((200, {"verdicts": [{"error": {"status": 503}}]}), MARK),
        ((200, {"verdicts": [{"error": {"status": 503, "overloaded": True}}]}), b""),
    ],
)
def test_shed_check_fails_over_but_not_open(
    connect: Connect, addresses: list[str], key: str, reply: Reply, headers: bytes
) -> None:
    with fake_node(lambda _: reply, headers=headers) as (address, _):
        client = connect([free_address(), address, free_address()], fail_open=True)
        assert is_overloaded(client.check(key))
        assert client.failed_open == 0
        assert connect([address, *addresses]).check(key).remaining == 2


def test_shed_reservation_does_not_run(connect: Connect) -> None:
    with fake_node(lambda _: (503, OVERLOADED)) as (address, _):
        client = connect([address], fail_open=True)
        with pytest.raises(DeniedError), client.reserve("k"):
            pytest.fail("the block ran")


def test_node_that_is_unavailable_for_another_reason_fails_open(connect: Connect) -> None:
    with fake_node(lambda _: (503, UNAVAILABLE)) as (address, _):
        client = connect([address], fail_open=True)
        assert client.check("k")
        assert client.failed_open == 1


def test_probe_ends_before_the_deadline() -> None:
    assert _OVERDUE_SHARE + _PROBE_SHARE <= 0.7


def test_neither_sent_nor_queued_checks_of_a_slow_node_fail_open(
    connect: Connect, monkeypatch: pytest.MonkeyPatch
) -> None:
    set_probe_times(monkeypatch, 0.3, overdue=0.01, probe=60)
    with slow_node() as address, ThreadPoolExecutor(20) as pool:
        client = connect([free_address(), address], deadline=0.3, fail_open=True)
        assert all(map(is_overloaded, pool.map(client.check, "k" * 20)))


def test_sent_and_queued_checks_of_a_frozen_node_fail_open(
    connect: Connect, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    set_probe_times(monkeypatch, 1, overdue=0.01, probe=0.01)
    with run_cluster(tmp_path, size=1) as [node], ThreadPoolExecutor(20) as pool:
        client = connect([node.address], deadline=1, fail_open=True)
        node.process.send_signal(signal.SIGSTOP)
        os.waitpid(node.process.pid, os.WUNTRACED)
        assert all(pool.map(client.check, "k" * 20))
        assert client.failed_open == 20


def test_short_pause_does_not_let_a_flood_pass(connect: Connect, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("ringlimit._monitor.CROWD_SIZE", 2)
    monkeypatch.setattr("ringlimit._liveness._CROWD_SILENCE_SECONDS", 60)
    with socket.create_server(("127.0.0.1", 0)) as server, ThreadPoolExecutor(20) as pool:
        client = connect([f"127.0.0.1:{server.getsockname()[1]}"], deadline=0.5, fail_open=True)
        assert all(map(is_overloaded, pool.map(client.check, "k" * 20)))


def test_node_that_has_answered_a_probe_late_is_not_down(connect: Connect, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("ringlimit._monitor._LATE_ANSWER_SECONDS", 60)
    monkeypatch.setattr("ringlimit._liveness._OVERLOAD_MEMORY_SECONDS", 60)
    with socket.create_server(("127.0.0.1", 0)) as server:
        client = connect([f"127.0.0.1:{server.getsockname()[1]}"], deadline=0.05, fail_open=True)
        monitor = client._monitor
        monitor.suspect(monitor.nodes.order[0])
        wait_until(monitor.is_outage)
        with server.accept()[0] as probe:
            probe.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
            wait_until(lambda: not monitor.is_outage())
        assert is_overloaded(client.check("k"))


@pytest.mark.parametrize(("host", "overloaded"), [("127.0.0.1", True), ("ringlimit", True), ("::1", False)])
def test_running_out_of_ports_is_overload(host: str, overloaded: bool) -> None:
    assert connect_error(host, OSError(errno.EADDRNOTAVAIL, "no port")).overloaded == overloaded


def test_unreachable_node_and_dead_node_fail_open(connect: Connect, monkeypatch: pytest.MonkeyPatch) -> None:
    set_probe_times(monkeypatch, 20, overdue=0.01, probe=0.3)
    dead = [free_address()] * 199  # leaves each node 0.1 seconds to connect, so the call has to wait for the probe
    with socket.create_server(("127.0.0.1", 0), backlog=0) as server:
        host, port = server.getsockname()
        with socket.create_connection((host, port)):  # fills the backlog
            assert connect([f"{host}:{port}", *dead], deadline=20, fail_open=True).check("k")


def test_busy_node_stays_ahead_of_a_node_that_is_down(connect: Connect) -> None:
    with fake_node(allow_all) as (hung, _):
        monitor = connect([hung, free_address()])._monitor
        down, busy = monitor.nodes.order
        monitor.suspect(down)
        wait_until(monitor.is_outage)
        monitor.demote(busy)
        assert monitor.nodes.order == [busy, down]


def test_blocked_event_loop_fails_no_check(addresses: list[str], key: str, monkeypatch: pytest.MonkeyPatch) -> None:
    real_time = _clock.now
    blocked_seconds = 0
    monkeypatch.setattr(_clock, "now", lambda: real_time() + blocked_seconds)

    async def run() -> None:
        nonlocal blocked_seconds
        async with AsyncClient(addresses, deadline=60) as client:
            for remaining in (2, 1):  # on a new connection, and on one that is reused
                check = asyncio.create_task(client.check(key))
                for _ in range(5):
                    await asyncio.sleep(0)
                    blocked_seconds += 100
                assert (await check).remaining == remaining

    monkeypatch.setattr("ringlimit._async_transport.MAX_IDLE_SECONDS", 3600)
    monkeypatch.setattr("ringlimit._async_transport.GREET_AFTER_SECONDS", 3600)
    asyncio.run(run())


def test_process_without_descriptors_does_not_fail_open(addresses: list[str]) -> None:
    by_name = addresses[0].replace("127.0.0.1", "localhost")
    command = [sys.executable, "-c", CHECK_WITHOUT_DESCRIPTORS, addresses[0], by_name]
    subprocess.run(command, env={**os.environ, "PYTHONPATH": str(Path(__file__).parents[1] / "src")}, check=True)
