"""Checks of a custom state machine's state, which find a bug at the request that causes it.

A plain class's fingerprint shows whether a query or a rejected command has changed its state. That check runs every
time, even on a large state, because a later command could overwrite the change. The other checks take a snapshot.
To keep their cost linear, a run has a budget of bytes that grows with every request. A small state gets them every
time, and a large one at intervals.
"""

from collections.abc import Callable
from typing import Any, Final

from raftsim.machine.base import Machine, run_to_completion
from raftsim.machine.differences import (
    fingerprint_difference,
    fingerprint_or_none,
    result_text,
    state_difference,
    state_of,
    type_difference,
)
from raftsim.machine.plain_class import Adapter, Loss, adapter_in, without_sessions
from raftsim.machine.user_errors import USER_ERRORS, MachineError, describe_error
from raftsim.server.node_settings import NodeSettings
from raftsim.sim.machine_history import describe_request, unwrap_result
from raftsim.sim.sample_requests import plain_answer
from raftsim.trace.command_text import unwrap_command

_INITIAL_BYTES: Final = 256 << 10
_BYTES_PER_REQUEST: Final = 128
_LARGE_STATE_BYTES: Final = 64 << 10
_LIVE_THRESHOLD: Final = NodeSettings().snapshot_threshold_entries
_NOT_RESTORED: Final = "Keep all state in fields, and don't rely on the order of a set"


class Budget:
    """Decides when a state may be encoded."""

    def __init__(self) -> None:
        self._bytes = _INITIAL_BYTES

    def allows_check(self) -> bool:
        """Call this once for each request."""
        self._bytes += _BYTES_PER_REQUEST
        return self._bytes > 0

    def spend(self, state: bytes) -> bytes:
        self._bytes -= len(state)
        return state


class Fingerprint:
    """A plain class's fingerprint, which is only taken when a check needs it. Call `expire` if the state may change."""

    def __init__(self, adapter: Adapter | None) -> None:
        self.size_bytes = 0  # of the last one that was taken
        self.age = 0  # the number of times that it has expired since
        self._adapter = adapter
        self._value: bytes | None = None

    def current(self) -> bytes | None:
        if self._value is None:
            self._value = fingerprint_or_none(self._adapter)
            self.age = 0
            if self._value is not None:
                self.size_bytes = len(self._value)
        return self._value

    def expire(self) -> None:
        self._value = None
        self.age += 1

    def change_since(self, before: bytes | None) -> str:
        """Take a new fingerprint, and describe how it differs from `before`."""
        self.expire()
        return fingerprint_difference(self._adapter, self.current(), before)


def state_or_none(machine: Machine) -> bytes | None:
    """Return the state, unless it can't be encoded. A server reports that when it needs a snapshot."""
    try:
        return state_of(machine)
    except USER_ERRORS:
        return None


