"""Prepares a history: splits it into independent parts, and leaves out what changes no verdict."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Final

from raftsim.check.client_history.models import Effect, Fact, Model, Value
from raftsim.check.client_history.operation import Operation

# Cuts a history into parts that can be checked independently.
#
# A history is linearizable if, and only if, that of every key is (Herlihy and Wing 1990, locality). An operation that
# reads several keys at once, a list, ties those keys together. So there are two ways to cut:
#
# By single keys: the value that a list found at a key counts as a read of that key. If one of these parts is not
# linearizable, the whole is not; without lists the converse holds, too. By tied keys: keys that lists tie together are
# one part.

NEVER: Final = float("inf")
State = tuple[Value, ...]  # by slot


@dataclass(slots=True)
class Step:
    """The part of an operation that concerns one partition. The first item of every fact is a slot: the number of the
    key.
    """

    number: int  # of the operation in the history
    called: float
    returned: float  # NEVER: open, it may have happened
    finds: tuple[Fact, ...]
    misses: tuple[Fact, ...]
    sets: Fact | None
    inferred: bool = False  # `returned` is the time at which an open operation was known to have happened

    @property
    def open(self) -> bool:
        return self.returned == NEVER

    def after(self, state: State) -> State | None:
        """The state after the step, None if it cannot happen in `state`."""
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
    """`steps` in the order of their calls."""

    keys: tuple[str, ...]
    initial: State
    steps: list[Step]


class Parts:
    """A history by the keys it touches. Raises ValueError for an operation that the model does not know."""

    def __init__(self, history: Sequence[Operation], model: Model, keys: Sequence[str] | None = None) -> None:
        """`keys`: all keys, if there are more than the history names."""
        self.history = history
        self.model = model
        self.keys = sorted({key for operation in history for key in model.keys(operation)} | set(keys or ()))
        self.effects = [model.effect(operation, self.keys) for operation in history]
        self._touching: dict[str, list[int]] = {key: [] for key in self.keys}
        for number, effect in enumerate(self.effects):
            for key in touched(effect):
                self._touching[key].append(number)

    def single(self) -> list[tuple[str, ...]]:
        """Each key as a part of its own."""
        return [(key,) for key in self.keys]

    def tied(self) -> list[tuple[str, ...]]:
        """The sets of several keys that lists tie together."""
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
        """The numbers of the operations that touch any of these keys, in the order of their calls."""
        numbers = {number for key in keys for number in self._touching[key]}
        return sorted(numbers, key=lambda number: (self.history[number].called, number))

    def part(self, keys: tuple[str, ...]) -> Partition:
        """The part of the history that concerns these keys."""
        slots = {key: slot for slot, key in enumerate(keys)}
        steps = []
        for number in self.operations(keys):
            operation, effect = self.history[number], self.effects[number]
            sets = effect.sets and (slots[effect.sets[0]], effect.sets[1])
            finds = tuple((slots[key], value) for key, value in effect.finds if key in slots)
            misses = tuple((slots[key], value) for key, value in effect.misses if key in slots)
            returned = NEVER if operation.returned is None else operation.returned
            steps.append(Step(number, operation.called, returned, finds, misses, sets))
        return Partition(keys, (self.model.initial,) * len(keys), steps)


def touched(effect: Effect) -> set[str]:
    """The keys of an effect."""
    keys = {key for key, _ in (*effect.finds, *effect.misses)}
    return keys | {effect.sets[0]} if effect.sets else keys


# Removes open operations where possible, before a search: they, not its length, make a history hard to check.
#
# This is sound for values that only one operation of the part sets, which is why loads write unique ones. An open
# operation whose value was found must have happened before the first answer that shows it. One whose value was never
# found can be left out, unless an operation that did *not* find a value may need it. Times inside the servers are not
# used.


class _Unread:
    def __repr__(self) -> str:
        return "a value that nobody read"


UNREAD: Final = _Unread()  # replaces every unique value that no operation found or missed


def tidy(part: Partition, *, leave_out: bool = True, rename: bool = True) -> Partition:
    """An equivalent part that is easier to check: it is linearizable if and only if `part` is.

    `leave_out`: whether open operations may be left out. The possible final states are the same only with all of them.
    `rename`: whether all values that were never read may become the same one, UNREAD.
    """
    unique = unique_facts(part)
    steps = _with_returns(part.steps, unique)
    if leave_out:
        steps = _without_unseen(steps, unique)
    if not rename:
        return Partition(part.keys, part.initial, steps)
    mentioned = {fact for step in steps for fact in (*step.finds, *step.misses)}
    for position, step in enumerate(steps):
        if step.sets in unique and step.sets not in mentioned:
            steps[position] = replace(step, sets=(step.sets[0], UNREAD))
    return Partition(part.keys, part.initial, steps)


def unique_facts(part: Partition) -> set[Fact]:
    """Values that can be set at most once in any order: by one step, or at the beginning and by no step."""
    counts = Counter(step.sets for step in part.steps if step.sets is not None)
    counts.update(enumerate(part.initial))
    return {fact for fact, count in counts.items() if count == 1}


def _with_returns(steps: list[Step], unique: set[Fact]) -> list[Step]:
    """Give an open step whose value was found a return: the first answer that shows the value."""
    first: dict[Fact, float] = {}
    for step in steps:
        if not step.open:
            for fact in step.finds:
                first[fact] = min(step.returned, first.get(fact, step.returned))
    by_fact = {step.sets: position for position, step in enumerate(steps) if step.open and step.sets in unique}
    steps = list(steps)
    seen = [fact for fact in by_fact if fact in first]
    while seen:
        fact = seen.pop()
        position = by_fact[fact]
        step = steps[position]
        returned = max(step.called, first[fact])
        if returned >= step.returned:
            continue
        steps[position] = replace(step, returned=returned, inferred=True)
        for fact in step.finds:  # the values that it found must have been there by then, too
            first[fact] = min(returned, first.get(fact, returned))
            if fact in by_fact:
                seen.append(fact)
    return steps


def _without_unseen(steps: list[Step], unique: set[Fact]) -> list[Step]:
    """Leave out open steps if no other step needs their values."""
    missed = {slot for step in steps for slot, _ in step.misses}
    doubtful = {
        step.sets: step
        for step in steps
        if step.open and step.sets is not None and step.sets in unique and step.sets[0] not in missed
    }
    needed = [fact for step in steps if step.sets not in doubtful for fact in step.finds]
    while needed:
        step = doubtful.pop(needed.pop(), None)
        if step is not None:
            needed.extend(step.finds)
    return [step for step in steps if not (step.open and (step.sets is None or step.sets in doubtful))]


# Future reads of a value: it must not be replaced before all operations that found it have happened.
#
# A value that is set only once never comes back. So an order that replaces it while an answered operation that found it
# is not in the order yet has failed already, and need not be followed.


def finders(part: Partition) -> dict[Fact, list[Step]]:
    """For every value that cannot come back, the answered steps that found it, in the order of their calls."""
    steps_by_fact: dict[Fact, list[Step]] = {fact: [] for fact in unique_facts(part)}
    for step in part.steps:
        if not step.open:
            for fact in step.finds:
                if fact in steps_by_fact:
                    steps_by_fact[fact].append(step)
    return {fact: steps for fact, steps in steps_by_fact.items() if steps}


# The set of possible states that a sweep follows at the same time.

Configuration = tuple[State, int, int]  # the state; bits of the answered, and of the open operations that have happened


class Configurations:
    """A set without redundant configurations: equal to another one, except that they have used more open operations."""

    def __init__(self) -> None:
        self._optional: dict[tuple[State, int], list[int]] = {}
        self._count = 0

    def __len__(self) -> int:
        return self._count

    def __iter__(self) -> Iterator[Configuration]:
        for (state, forced), masks in self._optional.items():
            for optional in masks:
                yield state, forced, optional

    def add(self, configuration: Configuration) -> bool:
        """Returns False if the configuration is redundant."""
        state, forced, optional = configuration
        masks = self._optional.get((state, forced))
        if masks is None:
            self._optional[state, forced] = [optional]
            self._count += 1
            return True
        if any(mask & ~optional == 0 for mask in masks):
            return False
        kept = [mask for mask in masks if optional & ~mask]
        self._count += 1 + len(kept) - len(masks)
        kept.append(optional)
        self._optional[state, forced] = kept
        return True

    def states(self) -> frozenset[State]:
        return frozenset(state for state, _ in self._optional)
