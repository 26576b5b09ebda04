"""The errors of a call."""

import re
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from ._types import Decision

# The words with which a node refuses a field that it does not know.
_UNKNOWN_FIELD = re.compile("unknown field|not a field")

# The words with which the admin port refuses a call.
_ADMIN_REFUSAL = "no such path"

# The words with which a node refuses a call that it does not know.
_UNKNOWN_PATH = "there is nothing at this path"

# How long a client should wait after its request was refused because of overload.
OVERLOAD_RETRY_SECONDS = 1


class Error(Exception):
    """The base class of the errors of a call that has failed."""

    overloaded: bool = False
    """Whether the nodes or this process were too busy for the call. Such a call never fails open."""


class InputError(Error, ValueError):
    """The request is invalid. Nothing was counted."""

    def __init__(self, message: str, field: str = "") -> None:
        super().__init__(message)
        self.field = field


class UnavailableError(Error):
    """No node accepted the call. Nothing was counted."""


class WrongNodeError(UnavailableError):
    """The address leads to a node that is too old, to its admin port, or to a server with an untrusted certificate."""


class LostError(Error):
    """The call was sent, but no valid response arrived. The call may have been counted."""


class DeadlineError(Error):
    """The deadline passed before the response arrived. The call may have been counted."""

    def __init__(self, message: str = "the deadline passed; the call may have been counted") -> None:
        super().__init__(message)


class NodeError(Error):
    """A node returned an error status, such as 401 for a wrong token. The call may have been counted."""

    def __init__(self, message: str, status: int = 0) -> None:
        super().__init__(message)
        self.status = status


class DeniedError(Exception):
    """Raised by reserve and wait. It is not an Error, so that code that tolerates failures still stops."""

    def __init__(self, decision: "Decision | str") -> None:
        """Task queues such as Celery rebuild an exception from the text of its arguments."""
        from ._types import Decision  # that module imports this one

        super().__init__(decision)
        self.decision = decision if isinstance(decision, Decision) else Decision(allowed=False)

    def __str__(self) -> str:
        if self.args and self.args[0] is not self.decision:
            return f"the request was denied: {self.args[0]}"
        return f"the request was denied: {self.decision.error or self.decision.reason or 'the quota is used up'}"


def is_lasting(error: Error) -> bool:
    """Report whether the same call would fail again until somebody changes a setting."""
    return isinstance(error, InputError | WrongNodeError) or (isinstance(error, NodeError) and error.status < 500)


def problem_error(problem: dict[str, Any]) -> Error:
    """Return the error for a node's problem document."""
    status = problem["status"]
    detail = problem.get("detail", "")
    field = problem.get("field", "")
    refuses_readable = status == 400 and field == "readable" and _UNKNOWN_FIELD.search(detail)
    if refuses_readable or (status == 404 and detail == _UNKNOWN_PATH):
        return WrongNodeError("the node is too old; upgrade the servers before their clients")
    if status in (400, 413):
        return InputError(detail, field)
    if status == 404 and detail == _ADMIN_REFUSAL:
        return WrongNodeError("this is the node's admin port; use its HTTP port")
    if status == 503:
        error = UnavailableError(detail)
        error.overloaded = problem.get("overloaded", False)
        return error
    return NodeError(f"status {status}: {detail}", status)
