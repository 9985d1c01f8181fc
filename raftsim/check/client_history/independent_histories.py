"""Split a history into parts that can be checked independently.

A history is linearizable if and only if each key's subhistory is (Herlihy and Wing 1990, locality). However, a list
operation reads several keys atomically, which ties those keys together. There are therefore two ways to split:

- By single key. The value that a list returned for a key is treated as a read of that key. If any of these parts isn't
  linearizable, neither is the whole history. If there are no lists, the converse also holds.
- By tied keys. Keys that are tied together by lists form a single part.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from raftsim.check.client_history.models import Effect, Fact, Model, Value
from raftsim.check.client_history.operation import Operation

NEVER: Final = float("inf")
State = tuple[Value, ...]  # indexed by slot


@dataclass(slots=True)
class Step:
    """An operation restricted to one partition. Its facts identify each key by its slot in the state."""

    number: int  # the operation's position in the history
    called: float
    returned: float  # NEVER for an indeterminate operation, which may or may not have taken effect.
    finds: tuple[Fact, ...]
    misses: tuple[Fact, ...]
    sets: Fact | None
    # Whether `returned` is an inferred time by which an indeterminate operation must have taken effect.
    inferred: bool = False

    @property
    def open(self) -> bool:
        return self.returned == NEVER

    def after(self, state: State) -> State | None:
        """Return the state after this step, or None if the step is impossible in `state`."""
        for slot, value in self.finds:
            if state[slot] != value:
                return None
        for slot, value in self.misses:
            if state[slot] == value:
                return None
        if self.sets is None:
            return state
        slot, value = self.sets
        return (*state[:slot], value, *state[slot + 1 :])


@dataclass(slots=True)
class Partition:
    """The part of a history that involves `keys`. `steps` is in call order."""

    keys: tuple[str, ...]
    initial: State
    steps: list[Step]


class Parts:
    """A history indexed by key. Raises ValueError for an operation that the model doesn't support."""

    def __init__(self, history: Sequence[Operation], model: Model, keys: Sequence[str] | None = None) -> None:
        """Index `history`. Pass `keys` to include keys that the history doesn't mention."""
        self.history = history
        self.model = model
        self.keys = sorted({key for operation in history for key in model.keys(operation)} | set(keys or ()))
        self.effects = [model.effect(operation, self.keys) for operation in history]
        self._touching: dict[str, list[int]] = {key: [] for key in self.keys}
        for number, effect in enumerate(self.effects):
            for key in touched(effect):
                self._touching[key].append(number)

    def single(self) -> list[tuple[str, ...]]:
        """Return each key as a separate part."""
        return [(key,) for key in self.keys]

    def tied(self) -> list[tuple[str, ...]]:
        """Return the groups of two or more keys that are tied together by list operations."""
        group = {key: {key} for key in self.keys}
        for effect in self.effects:
            first, *others = sorted(touched(effect)) or [""]
            for other in others:
                if group[other] is not group[first]:
                    group[first] |= group[other]
                    for key in group[other]:
                        group[key] = group[first]
        return sorted({tuple(sorted(keys)) for keys in group.values() if len(keys) > 1})

    def operations(self, keys: Sequence[str]) -> list[int]:
        """Return the numbers of the operations that access any of these keys, in call order."""
        numbers = {number for key in keys for number in self._touching[key]}
        return sorted(numbers, key=lambda number: (self.history[number].called, number))

    def part(self, keys: tuple[str, ...]) -> Partition:
        """Return the part of the history that involves these keys."""
        slots = {key: slot for slot, key in enumerate(keys)}
        steps = []
        for number in self.operations(keys):
            operation, effect = self.history[number], self.effects[number]
            if effect.sets is not None and effect.sets[0] not in slots:
                raise ValueError(f"can't check [{operation}], because it writes one key and depends on another")
            sets = None if effect.sets is None else (slots[effect.sets[0]], effect.sets[1])
            finds = tuple((slots[key], value) for key, value in effect.finds if key in slots)
            misses = tuple((slots[key], value) for key, value in effect.misses if key in slots)
            returned = NEVER if operation.returned is None else operation.returned
            steps.append(Step(number, operation.called, returned, finds, misses, sets))
        return Partition(keys, (self.model.initial,) * len(keys), steps)


def touched(effect: Effect) -> set[str]:
    """Return the keys that an effect reads or writes."""
    keys = {key for key, _ in (*effect.finds, *effect.misses)}
    return keys | {effect.sets[0]} if effect.sets else keys
