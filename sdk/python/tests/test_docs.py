import re
from pathlib import Path
from typing import Any

import pytest
from starlette.testclient import TestClient

pytestmark = pytest.mark.usefixtures("namespace_from_code")

PAGE = Path(__file__).parents[3] / "docs/python.md"


@pytest.fixture(autouse=True)
def environment(addresses: list[str], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("LIMITER_ADDRESSES", ",".join(addresses))
    monkeypatch.delenv("LIMITER_TOKEN_FILE", raising=False)


def read_example(name: str) -> str:
    """Return the code that the guide saves under this name."""
    examples: list[str] = re.findall(r"```python\n(.*?)```", PAGE.read_text(), re.DOTALL)
    [example] = [example for example in examples if example.startswith(f"# {name}\n")]
    return example


def load_app(source: str) -> Any:
    module: dict[str, Any] = {"__name__": __name__}
    exec(source, module)
    return module["app"]


def test_storage_example(key: str) -> None:
    example = read_example("app.py")
    assert "storage_options={" in example
    app = load_app(example.replace("storage_options={", 'storage_options={"deadline": 60, '))

    http = app.test_client()
    headers = {"X-Forwarded-For": f"2001:db8::{key[:4]}:{key[4:8]}"}
    assert [http.get("/", headers=headers).status_code for _ in range(4)] == [200, 200, 200, 429]
    assert [http.get("/healthz", headers=headers).status_code for _ in range(4)] == [200] * 4
    assert http.get("/", headers={"X-Forwarded-For": "203.0.113.7"}).status_code == 200


def test_middleware_example(key: str) -> None:
    example = read_example("api.py")
    assert "AsyncClient(addresses" in example
    app = load_app(example.replace("AsyncClient(addresses", "AsyncClient(addresses, deadline=60"))

    with TestClient(app, headers={"X-API-Key": key}) as http:
        assert [http.get("/").status_code for _ in range(4)] == [200, 200, 200, 429]
        assert http.get("/healthz").status_code == 200
