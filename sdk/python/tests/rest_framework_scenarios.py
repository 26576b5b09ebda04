"""Throttles as people write them. Each scenario must give the same result with the framework's module and with ours.

A scenario receives the module, and a user name that no other scenario has.
"""

import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace
from typing import Any

from django.core.cache import cache, caches
from django.core.cache.backends.locmem import LocMemCache
from django.test import override_settings
from django.utils.connection import ConnectionProxy
from rest_framework import exceptions, response, test, views

Scenario = Callable[[Any, str], object]
SCENARIOS: list[Scenario] = []


def scenario(function: Scenario) -> Scenario:
    SCENARIOS.append(function)
    return function


def request_of(user: str | None) -> Any:
    request = test.APIRequestFactory().get("/")
    if user:
        request.user = SimpleNamespace(pk=user, is_authenticated=True)
        test.force_authenticate(request, request.user)
    return request


def get(request: Any, *throttles: type, scope: str | None = None) -> Any:
    class View(views.APIView):
        throttle_classes = throttles
        throttle_scope = scope

        def get(self, request: Any) -> Any:
            return response.Response()

    return View.as_view()(request)


def statuses(count: int, user: str | None, *throttles: type, scope: str | None = None) -> list[int]:
    return [get(request_of(user), *throttles, scope=scope).status_code for _ in range(count)]


def with_rate(base: type, rate: str | None, **attributes: Any) -> Any:
    return type("Throttle", (base,), {"rate": rate, **attributes})


@scenario
def built_in_throttles(module: Any, user: str) -> object:
    cases: list[tuple[type, str | None]] = [(module.AnonRateThrottle, None), (module.UserRateThrottle, None)]
    cases += [(module.ScopedRateThrottle, scope) for scope in (None, "up", "no", "free")]
    return [statuses(3, name, throttle, scope=scope) for throttle, scope in cases for name in (None, user, user * 30)]


@scenario
def retry_after(module: Any, user: str) -> object:
    def hours(rate: str) -> int:
        throttle = with_rate(module.UserRateThrottle, rate)
        statuses(2, user + rate, throttle)
        return round(int(get(request_of(user + rate), throttle)["Retry-After"]) / 3600)

    return [hours(rate) for rate in ("0/day", "1/day", "2/hour")]


@scenario
def changed_rates(module: Any, user: str) -> object:
    rates = ["4/day", "3/day", "6/day", "6/hour", "0/day", "7/hour", "8/day", "5000000/day", "19/day"]
    return [statuses(9, user, with_rate(module.UserRateThrottle, rate)).count(200) for rate in rates]


@scenario
def requests_expire(module: Any, user: str) -> object:
    throttle = with_rate(module.UserRateThrottle, "short", parse_rate=lambda self, rate: (1, 0.05))
    first = statuses(1, user, throttle)
    time.sleep(0.06)
    return first + statuses(1, user, throttle)


@scenario
def rate_for_each_user(module: Any, user: str) -> object:
    plans: dict[str, float] = {}

    class PlanThrottle(module.UserRateThrottle):
        def allow_request(self, request: Any, view: Any) -> Any:
            self.num_requests = plans[request.user.pk]
            return super().allow_request(request, view)

    counts = []
    for plan, requests in ((2, 4), (103, 105), (101, 2), (105, 4), (float("inf"), 2), (108, 2), (-1, 1)):
        plans[user] = plan
        counts.append(statuses(requests, user, PlanThrottle).count(200))
    return counts


@scenario
def burst_and_sustained(module: Any, user: str) -> object:
    burst = with_rate(module.UserRateThrottle, "2/hour", scope="burst")
    sustained = with_rate(module.UserRateThrottle, "4/day", scope="sustained")
    return statuses(3, user, burst, sustained), statuses(3, user, sustained)


@scenario
def throttles_of_one_scope_share_a_history(module: Any, user: str) -> object:
    return statuses(4, user, with_rate(module.UserRateThrottle, "4/hour"), with_rate(module.UserRateThrottle, "9/day"))


@scenario
def copy_of_allow_request(module: Any, user: str) -> object:
    class SubscriptionThrottle(module.UserRateThrottle):
        def allow_request(self, request: Any, view: Any) -> Any:
            self.num_requests, self.duration = 3, 86400
            self.key = self.get_cache_key(request, view)
            self.history = self.cache.get(self.key, [])
            self.now = self.timer()
            while self.history and self.history[-1] <= self.now - self.duration:
                self.history.pop()
            if len(self.history) >= self.num_requests:
                return self.throttle_failure()
            return self.throttle_success()

    return statuses(5, user, SubscriptionThrottle), statuses(3, user, with_rate(module.UserRateThrottle, "4/day"))


@scenario
def headers_from_the_history(module: Any, user: str) -> object:
    headers = []

    class HeaderThrottle(module.UserRateThrottle):
        def allow_request(self, request: Any, view: Any) -> Any:
            allowed = super().allow_request(request, view)
            reset = self.history[-1] + self.duration - self.now
            headers.append((self.num_requests - len(self.history), round(reset / 600), round(self.wait() / 600)))
            return allowed

    return statuses(4, user, HeaderThrottle), headers


@scenario
def remaining_quota_without_a_request(module: Any, user: str) -> object:
    def used() -> int:
        throttle = module.UserRateThrottle()
        return len(throttle.cache.get(throttle.get_cache_key(request_of(user), None), []))

    return used(), statuses(3, user, module.UserRateThrottle), used(), used()


