"""Check a custom state machine by comparing every server's results and states against a reference machine.

The reference applies every command and never restarts, so it never needs a snapshot. If a server returns a different
result, then either a snapshot lost part of its state, or `apply` depends on something other than the commands.
"""

from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from typing import Any, Final

from raftsim.machine.base import (
    InvalidRequest,
    Lease,
    Listener,
    Machine,
    Slices,
    apply_preparation,
    decoding_ahead,
    leasing,
    read_back_check,
    report_changes,
    require_slices,
    run_to_completion,
    snapshot_check,
)
from raftsim.machine.class_defaults import INITIAL_STATE, class_defaults
from raftsim.machine.differences import fingerprint_difference, result_text, state_difference
from raftsim.machine.plain_class import adapter_in
from raftsim.machine.user_errors import USER_ERRORS, CannotReplay, describe_error
from raftsim.server.requests import BAD_RESULT, OK, Command
from raftsim.sim.hash_seed_check import NOT_REPLAYED, REPLAY, hash_seed_dependence
from raftsim.sim.machine_history import History, Replacement, describe_request, perform, unwrap_result
from raftsim.sim.sample_requests import ANY_MACHINE, Samples, plain_answer, request_text
from raftsim.sim.skipped_snapshots import Checkpoints, Replay, Replica, is_restorable, reload
from raftsim.sim.state_audit import Fingerprint, StateAudit, state_or_none
from raftsim.sim.versions import Versions
from raftsim.trace.command_text import unwrap_command
from raftsim.trace.events import REQUEST, Event

EQUAL_ANSWERS: Final = "equal answers"  # the name that violations report for this check
LARGE_STATE: Final = "large state"  # a subject of `notes`


