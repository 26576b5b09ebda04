"""Sends each argument to a model as a prompt, within the model's limits. docs/workers.md quotes this file."""

import json
import os
import sys
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from urllib.request import Request, urlopen

from ringlimit import Client, Limit

MAX_TOKENS = 50  # of an answer

client = Client(os.environ["LIMITER_ADDRESSES"])
SLOTS = Limit(namespace="assistant", name="slots", limit=4, algorithm="concurrency")
TOKENS = Limit(namespace="assistant", name="tokens", limit=90_000, window="1m", estimate=1000)
REQUESTS = Limit(namespace="assistant", name="requests", limit=500, window="1m", algorithm="leaky_bucket")
model = client.group(SLOTS, TOKENS, REQUESTS)


def ask(prompt: str) -> str:
    with model.acquire("model", len(prompt) // 4 + MAX_TOKENS) as hold:
        answer = complete(prompt)
        hold.settle(answer["usage"]["total_tokens"])
    return str(answer["choices"][0]["message"]["content"])


def complete(prompt: str) -> Any:
    body = {"model": "small", "max_tokens": MAX_TOKENS, "messages": [{"role": "user", "content": prompt}]}
    url = os.environ["MODEL_URL"] + "/v1/chat/completions"
    with urlopen(Request(url, json.dumps(body).encode(), {"Content-Type": "application/json"}), timeout=60) as response:
        return json.load(response)


if __name__ == "__main__":
    with client, ThreadPoolExecutor(32) as pool:
        print("\n".join(pool.map(ask, sys.argv[1:])))
