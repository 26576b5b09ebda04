import os
import subprocess
import sys
from pathlib import Path

TESTS = Path(__file__).parent


def test_throttles(addresses: list[str]) -> None:
    command = [sys.executable, str(TESTS / "rest_framework_cases.py"), ",".join(addresses)]
    subprocess.run(command, env=os.environ | {"PYTHONPATH": str(TESTS.parent / "src")}, check=True)
