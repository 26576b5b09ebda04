"""Does what model_worker.py does, but lets the HTTP client wait. docs/workers.md quotes this file."""

import os
import sys
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import httpx
from model_worker import MAX_TOKENS, client, model

from ringlimit.httpx import Transport

transport = Transport(model, key="model")
http_client = httpx.Client(transport=transport, timeout=60)  # a provider's library accepts it as http_client


def ask(prompt: str) -> str:
    with transport.call() as call:
        answer = complete(prompt)
        call.spent(answer["usage"]["total_tokens"])
    return str(answer["choices"][0]["message"]["content"])


def complete(prompt: str) -> Any:
    body = {"model": "small", "max_tokens": MAX_TOKENS, "messages": [{"role": "user", "content": prompt}]}
    return http_client.post(os.environ["MODEL_URL"] + "/v1/chat/completions", json=body).raise_for_status().json()


if __name__ == "__main__":
    with client, http_client, ThreadPoolExecutor(32) as pool:
        print("\n".join(pool.map(ask, sys.argv[1:])))
