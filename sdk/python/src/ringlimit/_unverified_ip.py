"""Leaves out the field unverified_ip for nodes that refuse it, as version 0.8.0 does."""

import math

from . import _clock
from ._errors import Error, InputError
from ._types import Json

UNVERIFIED_IP = "unverified_ip"

# After this time, the node may have been upgraded.
_OMIT_FOR_SECONDS = 60


class UnverifiedIpField:
    def __init__(self) -> None:
        self._omit_until = -math.inf

    def adapt(self, request: Json) -> Json:
        """Return the request without the field if a node has recently refused the field."""
        if UNVERIFIED_IP not in request or _clock.now() >= self._omit_until:
            return request
        return {name: value for name, value in request.items() if name != UNVERIFIED_IP}

    def note_refusal(self, request: Json, error: Error) -> bool:
        """Report whether the request has failed because of the field, and should be adapted and sent again."""
        if UNVERIFIED_IP not in request or not isinstance(error, InputError) or error.field != UNVERIFIED_IP:
            return False
        self._omit_until = _clock.now() + _OMIT_FOR_SECONDS
        return True
