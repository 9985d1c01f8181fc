"""Check a custom state machine by comparing every server's results against a reference machine.

The reference applies every command and never restarts, so it never needs a snapshot. If a server returns a different
result, then either a snapshot lost part of its state, or `apply` depends on something other than the commands.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from typing import Any, Final

from raftsim.machine.base import (
    Lease,
    Listener,
    Machine,
    Slices,
    lease_keeping,
    leasing,
    report_changes,
    run_to_completion,
)
from raftsim.server.requests import OK, Command
from raftsim.sim.sample_requests import ANY_MACHINE, Samples, plain_answer, request_text
from raftsim.trace.command_text import unwrap_command
from raftsim.trace.events import REQUEST, Event

EQUAL_ANSWERS: Final = "equal answers"  # the name that violations report for this check


@dataclass(frozen=True, slots=True)
class Replacement:
    """A state that an operator restored, and the restore's arguments for `LeaseKeeping`."""

    chunks: list[bytes]
    keeps_leases: bool
    same_history: bool

    def apply_to(self, machine: Machine, index: int) -> Slices[None]:
        keeper = lease_keeping(machine)
        if keeper is not None:
            keeper.keep_leases(keep=self.keeps_leases, same_history=self.same_history)
        return machine.replace(index, iter(self.chunks))


class Reference:
    """The reference state machine. On the first wrong result, it calls `report` with the server name and a message."""

    def __init__(self, new_machine: Callable[[], Machine], report: Callable[[str, str], None]) -> None:
        self.index = 0  # the index of the last applied entry
        self._new_machine = new_machine
        self._machine = new_machine()
        self.samples = Samples(self._machine)
        self._report = report
        self._work: dict[int, bytes | Replacement] = {}  # keyed by index, in order
        self._results: dict[int, Any] = {}
        self._known_results: set[tuple[bytes, str]] = set()  # (command, result) pairs
        self._client_commands: dict[tuple[str, int], bytes] = {}  # client commands, keyed by server and request number
        self._ended = False

    def compared(self, name: str) -> Machine:
        """Create a state machine for server `name` whose results are checked against the reference."""
        return ComparedMachine(self._new_machine(), self, name)

    def end(self) -> None:
        """Stop comparing results. After recovery from quorum loss, an index may hold a different command."""
        self._ended = True

    def applied(self, name: str, index: int, data: bytes, result: Any, *, restored: bool) -> None:
        """Check a server's result for the command at `index`. `restored` is true if its state came from a snapshot."""
        if self._ended:
            return
        if index > self.index:
            expected = self._results[index] = plain_answer(self._machine.apply(index, data))
            self._known_results.add((data, repr(expected)))
            self._work[index] = data
            self.index = index
        if index in self._results:
            actual = _unwrap_result(data, plain_answer(result))
            expected = _unwrap_result(data, self._results[index])
            self._compare(name, f"'{request_text(data)}' at index {index}", actual, expected, restored=restored)

    def replaced(self, index: int, replacement: Replacement) -> None:
        """Apply an operator's restore, which replaces the state at `index`."""
        if index > self.index and not self._ended:
            run_to_completion(replacement.apply_to(self._machine, index))
            self._work[index] = replacement
            self.index = index

    def queried(self, name: str, query: tuple[Any, ...], result: Any, *, restored: bool) -> None:
        """Check a query result from a server that has applied every command."""
        if not self._ended:
            actual = plain_answer(result)
            expected = plain_answer(self._machine.query(query))
            self._compare(name, f"{request_text(query)} after index {self.index}", actual, expected, restored=restored)

    def observe(self, event: Event) -> None:
        """Check that each client receives the result of its own command."""
        number, subject = event.subject
        if event.kind == REQUEST:
            if isinstance(subject, Command):
                self._client_commands[event.node, number] = subject.data
            return
        data = self._client_commands.pop((event.node, number), None)
        if data is None or subject.kind != OK or self._ended:
            return
        result = plain_answer(subject.value)
        if unwrap_command(data) is not None and (data, repr(result)) not in self._known_results:
            response = f"{_unwrap_result(data, result)!r} to a client for '{request_text(data)}'"
            self._report_mismatch(
                event.node, f"{event.node} returned {response}, but that command never produced this result"
            )

    def _compare(self, name: str, request: str, result: Any, expected: Any, *, restored: bool) -> None:
        if result != expected:
            cause = self._cause(restored=restored)
            self._report_mismatch(name, f"{name} returned {result!r} instead of {expected!r} for {request}: {cause}")

    def _report_mismatch(self, name: str, message: str) -> None:
        self._ended = True  # Report only the first mismatch, because it would cause any later ones.
        self._report(name, message)

    def _cause(self, *, restored: bool) -> str:
        """Describe the likely cause of a mismatch.

        Replays the commands on a fresh machine. If that machine also differs from the reference, snapshots aren't to
        blame.
        """
        replay = self._new_machine()
        for index, work in self._work.items():
            if isinstance(work, Replacement):
                run_to_completion(work.apply_to(replay, index))
            elif plain_answer(replay.apply(index, work)) != self._results[index]:
                return "the same commands produce different results"
        return (
            "its snapshot is missing part of the state"
            if restored
            else "its state depends on something other than the commands"
        )


class ComparedMachine:
    """A transparent wrapper that reports the results of a server's state machine to the reference."""

    def __init__(self, machine: Machine, reference: Reference, name: str) -> None:
        self._machine = machine
        self._leasing = leasing(machine)
        self._reference = reference
        self._name = name
        self._index = 0  # the index of the last applied command, or 0 if a snapshot has been restored since
        self._restored = False
        self._needs_query = False  # whether the restored state has yet to be queried
        self._keeps_leases = False
        self._restores_same_history = False

    def listen(self, listener: Listener) -> None:
        """See `EventSource`."""
        report_changes(self._machine, listener)

    def leases(self) -> dict[tuple[str, str], Lease]:
        """See `Leasing`."""
        return {} if self._leasing is None else self._leasing.leases()

    def keep_leases(self, *, keep: bool, same_history: bool) -> None:
        """See `LeaseKeeping`."""
        self._keeps_leases = keep
        self._restores_same_history = same_history

    def check_command(self, data: bytes) -> int | None:
        return self._machine.check_command(data)

    def apply(self, index: int, data: bytes) -> Any:
        result = self._machine.apply(index, data)
        self._index = index
        self._reference.applied(self._name, index, data, result, restored=self._restored)
        if self._needs_query and index == self._reference.index:
            self._needs_query = False
            for query in self._reference.samples.queries:
                if query != ANY_MACHINE:
                    self.query(query)
        return result

    def query(self, query: tuple[Any, ...]) -> Any:
        result = self._machine.query(query)
        if self._index and self._index == self._reference.index:
            self._reference.queried(self._name, query, result, restored=self._restored)
        return result

    def snapshot(self) -> Iterator[bytes]:
        return self._machine.snapshot()

    def restore(self, state: Iterable[bytes]) -> Slices[None]:
        yield from self._machine.restore(state)
        self._index = 0
        self._restored = True
        self._needs_query = True

    def replace(self, index: int, state: Iterable[bytes]) -> Slices[None]:
        replacement = Replacement(list(state), self._keeps_leases, self._restores_same_history)
        yield from replacement.apply_to(self._machine, index)
        self._reference.replaced(index, replacement)
        self._index = index
        self._restored = False


def _unwrap_result(data: bytes, result: Any) -> Any:
    """Unwrap a result from its session envelope, if it has one."""
    return result.get("value") if unwrap_command(data) != data and isinstance(result, dict) else result
