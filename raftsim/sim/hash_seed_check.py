"""Finds a custom state machine's dependence on the hash seed or the date, which every simulated server shares.

Two other processes with fixed seeds and clocks replay the commands. They're compared with each other, not with this
process, so the verdict depends neither on this process's seed nor on anything that a test has patched.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import astuple
from typing import Any, Protocol, runtime_checkable

from raftsim.machine.base import Machine
from raftsim.machine.differences import result_text, state_difference
from raftsim.machine.user_errors import USER_ERRORS, CannotReplay, describe_error
from raftsim.sim.machine_history import History, Replacement, describe_request, perform, unwrap_result
from raftsim.sim.state_audit import Budget, state_or_none

Step = tuple[Any, bytes | None]  # a result, and the state after it if that was encoded


@runtime_checkable
class Importable(Protocol):
    """A factory whose state machine other processes can create."""

    def __call__(self) -> Machine: ...

    def replay_elsewhere(self, history: list[Any]) -> Sequence[Sequence[Step]]:
        """Return the result of `replay` in each of the two processes. Raises CannotReplay."""


def hash_seed_dependence(new_machine: object, history: History) -> str:
    """Describe the first difference between the two processes, or return "". Raises CannotReplay."""
    if not isinstance(new_machine, Importable):
        raise CannotReplay("the state machine has no name to import it by")
    plain = [(index, work if isinstance(work, bytes) else astuple(work)) for index, work in history.items()]
    first, second = new_machine.replay_elsewhere(plain)
    for (index, work), (result, state), (expected, expected_state) in zip(history.items(), first, second, strict=False):
        if result != expected and repr(result) != repr(expected):
            machine = new_machine()
            difference = f"the result is {result_text(machine, result)} instead of {result_text(machine, expected)}"
        elif state is not None and expected_state is not None and state != expected_state:
            machine = new_machine()
            difference = state_difference(machine, state, expected_state)
        else:
            continue
        return (
            f"two processes differ after {describe_request(machine, work)} at index {index}: {difference}. "
            "Each live server has its own clock and hash seed, so don't rely on the time, hash(), or the order of a set"
        )
    return ""


def replay(machine: Machine, history: list[Any]) -> list[Step]:
    """Apply the plain form of a history, up to the first exception."""
    steps: list[Step] = []
    budget = Budget()
    for index, work in history:
        try:
            if isinstance(work, bytes):
                result = unwrap_result(work, perform(machine, index, work))
            else:
                result = perform(machine, index, Replacement(*work))
        except USER_ERRORS as error:
            steps.append((describe_error(error), None))
            break
        state = state_or_none(machine) if budget.allows_check() or index == history[-1][0] else None
        steps.append((result, state and budget.spend(state)))
    return steps
