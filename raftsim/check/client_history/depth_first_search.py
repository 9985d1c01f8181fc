"""A resumable depth-first search for a linearization (Wing and Gong 1993, Lowe 2017).

A sweep explores all orders simultaneously. This search instead follows one order to its end and memoizes the nodes that
it has visited. A node is compact: it identifies the first completed operation that hasn't been linearized yet, and
which later operations have been.

Writes are postponed, so that the search doesn't try every interleaving of different keys:

- Only writes to the *urgent* keys are tried, which form a stubborn set (Valmari 1990). The operation that returns first
  is such a write or needs one, and so does every pending read of an urgent key. In any valid order, the first of
  these writes can therefore move to the front.
- An indeterminate write has no deadline, so it can wait until an operation needs a different value for its key.
"""

from collections.abc import Iterator
from typing import Final

from raftsim.check.client_history.independent_histories import NEVER, Partition, State, Step
from raftsim.check.client_history.simplify import readers_by_fact

# (first completed step not yet linearized, bitmask of linearized steps from there on, bitmask of linearized
# indeterminate steps, state)
Node = tuple[int, int, int, State]

_MAX_COMPARISONS: Final = 32  # per node, which keeps the search's time proportional to its nodes


class Search:
    """A search over one part. `nodes` is the number of visited nodes, all of which are kept in memory."""

    def __init__(self, part: Partition) -> None:
        self._steps = [step for step in part.steps if not step.open]
        self._open = [step for step in part.steps if step.open]
        self._position = {step.number: position for position, step in enumerate(self._steps)}
        self._equal_before = _equal_before(self._open)
        self._readers_by_fact = {
            fact: [self._position[step.number] for step in steps] for fact, steps in readers_by_fact(part).items()
        }
        self._slots = [_slots_of(step) for step in self._steps]
        start: Node = (0, 0, 0, part.initial)
        self._stack = [start]
        self._seen = {start}
        self._least_used: dict[tuple[int, int, State], list[int]] = {}

    @property
    def nodes(self) -> int:
        return len(self._seen)

    def resume(self, max_nodes: int) -> bool | None:
        """Continue searching until `max_nodes` nodes have been visited.

        Returns whether the part is linearizable, or None if that's still undecided.
        """
        while self._stack:
            if len(self._seen) >= max_nodes:
                return None
            node = self._stack.pop()
            if node[0] == len(self._steps):
                return True
            for after in self._successors(node):
                if after not in self._seen and not self._is_redundant(after):
                    self._seen.add(after)
                    self._stack.append(after)
        return False

    def _is_redundant(self, node: Node) -> bool:
        """Return whether a visited node got equally far with a subset of this one's indeterminate steps.

        If not, remember this node for later comparisons.
        """
        if not self._open:
            return False
        base, done, used, state = node
        others = self._least_used.get((base, done, state), [])
        if any(other & used == other for other in others):
            return True
        incomparable = [other for other in others if other & used != used]
        self._least_used[base, done, state] = [used, *incomparable][:_MAX_COMPARISONS]
        return False

    def _successors(self, node: Node) -> list[Node]:
        """Return the nodes that are reachable by linearizing one more operation.

        The operation that returns earliest comes last, so that it's popped and tried first.
        """
        base, done, used, state = node
        candidates, horizon = self._candidates(base, done)
        writes = []
        for position in candidates:
            step = self._steps[position]
            after = step.after(state)
            if after is None:
                continue
            bits = done | 1 << (position - base)
            if step.sets is None:
                # Linearizing a read-only step immediately doesn't rule out any order.
                return [_node(base, bits, used, after)]
            if self._may_overwrite(state, step, position, base, bits):
                writes.append((step.returned, step.sets[0], _node(base, bits, used, after)))
        writes.sort(key=lambda write: write[0], reverse=True)
        urgent, needed = self._slots_to_write(candidates, state)
        return [*self._open_successors(node, horizon, needed), *(after for _, slot, after in writes if slot in urgent)]

    def _slots_to_write(self, candidates: list[int], state: State) -> tuple[set[int], set[int]]:
        """Return the urgent slots, and those among them in which a candidate needs a different value.

        Every read-only candidate must be impossible in `state`, and a write must only depend on its own slot.
        """
        wrong_slots = {position: _wrong_slots(self._steps[position], state) for position in candidates}
        first = min(candidates, key=lambda position: self._steps[position].returned)
        urgent = {min(wrong_slots[first] or self._slots[first])}
        while blocked_elsewhere := [
            wrong
            for position, wrong in wrong_slots.items()
            if wrong and not wrong & urgent and self._slots[position] & urgent
        ]:
            urgent.add(min(blocked_elsewhere[0]))
        return urgent, {slot for wrong in wrong_slots.values() for slot in wrong & urgent}

    def _open_successors(self, node: Node, horizon: float, slots: set[int]) -> Iterator[Node]:
        base, done, used, state = node
        for number, step in enumerate(self._open):
            if step.called > horizon:
                break
            if step.sets is None or step.sets[0] not in slots:
                continue
            before = self._equal_before[number]
            if used >> number & 1 or (before is not None and not used >> before & 1):
                continue
            after = step.after(state)
            if after is not None and after != state and self._may_overwrite(state, step, -1, base, done):
                yield base, done, used | 1 << number, after

    def _candidates(self, base: int, done: int) -> tuple[list[int], float]:
        """Return the completed operations that can be linearized next, and the upper bound on their call times."""
        horizon = NEVER
        positions = []
        for position in range(base, len(self._steps)):
            step = self._steps[position]
            if step.called > horizon:
                break
            if not done >> (position - base) & 1:
                horizon = min(horizon, step.returned)
                positions.append(position)
        return positions, horizon

    def _may_overwrite(self, state: State, step: Step, position: int, base: int, done: int) -> bool:
        """Return whether `step` can overwrite its key, meaning that no remaining operation reads the current value."""
        assert step.sets is not None
        slot = step.sets[0]
        readers = self._readers_by_fact.get((slot, state[slot]), ())
        return all(other < base or other == position or done >> (other - base) & 1 for other in readers)


def _slots_of(step: Step) -> set[int]:
    return {fact[0] for fact in (*step.finds, *step.misses, step.sets) if fact is not None}


def _wrong_slots(step: Step, state: State) -> set[int]:
    """Return the slots whose values make `step` impossible in `state`."""
    not_found = {slot for slot, value in step.finds if state[slot] != value}
    return not_found | {slot for slot, value in step.misses if state[slot] == value}


def _node(base: int, done: int, used: int, state: State) -> Node:
    while done & 1:
        done >>= 1
        base += 1
    return base, done, used, state


def _equal_before(steps: list[Step]) -> list[int | None]:
    """Return, for each indeterminate step, the position of the closest preceding identical step."""
    last: dict[tuple[object, ...], int] = {}
    equal: list[int | None] = []
    for number, step in enumerate(steps):
        kind = (step.finds, step.misses, step.sets)
        equal.append(last.get(kind))
        last[kind] = number
    return equal
