"""Builds a counterexample: the shortest prefix that isn't linearizable, and the possible states before its end."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Final

from raftsim.check.client_history.independent_histories import Partition, Parts
from raftsim.check.client_history.models import Value
from raftsim.check.client_history.operation import Operation
from raftsim.check.client_history.simplify import tidy
from raftsim.check.client_history.state_sweep import GaveUp, Limits, Sweep
from raftsim.check.client_history.verdict import Counterexample

LIMITS: Final = Limits(configurations=20_000)


class Evidence:
    """For the part of `keys`, which is not linearizable. `violated`: whether a tidied part is proven not to be
    linearizable.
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
        """The history up to the first return that no order allows."""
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
        """The number of returns after which the history is illegal; it stays so, because a history only grows.

        A sweep finds how far it is certainly legal. If the sweep gave up, the rest is found by doubling and halving.
        """
        sweep = Sweep(tidy(self._part(self._operations)), LIMITS, foresee=False)
        with suppress(GaveUp):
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
        return self._violated(tidy(self._part(self._until(count))))

    def _states(self, count: int, prefix: Sequence[Operation]) -> tuple[Mapping[str, Value], ...] | None:
        """All possible states after `count` returns, if the calls of `prefix` are known."""
        known = {number for _, number in self._returns[:count]}
        before = [operation if number in known else _pending(operation) for number, operation in enumerate(prefix)]
        part = self._part(before)
        for rename in (False, True):  # first with the names of all values; without them if those are too many
            sweep = Sweep(tidy(part, leave_out=False, rename=rename), LIMITS)
            with suppress(GaveUp):
                states = sweep.states() if sweep.run() else frozenset()
                return tuple(sorted((dict(zip(self._keys, state, strict=True)) for state in states), key=repr))
        return None

    def _until(self, count: int) -> list[Operation]:
        """The operations as they were known at the `count`th return."""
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
