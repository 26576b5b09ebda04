"""The manual's examples keep their imports after ruff --fix, and pass mypy --strict."""

import re
import subprocess
import sys
from pathlib import Path

PACKAGE = Path(__file__).parent.parent
DOCS = PACKAGE.parent.parent / "docs"
GUIDE = DOCS / "python.md"
REFERENCE = DOCS / "reference/python.md"

# An example may continue an earlier one. The first context whose text the example contains comes before it.
CONTEXTS = {
    "Transport(model)": """
from ringlimit import Group
model: Group
""",
    "app.add_middleware(": """
from fastapi import FastAPI
from ringlimit import AsyncClient
from ringlimit.asgi import RateLimitMiddleware
app: FastAPI
client: AsyncClient
""",
    "client.": """
from collections.abc import Callable
from types import SimpleNamespace
from ringlimit import Client
client: Client
generate: Callable[[], SimpleNamespace]
""",
}


def context_of(example: str) -> str:
    if re.search(r"= (Async)?Client\(", example):
        return ""
    return next((context for text, context in CONTEXTS.items() if text in example), "")


def imports(source: str) -> set[str]:
    return set(re.findall(r"^(?:from|import) .*", source, re.MULTILINE))


def examples_in(page: Path) -> list[str]:
    return re.findall(r"```python\n(.*?)```", page.read_text(), re.DOTALL)


def test_examples(tmp_path: Path) -> None:
    assert len(examples_in(GUIDE)) > 1
    assert len(examples_in(REFERENCE)) > 5
    examples = examples_in(GUIDE) + examples_in(REFERENCE)
    files = {tmp_path / f"example{number}.py": example for number, example in enumerate(examples)}
    for file, example in files.items():
        file.write_text(example)

    fix = ["ruff", "check", "--isolated", "--no-cache", "--fix", "--ignore=F821", str(tmp_path)]
    subprocess.run([sys.executable, "-m", *fix], check=True)
    for file, example in files.items():
        fixed = file.read_text()
        assert imports(fixed) == imports(example)
        file.write_text(context_of(example) + fixed)

    subprocess.run([sys.executable, "-m", "mypy", "--strict", *map(str, files)], cwd=PACKAGE, check=True)
