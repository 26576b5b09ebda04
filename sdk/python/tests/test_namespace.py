"""Services that share a cluster."""

import os
import re
import subprocess
import sys
from functools import partial
from pathlib import Path
from typing import Any

import pytest
from blocking import Connect
from fake_node import allow_all, fake_node
from limits import parse
from limits.errors import ConfigurationError
from limits.strategies import STRATEGIES
from test_middleware import Site

from ringlimit import Client, Error, InputError, Limit
from ringlimit.limits import AsyncRinglimitStorage, RinglimitStorage

pytestmark = pytest.mark.usefixtures("namespace_from_code")

LOGIN = Limit(name="login", limit=10, window="1h")
ADVICE = 'needs a namespace.*RINGLIMIT_NAMESPACE.*"none"'


def test_every_call_uses_the_namespace(connect: Connect, addresses: list[str], key: str) -> None:
    shop, blog, plain = (connect(addresses, namespace=name) for name in ("shop", "blog", "none"))
    assert shop.check(key, limit=LOGIN).rule == "shop:login"
    assert shop.wait(key, limit=LOGIN).remaining == 8
    with shop.reserve(key, cost=3, limit=LOGIN):
        pass
    assert shop.refund(key, limit=LOGIN).remaining == 6
    assert [(limit.rule, limit.used) for limit in shop.usage(key, limit=LOGIN).limits] == [("shop:login", 4)]
    assert plain.peek(key, limit=LOGIN | {"name": "shop:login"}).remaining == 6
    assert [client.check(key, limit=LOGIN).remaining for client in (blog, plain)] == [9, 9]

    assert shop.reset(key, rule="login", limit=LOGIN).rules == ["shop:login"]
    assert [client.peek(key, limit=LOGIN).remaining for client in (shop, blog, plain)] == [10, 9, 9]
    assert LOGIN["name"] == "login"


@pytest.mark.parametrize("namespace", [None, "", " "])
def test_limit_in_code_needs_a_namespace(connect: Connect, namespace: str | None) -> None:
    def reserve(key: str, **fields: Any) -> None:
        with client.reserve(key, **fields):
            pytest.fail("the block ran")

    with fake_node(allow_all) as (address, requests):
        client = connect([address], namespace=namespace, fail_open=True)
        calls: list[Any] = [client.check, client.peek, client.wait, client.refund, client.reset, client.usage]
        for call in [*calls, reserve, partial(reserve, timeout=1)]:
            with pytest.raises(InputError, match=ADVICE):
                call("frank", limit=LOGIN)
    assert requests == []


