"""The transports in the real libraries of OpenAI and Anthropic, with a mock of both APIs.

These tests need the packages in examples/llm/requirements.txt, and the ringlimit program.
"""

import asyncio
import inspect
import json
import threading
import time
from collections.abc import Iterator
from contextlib import AsyncExitStack
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

import anthropic
import httpx2
import openai
import pytest

from ringlimit import AsyncClient, Client, Limit
from ringlimit.httpx import AsyncTransport, Transport
from ringlimit.testing import LocalNode

SLOTS = Limit(name="slots", algorithm="concurrency", limit=1)
TOKENS = Limit(name="tokens", limit=10_000, window="1h", estimate=100)
REQUESTS = Limit(name="requests", limit=100, window="1h")

PAUSE = 0.1
USAGE = {"total_tokens": 700, "input_tokens": 0, "output_tokens": 700}
ANSWER = {"type": "message", "role": "assistant", "content": [], "choices": [], "usage": USAGE}
EVENTS = {
    "/chat/completions": f"data: {json.dumps(ANSWER)}\n\ndata: [DONE]\n\n",
    "/v1/messages": f"event: message_delta\ndata: {json.dumps({'type': 'message_delta', 'usage': USAGE})}\n\n",
}

arrivals: list[float] = []


class Provider(BaseHTTPRequestHandler):
    """Answers a call's attempts with 429, 500 and 200. It tells the library itself to retry almost at once."""

    def do_POST(self) -> None:
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        status = [429, 500, 200][int(self.headers["X-Stainless-Retry-Count"])]
        is_stream = request["stream"] and status == 200
        arrivals.append(time.monotonic())
        self.send_response(status)
        self.send_header("Content-Type", "text/event-stream" if is_stream else "application/json")
        self.send_header("Retry-After", str(PAUSE))
        self.send_header("Retry-After-Ms", "1")
        self.end_headers()
        self.wfile.write((EVENTS[self.path] if is_stream else json.dumps(ANSWER)).encode())


@pytest.fixture(scope="module")
def url() -> Iterator[str]:
    with ThreadingHTTPServer(("127.0.0.1", 0), Provider) as server:
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


@pytest.fixture(scope="module")
def address() -> Iterator[str]:
    with LocalNode() as node:
        yield node.address


async def result_of(value: Any) -> Any:
    return await value if inspect.isawaitable(value) else value


async def enter(stack: AsyncExitStack, manager: Any) -> Any:
    if hasattr(manager, "__aenter__"):
        return await stack.enter_async_context(manager)
    return stack.enter_context(manager)


async def ask(provider: Any, stream: bool) -> int:
    """Return the tokens that the answer has used."""
    endpoint = provider.chat.completions if hasattr(provider, "chat") else provider.messages
    messages = [{"role": "user", "content": "Hello"}]
    answer = await result_of(endpoint.create(model="small", max_tokens=50, messages=messages, stream=stream))
    if stream:
        [answer] = [event async for event in answer] if hasattr(answer, "__aiter__") else answer
    return int(answer.usage.output_tokens)


@pytest.mark.parametrize("stream", [False, True], ids=["whole", "streamed"])
@pytest.mark.parametrize("library", [openai.OpenAI, openai.AsyncOpenAI, anthropic.Anthropic, anthropic.AsyncAnthropic])
def test_counts_retries_and_the_real_cost(address: str, url: str, library: Any, stream: bool) -> None:
    key = f"{library.__name__}-{stream}"
    is_async = library.__name__.startswith("Async")
    arrivals.clear()

    async def run() -> None:
        async with AsyncExitStack() as stack:
            client = await enter(stack, (AsyncClient if is_async else Client)(address, deadline=60))
            transport = (AsyncTransport if is_async else Transport)(client.group(SLOTS, TOKENS, REQUESTS), key=key)
            http = await enter(stack, (httpx2.AsyncClient if is_async else httpx2.Client)(transport=transport))
            call = await enter(stack, transport.call(timeout=60))
            tokens = await ask(library(api_key="test", base_url=url, http_client=http), stream)
            assert observer.quota(key, limit=SLOTS).used == 0
            await result_of(call.spent(tokens))

    with Client(address, deadline=60) as observer:
        asyncio.run(run())
        assert [observer.quota(key, limit=limit).used for limit in (TOKENS, REQUESTS)] == [0 + 100 + 700, 3]
    assert arrivals[1] - arrivals[0] >= PAUSE