@scenario
def only_failed_logins_count(module: Any, user: str) -> object:
    class LoginThrottle(module.UserRateThrottle):
        def throttle_success(self) -> bool:
            return True

        def count_failure(self, request: Any) -> None:
            key = self.get_cache_key(request, None)
            history = self.cache.get(key, [])
            history.insert(0, self.timer())
            self.cache.set(key, history, self.duration)

    results = []
    for _ in range(4):
        results.append(statuses(3, user, LoginThrottle))
        LoginThrottle().count_failure(request_of(user))
    return results, statuses(3, user, with_rate(module.UserRateThrottle, "5/hour"))


@scenario
def weighted_requests(module: Any, user: str) -> object:
    class WeightedThrottle(module.UserRateThrottle):
        rate = "7/day"

        def throttle_success(self) -> Any:
            self.history[:0] = [self.now] * 2
            return super().throttle_success()

    return statuses(4, user, WeightedThrottle), statuses(3, user, with_rate(module.UserRateThrottle, "10/day"))


@scenario
def refund(module: Any, user: str) -> object:
    throttle = module.UserRateThrottle()
    allowed = [throttle.allow_request(request_of(user), None) for _ in range(2)]
    throttle.history.pop(0)
    throttle.cache.set(throttle.key, throttle.history, throttle.duration)
    return allowed, statuses(2, user, module.UserRateThrottle)


@scenario
def resets(module: Any, user: str) -> object:
    throttle = module.UserRateThrottle()
    key = throttle.get_cache_key(request_of(user), None)
    ways: list[Callable[[], object]] = [
        lambda: throttle.cache.delete(key),
        lambda: throttle.cache.set(key, [], 60),
        lambda: throttle.cache.delete_many([key]),
        lambda: module.UserRateThrottle.cache.delete(f"throttle_user_{user}"),
        lambda: module.ScopedRateThrottle().cache.delete(key),
    ]
    results = [statuses(3, user, module.UserRateThrottle)]
    for reset in ways:
        reset()
        results.append(statuses(3, user, module.UserRateThrottle))
    return results


@scenario
def block_after_a_denial(module: Any, user: str) -> object:
    class BlockingThrottle(module.UserRateThrottle):
        def allow_request(self, request: Any, view: Any) -> Any:
            if self.cache.get(f"blocked_{request.user.pk}"):
                raise exceptions.PermissionDenied
            self.user = request.user.pk
            return super().allow_request(request, view)

        def throttle_failure(self) -> bool:
            cache.set(f"blocked_{self.user}", True, 600)
            self.cache.delete(self.key)
            return False

    blocked = statuses(5, user, BlockingThrottle)
    BlockingThrottle.cache.delete(f"blocked_{user}")
    return blocked, statuses(4, user, BlockingThrottle)


@scenario
def denials_are_only_logged(module: Any, user: str) -> object:
    denials = []

    class ShadowThrottle(module.UserRateThrottle):
        def throttle_failure(self) -> bool:
            denials.append(len(self.history))
            return True

    return statuses(4, user, ShadowThrottle), denials


@scenario
def own_counter_in_the_cache(module: Any, user: str) -> object:
    class CountingThrottle(module.UserRateThrottle):
        def allow_request(self, request: Any, view: Any) -> Any:
            key = self.get_cache_key(request, view)
            self.cache.set(key, self.cache.get(key, 0) + 1, self.duration)
            return self.cache.get(key) <= self.num_requests

        def wait(self) -> None:
            return None

    return statuses(3, user, CountingThrottle)


@scenario
def own_counter_in_djangos_cache(module: Any, user: str) -> object:
    class CountingThrottle(module.UserRateThrottle):
        def allow_request(self, request: Any, view: Any) -> Any:
            key = self.get_cache_key(request, view)
            cache.add(key, 0, self.duration)
            return cache.incr(key) <= self.num_requests

        def wait(self) -> None:
            return None

    return statuses(3, user, CountingThrottle)


@scenario
def each_cache_has_its_own_histories(module: Any, user: str) -> object:
    other = with_rate(module.UserRateThrottle, "3/hour", cache=caches["other"])
    by_property = with_rate(module.UserRateThrottle, "4/hour", cache=property(lambda self: caches["other"]))
    assigned = with_rate(module.UserRateThrottle, "5/hour")
    assigned.cache = caches["other"]
    return [statuses(4, user, throttle) for throttle in (module.UserRateThrottle, other, by_property, assigned)]


@scenario
def cache_is_recognized_however_it_is_reached(module: Any, user: str) -> object:
    with ThreadPoolExecutor(1) as pool:
        of_another_thread = pool.submit(lambda: caches["other"]).result()
    own = [LocMemCache(f"{module.__name__}-{name}", {}) for name in "aab"]
    chosen = [cache, ConnectionProxy(caches, "other"), of_another_thread, caches["other"], *own]
    return [statuses(2, user, with_rate(module.UserRateThrottle, "3/hour", cache=each)) for each in chosen]


@scenario
def key_prefix_separates_sites(module: Any, user: str) -> object:
    results = []
    for prefix in ("shop", "blog"):
        settings = {"BACKEND": "django.core.cache.backends.locmem.LocMemCache", "KEY_PREFIX": prefix}
        with override_settings(CACHES={"default": settings}):
            results.append(statuses(3, user, module.UserRateThrottle))
    return results
