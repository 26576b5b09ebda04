"""Turns any number, such as one from a customer's record, into an integer that the nodes accept."""

import math
from collections.abc import Callable
from contextlib import suppress
from decimal import Decimal, InvalidOperation
from numbers import Real
from typing import Any

from ._errors import InputError

Number = int | float | Decimal

MAX_NUMBER = 2**53 - 1

# Ignoring further digits makes 0.29 * 100 count as 29, although it is slightly less.
_EXACT_DIGITS = 9


def to_quota(field: str, value: object, highest: int = MAX_NUMBER) -> int:
    """Round down, because a third request would exceed a limit of 2.5. But 0.5 must not deny every request."""
    return _to_integer(field, value, highest, math.floor)


def to_cost(field: str, value: object, highest: int = MAX_NUMBER) -> int:
    """Round up, so that a small cost is not free."""
    return _to_integer(field, value, highest, math.ceil)


def to_number(field: str, value: Any) -> Any:
    """Return a number of at least 0. A string, as from the environment, may contain one."""
    number: Any = value
    if isinstance(value, str):
        with suppress(InvalidOperation):
            number = Decimal(value)
    if isinstance(number, bool) or not isinstance(number, Real | Decimal):
        raise InputError(f"{field}: is {value!r:.40}; it must be a number", field)
    is_nan = number.is_nan() if isinstance(number, Decimal) else number != number
    if is_nan:
        raise InputError(f"{field}: is NaN; it must be a number", field)
    if number < 0:
        raise InputError(f"{field}: is negative; it must be a number of at least 0", field)
    return number


def _to_integer(field: str, value: Any, highest: int, rounded: Callable[[Any], int]) -> int:
    if type(value) is int and 0 <= value <= highest:
        return value
    number = to_number(field, value)
    if number >= highest:
        return highest
    return max(rounded(round(number, _EXACT_DIGITS)), 1) if number else 0
