"""What the groups of the blocking and the asyncio client have in common."""

from collections.abc import Mapping, Sequence
from typing import Any, Generic, TypeVar

from ._calls import Calls
from ._errors import InputError
from ._keys import Key
from ._types import Json, Limit

ClientT = TypeVar("ClientT", bound=Calls[Any])


class BaseGroup(Generic[ClientT]):
    def __init__(self, client: ClientT, limits: Sequence[Limit]) -> None:
        if not limits or not all(limit and isinstance(limit, Mapping) for limit in limits):
            raise InputError("limits: pass at least one Limit, and each as an argument of its own", "limits")
        self._client = client
        self._limits = limits

    def _checks(self, key: Key) -> list[Json]:
        return [{"key": key, "limit": limit} for limit in self._limits]
