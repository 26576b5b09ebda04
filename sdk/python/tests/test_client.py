"""The behavior that both clients share. Each test runs once for each client."""

import asyncio
import os
import ssl
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any
from uuid import uuid4

import pytest
from blocking import Connect
from cluster import free_address, run_cluster, wait_until
from fake_node import UNAVAILABLE, Reply, Request, allow_all, fake_node

from ringlimit import (
    AsyncClient,
    Client,
    DeadlineError,
    Decision,
    DeniedError,
    Error,
    InputError,
    Limit,
    LostError,
    NodeError,
    UnavailableError,
)
from ringlimit._exchange import CHECKS, Batch, Entry, encode
from ringlimit._node_process import NodeProcess


def test_check_peek_refund_usage_and_reset(connect: Connect, addresses: list[str], key: str) -> None:
    client = connect(addresses)
    first = client.check(key, cost=3)
    assert (first.allowed, first.limit, first.remaining, first.rule) == (True, 3, 0, "hourly")
    denial = client.check(key)
    assert not denial
    assert denial.retry_after
    assert denial.error is None
    assert client.refund(key).remaining == 1
    assert client.peek(key)
    assert {limit.rule: limit.used for limit in client.usage(key).limits}["hourly"] == 2
    assert client.reset(key, rule="hourly").rules == ["hourly"]
    assert client.check(key, cost=3)


def test_usage_and_reset_of_an_account(connect: Connect, addresses: list[str], key: str) -> None:
    client = connect(addresses)
    account = {"account": key}
    assert [client.check(key + suffix, attributes=account).allowed for suffix in "abc"] == [True, True, False]
    assert [(limit.rule, limit.used) for limit in client.usage(attributes=account).limits] == [("shared", 2)]
    with pytest.raises(InputError, match="is empty"):
        client.reset("", attributes=account)
    assert client.reset(attributes=account).rules == ["shared"]
    assert client.check(key, attributes=account)


@pytest.mark.parametrize("make_id", [uuid4, lambda: uuid4().int])
def test_account_can_be_an_id(connect: Connect, addresses: list[str], key: str, make_id: Any) -> None:
    client = connect(addresses)
    account = make_id()
    assert client.check(key, attributes={"account": account})
    assert [limit.used for limit in client.usage(attributes={"account": str(account)}).limits] == [1]
    assert client.reset(attributes={"account": account}).rules == ["shared"]
    with pytest.raises(InputError):
        client.check(key, attributes={"account": True})


def test_key_of_none_does_not_mean_the_account(connect: Connect, addresses: list[str], key: str) -> None:
    client = connect(addresses)
    account = {"account": key}
    missing: Any = None
    assert client.check(key, attributes=account)
    for method in (client.reset, client.usage):
        with pytest.raises(InputError, match="key: is None") as error:
            method(missing, attributes=account)
        assert error.value.field == "key"
    assert [limit.used for limit in client.usage(attributes=account).limits] == [1]


def test_concurrent_checks_get_their_own_decisions(connect: Connect, addresses: list[str], key: str) -> None:
    client = connect(addresses)

    def check(size: int) -> int | None:
        return client.check(f"{key}{size}", tier="pro", cost=size).remaining

    with ThreadPoolExecutor(64) as pool:
        assert list(pool.map(check, range(1, 501))) == [1000 - size for size in range(1, 501)]


@pytest.mark.parametrize(
    ("key", "route"),
    [("", "/"), ("k", "/" * 9000), ("k", "/" * 5_000_000), ("k", "/\ud800")],
    ids=["empty", "long", "huge", "utf8"],
)
def test_invalid_input_never_fails_open(connect: Connect, addresses: list[str], key: str, route: str) -> None:
    with pytest.raises(InputError):
        connect(addresses, fail_open=True).check(key, route=route)