class Reference:
    """The reference state machine. On the first wrong result, it calls `report` with the server name and a message.

    `error` is the user's exception behind that report, if there is one. Each of the `invariants` is called with a
    server's instance of the user's class after every command. `refusals` has notes for a run that passes.
    """

    def __init__(
        self,
        new_machine: Callable[[], Machine],
        report: Callable[[str, str], None],
        new_previous: Callable[[], Machine] | None = None,
    ) -> None:
        self.index = 0  # the index of the last applied entry
        self._new_machine = new_machine
        self._machine = new_machine()
        # Clients use the previous version, because every server accepts its calls.
        self.samples = Samples(self._machine if new_previous is None else new_previous())
        self.error: BaseException | None = None
        self.invariants: dict[str, Callable[[Any], object]] = {}
        self.refusals: dict[str, str] = {}  # the first for each method and type of exception
        self.skipped_replay = ""  # a note, if the latest replay in other processes was impossible
        self.versions = None if new_previous is None else Versions(new_previous, new_machine, self._fail, self.refusals)
        self._audit = StateAudit(self._machine, new_machine)
        self._adapter = adapter_in(self._machine)
        self._checkpoints = Checkpoints(self._audit, self._adapter)
        self._adaptive_threshold = 0  # see `adapt_snapshots`
        self._has_skipped_snapshots = False
        self._servers: dict[str, ComparedMachine] = {}
        self._compared_indexes: dict[str, int] = {}  # by server, at its last comparison with a replay
        self._max_in_flight = 0  # client commands. It decays, so that an old burst doesn't excuse a later lag.
        self._replayed_index = 0
        self._report = report
        self._work: dict[int, bytes | Replacement] = {}  # keyed by index, in order
        self._results: dict[int, Any] = {}
        self._known_results: set[tuple[bytes, str]] = set()  # (command, result) pairs
        self._client_commands: dict[tuple[str, int], bytes] = {}  # client commands, keyed by server and request number
        self._ended = False
        self._has_failed = False

    def compared(self, name: str) -> Machine:
        """Create a state machine for server `name` whose results are checked against the reference."""
        machine = self._new_machine()
        self.check_final_states([name])
        self._compared_indexes.pop(name, None)
        compared = self._servers[name] = ComparedMachine(machine, self, name)
        return compared if self.versions is None else self.versions.machine_for(name, machine, compared)

    def users_object(self) -> Any:
        """Return the reference's instance of the user's class, which must not be changed."""
        return self._audit.users_object(self._machine)

    def history(self) -> History:
        return dict(self._work)

    def notes(self) -> dict[str, str]:
        """Describe, by subject, each check that didn't cover the whole run or found something harmless."""
        notes = {REPLAY: self.skipped_replay} if self.skipped_replay else {}
        if self._audit.harmless_loss:
            notes["rejection"] = self._audit.harmless_loss
        if self._audit.skipped:
            notes[LARGE_STATE] = "the state grew large, so only some requests were followed by a snapshot comparison"
        if self._has_skipped_snapshots:
            notes[LARGE_STATE] = "the state grew large, so the servers took fewer snapshots and compared it less often"
        return notes

    def adapt_snapshots(self, threshold_entries: int) -> None:
        """Let servers with this threshold skip most snapshots of a large plain class, unless they run two versions.

        `compare_checkpoint`, `check_final_states`, and `missed_snapshot` then look for what those would have revealed.
        """
        if self.versions is None:
            self._adaptive_threshold = threshold_entries

    def snapshot_interval(self) -> int:
        """See `machine.base.snapshot_spacing`."""
        interval = self._audit.interval() if self._adaptive_threshold and not self._ended else 0
        self._has_skipped_snapshots |= interval > self._adaptive_threshold
        return interval

    def missed_snapshot(self, index: int, *, is_first: bool) -> bool:
        """Return whether a server that applies `index` now would have restored one of the skipped snapshots instead.

        `is_first` means that it has just started. A healthy follower also trails by up to two batches of commands.
        """
        usual_lag = 0 if is_first else 2 * self._max_in_flight
        return self.index - index >= self._adaptive_threshold + usual_lag and self.snapshot_interval() > 0

    def check_final_states(self, names: Iterable[str] | None = None) -> bool:
        """Make up for skipped snapshots, and return whether that found a problem.

        Call this before the run ends, or these servers discard their states.
        """
        if self._ended or not self._has_skipped_snapshots:
            return False
        servers = [self._servers[name].replica() for name in names or self._servers if name in self._servers]
        replicas = [each for each in servers if each.applied not in (0, self._compared_indexes.get(each.name))]
        self._compared_indexes |= {each.name: each.applied for each in replicas}
        if replicas and (problem := Replay(self._new_machine, self._work).first_problem(replicas)):
            self._fail(*problem)
        return self._has_failed

    def compare_checkpoint(self, name: str, fingerprint: Fingerprint, index: int, data: bytes) -> None:
        """Check a server's state, if the reference has a checkpoint at this index."""
        if self._ended or index not in self._checkpoints.fingerprints or self._work[index] != data:
            return
        actual, expected = fingerprint.current(), self._checkpoints.fingerprints[index]
        if expected is not None and actual == expected:
            return
        if difference := fingerprint_difference(self._adapter, actual, expected):
            self.check_final_states([name])  # This finds the command that caused it, unless a replay happens to agree.
            cause = "the same commands produce different states"
            self._fail(name, f"{name} differs from another replica by index {index}: {difference}: {cause}")
        elif not is_restorable(self._adapter, actual):
            self.check_final_states([name])

    def reload(self, name: str, machine: Machine) -> None:
        """Restore a server's state machine from its own snapshot."""
        if (error := reload(machine)) is not None:
            self.check_final_states([name])  # This finds the command that caused it.
            self._fail(name, f"the state on {name} can't be saved and restored: {describe_error(error)}", error)

    def end(self) -> None:
        """Stop comparing results. After recovery from quorum loss, an index may hold a different command."""
        self.check_final_states()
        self._ended = True

    def applied(self, name: str, index: int, data: bytes, result: Any, *, restored: bool) -> None:
        """Check a server's result for the command at `index`. `restored` is true if its state came from a snapshot."""
        if self._ended:
            return
        actual = unwrap_result(data, plain_answer(result))
        if index > self.index:
            is_accepted = self._adapter is not None and not self._adapter.is_rejection(actual)
            expected = self._results[index] = self._audit.apply(index, data, is_accepted=is_accepted)
            self._known_results.add((data, repr(expected)))
            self._work[index] = data
            self.index = index
            if self.snapshot_interval():
                self._checkpoints.applied(index)
        if index in self._results:
            expected = unwrap_result(data, self._results[index])
            if not self._is_from_previous_version(data, actual):
                self._compare(name, data, f"at index {index}", actual, expected, restored=restored)

    def _is_from_previous_version(self, data: bytes, result: Any) -> bool:
        return self.versions is not None and (data, repr(result)) in self.versions.previous_results

    def check_state(self, name: str, machine: Machine, index: int, data: bytes, *, restored: bool) -> None:
        """Check a server's state, after `applied` has checked its result."""
        expected = self._audit.states.get(index)
        if expected is not None and not self._ended and self._work[index] == data:
            actual = expected if self._audit.has_fingerprint_of(machine, index) else state_or_none(machine)
            if actual is not None and actual != expected:
                moment = f"after {describe_request(machine, data)} at index {index}"
                difference = state_difference(machine, actual, expected)
                cause = self._cause(restored=restored)
                self._fail(name, f"{name} differs from another replica {moment}: {difference}: {cause}")
        self._report_audit(name)
        for invariant, check in () if data.startswith(INITIAL_STATE) else self.invariants.items():
            try:
                check(self._audit.users_object(machine))
            except USER_ERRORS as error:
                moment = f"after {describe_request(machine, data)} at index {index}"
                self._fail(name, f"{invariant} failed on {name} {moment}: {describe_error(error)}", error)

    def run_query(self, name: str, machine: Machine, fingerprint: Fingerprint, query: tuple[Any, ...]) -> Any:
        """Run a query on a server's state machine, and check that the state stays the same, even if it raises."""
        before = self._audit.sample_state(machine) if self._adapter is None else fingerprint.current()
        try:
            return machine.query(query)
        finally:
            if self._adapter is not None:
                difference = fingerprint.change_since(before)
            elif before is not None and (after := state_or_none(machine)) is not None and after != before:
                difference = state_difference(machine, after, before)
            else:
                difference = ""
            if difference:
                self._fail(name, f"the query {describe_request(machine, query)} changed the state: {difference}")

    def take_snapshot(self, name: str, machine: Machine) -> Iterator[bytes]:
        """Start a server's snapshot, and check that later commands don't leak into it."""
        if self._audit.interval() and self._adapter is not None and not self._adapter.fits_hints():
            self._blame_unchecked_command(name)
        expected = self._audit.sample_state(machine)
        return machine.snapshot() if expected is None else self._ending_with(expected, machine.snapshot(), name)

    def _ending_with(self, expected: bytes, parts: Iterator[bytes], name: str) -> Iterator[bytes]:
        read = list(parts)
        yield from read
        if not b"".join(read).endswith(expected):
            problem = f"a snapshot on {name} doesn't match the state at the time of the call"
            self._fail(name, f"{problem}. The snapshot method must copy the state before it returns or yields")

    def check_hash_seeds(self, name: str) -> bool:
        """Replay the commands in other processes, and report a difference for the server `name`.

        Returns whether any check has failed. An impossible replay sets `skipped_replay`, and then the run isn't a pass.
        """
        if self._has_failed or self._replayed_index == self.index:
            return self._has_failed
        self._replayed_index = self.index
        self.skipped_replay = ""
        try:
            if difference := hash_seed_dependence(self._new_machine, self._work):
                self._fail(name, difference)
        except CannotReplay as error:
            self.skipped_replay = f"{NOT_REPLAYED}: {error}"
        return self._has_failed

    def note_refusal(self, method: str, error: BaseException) -> None:
        """Record an exception that only refuses a request. It may be a bug, and a test may ignore the outcome."""
        if not isinstance(error, InvalidRequest):
            note = f"a request was refused because {method} raised {describe_error(error)}"
            self.refusals.setdefault(f"{method} {type(error).__name__}", note)

    def replaced(self, index: int, replacement: Replacement) -> None:
        """Apply an operator's restore, which replaces the state at `index`."""
        if index > self.index and not self._ended:
            run_to_completion(replacement.apply_to(self._machine, index))
            self._audit.note_replacement()
            self._work[index] = replacement
            self.index = index

    def queried(self, name: str, query: tuple[Any, ...], result: Any, *, restored: bool) -> None:
        """Check a query result from a server that has applied every command."""
        if self._ended:
            return
        try:
            expected = self._audit.query(query)
        except USER_ERRORS as error:
            self._fail_query(name, query, f"succeeded on {name}, but another replica raised", error, restored=restored)
        else:
            self._compare(name, query, f"after index {self.index}", plain_answer(result), expected, restored=restored)
            self._report_audit(name)

    def query_failed(self, name: str, query: tuple[Any, ...], error: BaseException, *, restored: bool) -> None:
        """Like `queried`, for a query that raised `error`. That's only harmless if it fails on every replica."""
        if self._ended:
            return
        try:
            self._machine.query(query)
        except USER_ERRORS:
            return
        self._fail_query(name, query, f"succeeded on another replica, but {name} raised", error, restored=restored)

    def _fail_query(
        self, name: str, query: tuple[Any, ...], problem: str, error: BaseException, *, restored: bool
    ) -> None:
        subject = f"after index {self.index}, the query {describe_request(self._machine, query)}"
        self._fail(name, f"{subject} {problem} {describe_error(error)}: {self._cause(restored=restored)}", error)

    def observe(self, event: Event) -> None:
        """Check that each client receives the result of its own command."""
        number, subject = event.subject
        if event.kind == REQUEST:
            if isinstance(subject, Command):
                self._client_commands[event.node, number] = subject.data
                self._max_in_flight = max(self._max_in_flight - 1, len(self._client_commands))
            return
        data = self._client_commands.pop((event.node, number), None)
        if data is None or subject.kind != OK or subject.reason == BAD_RESULT or self._ended:
            return
        result = plain_answer(subject.value)
        if unwrap_command(data) is None or (data, repr(result)) in self._known_results:
            return
        if not self._is_from_previous_version(data, unwrap_result(data, result)):
            response = f"{unwrap_result(data, result)!r} to a client for '{request_text(data)}'"
            self._fail(event.node, f"{event.node} returned {response}, but that command never produced this result")

    def _compare(
        self, name: str, request: bytes | tuple[Any, ...], moment: str, result: Any, expected: Any, *, restored: bool
    ) -> None:
        if result != expected:
            cause = self._cause(restored=restored)
            results = f"{result_text(self._machine, result)} instead of {result_text(self._machine, expected)}"
            self._fail(
                name, f"{name} returned {results} for {describe_request(self._machine, request)} {moment}: {cause}"
            )

    def _report_audit(self, name: str) -> None:
        if (failure := self._audit.failure) is not None:
            self._blame_unchecked_command(name)
            self._fail(name, str(failure), failure.__cause__)

    def _blame_unchecked_command(self, name: str) -> None:
        """A large state isn't checked after every command, so an earlier one may have made it impossible to save."""
        if self._audit.interval() and self._work and not self._ended:
            with suppress(*USER_ERRORS):  # The commands may not be repeatable.
                if problem := Replay(self._new_machine, self._work).first_unsaved(name, self.index):
                    self._fail(*problem)

    def _fail(self, name: str, message: str, error: BaseException | None = None) -> None:
        if not self._has_failed:  # Report only the first problem, because it would cause any later ones.
            self._has_failed = self._ended = True
            self.error = error
            self._report(name, message)

    def _cause(self, *, restored: bool) -> str:
        """Describe the likely cause of a mismatch.

        Replays the commands on a fresh machine. If that machine also differs from the reference, snapshots aren't to
        blame.
        """
        replay = self._new_machine()
        for index, work in self._work.items():
            if perform(replay, index, work) != self._results.get(index):
                return "the same commands produce different results"
            if index in self._audit.states and state_or_none(replay) != self._audit.states[index]:
                return "the same commands produce different states"
        return (
            "its snapshot is missing part of the state"
            if restored
            else "its state depends on something other than the commands"
        )


