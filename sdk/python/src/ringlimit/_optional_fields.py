"""Leaves out the fields that a node can decide without, if it refuses them, as version 0.8.0 does."""

import math

from . import _clock
from ._errors import Error, InputError
from ._types import Json

OPTIONAL_FIELDS = ("unverified_ip", "readable")

# After this time, the node may have been upgraded.
_OMIT_FOR_SECONDS = 60


class OptionalFields:
    def __init__(self) -> None:
        self._omit_until = dict.fromkeys(OPTIONAL_FIELDS, -math.inf)

    def adapt(self, request: Json) -> Json:
        """Return the request without the fields that a node has recently refused."""
        omitted = [name for name in OPTIONAL_FIELDS if name in request and _clock.now() < self._omit_until[name]]
        if not omitted:
            return request
        return {name: value for name, value in request.items() if name not in omitted}

    def note_refusal(self, request: Json, error: Error) -> bool:
        """Report whether the request has failed because of such a field, and should be adapted and sent again."""
        if not isinstance(error, InputError) or error.field not in OPTIONAL_FIELDS or error.field not in request:
            return False
        self._omit_until[error.field] = _clock.now() + _OMIT_FOR_SECONDS
        return True
