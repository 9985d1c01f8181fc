"""Lets simulated servers run either of two versions of a replicated class.

A server on the previous version also keeps a copy of the current version, which gets the same commands and snapshots.
The reference checks that copy as it does any other server, and a `VersionPair` compares the two.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from typing import Any, Final

from raftsim.check.all_checkers import INVARIANTS
from raftsim.check.logs import EqualSnapshots
from raftsim.machine.base import (
    InvalidRequest,
    Machine,
    Slices,
    apply_preparation,
    read_back_check,
    run_to_completion,
    snapshot_check,
)
from raftsim.machine.class_defaults import INITIAL_STATE, ClassDefaults, class_defaults
from raftsim.machine.user_errors import USER_ERRORS
from raftsim.sim.machine_history import describe_request, unwrap_result
from raftsim.sim.sample_requests import plain_answer
from raftsim.sim.version_pair import VersionPair, refusal

PREVIOUS: Final = "previous"
CURRENT: Final = "current"
UPGRADE: Final = "upgrade"
ROLLBACK: Final = "rollback"
# Two versions encode the same state differently, so their states are compared instead of their snapshots.
INVARIANTS_ACROSS_VERSIONS: Final = tuple(each for each in INVARIANTS if each.name != EqualSnapshots.name)


class Versions:
    """The version of each server, which starts as the previous one. `report` gets a server's name and a problem.

    `changes` counts the upgrades and rollbacks after which a server loaded a snapshot or applied a command.
    `notes` gets one for each way in which the previous version stopped a server until it was upgraded.
    """

    def __init__(
        self,
        new_previous: Callable[[], Machine],
        new_current: Callable[[], Machine],
        report: Callable[[str, str], None],
        notes: dict[str, str],
    ) -> None:
        self.new_previous = new_previous
        self.new_current = new_current
        self.report = report
        self.changes = Counter({UPGRADE: 0, ROLLBACK: 0})
        self.notes = notes
        self.compared_index = 0
        self.has_forced_upgrade = False
        # Each command with its result's `repr`, if that differs harmlessly. A client or a session can have it.
        self.previous_results: set[tuple[bytes, str]] = set()
        self._deployed: dict[str, str] = {}
        self._latest = PREVIOUS  # for a server that joins
        self._last_run: dict[str, str] = {}
        self._unused = VersionPair(new_previous(), new_current(), new_current)

    def deploy(self, name: str, version: str) -> None:
        """Choose the version that a server runs from its next start."""
        self._deployed[name] = self._latest = version

    def deployed(self, name: str) -> str:
        return self._deployed.setdefault(name, self._latest)

    def is_new(self, request: bytes | tuple[Any, ...]) -> bool:
        """Return whether only the current version accepts a request."""
        return self._unused.is_new(request)

    def machine_for(self, name: str, current: Machine, checked: Machine) -> Machine:
        """Create a server's state machine. `checked` is the reference's wrapper around `current`, which is unused."""
        is_previous = self.deployed(name) == PREVIOUS
        pair = VersionPair(self.new_previous(), current, self.new_current) if is_previous else None
        return VersionedMachine(self, name, checked, pair)

    def note_run(self, name: str, version: str) -> None:
        if self._last_run.setdefault(name, version) != version:
            self._last_run[name] = version
            self.changes[UPGRADE if version == CURRENT else ROLLBACK] += 1


class VersionedMachine:
    """A server's state machine. It runs the previous version for as long as it has a `pair`."""

    def __init__(self, versions: Versions, name: str, checked: Machine, pair: VersionPair | None) -> None:
        self._versions = versions
        self._name = name
        self._checked = checked
        self._pair = pair
        self._has_new_state = True  # whether the state has yet to be compared since it was created or restored

    def _running(self) -> Machine:
        return self._checked if self._pair is None else self._pair.previous

    @property
    def class_defaults(self) -> ClassDefaults | None:
        return class_defaults(self._running())

    def prepare_to_apply(self) -> bool:
        return apply_preparation(self._running())()

    def check_class_snapshot(self, state: Iterable[bytes]) -> Slices[None]:
        check = snapshot_check(self._running())
        assert check is not None
        return check(state)

    def read_back(self, state: Iterable[bytes]) -> Slices[None]:
        check = read_back_check(self._running())
        assert check is not None
        return check(state)

    def check_command(self, data: bytes) -> str | None:
        return self._running().check_command(data)

    def snapshot(self) -> Iterator[bytes]:
        return self._running().snapshot()

    def apply(self, index: int, data: bytes) -> Any:
        pair, versions = self._pair, self._versions
        if pair is not None and data.startswith(INITIAL_STATE):
            return self._load_initial_state(pair, index, data)
        result = self._checked.apply(index, data) if pair is None else self._apply_to_both(pair, index, data)
        versions.note_run(self._name, CURRENT if self._pair is None else PREVIOUS)
        return result

    def _load_initial_state(self, pair: VersionPair, index: int, data: bytes) -> None:
        self._report(pair.unreadable_state())
        self._checked.apply(index, data)
        try:
            pair.previous.apply(index, data)
        except InvalidRequest as error:
            self._force_upgrade(pair, "the initial state", error)
        self._versions.note_run(self._name, CURRENT if self._pair is None else PREVIOUS)

    def _apply_to_both(self, pair: VersionPair, index: int, data: bytes) -> Any:
        versions = self._versions
        if not versions.compared_index:
            self._report(pair.state_difference(None))
        if reason := refusal(pair.previous, data):
            if versions.deployed(self._name) == PREVIOUS:
                stop = f"{pair.previous_name} stops at {describe_request(pair.current, data)}: {reason}"
                self._report(f"{stop}. Upgrade every server before you make this call, and don't roll back after it")
            self._pair = None
            return self._checked.apply(index, data)
        self._report(pair.removed_command(data))
        current = self._checked.apply(index, data)
        try:
            previous = pair.previous.apply(index, data)
        except USER_ERRORS as error:
            self._force_upgrade(pair, describe_request(pair.previous, data), error)
            return current
        old, new = plain_answer(previous), plain_answer(current)
        if old != new:
            self._report(pair.result_difference(data, unwrap_result(data, old), unwrap_result(data, new)))
            versions.previous_results.add((data, repr(unwrap_result(data, old))))
        if self._has_new_state or index > versions.compared_index:
            self._has_new_state = False
            versions.compared_index = max(versions.compared_index, index)
            self._report(pair.state_difference(data))
        return previous

    def query(self, query: tuple[Any, ...]) -> Any:
        pair = self._pair
        if pair is None:
            return self._checked.query(query)
        previous = pair.previous.query(query)
        try:
            current = self._checked.query(query)
        except USER_ERRORS:
            return previous  # A failed query changes nothing, and the reference notes it.
        self._report(pair.result_difference(query, plain_answer(previous), plain_answer(current)))
        return previous

    def restore(self, state: Iterable[bytes]) -> Slices[None]:
        return self._load(lambda machine, parts: machine.restore(parts), state)

    def replace(self, index: int, state: Iterable[bytes]) -> Slices[None]:
        return self._load(lambda machine, parts: machine.replace(index, parts), state)

    def _load(self, load: Callable[[Machine, list[bytes]], Slices[None]], state: Iterable[bytes]) -> Slices[None]:
        parts = list(state)
        yield from load(self._checked, parts)
        if (pair := self._pair) is not None:
            try:
                run_to_completion(load(pair.previous, parts))  # The two states must change in the same slice.
            except (ValueError, RuntimeError) as error:
                self._force_upgrade(pair, "a snapshot", error)
        self._has_new_state = True
        self._versions.note_run(self._name, CURRENT if self._pair is None else PREVIOUS)

    def _force_upgrade(self, pair: VersionPair, cause: str, error: BaseException) -> None:
        """Continue with the current version, as an operator would after the previous one has stopped the server."""
        note = f"{pair.previous_name} stops at {cause}, so its server had to be upgraded: {error}"
        self._versions.notes.setdefault(f"previous version {type(error).__name__}", note)
        self._versions.has_forced_upgrade = True
        self._versions.deploy(self._name, CURRENT)
        self._pair = None

    def _report(self, problem: str) -> None:
        if problem:
            self._versions.report(self._name, problem)