def test_checks_queue_up_into_one_batch(connect: Connect) -> None:
    release = threading.Event()

    def answer(request: Request) -> Reply:
        release.wait()
        return allow_all(request)

    with fake_node(answer) as (address, requests), ThreadPoolExecutor(20) as pool:
        client: Any = connect([address])
        results = [pool.submit(client.check, "k")]
        wait_until(lambda: len(requests) == 1)
        results.append(pool.submit(client.check, "k"))
        wait_until(lambda: len(requests) == 2)
        results += [pool.submit(client.check, "k") for _ in range(18)]
        batcher = client._checks if isinstance(client, Client) else next(iter(client._states.values())).checks
        wait_until(lambda: len(batcher._queue) == 18)
        release.set()
        assert all(result.result() for result in results)
    assert [len(request["checks"]) for request in requests] == [1, 1, 18]


@pytest.mark.parametrize("refusal", [(503, UNAVAILABLE), (200, {"verdicts": [{"error": UNAVAILABLE}]})])
def test_fails_over_if_nothing_was_counted(connect: Connect, addresses: list[str], key: str, refusal: Reply) -> None:
    with fake_node(lambda _: refusal) as (address, requests):
        client = connect([free_address(), address, *addresses])
        assert [client.check(key).remaining for _ in range(2)] == [2, 1]
    assert len(requests) == 1


@pytest.mark.parametrize("reply", [None, (503, "a proxy's error"), (200, {"verdicts": []}), (200, {})])
def test_never_repeats_a_check_that_may_have_counted(
    connect: Connect, addresses: list[str], key: str, reply: Reply
) -> None:
    with fake_node(lambda _: reply) as (address, requests):
        client = connect([address, *addresses])
        assert isinstance(client.check(key).error, LostError)
        assert client.check(key).remaining == 2
    assert len(requests) == 1


def test_repeats_only_harmless_calls(connect: Connect, addresses: list[str], key: str) -> None:
    with fake_node(lambda _: None) as (address, _):
        assert connect([address, *addresses]).usage(key).limits
        with pytest.raises(LostError):
            connect([address, *addresses]).refund(key)
        with pytest.raises(DeniedError) as denial, connect([address, *addresses]).reserve(key):
            pass
        assert isinstance(denial.value.decision.error, LostError)


def test_each_customer_may_have_another_number(connect: Connect, addresses: list[str], key: str) -> None:
    client = connect(addresses[:1])
    for number in range(1, 1101):
        limit = Limit(name="credits", algorithm="fixed_window", limit=number, window="month")
        assert client.check(f"{key}-{number}", limit=limit).remaining == number - 1


def test_deadline(connect: Connect) -> None:
    release = threading.Event()

    def hang(_: Request) -> None:
        release.wait()

    with fake_node(hang) as (address, _), ThreadPoolExecutor(8) as pool:
        decisions = list(pool.map(connect([address], deadline=0.2).check, "abcdefgh"))
        release.set()
    assert all(isinstance(decision.error, DeadlineError | UnavailableError) for decision in decisions)


@pytest.mark.parametrize("fail_open", [False, True])
def test_fails_open_or_closed_and_reports(connect: Connect, fail_open: bool) -> None:
    errors: list[Error] = []
    decision = connect([free_address()], fail_open=fail_open, on_error=errors.append).check("k")
    assert decision.allowed == fail_open
    assert isinstance(decision.error, UnavailableError)
    assert errors == [decision.error]


def test_logs_failures_by_default(connect: Connect, caplog: pytest.LogCaptureFixture) -> None:
    address = free_address()
    connect([address]).check("k")
    assert address in caplog.text


def test_reconnects_after_a_restart(connect: Connect, tmp_path: Path) -> None:
    with run_cluster(tmp_path, size=1) as [node]:
        client = connect([node.address])
        assert client.check("k")
        node.restart()
        assert client.check("k")


def test_reconnects_although_the_event_loop_missed_the_restart(tmp_path: Path) -> None:
    async def run(node: NodeProcess) -> None:
        async with AsyncClient(node.address, deadline=60) as client:
            assert await client.check("k")
            node.restart()  # blocks the event loop
            assert await client.check("k")

    with run_cluster(tmp_path, size=1) as [node]:
        asyncio.run(run(node))


