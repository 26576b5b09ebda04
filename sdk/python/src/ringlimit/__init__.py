"""A client for ringlimit, a distributed rate limiter."""

from ._async_client import AsyncClient, AsyncGroup, AsyncHold
from ._client import Client, Group, Hold
from ._errors import DeadlineError, DeniedError, Error, InputError, LostError, NodeError, UnavailableError
from ._identity import Identity
from ._types import Decision, Fields, Limit, LimitUsage, Quota, Reset, Usage

__all__ = [
    "AsyncClient",
    "AsyncGroup",
    "AsyncHold",
    "Client",
    "DeadlineError",
    "Decision",
    "DeniedError",
    "Error",
    "Fields",
    "Group",
    "Hold",
    "Identity",
    "InputError",
    "Limit",
    "LimitUsage",
    "LostError",
    "NodeError",
    "Quota",
    "Reset",
    "UnavailableError",
    "Usage",
]
