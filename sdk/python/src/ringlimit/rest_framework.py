"""Throttles for Django REST framework. They replace those in rest_framework.throttling, and use the same rates.

The setting RINGLIMIT is a dictionary with the arguments of Client, such as {"addresses": "10.0.0.1:7700"}.
"""

from functools import cache
from typing import Any

from django.conf import settings
from django.core.exceptions import ImproperlyConfigured
from django.core.signals import setting_changed
from rest_framework import exceptions, throttling

from ._client import Client
from ._errors import OVERLOAD_RETRY_SECONDS
from ._keys import short_key
from ._types import Limit

__all__ = ["AnonRateThrottle", "ScopedRateThrottle", "SimpleRateThrottle", "Unavailable", "UserRateThrottle"]

_MAX_LOG_LIMIT = 1_000_000


class Unavailable(exceptions.APIException):
    """The cluster did not decide. That is not the client's fault, so the status is not 429."""

    status_code = 503
    default_detail = "The rate limiter is unavailable."
    default_code = "rate_limiter_unavailable"
    wait = OVERLOAD_RETRY_SECONDS  # becomes the header Retry-After


class SimpleRateThrottle(throttling.SimpleRateThrottle):
    """Counts in the cluster instead of in Django's cache. A subclass defines get_cache_key, and scope or rate."""

    _retry_after: float | None = None

    def allow_request(self, request: Any, view: Any) -> bool:
        if self.rate is None:
            return True
        self.key = self.get_cache_key(request, view)
        if self.key is None:
            return True
        limit = _limit(self.num_requests, self.duration)
        key = self.cache.make_key(self.key)  # the cache's KEY_PREFIX or KEY_FUNCTION separates sites and tenants
        decision = _client().check(short_key(str(key)), limit=limit, secret=True)
        if decision.allowed:
            return self.throttle_success()
        if decision.error or decision.reason == "unavailable":
            raise Unavailable from decision.error
        self._retry_after = decision.retry_after
        return bool(self.throttle_failure())

    def throttle_success(self) -> bool:
        return True

    def wait(self) -> float | None:
        return self._retry_after


class AnonRateThrottle(throttling.AnonRateThrottle, SimpleRateThrottle):
    """Limits each IP address of anonymous users to the rate of the scope anon."""


class UserRateThrottle(throttling.UserRateThrottle, SimpleRateThrottle):
    """Limits each user, or the IP address of an anonymous user, to the rate of the scope user."""


class ScopedRateThrottle(throttling.ScopedRateThrottle, SimpleRateThrottle):
    """Limits each user to the rate of the view's throttle_scope."""


def _limit(requests: int, seconds: float) -> Limit:
    """The framework keeps a log too. Nodes refuse a very long one, for which an estimate is close enough."""
    window = f"{round(seconds * 1000)}ms"
    return Limit(
        name=f"drf-{requests}-per-{window}",
        algorithm="sliding_window_log" if requests <= _MAX_LOG_LIMIT else "sliding_window_counter",
        limit=requests,
        window=window,
    )


@cache
def _client() -> Client:
    if not hasattr(settings, "RINGLIMIT"):
        raise ImproperlyConfigured('the throttles need a setting such as RINGLIMIT = {"addresses": "10.0.0.1:7700"}')
    try:
        return Client(**settings.RINGLIMIT)
    except (TypeError, ValueError) as error:
        raise ImproperlyConfigured(f"the setting RINGLIMIT is invalid: {error}") from error


def _forget_client(setting: str, **details: object) -> None:
    """Let tests use override_settings."""
    if setting == "RINGLIMIT":
        _client.cache_clear()


setting_changed.connect(_forget_client)
