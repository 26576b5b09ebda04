"""What a call sends, and what it makes of the response. This module does no I/O."""

import json
from collections import deque
from collections.abc import Callable, Mapping, Sequence
from typing import Generic, Protocol, TypeVar

from ._errors import DeadlineError, Error, InputError, LostError, UnavailableError, problem_error
from ._http import Response
from ._keys import Key
from ._nodes import Node
from ._types import Decision, Json, parse_decision

T = TypeVar("T")
T_co = TypeVar("T_co", covariant=True)

# Checks queue up, and so form a batch, while this many batches are in flight.
MAX_BATCHES_IN_FLIGHT = 2

_MAX_REQUEST_BYTES = 64 << 10
_MAX_BATCH_CHECKS = 1000
_MAX_BATCH_BYTES = 1 << 20

_encode_json = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":")).encode


def encode(request: Mapping[str, object]) -> bytes:
    """Return the request as JSON. Refuse any request that would make a node reject a whole batch."""
    try:
        body = _encode_json(request).encode()
    except (TypeError, ValueError) as error:
        raise InputError(f"the request cannot be encoded as JSON: {error}") from error
    if len(body) > _MAX_REQUEST_BYTES:
        raise InputError(f"the request is larger than {_MAX_REQUEST_BYTES} bytes")
    return body


class Omitted:
    """The default of an argument for which None is a mistake."""


OMITTED = Omitted()


def key_field(key: Key | Omitted | None) -> dict[str, Key]:
    """Return the key as a field of a request. A request for a whole account has none."""
    if key is None:
        raise InputError("key: is None; pass a string, or omit the key for a whole account", "key")
    return {} if isinstance(key, Omitted) else {"key": key}


class Exchange(Protocol[T_co]):
    path: bytes
    repeatable: bool
    """Whether it is harmless if two nodes carry out the request."""
    preferred: Node | None
    """The node to try first."""

    def body_for(self, node: Node, /) -> bytes:
        """Return the body to send to this node, whose response parse then gets."""

    def parse(self, body: Json, /) -> T_co: ...


class Call(Generic[T]):
    """A request that is not batched."""

    preferred: Node | None = None

    def __init__(
        self, path: bytes, request: Mapping[str, object], parse: Callable[[Json], T], *, repeatable: bool = False
    ) -> None:
        self.path = path
        self.body = encode({name: value for name, value in request.items() if value is not None})
        self.repeatable = repeatable
        self._parse = parse

    def body_for(self, node: Node) -> bytes:
        return self.body

    def parse(self, body: Json) -> T:
        return self._parse(body)


class Check:
    """A check that waits for the response to its batch."""

    def __init__(self, body: bytes, hashed: int = 0) -> None:
        self.body = body
        self.hash = hashed  # identifies the counter in the table of owners
        self.owner: int | None = None  # the number of the node that has decided
        self.outcome: Decision | Error | None = None

    def result(self) -> Decision:
        if isinstance(self.outcome, Decision):
            return self.outcome
        raise self.outcome or DeadlineError()


CheckT = TypeVar("CheckT", bound=Check)


def take_batch(queue: deque[CheckT]) -> list[CheckT]:
    batch: list[CheckT] = []
    size = 0
    while queue and len(batch) < _MAX_BATCH_CHECKS and size < _MAX_BATCH_BYTES:
        batch.append(queue.popleft())
        size += len(batch[-1].body)
    return batch


def expired_in_queue() -> UnavailableError:
    return UnavailableError("the deadline passed before the check could be sent")


class Batch:
    """Checks that share a request. The body contains only the checks that no node has decided yet."""

    path = b"/v1/checks"
    repeatable = False

    def __init__(self, checks: Sequence[Check]) -> None:
        self.checks = checks
        self.preferred: Node | None = None
        self.started_at = 0.0  # set with preferred
        self.answered_by: int | None = None  # the number of the node that answered last
        self._undecided = checks
        self._asked: Node | None = None

    def body_for(self, node: Node) -> bytes:
        self._asked = node
        return b'{"checks":[%b]}' % b",".join([check.body for check in self._undecided])

    def parse(self, body: Json) -> None:
        verdicts = body["verdicts"]
        outcomes = [self._outcome(verdict) for _, verdict in zip(self._undecided, verdicts, strict=True)]
        self.answered_by = body.get("node")
        refused = []
        refusal = None
        for check, outcome, verdict in zip(self._undecided, outcomes, verdicts, strict=True):
            if isinstance(outcome, UnavailableError):
                refused.append(check)
                if refusal is None or outcome.overloaded:
                    refusal = outcome
            else:
                check.owner = verdict.get("owner", self.answered_by)
                check.outcome = outcome
        if refusal:
            self._undecided = refused
            raise refusal

    def fail(self, error: Error) -> None:
        for check in self._undecided:
            check.outcome = error

    def _outcome(self, verdict: Json) -> Decision | Error:
        if "error" in verdict:
            return problem_error(verdict["error"])
        decision = parse_decision(verdict)
        if decision.response and self._asked:
            decision.node_address = self._asked.address
        return decision


def read_response(exchange: Exchange[T], response: Response) -> T:
    try:
        return _read_body(exchange, response)
    except Error as error:
        error.overloaded |= response.overloaded
        raise


def _read_body(exchange: Exchange[T], response: Response) -> T:
    try:
        body = json.loads(response.body.decode())
        if response.status == 200:
            return exchange.parse(body)
        error = problem_error(body)
    except (AttributeError, KeyError, TypeError, ValueError) as cause:
        # A proxy's 503, unlike a node's, does not prove that nothing was counted.
        raise LostError(f"the response with status {response.status} is not from a ringlimit node") from cause
    raise error