class ComparedMachine:
    """A transparent wrapper that reports the results of a server's state machine to the reference."""

    def __init__(self, machine: Machine, reference: Reference, name: str) -> None:
        self._machine = machine
        self.prepare_to_apply: Callable[[], bool] = apply_preparation(machine)
        self.check_class_snapshot = snapshot_check(machine)
        self.read_back = read_back_check(machine)
        self.class_defaults = class_defaults(machine)
        self.decode_ahead = decoding_ahead(machine)
        self.snapshot_interval: Callable[[], int] = reference.snapshot_interval
        self._leasing = leasing(machine)
        self._fingerprint = Fingerprint(adapter_in(machine))
        self._reference = reference
        self._name = name
        self._index = 0  # the index of the last applied command, or 0 if a snapshot has been restored since
        self._restored = False
        self._restored_before = 0  # see `Replica`
        self._reload_index = 0  # the index of a skipped snapshot that this server has yet to reach, or 0
        self._needs_query = False  # whether the restored state has yet to be queried
        self._keeps_leases = False
        self._restores_same_history = False

    def replica(self) -> Replica:
        return Replica(self._name, self._machine, self._index, self._restored_before)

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

    def check_command(self, data: bytes) -> str | None:
        try:
            return self._machine.check_command(data)
        except USER_ERRORS as error:
            self._reference.note_refusal("check_command", error)
            raise

    def apply(self, index: int, data: bytes) -> Any:
        self._fingerprint.expire()
        result = self._machine.apply(index, data)
        is_first, self._index = self._index == 0, index
        if is_first and self._restored:
            self._restored_before = index
        self._reference.applied(self._name, index, data, result, restored=self._restored)
        if not self._reload_index and self._reference.missed_snapshot(index, is_first=is_first):
            self._reload_index = self._reference.index
        if self._needs_query and index == self._reference.index:
            self._needs_query = False
            for query in self._reference.samples.queries:
                if query != ANY_MACHINE:
                    with suppress(*USER_ERRORS):  # A failed query doesn't stop a server.
                        self._compared_query(query)
        self._reference.check_state(self._name, self._machine, index, data, restored=self._restored)
        self._reference.compare_checkpoint(self._name, self._fingerprint, index, data)
        if 0 < self._reload_index <= index:
            self._reference.reload(self._name, self._machine)
            self._note_restore()
            self._restored_before = index + 1
        return result

    def query(self, query: tuple[Any, ...]) -> Any:
        try:
            return self._compared_query(query)
        except USER_ERRORS as error:
            self._reference.note_refusal("query", error)
            raise

    def _compared_query(self, query: tuple[Any, ...]) -> Any:
        is_current = 0 < self._index == self._reference.index
        try:
            result = self._reference.run_query(self._name, self._machine, self._fingerprint, query)
        except USER_ERRORS as error:
            if is_current:
                self._reference.query_failed(self._name, query, error, restored=self._restored)
            raise
        if is_current:
            self._reference.queried(self._name, query, result, restored=self._restored)
        return result

    def snapshot(self) -> Iterator[bytes]:
        return self._reference.take_snapshot(self._name, self._machine)

    def restore(self, state: Iterable[bytes]) -> Slices[None]:
        self._reference.check_final_states([self._name])
        yield from require_slices("restore", self._machine.restore, state)
        self._index = 0
        self._note_restore()

    def _note_restore(self) -> None:
        self._fingerprint.expire()
        self._reload_index = 0
        self._restored = True
        self._needs_query = True

    def replace(self, index: int, state: Iterable[bytes]) -> Slices[None]:
        replacement = Replacement(list(state), self._keeps_leases, self._restores_same_history)
        self._reference.check_final_states([self._name])
        yield from replacement.apply_to(self._machine, index)
        self._fingerprint.expire()
        self._reference.replaced(index, replacement)
        self._index = index
        self._restored_before = 0
        self._restored = False
