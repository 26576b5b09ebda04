"""Runs the programs around a node, such as gateways and applications."""

import contextlib
import os
import pathlib
import random
import shutil
import socket
import subprocess
import time
from collections.abc import Callable, Iterator

# The system chooses no port from this range, so none of them is taken before its program starts.
UNUSED_PORTS = random.sample(range(20_000, 32_000), 1000)


def free_address() -> str:
    """Returns a loopback address on which nothing listens, and never the same one twice."""
    while True:
        port = UNUSED_PORTS.pop()
        with contextlib.suppress(OSError), socket.socket() as tcp, socket.socket(type=socket.SOCK_DGRAM) as udp:
            tcp.bind(("127.0.0.1", port))
            udp.bind(("127.0.0.1", port))
            return f"127.0.0.1:{port}"


def port_of(address: str) -> str:
    return address.rpartition(":")[2]


def wait_until(condition: Callable[[], bool], description: str) -> None:
    end = time.monotonic() + 60
    while not condition():
        if time.monotonic() > end:
            raise TimeoutError(f"waited in vain until {description}")
        time.sleep(0.1)


def is_listening(address: str) -> bool:
    with socket.socket() as connection:
        return connection.connect_ex(("127.0.0.1", int(port_of(address)))) == 0


@contextlib.contextmanager
def running(command: list[str], folder: pathlib.Path, addresses: list[str], **variables: str) -> Iterator[None]:
    """Runs a program in the folder, and waits until it listens at the addresses. A failure prints its output."""
    log = folder / f"{pathlib.Path(command[0]).name}.log"
    inherited = {name: value for name, value in os.environ.items() if not name.startswith("RINGLIMIT_")}
    environment = inherited | {"RINGLIMIT_DATA_DIR": "none"} | variables
    with (
        log.open("w") as output,
        subprocess.Popen(command, cwd=folder, env=environment, stdout=output, stderr=output) as process,
    ):
        try:
            wait_until(lambda: process.poll() is not None or all(map(is_listening, addresses)), f"{command[0]} listens")
            assert process.poll() is None, f"{command[0]} has ended"
            yield
        except Exception:
            print(f"{log}:\n{log.read_text()[-2000:]}")
            raise
        finally:
            process.kill()


def nginx_command(folder: pathlib.Path, config: str) -> list[str]:
    return [shutil.which("nginx") or "/usr/sbin/nginx", "-p", str(folder), "-c", config, "-e", "stderr"]


def copy_with(source: pathlib.Path, folder: pathlib.Path, replacements: dict[str, str]) -> None:
    """Copies a file into the folder, and replaces texts that it must contain."""
    text = source.read_text()
    for old, new in replacements.items():
        assert old in text, f"{source} does not contain {old}"
        text = text.replace(old, new)
    (folder / source.name).write_text(text)
