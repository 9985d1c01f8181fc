"""Finds a custom state machine's dependence on the hash seed or the date, which every simulated server shares.

Two other processes with fixed seeds and clocks replay the commands. They're compared with each other, not with this
process, so the verdict depends neither on this process's seed nor on anything that a test has patched.
"""

from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager
from dataclasses import astuple
from typing import Any, Final, Protocol, runtime_checkable

from raftsim.machine.base import Machine
from raftsim.machine.differences import result_text, state_difference
from raftsim.machine.plain_class import adapter_in
from raftsim.machine.user_errors import USER_ERRORS, CannotReplay, describe_error
from raftsim.sim.machine_history import Replacement, describe_request, perform, unwrap_result
from raftsim.sim.sample_requests import plain_answer
from raftsim.sim.state_audit import Budget, state_or_none

REPLAY: Final = "replay"  # the name of this check
NOT_REPLAYED: Final = "dependence on the hash seed wasn't checked"

Work = bytes | tuple[Any, ...] | Replacement  # a command, a query, or an operator's restore
Step = tuple[Any, bytes | None, bool]  # a result, the state after it if that was encoded, and whether it's an error


@runtime_checkable
class Importable(Protocol):
    """A factory whose state machine other processes can create."""

    def __call__(self) -> Machine: ...

    def replay_elsewhere(self, history: list[Any]) -> Sequence[Sequence[Step]]:
        """Return the result of `replay` in each of the two processes. Raises CannotReplay."""


def hash_seed_dependence(new_machine: object, history: Mapping[int, Work]) -> str:
    """Describe the first difference between the two processes, or return "". Raises CannotReplay."""
    if not isinstance(new_machine, Importable):
        raise CannotReplay("the state machine has no name to import it by")
    plain = [(index, _plain(work)) for index, work in history.items()]
    first, second = new_machine.replay_elsewhere(plain)
    for (index, work), step, other_step in zip(history.items(), first, second, strict=False):
        (result, state, is_error), (expected, expected_state, _) = step, other_step
        if result != expected and repr(result) != repr(expected):
            machine = new_machine()
            difference = f"the result is {result_text(machine, result)} instead of {result_text(machine, expected)}"
        elif state is not None and expected_state is not None and state != expected_state:
            machine = new_machine()
            difference = state_difference(machine, state, expected_state)
        elif is_error:  # The command worked in this process, and the replay ends here.
            raise CannotReplay(f"a command failed in the other processes: {result}")
        else:
            continue
        return (
            f"two processes differ after {describe_request(machine, work)} at index {index}: {difference}. "
            "Each live server has its own clock and hash seed, so don't rely on the time, hash(), or the order of a set"
        )
    return ""


def _plain(work: Work) -> Any:
    if isinstance(work, bytes):
        return work
    return {"query": work} if isinstance(work, tuple) else astuple(work)


def replay(machine: Machine, history: list[Any], shared_time: Callable[[], AbstractContextManager[None]]) -> list[Step]:
    """Apply the plain form of a history, up to the first failed command.

    Queries run inside `shared_time`, because one that reads the clock can't make the replicas diverge.
    """
    steps: list[Step] = []
    budget, adapter = Budget(), adapter_in(machine)
    for index, work in history:
        try:
            if isinstance(work, bytes):
                result = unwrap_result(work, perform(machine, index, work))
            elif isinstance(work, dict):
                with shared_time():
                    result = _answer(machine, tuple(work["query"]))
            else:
                result = perform(machine, index, Replacement(*work))
        except USER_ERRORS as error:
            steps.append((describe_error(error), None, True))
            break
        may_differ = not isinstance(work, dict) and not (adapter is not None and adapter.is_rejection(result))
        is_due = (may_differ and budget.allows_check()) or index == history[-1][0]
        state = state_or_none(machine) if is_due else None
        steps.append((result, state and budget.spend(state), False))
    return steps


def _answer(machine: Machine, query: tuple[Any, ...]) -> Any:
    try:
        return plain_answer(machine.query(query))
    except USER_ERRORS as error:
        return type(error).__name__
