"""Remembers which node owns each key's counter. A check that goes straight to the owner saves a hop."""

from collections.abc import Mapping, Sequence
from typing import Any

from . import _clock
from ._exchange import Batch, Entry
from ._hash_table import MAX_VALUE, HashTable
from ._node_numbers import NodeNumbers
from ._nodes import Node
from ._types import Decision

# A larger batch needs every node anyway, and splitting it by owner would cost more than the hops that it saves.
_MAX_DIRECTED_CHECKS = 8

# A node that keeps a batch waiting for this long may hang, so it gets no checks just for owning their counters.
_PROMPT_SECONDS = 0.01

# A process opens no further connections and starts no threads for its first batches, because it may soon exit or fork.
_WARM_UP_BATCHES = 100


def hash_of(request: Mapping[str, object]) -> int:
    """Return the hash under which a request's owner is remembered. Each named limit has its own counter."""
    limit = request.get("limit")
    name = limit.get("name") if isinstance(limit, dict) else ""
    return hash(f"{name} {request.get('key')}")


class Owners:
    """An entry is only a hint: any node answers for any key, and names the owner if it had to forward the check.

    Threads share it without a lock, because a race costs at most a hop.
    """

    def __init__(self, nodes: list[Node], timeout: float) -> None:
        self._nodes = nodes[: MAX_VALUE + 1]
        self._numbers = NodeNumbers(nodes, timeout)
        self._table = HashTable()  # the values are indexes of nodes
        self._running: dict[Node, list[Batch[Any]]] = {node: [] for node in nodes}  # oldest first
        self._warm_up = _WARM_UP_BATCHES

    def direct(self, batch: Batch[Any]) -> None:
        """Make the batch prefer the node that owns most of its counters. Call learn when the batch has ended."""
        index = self._main_owner(batch.entries)
        if index is None:
            return
        node = self._nodes[index]
        batch.started_at = _clock.now()
        if self._is_prompt(node, batch.started_at):
            self._running[node].append(batch)
            batch.preferred = node

    def learn(self, batch: Batch[Any]) -> None:
        """Remember the owners that the batch's decisions name."""
        if node := batch.preferred:
            self._running[node].remove(batch)
            if batch.answered_by != self._numbers.of(node):  # it has failed, or another node now has its address
                self.avoid(node)
        if self._warm_up > 0:
            self._warm_up -= 1
        elif len(batch.entries) <= _MAX_DIRECTED_CHECKS:
            for check in batch.entries:
                self._learn_owner(check)

    def avoid(self, node: Node) -> None:
        """Direct no checks to the node until it has told its number again."""
        self._numbers.forget(node)

    def _main_owner(self, checks: Sequence[Entry[Any]]) -> int | None:
        if len(checks) == 1:
            return self._table.get(checks[0].hash)
        if len(checks) > _MAX_DIRECTED_CHECKS:
            return None
        known = [index for check in checks if (index := self._table.get(check.hash)) is not None]
        return max(known, key=known.count, default=None)

    def _is_prompt(self, node: Node, now: float) -> bool:
        if self._numbers.of(node) is None:
            return False
        oldest = self._running[node][:1]  # a copy, because another thread may empty the list
        return not oldest or now - oldest[0].started_at < _PROMPT_SECONDS

    def _learn_owner(self, check: Entry[Any]) -> None:
        index = self._index_of(check.owner) if check.owner and _should_go_to_owner(check) else None
        if index is None:
            self._table.delete(check.hash)
        else:
            self._table.set(check.hash, index)

    def _index_of(self, number: int) -> int | None:
        for index, node in enumerate(self._nodes):
            if self._numbers.of(node) == number:
                return index
        self._numbers.refresh()
        return None


def _should_go_to_owner(check: Entry[Any]) -> bool:
    """Report whether the next check of the same counter should go to the owner.

    Every node can repeat a denial, and a flood should not fall on one node. A hold is safer on a node that does not own
    its counter, because two nodes then know of it.
    """
    decision = check.outcome
    return isinstance(decision, Decision) and decision.allowed and decision.source == "owner" and not decision.hold_id
