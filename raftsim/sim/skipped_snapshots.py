"""Finds what frequent snapshots would have found, in a run that skipped them because its plain class was large.

Snapshots show that replicas differ, or that a state can't be saved and restored. `Checkpoints` looks for both during
the run, with fingerprints. `Replay` checks both on a replay of the whole history, and then bisects the history for the
command that's to blame.
"""

from bisect import bisect_left
from collections.abc import Callable, Sequence
from typing import Final, NamedTuple

from raftsim.machine.base import Machine, run_to_completion
from raftsim.machine.differences import fingerprint_or_none, state_difference, state_of
from raftsim.machine.plain_class import Adapter, adapter_in, without_sessions
from raftsim.machine.user_errors import USER_ERRORS, describe_error
from raftsim.sim.machine_history import History, describe_request, perform
from raftsim.sim.state_audit import StateAudit, state_or_none

_CHECKPOINT_BYTES_PER_COMMAND: Final = 8 << 10  # Checking this much takes about as long as simulating a command.
_KEPT_CHECKPOINTS: Final = 8


class Replica(NamedTuple):
    """A state machine after index `applied`. `restored_before` is the first index since its last restore, or 0."""

    name: str
    machine: Machine
    applied: int
    restored_before: int


class Problem(NamedTuple):
    name: str
    message: str
    error: BaseException | None = None


def reload(machine: Machine) -> BaseException | None:
    """Restore a plain class from its own snapshot. Returns the exception if that fails."""
    try:
        run_to_completion(without_sessions(machine).restore([state_of(machine)]))
    except USER_ERRORS as error:
        return error
    return None


def is_restorable(adapter: Adapter | None, fingerprint: bytes | None) -> bool:
    if adapter is None or fingerprint is None:
        return False
    try:
        adapter.check_fingerprint(fingerprint)
    except USER_ERRORS:
        return False
    return True


class Checkpoints:
    """The reference's latest `fingerprints` by index, at intervals that keep their cost per command constant.

    A fingerprint is None if the state doesn't seem to be restorable.
    """

    def __init__(self, audit: StateAudit, adapter: Adapter | None) -> None:
        self.fingerprints: dict[int, bytes | None] = {}
        self._audit = audit
        self._adapter = adapter
        self._commands = 0  # since the last checkpoint

    def applied(self, index: int) -> None:
        self._commands += 1
        if self._commands < self._audit.size_bytes // _CHECKPOINT_BYTES_PER_COMMAND:
            return
        self._commands = 0
        fingerprint = self._audit.fingerprint
        self.fingerprints[index] = fingerprint if is_restorable(self._adapter, fingerprint) else None
        if len(self.fingerprints) > _KEPT_CHECKPOINTS:
            del self.fingerprints[min(self.fingerprints)]


class Replay:
    def __init__(self, new_machine: Callable[[], Machine], history: History) -> None:
        self._new_machine = new_machine
        self._history = history

    def first_problem(self, replicas: Sequence[Replica]) -> Problem | None:
        """Compare each replica with the replay, and check that the latest state can be saved and restored."""
        machine, replayed = self._new_machine(), 0
        for replica in sorted(replicas, key=lambda replica: replica.applied):
            try:
                self._advance(machine, replayed, replica.applied)
            except USER_ERRORS as error:
                problem = f"a replay of the commands that {replica.name} applied raised {describe_error(error)}"
                return Problem(replica.name, f"{problem}: the same commands produce different results", error)
            replayed = replica.applied
            if difference := _difference(replica.machine, machine):
                return Problem(replica.name, self._explain_difference(replica, difference))
        return self.first_unsaved(replicas[0].name, replayed, machine) if replicas else None

    def first_unsaved(self, name: str, last: int, machine: Machine | None = None) -> Problem | None:
        """If the state at `last` can't be saved and restored, find the command to blame. `machine` has that state."""
        machine = machine or self._machine_at(last)
        if (failure := reload(machine)) is None:
            return None
        index = self._first_index(last, lambda index: reload(self._machine_at(index)) is not None)
        message = f"the state can't be saved and restored {self._moment(machine, index)}"
        return Problem(name, f"{message}: {describe_error(failure)}", failure)

    def _explain_difference(self, replica: Replica, difference: str) -> str:
        index, cause = replica.applied, "its state depends on something other than the commands"
        if located := self._locate(index, 0):
            (index, difference), cause = located, "the same commands produce different states"
        elif replica.restored_before and (located := self._locate(index, replica.restored_before)):
            (index, difference), cause = located, "its snapshot is missing part of the state"
        moment = self._moment(replica.machine, index) if located else f"by index {index}"
        return f"{replica.name} differs from another replica {moment}: {difference}: {cause}"

    def _locate(self, last: int, restored_before: int) -> tuple[int, str] | None:
        """Return an index at which two replays start to differ, and how. Only one of them is restored."""
        differences: dict[int, str] = {}

        def differs(index: int) -> bool:
            differences[index] = _difference(self._machine_at(index, restored_before), self._machine_at(index))
            return bool(differences[index])

        try:
            index = self._first_index(last, differs) if differs(last) else 0
        except USER_ERRORS:
            return None  # The commands aren't repeatable.
        return (index, differences[index]) if index else None

    def _first_index(self, last: int, is_wrong: Callable[[int], bool]) -> int:
        """Bisect the history up to `last`, where the state is known to be wrong."""
        earlier = [index for index in self._history if index < last]
        return [*earlier, last][bisect_left(earlier, x=True, key=is_wrong)]

    def _machine_at(self, index: int, restored_before: int = 0) -> Machine:
        machine, replayed = self._new_machine(), 0
        if 0 < restored_before <= index:
            replayed = restored_before - 1
            self._advance(machine, 0, replayed)
            reload(machine)
        self._advance(machine, replayed, index)
        return machine

    def _advance(self, machine: Machine, replayed: int, last: int) -> None:
        for index, work in self._history.items():
            if replayed < index <= last:
                perform(machine, index, work)

    def _moment(self, machine: Machine, index: int) -> str:
        return f"after {describe_request(machine, self._history[index])} at index {index}"


def _difference(actual: Machine, expected: Machine) -> str:
    """Return "" if the states are equal, or if the expected one can't be saved."""
    if fingerprint_or_none(adapter_in(actual)) == fingerprint_or_none(adapter_in(expected)):
        return ""
    if (expected_state := state_or_none(expected)) is None:
        return ""
    try:
        state = state_of(actual)
    except USER_ERRORS as error:
        return f"its state can't be saved ({describe_error(error)})"
    return "" if state == expected_state else state_difference(actual, state, expected_state)
