"""Run by test_rest_framework.py in its own process, because Django's settings are global."""

import functools
import os
import pickle
import sys
import time
import warnings
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from unittest import TestCase, mock

import django
import pytest
from cluster import free_address
from django.conf import settings
from django.core.cache import CacheKeyWarning, cache, caches
from django.core.exceptions import ImproperlyConfigured
from django.test import override_settings
from fake_node import OVERLOADED, Reply, allow_all, fake_node, refuse
from lookups import assert_lookups_agree, look_up

import ringlimit

MEMORY = "django.core.cache.backends.locmem.LocMemCache"

plan_cache: dict[str, int] = {}

settings.configure(
    RINGLIMIT={"addresses": sys.argv[1], "deadline": "60"},
    REST_FRAMEWORK={"DEFAULT_THROTTLE_RATES": {"anon": "1/h", "user": "2/h", "up": "1/d", "no": "0/s", "free": None}},
    INSTALLED_APPS=["django.contrib.auth", "django.contrib.contenttypes"],
    CACHES={"default": {"BACKEND": MEMORY}, "other": {"BACKEND": MEMORY, "LOCATION": "other"}},
)
django.setup()
warnings.simplefilter("ignore", CacheKeyWarning)  # one user has a name that is too long for a key

from rest_framework import throttling  # noqa: E402
from rest_framework_scenarios import SCENARIOS, get, request_of, statuses, with_rate  # noqa: E402

import ringlimit.rest_framework  # noqa: E402
from ringlimit.rest_framework import UserRateThrottle  # noqa: E402


class LoggingThrottle(UserRateThrottle):
    """Reads the history before it counts a request."""

    def throttle_success(self) -> bool:
        return super().throttle_success()


class CachingThrottle(UserRateThrottle):
    """Writes the history itself, as the framework does."""

    def throttle_success(self) -> bool:
        self.history.insert(0, self.now)
        self.cache.set(self.key, self.history, self.duration)
        return True


def clear_caches() -> None:
    for each in caches.all():
        each.clear()


def check_throttles_decide_like_those_of_the_framework() -> None:
    for scenario in SCENARIOS:
        expected = scenario(throttling, scenario.__name__)
        clear_caches()
        actual = scenario(ringlimit.rest_framework, scenario.__name__)
        assert actual == expected, f"{scenario.__name__}: got {actual}, want {expected}"


def check_histories_are_not_in_djangos_cache() -> None:
    for user, throttle in (("ann", UserRateThrottle), ("ben", LoggingThrottle)):
        assert statuses(2, user, throttle) == [200, 200]
        clear_caches()
        assert statuses(1, user, throttle) == [429]


def check_durability() -> None:
    for durability in (None, "async"):
        with (
            fake_node(allow_all) as (address, requests),
            override_settings(RINGLIMIT={"addresses": address, "deadline": 60, "durability": durability}),
        ):
            assert statuses(1, "ann", UserRateThrottle) == [200]
        assert requests[-1]["checks"][0]["limit"].get("durability") == durability


def check_client_and_scope_are_named() -> None:
    with (
        fake_node(allow_all) as (address, requests),
        override_settings(RINGLIMIT={"addresses": address, "deadline": 60}),
    ):
        assert statuses(1, "ann", UserRateThrottle) == [200]
    check = requests[-1]["checks"][0]
    assert (check["key"], check["client"], check["limit"]["label"]) == (":1:throttle_user_ann", "ann", "user")


def check_client_is_found_in_the_key_of_a_subclass() -> None:
    class PerMethod(UserRateThrottle):
        def get_cache_key(self, request: Any, view: Any) -> str:
            return f"{super().get_cache_key(request, view)}_{request.method}"

    class OtherScope(UserRateThrottle):
        def get_cache_key(self, request: Any, view: Any) -> str:
            return self.cache_format % {"scope": "log_in", "ident": request.user.pk}

    for base in (PerMethod, OtherScope):
        user = f"throttle_user_{base.__name__}/a_GET"
        assert_lookups_agree(sys.argv[2], user, 3, functools.partial(is_allowed, user, with_rate(base, "3/day")))


