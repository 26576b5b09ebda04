"""Presents a log in the cluster as the list of times that Django REST framework keeps in the cache."""

from contextlib import suppress
from functools import cache
from typing import Any

from django.conf import settings
from django.core.exceptions import ImproperlyConfigured
from django.core.signals import setting_changed
from rest_framework import exceptions

from ._client import Client
from ._errors import OVERLOAD_RETRY_SECONDS
from ._namespace import MISSING_NAMESPACE
from ._options import to_durability
from ._request_log import Cluster, Names, Rate, RequestLog
from ._types import Decision

_ONLY_PAST_TIMES = "the cluster stores only the times of past requests; keep other data under another cache key"

_DAY = 86400


class Unavailable(exceptions.APIException):
    """The cluster did not decide. That is not the client's fault, so the status is not 429."""

    status_code = 503
    default_detail = "The rate limiter is unavailable."
    default_code = "rate_limiter_unavailable"
    wait = OVERLOAD_RETRY_SECONDS  # becomes the header Retry-After


class History:
    """One key's history during one request. Its methods raise Unavailable unless the client fails open."""

    def __init__(self, name: str, key: str, rate: Rate, names: Names) -> None:
        self.rate = rate
        self.is_written = False
        self._log = RequestLog(_cluster(), name, key, rate, names)
        self._saved: list[float] | None = None  # the times that the cluster is known to have

    def take(self) -> Decision:
        """Count a request if the rate allows it."""
        return _decided(self._log.take(1))

    def read(self, now: float) -> list[float]:
        """Return the times of the requests, the newest first."""
        self._saved = [now - age for age in self._log.ages()]
        if self._log.failure is not None:
            _decided(self._log.failure)
        return list(self._saved)

    def write(self, times: list[Any], now: float, *, may_deny: bool) -> Decision:
        """Count the requests that were added since the last read, or refund those that were removed.

        With may_deny, times that fit into the rate are denied if concurrent requests have taken their place.
        """
        earliest = now - self.rate.seconds - _DAY
        if not all(isinstance(time, int | float) and earliest < time < now + 1 for time in times):
            raise ImproperlyConfigured(f"a throttle cannot store this history, because {_ONLY_PAST_TIMES}")
        self.is_written = True
        before = self.read(now) if self._saved is None else self._saved
        count = self._count_unexpired(times, now)
        added = count - self._count_unexpired(before, now)
        decision = Decision(allowed=True)
        if added > 0 and may_deny and count <= self.rate.requests:
            decision = self._log.take(added)
        elif added > 0:
            decision = self._log.add(added)
        elif added < 0 and count > 0:
            self._log.remove(-added)
        elif added < 0:
            self._log.clear()
        if _decided(decision).allowed:
            self._saved = list(times)
        return decision

    def report_denial(self) -> None:
        self._log.report_denial()

    def clear(self) -> bool:
        self._saved = None
        return self._log.clear()

    def _count_unexpired(self, times: list[float], now: float) -> int:
        return sum(time > now - self.rate.seconds for time in times)


def _decided(decision: Decision) -> Decision:
    if decision.error and not decision.allowed:
        raise Unavailable from decision.error
    return decision


def check_namespace() -> None:
    """Raise ImproperlyConfigured if the setting has no namespace."""
    if not hasattr(settings, "RINGLIMIT"):
        return
    with suppress(TypeError, ValueError):  # a build step may import the views without the addresses
        _read_setting()


@cache
def _cluster() -> Cluster:
    if not hasattr(settings, "RINGLIMIT"):
        raise ImproperlyConfigured(
            'the throttles need a setting such as RINGLIMIT = {"addresses": "10.0.0.1:7700", "namespace": "shop"}'
        )
    try:
        return _read_setting()
    except (TypeError, ValueError) as error:
        raise ImproperlyConfigured(f"the setting RINGLIMIT is invalid: {error}") from error


def _read_setting() -> Cluster:
    options = {**settings.RINGLIMIT}
    durability = to_durability("durability", options.pop("durability", None))
    client = Client(**options)
    if client._name_prefix is None:
        raise ImproperlyConfigured(f"the setting RINGLIMIT is invalid: {MISSING_NAMESPACE}")
    return Cluster(client, durability)


def _forget_cluster(setting: str, **details: object) -> None:
    """Let tests use override_settings."""
    if setting == "RINGLIMIT":
        _cluster.cache_clear()


setting_changed.connect(_forget_cluster)