class StateAudit:
    """Runs the requests of the reference `machine`, and keeps the first problem that it finds in `failure`.

    `states` has the state after each index that was checked. A plain class also runs each checked request on a copy
    that was just restored from a snapshot. `skipped` counts the requests that the budget didn't cover,
    and `checks_all` lifts the budget.
    """

    def __init__(self, machine: Machine, new_machine: Callable[[], Machine], *, checks_all: bool = False) -> None:
        self.states: dict[int, bytes] = {}
        self.failure: MachineError | None = None
        self.skipped = 0
        self.harmless_loss = ""  # the description of the first one
        self._machine = machine
        self._new_machine = new_machine
        self._checks_all = checks_all
        self._adapter = adapter_in(machine)
        self._budget = Budget()
        self._fingerprints: dict[int, bytes | None] = {}  # of `states`
        self._call_counts: dict[bytes, int] = {}  # by method
        self._fingerprint = Fingerprint(self._adapter)
        self._fingerprint.current()
        self._last_state: tuple[bytes | None, bytes] = (None, b"")  # a fingerprint, and the result of `state_of`
        self._losses: list[Loss] = []  # what a rejection wouldn't bring to its caller
        if self._adapter is not None:
            self._adapter.watch_rejections(self._losses.append)

    @property
    def fingerprint(self) -> bytes | None:
        return self._fingerprint.current()

    @property
    def size_bytes(self) -> int:
        """The size of the last fingerprint that was taken."""
        return self._fingerprint.size_bytes

    def interval(self) -> int:
        """Return how many commands should share the cost of encoding a large plain class. It's 0 for other states."""
        size_bytes = self.size_bytes
        return 0 if size_bytes <= _LARGE_STATE_BYTES else min(size_bytes // _BYTES_PER_REQUEST, _LIVE_THRESHOLD)

    def note_replacement(self) -> None:
        """Call this if anything but `apply` has changed the machine."""
        self._fingerprint.expire()
        self._fingerprint.current()

    def users_object(self, machine: Machine) -> Any:
        """Return the instance of the user's class inside a copy of the state machine."""
        inner: Any = without_sessions(machine)
        return inner if self._adapter is None else inner.state

    def sample_state(self, machine: Machine) -> bytes | None:
        """Return a copy's state, if the budget allows."""
        state = state_or_none(machine) if self._budget.allows_check() else None
        return None if state is None else self._budget.spend(state)

    def has_fingerprint_of(self, machine: Machine, index: int) -> bool:
        """Return whether a fingerprint shows that a copy's state equals `states[index]`, which saves a snapshot."""
        expected = self._fingerprints.get(index)
        inner: Any = without_sessions(machine)
        return expected is not None and fingerprint_or_none(inner) == expected

    def apply(self, index: int, data: bytes, *, is_accepted: bool = False) -> Any:
        """Set `is_accepted` if another replica didn't reject the command. The caller must compare the two results."""
        machine, adapter = self._machine, self._adapter
        copy = self._copy_for(data)
        before = None if is_accepted else self.fingerprint
        self._fingerprint.expire()
        result = plain_answer(machine.apply(index, data))
        if adapter is None:
            if (state := self.sample_state(machine)) is not None:
                self.states[index] = state
            else:
                self.skipped += 1
            return result
        response = unwrap_result(data, result)
        if adapter.is_rejection(response) and (change := self._fingerprint.change_since(before)):
            self._fail(data, f"changed the state before it raised {result_text(machine, response)}: {change}")
        self._check_rejection(data)
        if self.size_bytes <= _LARGE_STATE_BYTES and not adapter.fits_hints():
            self._saved_state(data)  # No fingerprint shows an exact type or the sharing.
        if copy is not None:
            self._check_command(copy, index, data, response)
        if self._fingerprint.age >= self.interval():
            self._fingerprint.current()  # The state may have become large, or small again.
        return result

    def query(self, query: tuple[Any, ...]) -> Any:
        copy, before = self._copy_for(query), self.fingerprint
        try:
            result = plain_answer(self._machine.query(query))
        finally:
            if change := self._fingerprint.change_since(before):
                self._fail(query, f"is a query, but it changed the state: {change}")
        self._check_rejection(query)
        if copy is not None:
            self._check_result(query, lambda: plain_answer(copy.query(query)), result)
        return result

    def _check_rejection(self, request: bytes | tuple[Any, ...]) -> None:
        for loss in self._losses:
            if loss.is_harmless:
                self.harmless_loss = self.harmless_loss or loss.description
            else:
                self._fail(request, f"was rejected, but {loss.description}")
        self._losses.clear()

    def _known_state(self) -> bytes | None:
        """Return the last result of `state_of`, if the state hasn't changed since."""
        fingerprint, state = self._last_state
        return state if fingerprint is not None and fingerprint == self.fingerprint else None

    def _saved_state(self, command: bytes) -> bytes | None:
        try:
            return state_of(self._machine)
        except USER_ERRORS as error:
            self._fail(command, f"left a state that can't be saved: {describe_error(error)}", error)
            return None

    def _check_command(self, copy: Machine, index: int, data: bytes, result: Any) -> None:
        machine = self._machine
        if (after := self._known_state() or self._saved_state(data)) is None:
            return
        self.states[index] = after
        self._fingerprints[index] = self.fingerprint
        self._last_state = (self._fingerprints[index], after)
        self._check_result(data, lambda: unwrap_result(data, plain_answer(copy.apply(index, data))), result)
        if self.has_fingerprint_of(copy, index):
            return
        if (copied := state_or_none(copy)) is not None and copied != after:
            difference = state_difference(machine, copied, after)
            self._fail_restart(data, f"has another effect after a restart from a snapshot: {difference}")

    def _check_result(self, request: bytes | tuple[Any, ...], run_on_copy: Callable[[], Any], expected: Any) -> None:
        try:
            actual = run_on_copy()
        except USER_ERRORS as error:
            self._fail_restart(request, f"fails after a restart from a snapshot: {describe_error(error)}", error)
            return
        if actual != expected:
            results = f"{result_text(self._machine, actual)} instead of {result_text(self._machine, expected)}"
            self._fail_restart(request, f"returns {results} after a restart from a snapshot")

    def _fail_restart(self, request: bytes | tuple[Any, ...], problem: str, cause: BaseException | None = None) -> None:
        self._fail(request, f"{problem}. {self._conversion_note()}{_NOT_RESTORED}", cause)

    def _conversion_note(self) -> str:
        """Return a sentence about a value that doesn't have its hint's exact type, such as 0 in a float field."""
        copy, state = self._restored_copy(), self.users_object(self._machine)
        difference = "" if copy is None else type_difference(type(state).__name__, self.users_object(copy), state)
        return difference and f"{difference}. "

    def _copy_for(self, request: bytes | tuple[Any, ...]) -> Machine | None:
        """Return a restored copy to repeat a request on, if it's due for that check."""
        if self._adapter is None:
            return None
        if self._checks_all or self._budget.allows_check() or self._is_overdue(request):
            return self._restored_copy()
        self.skipped += 1
        return None

    def _is_overdue(self, request: bytes | tuple[Any, ...]) -> bool:
        """Select each method's first, second, fourth, and so on, of the calls that exceed the budget."""
        call = unwrap_command(request) if isinstance(request, bytes) else str(request[-1]).encode(errors="replace")
        method = (call or b"").partition(b" ")[0]
        count = self._call_counts[method] = self._call_counts.get(method, 0) + 1
        return count & (count - 1) == 0

    def _restored_copy(self) -> Machine | None:
        machine, copy = self._machine, self._new_machine()
        try:
            known = self._known_state() if without_sessions(machine) is machine else None
            snapshot = known or b"".join(machine.snapshot())
            run_to_completion(copy.restore([self._budget.spend(snapshot)]))
        except USER_ERRORS as error:
            message = f"the state can't be saved and restored: {describe_error(error)}"
            self.failure = self.failure or MachineError(message, error)
            return None
        return copy

    def _fail(self, request: bytes | tuple[Any, ...], problem: str, cause: BaseException | None = None) -> None:
        self.failure = self.failure or MachineError(f"{describe_request(self._machine, request)} {problem}", cause)