def check_denial_from_the_history_is_reported_once() -> None:
    assert statuses(2, "hal", LoggingThrottle) == [200] * 2
    with mock.patch.object(ringlimit.Client, "check", autospec=True, side_effect=ringlimit.Client.check) as check:
        assert statuses(3, "hal", LoggingThrottle) == [429] * 3
    sent = [(call.kwargs["client"], call.kwargs["limit"]["limit"]) for call in check.call_args_list]
    assert sent == [("hal", 0)] * 3


def check_flood_does_not_reach_the_nodes() -> None:
    assert statuses(102, "flo", UserRateThrottle) == [200] * 2 + [429] * 100
    with mock.patch("ringlimit._denials._clock") as clock, mock.patch.object(ringlimit.Client, "check") as check:
        clock.now.return_value = 0
        assert statuses(50, "flo", UserRateThrottle) == [429] * 50
    check.assert_not_called()
    UserRateThrottle().cache.delete("throttle_user_flo")
    assert statuses(1, "flo", UserRateThrottle) == [200]


def check_concurrent_requests_do_not_exceed_the_rate() -> None:
    for base, rate in ((UserRateThrottle, 20), (LoggingThrottle, 20), (UserRateThrottle, 101)):
        throttles = [with_rate(base, f"{rate}/day")] * (rate + 20)
        requests = [request_of(f"{base.__name__}{rate}") for _ in throttles]
        with ThreadPoolExecutor(16) as pool:
            responses = list(pool.map(get, requests, throttles))
        assert sum(response.status_code == 200 for response in responses) == rate


def check_lookups_show_the_rate_and_agree_with_the_next_request() -> None:
    for base, rate in (
        (UserRateThrottle, 3),
        (UserRateThrottle, 101),
        (LoggingThrottle, 3),
        (LoggingThrottle, 101),
        (CachingThrottle, 3),
    ):
        user = f"lookup-{base.__name__}-{rate}"
        throttle = with_rate(base, f"{rate}/day")
        assert statuses(rate - 3, user, throttle) == [200] * (rate - 3)
        assert_lookups_agree(sys.argv[2], user, rate, functools.partial(is_allowed, user, throttle), used=rate - 3)


def check_lookups_show_the_rate_of_a_history_beyond_it() -> None:
    throttle = with_rate(CachingThrottle, "2/day")()
    assert throttle.allow_request(request_of("otto"), None)
    throttle.cache.set(throttle.key, [throttle.now] * 4, throttle.duration)
    found = look_up(sys.argv[2], "otto")
    (shown,) = found["limits"]
    assert (found["state"], shown["limit"], shown["used"] + shown["over"]) == ("denied", 2, 4)


def is_allowed(user: str, throttle: type) -> bool:
    return statuses(1, user, throttle) == [200]


def check_node_that_is_too_old_is_reported() -> None:
    with (
        fake_node(refuse("readable")) as (address, _),
        override_settings(RINGLIMIT={"addresses": address, "deadline": 60, "fail_open": True}),
        TestCase().assertLogs("ringlimit") as logs,
    ):
        assert statuses(1, "olga", UserRateThrottle) == [200]
    assert "upgrade the servers before their clients" in logs.output[0]


@mock.patch.dict(os.environ, RINGLIMIT_NAMESPACE="")
def check_namespaces_count_apart() -> None:
    throttle = with_rate(UserRateThrottle, "1/h")
    for namespace in ("shop", "blog", "none"):
        with override_settings(RINGLIMIT={**settings.RINGLIMIT, "namespace": namespace}):
            assert statuses(2, "nina", throttle) == [200, 429]


def check_blocked_list_applies() -> None:
    blocked = fake_node(lambda _: (200, {"verdicts": [{"allowed": False, "reason": "blocked"}]}))
    with blocked as (address, _), override_settings(RINGLIMIT={"addresses": address, "deadline": 60}):
        assert statuses(1, "eve", UserRateThrottle) + statuses(1, "eve", LoggingThrottle) == [429, 429]


