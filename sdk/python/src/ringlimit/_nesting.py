"""What nested middlewares know about each other."""

from collections.abc import Mapping, MutableMapping
from typing import Any, Generic, TypeVar

from ._gate import HOLD_KEY, Headers, Subject
from ._holds import BaseHold
from ._nested_headers import combine
from ._refunds import Refund
from ._shadow import is_shadow
from ._types import Json

HoldT = TypeVar("HoldT", bound=BaseHold)

# A denial waits this long for its refunds, so that the client's next request finds the quota.
MAX_REFUND_WAIT_SECONDS = 0.1

_LAYER_KEY = "ringlimit.layer"


class Layer(Generic[HoldT]):
    """What a middleware has taken for a request that it has allowed."""

    def __init__(self, subject: Subject, check: Json, hold: HoldT, headers: Headers) -> None:
        self.hold = hold
        self.headers = headers
        self._own_headers = headers
        self._subject = subject
        self._check = check
        self._outer: Layer[HoldT] | None = None
        self._is_open = True

    def enter(self, scope: MutableMapping[str, Any]) -> None:
        """Record the layer in an ASGI scope or WSGI environ. All layers get the headers of all their limits."""
        self._outer = scope.get(_LAYER_KEY)
        scope[_LAYER_KEY] = self
        layers = _open_layers(scope)
        if len(layers) > 1:
            combined = combine([layer._own_headers for layer in reversed(layers)])
            for layer in layers:
                layer.headers = combined
        holding = [layer for layer in layers if layer.hold.decision.hold_id]
        # A dry run must not take the real cost away from an enforced limit.
        scope[HOLD_KEY] = min(holding, key=lambda layer: is_shadow(layer._check), default=self).hold

    def close(self) -> None:
        """Note that the request has been served, so that a later denial with the same scope does not refund it."""
        self._is_open = False

    def refund_for(self, denied: Subject) -> Refund | None:
        if not self._subject.is_refunded_by(denied):
            return None
        return Refund(self._check, self.hold.decision, includes_address_rules=denied.per_address) or None


def take_outer_layers(scope: Mapping[str, Any]) -> list[Layer[Any]]:
    """Return the layers that a denial has to undo. They add no headers to the denial, and are returned only once."""
    layers = _open_layers(scope)
    for layer in layers:
        layer.close()
        layer.headers = []
    return layers


def _open_layers(scope: Mapping[str, Any]) -> list[Layer[Any]]:
    """Return the layers from the innermost to the outermost."""
    layers = []
    layer = scope.get(_LAYER_KEY)
    while layer:
        if layer._is_open:
            layers.append(layer)
        layer = layer._outer
    return layers
