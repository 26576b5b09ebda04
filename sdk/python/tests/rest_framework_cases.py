"""Run by test_rest_framework.py in its own process, because Django's settings are global."""

import sys
from types import SimpleNamespace
from typing import Any

import django
import pytest
from cluster import free_address
from django.conf import settings
from django.core.exceptions import ImproperlyConfigured
from django.test import override_settings
from fake_node import fake_node

settings.configure(
    RINGLIMIT={"addresses": sys.argv[1], "deadline": "60"},
    REST_FRAMEWORK={"DEFAULT_THROTTLE_RATES": {"anon": "1/h", "user": "2/h", "up": "1/d", "no": "0/s", "free": None}},
    INSTALLED_APPS=["django.contrib.auth", "django.contrib.contenttypes"],
)
django.setup()

from rest_framework import response, test, throttling, views  # noqa: E402

import ringlimit.rest_framework  # noqa: E402


def statuses(throttle: type, user: str | None, scope: str | None = None) -> list[int]:
    class View(views.APIView):
        throttle_classes = (throttle,)
        throttle_scope = scope

        def get(self, request: Any) -> Any:
            return response.Response()

    def get() -> int:
        request = test.APIRequestFactory().get("/")
        if user:
            test.force_authenticate(request, SimpleNamespace(pk=user, is_authenticated=True))
        return int(View.as_view()(request).status_code)

    return [get() for _ in range(3)]


def check_throttles_decide_like_those_of_the_framework() -> None:
    cases: list[tuple[str, str | None]] = [("AnonRateThrottle", None), ("UserRateThrottle", None)]
    cases += [("ScopedRateThrottle", scope) for scope in (None, "up", "no", "free")]
    for name, scope in cases:
        for user in (None, "alice", "bob", "long" * 200):
            expected = statuses(getattr(throttling, name), user, scope)
            assert statuses(getattr(ringlimit.rest_framework, name), user, scope) == expected, (name, scope, user)


def check_failures() -> None:
    throttle = ringlimit.rest_framework.UserRateThrottle
    assert statuses(throttle, "carol") == [200, 200, 429]
    with override_settings(RINGLIMIT={"addresses": free_address(), "fail_open": "false"}):
        assert statuses(throttle, "carol") == [503] * 3
    with override_settings(RINGLIMIT={"addresses": free_address(), "fail_open": "true", "deadline": 60}):
        assert statuses(throttle, "carol") == [200] * 3
    stale_token = fake_node(lambda _: (401, {"status": 401}))
    with stale_token as (address, _), override_settings(RINGLIMIT={"addresses": address}):
        assert statuses(throttle, "carol") == [503] * 3
    with override_settings(RINGLIMIT={"adresses": "a"}), pytest.raises(ImproperlyConfigured, match="adresses"):
        statuses(throttle, "carol")


def check_key_prefix_separates_sites() -> None:
    for prefix in ("shop", "blog"):
        cache = {"BACKEND": "django.core.cache.backends.locmem.LocMemCache", "KEY_PREFIX": prefix}
        with override_settings(CACHES={"default": cache}):
            assert statuses(throttling.UserRateThrottle, "dave") == [200, 200, 429]
            assert statuses(ringlimit.rest_framework.UserRateThrottle, "dave") == [200, 200, 429]


check_throttles_decide_like_those_of_the_framework()
check_failures()
check_key_prefix_separates_sites()