def check_failures() -> None:
    def both_ways(address: str) -> list[int]:
        results = []
        for fail_open in ("false", "true"):
            errors: list[ringlimit.Error] = []
            options = {"addresses": address, "fail_open": fail_open, "deadline": 60, "on_error": errors.append}
            with override_settings(RINGLIMIT=options):
                results += statuses(1, "fay", UserRateThrottle) + statuses(1, "fay", LoggingThrottle)
                assert len(errors) == 2, "a request must not wait for a second failure"
                assert UserRateThrottle.cache.delete("throttle_user_fay") is False
        return results

    assert both_ways(free_address()) == [503, 503, 200, 200]
    failures: list[tuple[Reply, int]] = [
        ((401, {"status": 401}), 200),
        ((200, {"verdicts": [{"allowed": False, "reason": "unavailable"}]}), 200),
        ((503, OVERLOADED), 503),
    ]
    for reply, status in failures:
        with fake_node(lambda _, reply=reply: reply) as (address, _):  # type: ignore[misc]
            assert both_ways(address) == [503, 503, status, status], reply
    with override_settings(RINGLIMIT={"adresses": "a"}), pytest.raises(ImproperlyConfigured, match="adresses"):
        statuses(1, "fay", UserRateThrottle)


def check_used_up_key_stays_denied_while_its_owner_is_late() -> None:
    verdict: dict[str, Any] = {"allowed": False, "limit": 2, "remaining": 0, "retry_after_ms": 60_000}
    throttle = with_rate(UserRateThrottle, "2/s")
    node = fake_node(lambda _: (200, {"verdicts": [verdict]}))
    with node as (address, _), override_settings(RINGLIMIT={"addresses": address, "fail_open": True, "deadline": 60}):
        assert statuses(1, "gus", throttle) == [429]
        verdict = {"allowed": False, "reason": "unavailable"}
        assert statuses(1, "gus", throttle) + statuses(1, "hal", throttle) == [429, 200]


def check_subclasses_that_cannot_work_fail_at_a_request() -> None:
    def reset(self: Any) -> None:
        key = self.get_cache_key(request_of("ida"), None)
        cache.delete(key)

    def import_and_reset(self: Any) -> None:
        from django.core.cache import cache as imported

        imported.delete(self.key)

    def store(self: Any) -> None:
        caches["default"].set(self.key, self.history)

    def count_failure(self: Any) -> None:
        cache.set(self.key, [self.now, *cache.get(self.key, [])])

    def clear(self: Any) -> None:
        self.cache.clear()

    def remember_user(self: Any) -> None:
        self.history.insert(0, 17)
        UserRateThrottle.throttle_success(self)

    def block(self: Any) -> None:
        self.history.insert(0, self.now + 600)
        self.cache.set(self.key, self.history)

    def read_first(self: Any, request: Any, view: Any) -> bool:
        cache.get(self.get_cache_key(request, view))
        return UserRateThrottle.allow_request(self, request, view)

    def build_key(self: Any, request: Any, view: Any) -> bool:
        self.key = "built"
        cache.set(self.key, [self.timer(), *self.cache.get(self.key, [])])
        return True

    direct = "use self.cache instead"
    causes: list[tuple[dict[str, Any], str]] = [
        ({"throttle_success": reset}, direct),
        ({"throttle_success": import_and_reset}, direct),
        ({"throttle_success": store}, direct),
        ({"throttle_success": count_failure}, direct),
        ({"throttle_success": lambda self: cache.get_many([self.key])}, direct),
        ({"throttle_success": lambda self: caches["other"].set(self.key, []), "cache": caches["other"]}, direct),
        ({"allow_request": read_first}, direct),
        ({"allow_request": build_key}, direct),
        ({"throttle_success": clear}, "delete each key"),
        ({"throttle_success": remember_user}, "only the times of past requests"),
        ({"throttle_success": block}, "only the times of past requests"),
    ]
    for attributes, cause in causes:
        throttle = type("Throttle", (UserRateThrottle,), attributes)
        for _ in range(2):
            with pytest.raises(ImproperlyConfigured, match=cause):
                statuses(1, "ida", throttle)

    with pytest.raises(ImproperlyConfigured, match=direct):
        reset(UserRateThrottle())

    # A stray call before the first request must not make the requests fail.
    exempting = type(
        "Throttle", (UserRateThrottle,), {"allow_request": lambda *call: UserRateThrottle.allow_request(*call)}
    )
    stray = exempting()
    stray.key = "stray"
    cache.delete(stray.key)
    assert statuses(1, "ivy", exempting) == [200]


