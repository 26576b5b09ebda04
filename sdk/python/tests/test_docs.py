import re
from pathlib import Path
from typing import Any

from starlette.testclient import TestClient

PAGE = Path(__file__).parents[3] / "docs/python.md"
DEV_NODES = '["127.0.0.1:7700", "127.0.0.1:7710", "127.0.0.1:7720"]'


def test_first_example(addresses: list[str], key: str) -> None:
    example = re.findall(r"```python\n(.*?)```", PAGE.read_text(), re.DOTALL)[0]
    assert DEV_NODES in example
    module: dict[str, Any] = {}
    exec(example.replace(DEV_NODES, f"{addresses}, deadline=60"), module)
    with TestClient(module["app"], headers={"X-API-Key": key}) as http:
        assert [http.get("/").status_code for _ in range(4)] == [200, 200, 200, 429]
