"""Simplifies a part before a search. Open operations, not length, are what make a history hard to check.

This is sound for values that only one operation of the part sets, which is why loads write unique ones. An open
operation whose value was found must have happened before the first answer that shows it. One whose value was never
found can be left out, unless an operation that did *not* find a value may need it. Times inside the servers are not
used.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from typing import Final

from raftsim.check.client_history.independent_histories import Partition, Step
from raftsim.check.client_history.models import Fact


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


def finders(part: Partition) -> dict[Fact, list[Step]]:
    """For every value that cannot come back, the answered steps that found it, in the order of their calls.

    A value that is set only once never comes back. So a search can abandon any order that replaces it before all of
    these steps have happened.
    """
    steps_by_fact: dict[Fact, list[Step]] = {fact: [] for fact in unique_facts(part)}
    for step in part.steps:
        if not step.open:
            for fact in step.finds:
                if fact in steps_by_fact:
                    steps_by_fact[fact].append(step)
    return {fact: steps for fact, steps in steps_by_fact.items() if steps}