def check_subclasses_that_cannot_work_fail_at_their_definition() -> None:
    causes: list[tuple[dict[str, Any], str]] = [
        ({"timer": lambda self: -1000}, "not the real clock"),
        ({"parse_rate": lambda self, rate: (1, 10**10)}, "100 years"),
    ]
    for attributes, cause in causes:
        with pytest.raises(ImproperlyConfigured, match=cause):
            type("Throttle", (UserRateThrottle,), attributes)

    other = type("Other", (throttling.SimpleRateThrottle,), {"wait": lambda self: 1})
    type("Throttle", (other, UserRateThrottle), {})
    with pytest.raises(ImproperlyConfigured, match="Other; list that base class first"):
        type("Throttle", (UserRateThrottle, other), {})

    throttle = UserRateThrottle()
    with pytest.raises(ImproperlyConfigured, match="only the times of past requests"):
        throttle.cache.set(throttle.get_cache_key(request_of("ida"), None), [throttle.timer() + 600])


def check_harmless_subclasses_are_accepted() -> None:
    def read_dictionary(self: Any) -> None:
        plan_cache.get(self.key)

    def clear_dictionary(self: Any) -> None:
        cache = plan_cache
        cache.clear()

    def use_other_cache(self: Any) -> None:
        caches["other"].set(self.key, True)

    def use_longer_key(self: Any) -> None:
        key = self.key
        key += ":blocked"
        cache.set(key, True)

    def use_own_cache(self: Any) -> None:
        self.cache.has_key(self.key)
        self.cache.touch(key=self.key)
        self.cache.get_many([self.key])

    def store_key(self: Any) -> None:
        assert type(pickle.loads(pickle.dumps(self.key))) is str

    def calling(helper: Any) -> Any:
        def throttle_success(self: Any) -> bool:
            helper(self)
            return UserRateThrottle.throttle_success(self)

        return throttle_success

    helpers = (read_dictionary, clear_dictionary, use_other_cache, use_longer_key, use_own_cache, store_key)
    cases: list[dict[str, Any]] = [{"throttle_success": calling(helper)} for helper in helpers]
    cases.append({"timer": lambda self: time.time() - 7200})
    cases.append({"timer": staticmethod(functools.wraps(time.time)(lambda: time.time()))})
    for index, attributes in enumerate(cases):
        throttle = type("Throttle", (UserRateThrottle,), attributes)
        assert statuses(3, f"jo{index}", throttle) == [200, 200, 429], attributes

    with mock.patch("time.time", return_value=0):
        type("Throttle", (UserRateThrottle,), {})


def check_subclass_can_deny_without_a_history() -> None:
    throttle = type("Throttle", (UserRateThrottle,), {"allow_request": lambda self, request, view: False})
    assert statuses(1, "kim", throttle) == [429]


def check_subclass_that_never_counts_logs_a_warning() -> None:
    class Counting(LoggingThrottle):
        pass

    class Silent(UserRateThrottle):
        def throttle_success(self) -> bool:
            return True

    class Login(Silent):
        def count_failure(self) -> None:
            pass

    with TestCase().assertLogs("ringlimit") as logs:
        for throttle in (Silent, Login, Counting):
            assert statuses(2, "lou", throttle) == [200, 200]
    assert len(logs.output) == 1
    assert "Silent did not count a request" in logs.output[0]


for name, check in list(globals().items()):
    if name.startswith("check_"):
        check()
