"""Simplify a part before searching it.

The cost of a check depends mainly on the number of indeterminate operations, not on the length of the history.

These simplifications are sound for values that only one operation in the part writes, which is why workloads write
unique values. If an indeterminate operation's value was read, the operation must have taken effect before the first
response that returned the value. If its value was never read, the operation can be omitted, unless it might explain why
another operation did *not* find a value. Server-side timestamps aren't used.
"""

from collections import Counter
from dataclasses import replace
from typing import Final

from raftsim.check.client_history.independent_histories import Partition, Step
from raftsim.check.client_history.models import Fact


class _Unread:
    def __repr__(self) -> str:
        return "a value that was never read"


UNREAD: Final = _Unread()  # replaces every unique value that no operation found or missed


def simplify(part: Partition, *, omit_open: bool = True, rename: bool = True) -> Partition:
    """Return a part that is easier to check, and that is linearizable if and only if `part` is.

    `omit_open` allows indeterminate operations to be omitted, which can change the set of possible final states.
    `rename` allows all values that were never read to be merged into a single value, UNREAD.
    """
    unique = unique_facts(part)
    steps = _with_returns(part.steps, unique)
    if omit_open:
        steps = _without_unread(steps, unique)
    if not rename:
        return Partition(part.keys, part.initial, steps)
    mentioned = {fact for step in steps for fact in (*step.finds, *step.misses)}
    for position, step in enumerate(steps):
        if step.sets in unique and step.sets not in mentioned:
            steps[position] = replace(step, sets=(step.sets[0], UNREAD))
    return Partition(part.keys, part.initial, steps)


def unique_facts(part: Partition) -> set[Fact]:
    """Return the values that appear at most once in any order.

    Such a value is either written by exactly one step, or is an initial value that no step writes.
    """
    counts = Counter(step.sets for step in part.steps if step.sets is not None)
    counts.update(enumerate(part.initial))
    return {fact for fact, count in counts.items() if count == 1}


def _with_returns(steps: list[Step], unique: set[Fact]) -> list[Step]:
    """Infer a return time for each indeterminate step whose value was read.

    The inferred time is the time of the first response that contains the value.
    """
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
        for fact in step.finds:  # the values that this step read must also have been written by then
            first[fact] = min(returned, first.get(fact, returned))
            if fact in by_fact:
                seen.append(fact)
    return steps


def _without_unread(steps: list[Step], unique: set[Fact]) -> list[Step]:
    """Omit the indeterminate steps whose values no other step depends on."""
    missed = {slot for step in steps for slot, _ in step.misses}
    removable = {
        step.sets: step
        for step in steps
        if step.open and step.sets is not None and step.sets in unique and step.sets[0] not in missed
    }
    needed = [fact for step in steps if step.sets not in removable for fact in step.finds]
    while needed:
        step = removable.pop(needed.pop(), None)
        if step is not None:
            needed.extend(step.finds)
    return [step for step in steps if not (step.open and (step.sets is None or step.sets in removable))]


def readers_by_fact(part: Partition) -> dict[Fact, list[Step]]:
    """Map each value that can't reappear to the completed steps that read it, in call order.

    A value that is set only once never reappears. A search can therefore abandon any order that overwrites the value
    before all of these steps have run.
    """
    steps_by_fact: dict[Fact, list[Step]] = {fact: [] for fact in unique_facts(part)}
    for step in part.steps:
        if not step.open:
            for fact in step.finds:
                if fact in steps_by_fact:
                    steps_by_fact[fact].append(step)
    return {fact: steps for fact, steps in steps_by_fact.items() if steps}
