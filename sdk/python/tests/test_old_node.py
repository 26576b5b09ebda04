"""What happens if a node is older than this package."""

import json
from collections.abc import Callable, Iterator
from typing import Any

import pytest
from apps import flask_app
from blocking import Connect
from cluster import wait_until
from fake_node import Reply, Request, fake_node, refuse
from limits import parse
from limits.strategies import STRATEGIES
from test_middleware import Site
from test_preflight import PREFLIGHT

from ringlimit import Client, Error, Identity, InputError, Limit, UnavailableError, wsgi
from ringlimit.limits import RinglimitStorage

UPGRADE = "upgrade the servers before their clients"
LIMIT = Limit(name="login", limit=5, window="1h")


@pytest.fixture(params=[("limit.shadow", "unknown field"), ("limit", "is not a field here")], ids=["0.7.0", "0.2.0"])
def old(request: pytest.FixtureRequest) -> Iterator[str]:
    with fake_node(refuse(*request.param)) as (address, _):
        yield address


def test_every_call_with_a_limit_in_code_says_to_upgrade(connect: Connect, old: str) -> None:
    client = connect([old])
    for decision in (client.check("ann", limit=LIMIT), client.peek("ann", limit=LIMIT)):
        assert not decision
        assert UPGRADE in str(decision.error)
    for call in (client.refund, client.reset, client.usage):
        with pytest.raises(UnavailableError, match=UPGRADE):
            call("ann", limit=LIMIT)


def test_another_node_decides(connect: Connect, old: str, addresses: list[str], key: str) -> None:
    assert connect([old, *addresses]).check(key, limit=LIMIT).remaining == 4


@pytest.mark.parametrize("framework", ["fastapi", "flask"])
@pytest.mark.parametrize("fail_open", [False, True])
def test_middleware_reports_it(framework: str, old: str, fail_open: bool, caplog: pytest.LogCaptureFixture) -> None:
    site = Site(framework, [old], fail_open, fields=lambda _: {"limit": LIMIT})
    assert site.get().status_code == (200 if fail_open else 503)
    assert UPGRADE in caplog.text


def test_middleware_does_not_blame_the_visitor_for_a_preflight(caplog: pytest.LogCaptureFixture) -> None:
    with fake_node(refuse("preflight")) as (address, _), Client(address, deadline=60) as client:
        assert flask_app(client).test_client().options("/a", headers=PREFLIGHT).status_code == 503
    assert UPGRADE in caplog.text


def test_node_that_cannot_tell_which_rules_to_refund_gives_nothing_back(client: Client, key: str) -> None:
    errors: list[Error] = []
    app = flask_app(client, key=lambda _: key, fields=lambda _: {"limit": LIMIT | {"limit": 0}})
    with fake_node(refuse("only")) as (address, _), Client(address, deadline=60, on_error=errors.append) as outer:
        app.wsgi_app = wsgi.RateLimitMiddleware(app.wsgi_app, outer, key=lambda _: key)
        assert app.test_client().get("/a").status_code == 429
        wait_until(lambda: UPGRADE in str(errors))


@pytest.mark.parametrize("strategy", STRATEGIES)
def test_storage_raises_the_error(old: str, strategy: str) -> None:
    storage = RinglimitStorage(f"ringlimit://{old}", deadline=60)
    with storage.storage, pytest.raises(UnavailableError, match=UPGRADE):
        STRATEGIES[strategy](storage).hit(parse("5/minute"), "ann")


def test_check_is_repeated_without_unverified_ip(connect: Connect) -> None:
    with fake_node(refuse("unverified_ip")) as (address, requests):
        client = connect([address])
        for _ in range(2):
            assert client.check("ann", ip="198.51.100.7", unverified_ip=True).allowed
    assert ["unverified_ip" in request["checks"][0] for request in requests] == [True, False, False]


def test_refund_is_repeated_without_unverified_ip(client: Client, key: str) -> None:
    app = flask_app(client, key=lambda _: key, fields=lambda _: {"limit": LIMIT | {"limit": 0}})
    with fake_node(refuse("unverified_ip")) as (address, requests), Client(address, deadline=60) as outer:
        app.wsgi_app = wsgi.RateLimitMiddleware(app.wsgi_app, outer, key=lambda _: key)
        assert app.test_client().get("/a", headers={"X-Forwarded-For": "198.51.100.7"}).status_code == 429
        wait_until(lambda: len(requests) == 4)
    assert ["unverified_ip" in refund for refund in requests[2:]] == [True, False]


def refuse_all(fields: list[str]) -> Callable[[Request], Reply]:
    def answer(request: Request) -> Reply:
        unknown = next((field for field in fields if f'"{field}":' in json.dumps(request)), "another")
        return refuse(unknown)(request)

    return answer


def marks_of(request: Request) -> str:
    return " ".join(name for name in ("secret", "readable", "unverified_ip") if request.get(name))


@pytest.mark.parametrize(
    ("unknown", "retries", "accepted"),
    [
        ([], 0, "secret readable unverified_ip"),
        (["readable"], 1, "secret unverified_ip"),
        (["readable", "unverified_ip"], 2, "secret"),
    ],
)
def test_user_name_stays_a_secret(connect: Connect, unknown: list[str], retries: int, accepted: str) -> None:
    with fake_node(refuse_all(unknown)) as (address, requests):
        client = connect([address])
        for _ in range(2):
            assert client.check("ann", ip="198.51.100.7", unverified_ip=True, secret=True, readable=True).allowed
    assert [marks_of(request["checks"][0]) for request in requests[retries:]] == [accepted, accepted]


def test_refund_is_repeated_without_readable(client: Client, key: str) -> None:
    app = flask_app(client, key=lambda _: key, fields=lambda _: {"limit": LIMIT | {"limit": 0}})
    with fake_node(refuse("readable")) as (address, requests), Client(address, deadline=60) as outer:
        app.wsgi_app = wsgi.RateLimitMiddleware(app.wsgi_app, outer, identity=Identity(key=["header:X-Auth-User"]))
        assert app.test_client().get("/a", headers={"X-Auth-User": key}).status_code == 429
        wait_until(lambda: len(requests) == 4)
    assert [marks_of(refund) for refund in requests[2:]] == ["secret readable", "secret"]


def test_misspelled_field_is_invalid_and_does_not_fail_open(connect: Connect, addresses: list[str], key: str) -> None:
    misspelled: Any = {**LIMIT, "brust": 1}
    with pytest.raises(InputError, match="brust: unknown field"):
        connect(addresses, fail_open=True).check(key, limit=misspelled)
