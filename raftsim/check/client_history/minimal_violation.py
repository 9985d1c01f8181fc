"""Reduce a non-linearizable history to a minimal counterexample that can be verified by hand."""

from collections.abc import Sequence

from raftsim.check.client_history.linearizable import linearizable
from raftsim.check.client_history.models import Model
from raftsim.check.client_history.operation import Operation
from raftsim.check.client_history.verdict import VIOLATED, Counterexample
from raftsim.check.ddmin import ddmin


def minimal_violation(counterexample: Counterexample, model: Model) -> list[Operation]:
    """Return a minimal non-linearizable subset of the counterexample, ending with the impossible operation.

    A write can be omitted only if no remaining operation read its value. Otherwise, the subset would be illegal for a
    different reason. All writes are retained if a remaining operation reports a value that it did *not* find.
    """
    others = [operation for operation in counterexample.prefix if operation is not counterexample.last]
    effects = {id(operation): model.effect(operation, counterexample.keys) for operation in counterexample.prefix}
    written = {effects[id(operation)].sets for operation in others}

    def is_violation(part: Sequence[Operation]) -> bool:
        remaining = [effects[id(operation)] for operation in (*part, counterexample.last)]
        if any(effect.misses for effect in remaining):
            needed = written
        else:
            needed = written & {fact for effect in remaining for fact in effect.finds}
        remaining_writes = {effect.sets for effect in remaining}
        if not needed <= remaining_writes | {None}:
            return False
        return linearizable([*part, counterexample.last], model).verdict == VIOLATED

    return [*ddmin(others, is_violation), counterexample.last]
