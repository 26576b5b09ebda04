"""The limits that the storages for the limits library send to the nodes."""

from functools import lru_cache

from limits.limits import GRANULARITIES

from ._types import Limit

MAX_COUNT = 2**53 - 1
CACHED_RATES = 256

_MAX_PARTS_PER_HIT = 1_000_000
_MAX_LOG_LIMIT = 1_000_000
_MAX_USUAL_MULTIPLES = 366
_DAY = 86400

Rate = tuple[str, ...]
"""The last three parts of a key."""


def parse_key(key: str) -> tuple[int, int] | None:
    """Return the limit and the window in seconds, which the library writes at the end of each key: .../5/1/minute."""
    return parse_rate(rate_of(key))


def rate_of(key: str) -> Rate:
    return tuple(key.rsplit("/", 3)[1:])


@lru_cache(CACHED_RATES)
def parse_rate(rate: Rate) -> tuple[int, int] | None:
    try:
        limit, multiples, unit = rate
        return int(limit), int(multiples) * GRANULARITIES[unit].GRANULARITY.seconds
    except (KeyError, ValueError):
        return None


def counter(key: str, expiry: int | None = None) -> Limit:
    """Return a limit that only counts, because the fixed-window strategy compares the count itself.

    Only the request that opens a window needs an expiry. The default durability may lose a share of the limit in a
    crash, which here would be the whole count. The caller must not change the result.
    """
    return _counter(rate_of(key), expiry)


@lru_cache(CACHED_RATES, typed=True)
def _counter(rate: Rate, expiry: int | None) -> Limit:
    _, window = parse_rate(rate) or (0, 0)
    return Limit(
        name=_counter_name(rate, window),
        algorithm="fixed_window",
        limit=MAX_COUNT,
        window_s=(window or _DAY) if expiry is None else expiry,
        starts="first_request",
        durability="sync",
        on_failure="deny",
    )


def _counter_name(rate: Rate, window: int) -> str:
    """Windows that vary share a name, because nodes restrict the number of names.

    The few usual windows have names of their own, which must not change, because stored counts have them.
    """
    days, rest = divmod(window, _DAY)
    is_usual = window > 0 and (_DAY % window == 0 or (rest == 0 and (days <= 31 or days == 360)))
    if not is_usual and window > 0:
        _, multiples, unit = rate
        is_usual = unit not in ("second", "minute") and int(multiples) <= _MAX_USUAL_MULTIPLES
    return f"limits-{window}s" if is_usual else "limits"


def log(limit: int, expiry: int) -> Limit:
    name = f"limits-{limit}-per-{expiry}s"
    return Limit(name=name, algorithm="sliding_window_log", limit=limit, window_s=expiry, on_failure="deny")


def parts_per_hit(limit: int) -> int:
    """Return the cost of one hit in a sliding window counter.

    Nodes round the weight of the previous window up, whereas the library rounds it down. With a limit of 1 per minute,
    that would allow only one request in two minutes. Counting in small parts, with a limit that is one part short of
    another hit, gives the library's result.
    """
    return max(1, min(_MAX_PARTS_PER_HIT, MAX_COUNT // (limit + 1)))


def sliding_counter(limit: int, expiry: int) -> Limit:
    return Limit(
        name=f"limits-{limit}-per-{expiry}s",
        algorithm="sliding_window_counter",
        limit=min((limit + 1) * parts_per_hit(limit) - 1, MAX_COUNT),
        window_s=expiry,
        on_failure="deny",
    )


def limits_of(key: str) -> list[Limit]:
    """Return the key's limits for all strategies, because a storage is not told which strategy is in use."""
    found = [counter(key)]
    if parsed := parse_key(key):
        limit, expiry = parsed
        found.append(sliding_counter(limit, expiry))
        if limit <= _MAX_LOG_LIMIT:
            found.append(log(limit, expiry))
    return found