def test_batch_larger_than_the_socket_buffers(addresses: list[str], key: str) -> None:
    request = encode({"key": key, "tier": "pro", "route": "GET /" + "x" * 4000})
    checks: list[Entry[Decision]] = [Entry(request) for _ in range(1000)]
    with Client(addresses, deadline=60) as client:
        client._send_blocking(Batch(CHECKS, checks))
    assert {check.result().remaining for check in checks} == set(range(1000))


@pytest.mark.parametrize("kind", [Client, AsyncClient])
def test_parent_and_child_check_independently(addresses: list[str], key: str, kind: Any) -> None:
    client = kind(addresses, deadline=60)

    async def count_down(own_key: str, cost: int) -> bool:
        for step in range(1, 51):
            result = client.check(own_key, tier="pro", cost=cost)
            decision = await result if kind is AsyncClient else result
            if decision.remaining != 1000 - step * cost:
                return False
        return True

    assert asyncio.run(count_down(key, 1))
    child = os.fork()
    if child == 0:
        status = 1
        try:
            status = 0 if asyncio.run(count_down(key + "child", 2)) else 1
        finally:
            os._exit(status)
    assert asyncio.run(count_down(key + "parent", 3))
    assert os.waitpid(child, 0)[1] == 0


def test_large_batch_survives_invalid_and_cancelled_checks(addresses: list[str], key: str) -> None:
    async def run() -> None:
        async with AsyncClient(addresses, deadline=60) as client:
            invalid = asyncio.create_task(client.check(""))
            cancelled = asyncio.create_task(client.check(key, tier="pro"))
            checks = [asyncio.create_task(client.check(key, tier="pro")) for _ in range(2500)]
            await asyncio.sleep(0)
            cancelled.cancel()
            decisions = await asyncio.gather(*checks)
            assert not any(decision.error for decision in decisions)
            assert sum(decision.allowed for decision in decisions) == 1000
            assert isinstance(invalid.exception(), InputError)

    asyncio.run(run())


@pytest.mark.parametrize(
    "options",
    [
        {"addresses": []},
        {"addresses": "ftp://127.0.0.1"},
        {"addresses": "127.0.0.1:port"},
        {"addresses": "http://127.0.0.1", "tls": ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)},
        {"addresses": "127.0.0.1", "token": "to\nken"},
        {"addresses": "127.0.0.1", "deadline": 0},
    ],
)
def test_refuses_invalid_options(options: dict[str, Any]) -> None:
    with pytest.raises(ValueError):
        Client(**options)


def test_skips_an_admin_port(connect: Connect, tmp_path: Path) -> None:
    with run_cluster(tmp_path, size=1) as [node]:
        assert "admin port" in str(connect([node.addresses["admin"]]).check("k").error)
        assert connect([node.addresses["admin"], node.address]).check("k").remaining == 2


@pytest.mark.parametrize(("reply", "kind"), [(None, LostError), ((500, {"status": 500}), NodeError)])
def test_names_and_leaves_a_node_that_fails(
    connect: Connect, addresses: list[str], key: str, reply: Reply, kind: type[Error]
) -> None:
    with fake_node(lambda _: reply) as (address, _):
        client = connect([address, *addresses])
        error = client.check(key).error
        assert isinstance(error, kind)
        assert address in str(error)
        assert client.check(key).remaining == 2


@pytest.mark.parametrize("status", [404, 424])
def test_keeps_a_node_whose_error_concerns_only_the_call(connect: Connect, addresses: list[str], status: int) -> None:
    with fake_node(lambda _: (status, {"status": status})) as (address, requests):
        client = connect([address, *addresses])
        for _ in range(2):
            with pytest.raises(NodeError):
                client.refund("k")
    assert len(requests) == 2
