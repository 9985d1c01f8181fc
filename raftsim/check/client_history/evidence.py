"""Build a counterexample: the shortest non-linearizable prefix, and the possible states before its last response."""

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Final

from raftsim.check.client_history.independent_histories import Partition, Parts
from raftsim.check.client_history.models import Value
from raftsim.check.client_history.operation import Operation
from raftsim.check.client_history.simplify import simplify
from raftsim.check.client_history.state_sweep import LimitReached, Limits, Sweep
from raftsim.check.client_history.verdict import Counterexample

LIMITS: Final = Limits(configurations=20_000)


class Evidence:
    """A counterexample builder for the non-linearizable part that covers `keys`.

    `violated` returns whether a simplified part is provably not linearizable.
    """

    def __init__(self, parts: Parts, keys: tuple[str, ...], violated: Callable[[Partition], bool]) -> None:
        self._operations = [parts.history[number] for number in parts.operations(keys)]
        self._returns = sorted(
            (operation.returned, number)
            for number, operation in enumerate(self._operations)
            if operation.returned is not None
        )
        self._parts = parts
        self._keys = keys
        self._violated = violated

    def counterexample(self) -> Counterexample:
        """Return the history up to the first response that no order can explain."""
        first = self._first_illegal()
        prefix = self._until(first)
        return Counterexample(
            keys=self._keys,
            prefix=tuple(prefix),
            last=self._operations[self._returns[first - 1][1]],
            states=self._states(first - 1, prefix),
            pending=tuple(operation for operation in prefix if operation.returned is None),
        )

    def _first_illegal(self) -> int:
        """Return the number of responses in the shortest non-linearizable prefix.

        Every longer prefix is also non-linearizable. A sweep establishes a lower bound. If the sweep reaches its
        limits, an exponential search followed by a binary search covers the rest of the history.
        """
        sweep = Sweep(simplify(self._part(self._operations)), LIMITS, look_ahead=False)
        with suppress(LimitReached):
            sweep.run()
        legal = sweep.returns
        stride = 1
        while legal + stride < len(self._returns) and not self._is_illegal(legal + stride):
            legal += stride
            stride *= 2
        illegal = min(legal + stride, len(self._returns))
        while illegal - legal > 1:
            middle = (legal + illegal) // 2
            if self._is_illegal(middle):
                illegal = middle
            else:
                legal = middle
        return illegal

    def _is_illegal(self, count: int) -> bool:
        return self._violated(simplify(self._part(self._until(count))))

    def _states(self, count: int, prefix: Sequence[Operation]) -> tuple[Mapping[str, Value], ...] | None:
        """Return all states that are possible after `count` responses, given the calls in `prefix`."""
        known = {number for _, number in self._returns[:count]}
        before = [operation if number in known else _pending(operation) for number, operation in enumerate(prefix)]
        part = self._part(before)
        # Keep all values distinct at first, and merge the unread values if there are too many states.
        for rename in (False, True):
            sweep = Sweep(simplify(part, omit_open=False, rename=rename), LIMITS)
            with suppress(LimitReached):
                states = sweep.states() if sweep.run() else frozenset()
                return tuple(sorted((dict(zip(self._keys, state, strict=True)) for state in states), key=repr))
        return None

    def _until(self, count: int) -> list[Operation]:
        """Return the operations as they were known at the time of the `count`th response."""
        if count == 0:
            return []
        end = self._returns[count - 1]
        return [
            operation if operation.returned is None or (operation.returned, number) <= end else _pending(operation)
            for number, operation in enumerate(self._operations)
            if operation.called <= end[0]
        ]

    def _part(self, operations: Sequence[Operation]) -> Partition:
        return Parts(operations, self._parts.model, self._parts.keys).part(self._keys)


def _pending(operation: Operation) -> Operation:
    return replace(operation, output=None, returned=None)
