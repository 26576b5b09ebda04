"""The transports for httpx, with real nodes. Each test is a coroutine, which the blocking transport never suspends."""

import asyncio
import functools
from collections.abc import AsyncIterator, Callable, Coroutine, Iterator
from contextlib import asynccontextmanager, suppress
from typing import Any

import httpx
import pytest
from cluster import free_address
from fake_node import fake_node

from ringlimit import AsyncClient, Client, DeniedError, InputError, Limit
from ringlimit._attempts import AnswerTimes, retry_after
from ringlimit.httpx import AsyncTransport, Transport

SLOTS = Limit(name="http-slots", algorithm="concurrency", limit=1)
TOKENS = Limit(name="http-tokens", limit=1000, window="1h", estimate=100)


class Body(httpx.SyncByteStream, httpx.AsyncByteStream):
    def __init__(self, *, breaks: bool = False) -> None:
        self._breaks = breaks

    def __iter__(self) -> Iterator[bytes]:
        yield b"answer"
        if self._breaks:
            raise httpx.ReadError("the connection broke")

    async def __aiter__(self) -> AsyncIterator[bytes]:
        for chunk in self:
            yield chunk


async def result_of(value: Any) -> Any:
    return await value if asyncio.iscoroutine(value) else value


class Caller:
    """Gives both kinds of client and transport one interface. The provider gives the replies in turn."""

    def __init__(self, is_async: bool, addresses: list[str], key: str) -> None:
        self.is_async = is_async
        self.key = key
        self.replies: list[httpx.Response | Exception] = []
        self.requests: list[httpx.Request] = []
        self.observer = Client(addresses, deadline=60)
        self.client: Any = (AsyncClient if is_async else Client)(addresses, deadline=60)
        self.connect(httpx.MockTransport(self._reply))

    def connect(self, base: Any, **options: Any) -> None:
        kind = AsyncTransport if self.is_async else Transport
        self.transport: Any = kind(self.client.group(SLOTS, TOKENS), base, **options)
        self.http: Any = (httpx.AsyncClient if self.is_async else httpx.Client)(transport=self.transport)

    async def send(self, *, stream: bool = False) -> Any:
        return await result_of(self.http.send(self.http.build_request("GET", f"http://{self.key}/"), stream=stream))

    async def read_without_closing(self, response: Any) -> None:
        if self.is_async:
            async for _ in response.stream:
                pass
        else:
            list(response.stream)

    @asynccontextmanager
    async def call(self, **options: Any) -> AsyncIterator[Callable[[float], Coroutine[Any, Any, None]]]:
        """Yield a function that reports the cost."""
        if self.is_async:
            async with self.transport.call(**options) as call:
                yield call.spent
        else:
            with self.transport.call(**options) as call:
                yield lambda cost: result_of(call.spent(cost))

    def used(self) -> tuple[int, int]:
        return self.observer.quota(self.key, limit=SLOTS).used, self.observer.quota(self.key, limit=TOKENS).used

    def _reply(self, request: httpx.Request) -> httpx.Response:
        self.requests.append(request)
        reply = self.replies.pop(0) if self.replies else httpx.Response(200, stream=Body())
        if isinstance(reply, Exception):
            raise reply
        return reply


@pytest.fixture(params=[False, True], ids=["sync", "async"])
def caller(request: pytest.FixtureRequest, addresses: list[str], key: str) -> Caller:
    return Caller(request.param, addresses, key)


def in_loop(test: Callable[..., Coroutine[Any, Any, None]]) -> Callable[..., None]:
    async def run(caller: Caller, **arguments: Any) -> None:
        with caller.observer:
            await test(caller, **arguments)
            await result_of(caller.http.aclose() if caller.is_async else caller.http.close())
            await result_of(caller.client.close())

    @functools.wraps(test)
    def blocking(**arguments: Any) -> None:
        asyncio.run(run(**arguments))

    return blocking


@pytest.mark.parametrize("ending", ["end", "error", "close"])
@in_loop
async def test_frees_the_slot_when_the_body_ends(caller: Caller, ending: str) -> None:
    caller.replies = [httpx.Response(200, stream=Body(breaks=ending == "error"))]
    response = await caller.send(stream=True)
    assert caller.used() == (1, 100)
    if ending == "close":
        await result_of(response.aclose() if caller.is_async else response.close())
    else:
        with suppress(httpx.ReadError):
            await caller.read_without_closing(response)
    assert caller.used() == (0, 100)


@in_loop
async def test_frees_the_slot_without_a_body_to_read(caller: Caller) -> None:
    caller.replies = [httpx.Response(200, text="already read"), httpx.ConnectError("refused")]
    await caller.send()
    with pytest.raises(httpx.ConnectError):
        await caller.send()
    assert caller.used() == (0, 200)


@pytest.mark.parametrize("cost", [0, 7, 5000])
@in_loop
async def test_late_report_replaces_the_estimate(caller: Caller, cost: int) -> None:
    async with caller.call() as spent:
        await caller.send()
        assert caller.used() == (0, 100)
        with pytest.raises(InputError):
            await spent(-1)
        await spent(cost)
        assert caller.used() == (0, cost)


