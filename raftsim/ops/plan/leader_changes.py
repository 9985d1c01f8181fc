"""Finds the steps that may replace the leader, although a simulation can show that they don't.

A simulation picks one leader. The real one can be any voter if the model doesn't specify it, or after an election.
"""

from collections.abc import Iterator, Sequence
from typing import Final

from raftsim.ops.plan.forecast import Prediction
from raftsim.ops.plan.step_effects import Move

_ENDS_LEADERSHIP: Final = frozenset({"stop", "crash", "power_off", "wipe", "demote", "leave", "remove running"})


def uncertain_leader_changes(leader: str, predictions: Sequence[Prediction]) -> Iterator[int]:
    """Yield the number of each step whose downtime depends on which of several servers is the leader.

    `leader` is the leader before the first step, or "" if it's unknown.
    """
    candidates = frozenset({leader}) if leader else _voters_up(predictions[0])
    for number, prediction in enumerate(predictions[1:], 1):
        if prediction.moves is None:  # The step selects by role, so the simulation shows whether it hits the leader.
            candidates = _known_leaders(prediction) or _voters_up(prediction)
        elif any(_replaces(candidate, move) for move in prediction.moves for candidate in candidates):
            if len(candidates) > 1:
                yield number
            deposed = candidates if len(candidates) == 1 else frozenset()
            candidates = _known_leaders(prediction) or _voters_up(prediction) - deposed


def _replaces(leader: str, move: Move) -> bool:
    if move.operation == "transfer":
        return move.server != leader
    return move.operation in _ENDS_LEADERSHIP and move.server == leader


def _voters_up(prediction: Prediction) -> frozenset[str]:
    return frozenset(name for state in prediction.after_step for name in state.voters_up)


def _known_leaders(prediction: Prediction) -> frozenset[str]:
    """Return the leaders of the states after the step, or an empty set unless every state has one."""
    leaders = frozenset(state.leader for state in prediction.after_step)
    return frozenset() if "" in leaders else leaders
