"""Turns an HTTP request into a check, for both kinds of middleware."""

from collections.abc import Callable
from http import HTTPStatus
from typing import Generic, TypeVar

from ._errors import InputError
from ._identity import HttpRequest, Identity
from ._responses import Refusal
from ._types import Fields

Source = TypeVar("Source")

HOLD_KEY = "ringlimit.hold"


class Gate(Generic[Source]):
    """Source is the ASGI scope or the WSGI environ, which the application's callbacks receive."""

    def __init__(
        self,
        identity: Identity | None,
        key: Callable[[Source], str | None] | None,
        fields: Callable[[Source], Fields] | None,
    ) -> None:
        self._identity = identity or Identity()
        self._key = key
        self._fields = fields

    def read(self, request: HttpRequest, source: Source) -> tuple[str, Fields]:
        """Return the key and the fields of the check. The key is empty if the request passes without a check."""
        own_key = (self._key(source) or "") if self._key else None
        key, fields = self._identity.read(request, own_key)
        if not key and self._identity.needs_key(request):
            raise Refusal(HTTPStatus.TOO_MANY_REQUESTS, {"detail": "the request does not identify its client"})
        if key and self._fields:
            fields.update(self._fields(source))
        return key, fields


def refusal_for(error: Refusal | InputError) -> Refusal:
    if isinstance(error, Refusal):
        return error
    return Refusal(HTTPStatus.BAD_REQUEST, {"detail": str(error), "field": error.field})
