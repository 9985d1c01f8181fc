"""Replay the operations in the order that the system claims. If that order is valid, the history is linearizable."""

from collections.abc import Sequence
from typing import Any

from raftsim.check.client_history.models import Effect, Value
from raftsim.check.client_history.operation import Operation, shown


def claimed_order(history: Sequence[Operation], effects: Sequence[Effect]) -> list[int] | None:
    """Return the operation numbers, sorted by `index`, or None if a completed operation has no index.

    A write is placed at its index. A read is placed after the write at its index, and also after every operation that
    returned before the read was called. That's because a read's index may reflect only its own key, while newer entries
    were written to other keys.
    """
    events = []
    for number, operation in enumerate(history):
        if operation.returned is not None:
            if not operation.index:
                return None
            events += [(operation.called, 0, number), (operation.returned, 1, number)]
        elif operation.index and effects[number].sets is not None:
            events.append((operation.called, 0, number))
    floor = 0
    sort_keys: dict[int, tuple[int, bool, float, int]] = {}
    for _, is_return, number in sorted(events):
        operation = history[number]
        if is_return:
            floor = max(floor, sort_keys[number][0])
        else:
            is_read = effects[number].sets is None
            index = max(operation.index, floor) if is_read else operation.index
            sort_keys[number] = (index, is_read, operation.called, number)
    return sorted(sort_keys, key=sort_keys.__getitem__)


def refutation(
    history: Sequence[Operation], effects: Sequence[Effect], initial: Value, order: Sequence[int]
) -> str | None:
    """Explain why `order`, a list of operation numbers, isn't a valid linearization. Return None if it's valid."""
    completed = {number for number, operation in enumerate(history) if operation.returned is not None}
    listed = set(order)
    if len(listed) != len(order) or not completed <= listed <= set(range(len(history))):
        return "the order doesn't include every completed operation exactly once"
    state: dict[Any, Value] = {}
    last: Operation | None = None  # the most recently called operation so far
    for number in order:
        operation, effect = history[number], effects[number]
        if last is not None and operation.returned is not None and operation.returned < last.called:
            return f"the order puts [{last}] before [{operation}], which returned before the former was called"
        if last is None or operation.called > last.called:
            last = operation
        for key, value in effect.finds:
            if state.get(key, initial) != value:
                return f"in this order, {key!r} holds {shown(state.get(key, initial))} at [{operation}]"
        for key, value in effect.misses:
            if state.get(key, initial) == value:
                return f"in this order, {key!r} holds {shown(value)} at [{operation}]"
        if effect.sets is not None:
            state[effect.sets[0]] = effect.sets[1]
    return None