def test_limit_keeps_its_own_namespace(
    connect: Connect, addresses: list[str], key: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    shared = LOGIN | {"namespace": "assistant"}
    clients = [connect(addresses), connect(addresses, namespace="shop")]
    monkeypatch.setenv("RINGLIMIT_NAMESPACE", "support")
    clients.append(connect(addresses))
    decisions = [client.check(key, limit=shared) for client in clients]
    assert [(each.rule, each.remaining) for each in decisions] == [("assistant:login", left) for left in (9, 8, 7)]
    assert clients[2].check(key, limit=LOGIN | {"namespace": "none"}).rule == "login"
    assert clients[2].check(key, limit=LOGIN | {"namespace": ""}).rule == "support:login"
    with pytest.raises(InputError, match=r"limit\.namespace is 'a:b'"):
        clients[2].check(key, limit=LOGIN | {"namespace": "a:b"})


def test_dry_run_reports_a_missing_namespace(connect: Connect, addresses: list[str]) -> None:
    errors: list[Error] = []
    assert connect(addresses, on_error=errors.append).check("frank", limit=LOGIN | {"shadow": True})
    assert re.search(ADVICE, str(errors[0]))


@pytest.mark.parametrize("framework", ["fastapi", "flask"])
def test_middleware_without_a_namespace_never_fails_open(
    framework: str, addresses: list[str], caplog: pytest.LogCaptureFixture
) -> None:
    assert Site(framework, addresses, fail_open=True, fields=lambda _: {"limit": LOGIN}).get().status_code == 500
    assert re.search(ADVICE, caplog.text)


@pytest.mark.parametrize("storage", [RinglimitStorage, AsyncRinglimitStorage])
def test_storage_needs_a_namespace_at_once(storage: Any) -> None:
    with pytest.raises(ConfigurationError, match=ADVICE):
        storage("ringlimit://127.0.0.1?fail_open=true&key_prefix=shop")


def test_throttles_need_a_namespace_at_import() -> None:
    def import_throttles(setting: dict[str, str]) -> str:
        program = f"""
from django.conf import settings
settings.configure(RINGLIMIT={setting})
import ringlimit.rest_framework
"""
        environment = os.environ | {"PYTHONPATH": str(Path(__file__).parents[1] / "src")}
        return subprocess.run([sys.executable, "-c", program], env=environment, capture_output=True, text=True).stderr

    assert re.search(f"ImproperlyConfigured: .*{ADVICE}", import_throttles({"addresses": "127.0.0.1"}))
    assert import_throttles({"addresses": ""}) == ""


def test_rules_have_no_namespace(addresses: list[str], key: str) -> None:
    with Client(addresses, deadline=60) as client, Client(addresses, deadline=60, namespace="shop") as shop:
        assert [each.check(key).remaining for each in (client, shop)] == [2, 1]
        assert shop.reset(key, rule="hourly").rules == ["hourly"]
        with pytest.raises(InputError, match=r"limit\.name"):
            shop.check(key, limit=LOGIN | {"name": ""})


@pytest.mark.parametrize(
    ("variable", "name"), [(" staging\n", "staging:login"), (" ", "shop:login"), ("none", "login")]
)
def test_variable_replaces_the_argument(
    addresses: list[str], key: str, monkeypatch: pytest.MonkeyPatch, variable: str, name: str
) -> None:
    monkeypatch.setenv("RINGLIMIT_NAMESPACE", variable)
    with Client(addresses, deadline=60, namespace="shop") as client:
        assert client.check(key, limit=LOGIN).rule == name


@pytest.mark.parametrize("framework", ["fastapi", "flask"])
def test_middleware(framework: str, addresses: list[str], key: str, monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("shop", "blog"):
        monkeypatch.setenv("RINGLIMIT_NAMESPACE", name)
        headers = Site(framework, addresses, fields=lambda _: {"limit": LOGIN}).get(key=key).headers
        assert headers["RateLimit-Remaining"] == "9"
        assert headers["RateLimit-Policy"].startswith(f'"{name}:login"')


@pytest.mark.parametrize("name", ["a:b", "a b", "é", "n" * 41])
def test_invalid_namespace_names_its_source(name: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(ValueError, match=r"^namespace is"):
        Client("127.0.0.1", namespace=name)
    with pytest.raises(ConfigurationError, match="namespace is"):
        RinglimitStorage("ringlimit://127.0.0.1", namespace=name)
    monkeypatch.setenv("RINGLIMIT_NAMESPACE", name)
    with pytest.raises(ValueError, match=r"^RINGLIMIT_NAMESPACE is"):
        Client("127.0.0.1")


@pytest.mark.parametrize("strategy", ["fixed-window", "moving-window", "sliding-window-counter"])
def test_storages_count_apart(addresses: list[str], key: str, strategy: str) -> None:
    uri = f"ringlimit://{','.join(addresses)}?deadline=60&key_prefix={'p' * 30}&namespace="
    storages = [RinglimitStorage(uri + name) for name in ("n" * 40, "blog", "none")]
    limiters = [STRATEGIES[strategy](storage) for storage in storages]
    rate = parse("1 per year")
    assert [limiter.hit(rate, key) for limiter in limiters * 2] == [True] * 3 + [False] * 3
    limiters[0].clear(rate, key)
    assert [limiter.hit(rate, key) for limiter in limiters] == [True, False, False]
    for storage in storages:
        storage.storage.close()


@pytest.mark.parametrize(("namespace", "prefix"), [("shop", "shop:"), ("none", "")])
def test_name_and_label_of_a_storage(namespace: str, prefix: str) -> None:
    with fake_node(allow_all) as (address, requests):
        storage = RinglimitStorage(f"ringlimit://{address}", deadline=60, namespace=namespace)
        with storage.storage:
            storage.incr(parse("5/minute").key_for("frank"), 60)
    limit = requests[0]["checks"][0]["limit"]
    assert (limit["name"], limit["label"]) == (prefix + "limits-60s", prefix + "5 per minute")