@in_loop
async def test_last_report_during_the_body_counts_even_after_the_block(caller: Caller) -> None:
    async with caller.call() as spent:
        response = await caller.send(stream=True)
        await spent(5)
        await spent(9)
    assert caller.used() == (1, 100)
    await caller.read_without_closing(response)
    assert caller.used() == (0, 9)


@in_loop
async def test_report_is_for_the_latest_attempt(caller: Caller) -> None:
    caller.replies = [httpx.Response(429, stream=Body()), httpx.Response(500, stream=Body())]
    async with caller.call() as spent:
        assert [(await caller.send()).status_code for _ in range(3)] == [429, 500, 200]
        await spent(7)
    assert caller.used() == (0, 0 + 100 + 7)


@in_loop
async def test_block_without_a_report_counts_the_estimate(caller: Caller) -> None:
    async with caller.call():
        await caller.send()
    [usage] = caller.observer.usage(caller.key, limit=TOKENS).limits
    assert (usage.used, usage.in_use) == (100, 0)


@pytest.mark.parametrize(("status", "pauses"), [(429, True), (503, True), (500, False)])
@in_loop
async def test_retry_after_pauses_other_clients(caller: Caller, status: int, pauses: bool) -> None:
    caller.replies = [httpx.Response(status, headers={"Retry-After": "86400"}, stream=Body())]
    await caller.send()
    try:
        caller.observer.wait(caller.key, limit=TOKENS, timeout=0)
        assert not pauses
    except DeniedError as denial:
        assert pauses and 30 < (denial.decision.retry_after or 0) <= 61


@in_loop
async def test_waits_only_while_there_is_time_for_an_answer(caller: Caller) -> None:
    caller.transport._sender._times.note(3600, is_complete=True)
    async with caller.call(timeout=600):
        with caller.observer.reserve(caller.key, limit=SLOTS), pytest.raises(DeniedError):
            await caller.send()
        await caller.send()  # it need not wait
    assert len(caller.requests) == 1


@in_loop
async def test_timeout_of_the_block_bounds_the_request(caller: Caller) -> None:
    async with caller.call(timeout=2):
        await caller.send()
    assert all(0 < seconds <= 2 for seconds in caller.requests[0].extensions["timeout"].values())


@in_loop
async def test_default_base_uses_the_proxy(caller: Caller, monkeypatch: pytest.MonkeyPatch) -> None:
    with fake_node(lambda _: (200, "proxied")) as (proxy, _):
        monkeypatch.setenv("http_proxy", f"http://{proxy}")
        monkeypatch.setenv("no_proxy", "")
        caller.connect(None, key=lambda _: caller.key)
        response = await result_of(caller.http.post(f"http://{free_address()}/", json={}))
        await result_of(caller.transport.aclose() if caller.is_async else caller.transport.close())
    assert (response.json(), caller.used()) == ("proxied", (0, 100))


def test_backlog_sends_no_call_that_is_too_late(addresses: list[str], key: str) -> None:
    """The callers learn how long an answer needs only after they have begun to wait."""
    sent = 0

    async def provider(request: httpx.Request) -> httpx.Response:
        nonlocal sent
        sent += 1
        await asyncio.sleep(0.01)
        transport._sender._times.note(3600, is_complete=True)
        return httpx.Response(200)

    async def call() -> object:
        async with transport.call(timeout=600):
            return await http.get(f"http://{key}/")

    async def run() -> list[object]:
        async with client:
            with Client(addresses, deadline=60) as other, other.reserve(key, limit=SLOTS):
                calls = asyncio.gather(*(call() for _ in range(20)), return_exceptions=True)
                while not client._state().queues._open_requests:
                    await asyncio.sleep(0.01)
            return await calls

    client = AsyncClient(addresses, deadline=60)
    transport = AsyncTransport(client.group(SLOTS), httpx.MockTransport(provider))
    http = httpx.AsyncClient(transport=transport)
    results = asyncio.run(run())
    assert sum(isinstance(result, DeniedError) for result in results) == 20 - sent >= 18


def test_transport_needs_the_right_kind_of_group(client: Client) -> None:
    with pytest.raises(TypeError, match="use Transport"):
        AsyncTransport(client.group(SLOTS))  # type: ignore[arg-type]


@pytest.mark.parametrize(
    ("header", "seconds"),
    [
        *[("2", 2), ("0.5", 0.5), ("1e9", 60), ("Thu, 01 Jan 1970 00:00:30 GMT", 20), ("Thu Jan  1 00:00:30 1970", 20)],
        *[(header, 0) for header in ("", "-1", "nan", "soon", "Thu, 01 Jan 1970 00:00:05 GMT")],
    ],
)
def test_reads_retry_after(header: str, seconds: float) -> None:
    assert retry_after(header, unix_time=10) == seconds


def test_unanswered_calls_never_lower_the_time_for_an_answer() -> None:
    times = AnswerTimes()
    times.note(4, is_complete=False)
    for _ in range(100):
        times.note(0.1, is_complete=False)
    assert times.needed() >= 4
    for _ in range(20):
        times.note(0.1, is_complete=True)
    assert times.needed() < 0.2
