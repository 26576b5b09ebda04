"""The errors of a call."""

from typing import Any


class Error(Exception):
    """The base class of the errors in this package."""


class InputError(Error, ValueError):
    """The request is invalid. Nothing was counted."""

    def __init__(self, message: str, field: str = "") -> None:
        super().__init__(message)
        self.field = field


class UnavailableError(Error):
    """No node accepted the call. Nothing was counted."""


class LostError(Error):
    """The call was sent, but no valid response arrived. The call may have been counted."""


class DeadlineError(Error):
    """The deadline passed before the response arrived. The call may have been counted."""

    def __init__(self, message: str = "the deadline passed; the call may have been counted") -> None:
        super().__init__(message)


class NodeError(Error):
    """A node returned an error status."""

    def __init__(self, message: str, status: int = 0) -> None:
        super().__init__(message)
        self.status = status


def problem_error(problem: dict[str, Any]) -> Error:
    """Return the error for a node's problem document."""
    status = problem["status"]
    detail = problem.get("detail", "")
    if status in (400, 413):
        return InputError(detail, problem.get("field", ""))
    if status == 503:
        return UnavailableError(detail)
    return NodeError(f"status {status}: {detail}", status)
