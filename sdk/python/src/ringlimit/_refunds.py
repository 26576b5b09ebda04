"""Works out the refund that undoes a middleware's check. This module does no I/O."""

from collections.abc import Sequence

from . import _clock
from ._errors import InputError
from ._exchange import Call
from ._nodes import Node
from ._requests import prepare
from ._types import Decision, Json, parse_decision

_FIELDS_OF_CHECKS_ONLY = ("response", "ttl_s", "estimate")


class Refund:
    """Gives back the cost of an allowed check. It is false if there is nothing to give back."""

    def __init__(self, check: Json, decision: Decision, *, includes_address_rules: bool) -> None:
        self._limits = decision.limits or ((decision,) if decision.rule else ())
        self._names = [limit.rule or "" for limit in self._limits]
        self._kept = set(decision.delayed or ())
        if not includes_address_rules:
            self._kept.update(decision.per_address or ())
        self._request = {name: value for name, value in check.items() if name not in _FIELDS_OF_CHECKS_ONLY}
        self._node_address = decision.node_address

    def __bool__(self) -> bool:
        return bool(self._refundable_rules())

    def _refundable_rules(self) -> list[str]:
        """Rules of several tiers can share a name, which then stands for all of them."""
        kept = self._kept | {limit.rule for limit in self._limits if not _is_still_charged(limit)}
        return [name for name in self._names if name not in kept]

    def call(self, nodes: Sequence[Node], name_prefix: str | None) -> Call[Decision] | None:
        """Return None if all windows have ended while the refund waited for its turn.

        Prefer the node that has allowed the request, because no other node can refund it during an outage.
        """
        rules = self._refundable_rules()
        if not rules:
            return None
        self._request["only"] = rules
        call = Call(b"/v1/refund", prepare(self._request, name_prefix), parse_decision)
        call.preferred = next((node for node in nodes if node.address == self._node_address), None)
        return call

    def drop_unknown_tier(self, error: InputError) -> None:
        """An unknown tier did not stop the check, but a refund is refused for it. Raise any other error."""
        if error.field != "tier" or not self._request.pop("tier", None):
            raise error


def _is_still_charged(limit: Decision) -> bool:
    """A shadow denial and a held limit were never charged. After a reset, a refund would add to the next window."""
    has_reset = limit.reset_at is not None and limit.reset_at.timestamp() <= _clock.unix_time()
    return limit.allowed and not limit.held and not has_reset
