"""What happens if a node is older than this package."""

from collections.abc import Iterator
from typing import Any

import pytest
from apps import flask_app
from blocking import Connect
from cluster import wait_until
from fake_node import Request, fake_node, refuse
from limits import parse
from limits.strategies import STRATEGIES
from test_middleware import Site
from test_preflight import PREFLIGHT

from ringlimit import Client, Identity, InputError, Limit, UnavailableError, wsgi
from ringlimit.limits import RinglimitStorage

UPGRADE = "upgrade the servers before their clients"
LIMIT = Limit(name="login", limit=5, window="1h")


@pytest.fixture(params=["unknown field", "is not a field here"], ids=["0.8.0", "0.2.0"])
def old(request: pytest.FixtureRequest) -> Iterator[str]:
    with fake_node(refuse("readable", request.param)) as (address, _):
        yield address


@pytest.mark.parametrize("fields", [{}, {"limit": LIMIT}], ids=["rules", "limit in code"])
def test_every_call_says_to_upgrade(connect: Connect, old: str, fields: dict[str, Any]) -> None:
    client = connect([old])
    for decision in (client.check("ann", **fields), client.peek("ann", **fields)):
        assert not decision
        assert UPGRADE in str(decision.error)
    for call in (client.refund, client.reset, client.usage):
        with pytest.raises(UnavailableError, match=UPGRADE):
            call("ann", **fields)


def test_another_node_decides(connect: Connect, old: str, addresses: list[str], key: str) -> None:
    assert connect([old, *addresses]).check(key, limit=LIMIT).remaining == 4


@pytest.mark.parametrize("framework", ["fastapi", "flask"])
@pytest.mark.parametrize("fail_open", [False, True])
def test_middleware_reports_it(framework: str, old: str, fail_open: bool, caplog: pytest.LogCaptureFixture) -> None:
    site = Site(framework, [old], fail_open, fields=lambda _: {"limit": LIMIT})
    assert site.get().status_code == (200 if fail_open else 503)
    assert UPGRADE in caplog.text


def test_middleware_does_not_blame_the_visitor_for_a_preflight(caplog: pytest.LogCaptureFixture) -> None:
    with fake_node(refuse("readable")) as (address, _), Client(address, deadline=60) as client:
        assert flask_app(client).test_client().options("/a", headers=PREFLIGHT).status_code == 503
    assert UPGRADE in caplog.text


@pytest.mark.parametrize("strategy", STRATEGIES)
def test_storage_raises_the_error(old: str, strategy: str) -> None:
    storage = RinglimitStorage(f"ringlimit://{old}", deadline=60)
    with storage.storage, pytest.raises(UnavailableError, match=UPGRADE):
        STRATEGIES[strategy](storage).hit(parse("5/minute"), "ann")


def marks_of(request: Request) -> str:
    return " ".join(name for name in ("secret", "readable", "unverified_ip") if request.get(name))


def test_refund_has_the_marks_of_its_check(client: Client, key: str) -> None:
    app = flask_app(client, key=lambda _: key, fields=lambda _: {"limit": LIMIT | {"limit": 0}})
    headers = {"X-Auth-User": key, "X-Forwarded-For": "198.51.100.7"}
    with fake_node(refuse("another")) as (address, requests), Client(address, deadline=60) as outer:
        app.wsgi_app = wsgi.RateLimitMiddleware(app.wsgi_app, outer, identity=Identity(key=["header:X-Auth-User"]))
        assert app.test_client().get("/a", headers=headers).status_code == 429
        wait_until(lambda: len(requests) == 2)
    batch, refund = requests
    assert marks_of(batch["checks"][0]) == marks_of(refund) == "secret readable unverified_ip"


def test_misspelled_field_is_invalid_and_does_not_fail_open(connect: Connect, addresses: list[str], key: str) -> None:
    misspelled: Any = {**LIMIT, "brust": 1}
    with pytest.raises(InputError, match="brust: unknown field"):
        connect(addresses, fail_open=True).check(key, limit=misspelled)
