"""What a call sends, and what it makes of the response. This module does no I/O."""

import json
from collections import deque
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Generic, Protocol, TypeVar

from ._errors import DeadlineError, Error, InputError, LostError, UnavailableError, is_lasting, problem_error
from ._http import Response
from ._keys import Key
from ._nodes import Node
from ._types import Decision, Json, parse_decision, parse_settled

T = TypeVar("T")
T_co = TypeVar("T_co", covariant=True)

# Calls queue up, and so form a batch, while this many batches for their endpoint are in flight.
MAX_BATCHES_IN_FLIGHT = 2

# The calls for each of these paths have their own turns, so that a burst of refunds delays no other kind of call.
UNBATCHED_PATHS = (b"/v1/pause", b"/v1/refund", b"/v1/reset", b"/v1/usage")

_MAX_REQUEST_BYTES = 64 << 10
_MAX_BATCH_ENTRIES = 1000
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
    open_for: float
    """The seconds for which a healthy node may keep the request before it begins to answer."""

    def body_for(self, node: Node, /) -> bytes:
        """Return the body to send to this node, whose response parse then gets."""

    def parse(self, body: Json, /) -> T_co: ...


class Call(Generic[T]):
    """A request that is not batched."""

    preferred: Node | None = None
    open_for = 0.0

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


@dataclass(frozen=True, eq=False)
class Endpoint(Generic[T]):
    """A path that takes a list of calls, and returns a result for each of them."""

    path: bytes
    field: bytes
    parse: Callable[[Json], T]
    results: str = "results"
    repeatable: bool = False
    is_patient: bool = False
    """The deadline begins when the call is sent. The call stays queued for as long as the nodes answer its endpoint."""


CHECKS = Endpoint(b"/v1/checks", b"checks", parse_decision, results="verdicts")
RESERVES = Endpoint(b"/v1/reserves", b"reserves", parse_decision)
SETTLES = Endpoint(b"/v1/settles", b"settles", parse_settled, repeatable=True, is_patient=True)


class Entry(Generic[T]):
    """A call that waits for the response to its batch."""

    def __init__(self, body: bytes, hashed: int = 0) -> None:
        self.body = body
        self.hash = hashed  # identifies a check's counter in the table of owners
        self.owner: int | None = None  # the number of the node that has decided
        self.outcome: T | Error | None = None
        self.reply: Json | None = None  # what the outcome was parsed from

    def take_hold_ids(self) -> list[str]:
        """Return the holds of a call whose caller has gone, and forget them."""
        reply, self.reply = self.reply or {}, None
        return [reply[field] for field in ("hold", "slots_hold") if reply.get(field)]

    def result(self) -> T:
        if self.outcome is None:
            raise DeadlineError
        if isinstance(self.outcome, Error):
            raise self.outcome
        return self.outcome


EntryT = TypeVar("EntryT", bound=Entry[Any])


def take_batch(queue: deque[EntryT]) -> list[EntryT]:
    batch: list[EntryT] = []
    size = 0
    while queue and len(batch) < _MAX_BATCH_ENTRIES and size < _MAX_BATCH_BYTES:
        batch.append(queue.popleft())
        size += len(batch[-1].body)
    return batch


def expired_in_queue() -> UnavailableError:
    return UnavailableError("the deadline passed before the check could be sent")


def stuck_in_queue(cause: Error) -> UnavailableError:
    """Return the error for the patient calls behind a batch that has got no answer."""
    error = UnavailableError(f"the call was not sent, because an earlier call failed: {cause}")
    error.overloaded = cause.overloaded
    return error


class Batch(Generic[T]):
    """Calls that share a request. The body contains only the calls that no node has decided yet."""

    def __init__(self, endpoint: Endpoint[T], entries: Sequence[Entry[T]], open_for: float = 0) -> None:
        self.path = endpoint.path
        self.repeatable = endpoint.repeatable
        self.open_for = open_for
        self.entries = entries
        self.preferred: Node | None = None
        self.started_at = 0.0  # set with preferred
        self.is_answered = False  # at least in part
        self.answered_by: int | None = None  # the number of the node that answered last
        self._endpoint = endpoint
        self._undecided = entries
        self._asked: Node | None = None

    def body_for(self, node: Node) -> bytes:
        self._asked = node
        start = b'{"open":true,' if self.open_for else b"{"
        return b'%b"%b":[%b]}' % (start, self._endpoint.field, b",".join([entry.body for entry in self._undecided]))

    def parse(self, body: Json) -> None:
        results = body[self._endpoint.results]
        outcomes = [self._outcome(result) for _, result in zip(self._undecided, results, strict=True)]
        self.is_answered = True
        self.answered_by = body.get("node")
        refused = []
        refusal = None
        for entry, outcome, result in zip(self._undecided, outcomes, results, strict=True):
            if isinstance(outcome, UnavailableError):
                refused.append(entry)
                if refusal is None or outcome.overloaded:
                    refusal = outcome
            else:
                entry.owner = result.get("owner", self.answered_by)
                entry.reply = result
                entry.outcome = outcome
        if refusal:
            self._undecided = refused
            raise refusal

    def fail(self, error: Error) -> None:
        for entry in self._undecided:
            entry.outcome = error

    def leaves_queue_stuck(self, error: Error) -> bool:
        """Report whether the calls behind this failed batch must fail too, because no deadline ends their wait."""
        return self._endpoint.is_patient and not self.is_answered and not is_lasting(error)

    def _outcome(self, result: Json) -> T | Error:
        if "error" in result:
            return problem_error(result["error"])
        outcome = self._endpoint.parse(result)
        if isinstance(outcome, Decision) and outcome.response and self._asked:
            outcome.node_address = self._asked.address
        return outcome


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
