"""The workers of docs/workers.md."""

import json
import os
import re
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest

from ringlimit import Client, Limit

pytestmark = pytest.mark.usefixtures("namespace_from_code")

PACKAGE = Path(__file__).parent.parent
WORKERS = [PACKAGE / "examples/model_worker.py", PACKAGE / "examples/model_transport.py"]


@pytest.fixture
def model_url() -> Iterator[str]:
    """A model that rejects a fifth call at once. Each answer costs 7 tokens."""
    slots = threading.Semaphore(4)

    class Model(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            prompt = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["messages"][0]["content"]
            if not slots.acquire(blocking=False):
                self.send_error(429)
                return
            time.sleep(0.7)  # the limit on requests would let six calls start meanwhile
            slots.release()
            self.send_response(200)
            self.end_headers()
            answer = {"choices": [{"message": {"content": prompt.upper()}}], "usage": {"total_tokens": 7}}
            self.wfile.write(json.dumps(answer).encode())

    with ThreadingHTTPServer(("127.0.0.1", 0), Model) as server:
        threading.Thread(target=server.serve_forever).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


def test_workers_of_two_services_share_the_limits(addresses: list[str], model_url: str) -> None:
    variables = {"PYTHONPATH": f"{PACKAGE}/src", "LIMITER_ADDRESSES": ",".join(addresses), "MODEL_URL": model_url}
    workers = [
        subprocess.Popen(
            [sys.executable, "-B", str(program), *"abcd"],
            env=os.environ | variables | {"RINGLIMIT_NAMESPACE": program.stem},
            stdout=subprocess.PIPE,
        )
        for program in WORKERS
    ]
    assert [worker.communicate()[0] for worker in workers] == [b"A\nB\nC\nD\n"] * 2
    with Client(addresses, namespace="assistant", deadline=60) as client:
        assert client.peek("model", limit=Limit(name="tokens", limit=90_000, window="1m")).remaining == 90_000 - 8 * 7


def test_the_guide_quotes_the_worker() -> None:
    excerpts = re.findall(r"```python\n(.*?)```", (PACKAGE / "../../docs/workers.md").read_text(), re.DOTALL)
    assert excerpts
    for excerpt in excerpts:
        assert any(excerpt in worker.read_text() for worker in WORKERS)
