"""Stores a replicated class's initial state, so that a later change to a default can't rewrite the history.

The first leader logs its state before it serves a request, and every server loads that. A state can still rest on a
default: if the log is from raftsim 0.6.0, if the state was too large for an entry, or if the class has gained a field.
The server then takes a snapshot and drops the log before it, so that a new member also gets the snapshot. For a new
field, it waits for a new command, so that until then a rollback undoes whatever the new version's replay did.

Both steps wait while a member is known to run 0.6.0. A member that has never connected doesn't count. If it's too old,
it's rejected in discovery, or stops at the command if it's already past that.
"""

from typing import Final

from raftsim.machine.base import Machine, Slices
from raftsim.machine.class_defaults import INITIAL_STATE_SINCE, ClassDefaults, class_defaults
from raftsim.machine.continuity import WithContinuity
from raftsim.raft.errors import Busy, Rejected
from raftsim.raft.raft import Raft
from raftsim.server.compaction import Compaction
from raftsim.server.ports import Clock
from raftsim.server.requests import OK, Outcome
from raftsim.server.rolling_upgrades import UpgradeGate

MAX_INITIAL_STATE_BYTES: Final = 1 << 20  # Requests wait while the leader encodes this much.
_FIRST_RETRY_S: Final = 0.1  # A later command may replace a value that can't be saved.


class InitialState:
    """Only for a `machine` that has `class_defaults`."""

    def __init__(
        self,
        raft: Raft,
        machine: Machine,
        continuity: WithContinuity,
        gate: UpgradeGate,
        compaction: Compaction,
        clock: Clock,
    ) -> None:
        self._continuity = continuity
        self._raft = raft
        self._machine = machine
        self._gate = gate
        self._compaction = compaction
        self._clock = clock
        self._encoding: tuple[int, Slices[bytes]] | None = None  # with the term in which it started
        self._proposed_term = 0
        self._replayed_to = raft.log.last_index
        self._snapshot_index = 0  # of the last attempt
        self._retry_at = 0.0  # infinite during an attempt
        self._retry_s = _FIRST_RETRY_S

    @property
    def _defaults(self) -> ClassDefaults:
        defaults = class_defaults(self._machine)  # A simulated server can switch to another version of the class.
        assert defaults is not None
        return defaults

    def is_due(self) -> bool:
        """Return whether a leader must apply the initial state before it reads or changes the state."""
        return self._defaults.are_unused and not self._gate.has_member_before(INITIAL_STATE_SINCE)

    def may_be_stored(self) -> bool:
        """Return whether the log or a snapshot may have data that a server with 0.6.0 can't read."""
        return not (self._defaults.are_unused or self._gate.has_member_before(INITIAL_STATE_SINCE))

    def has_work(self) -> bool:
        """Return whether the entries that were just applied may need another turn."""
        return self._defaults.allows_tags and (self._defaults.are_unused or self._needs_snapshot())

    def _needs_snapshot(self) -> bool:
        defaults = self._defaults
        has_new_command = defaults.last_command_index - self._continuity.offset > self._replayed_to
        return not defaults.are_stored or (defaults.has_new_fields and has_new_command)

    def tick(self, applied: int) -> None:
        """Call this in every turn, before it applies entries or drains the protocol's output."""
        raft, defaults = self._raft, self._defaults
        defaults.allows_tags = not self._gate.has_member_before(INITIAL_STATE_SINCE)
        if not defaults.allows_tags:
            return
        is_newer = applied > max(self._snapshot_index, raft.snapshot.index if raft.snapshot else 0)
        if is_newer and self._needs_snapshot() and self._clock.now() >= self._retry_at:
            self._snapshot_index, self._retry_at = applied, float("inf")
            self._compaction.replace_log(applied, self._snapshot_ended)
        # An entry that has yet to be applied may be a command, or another leader's initial state.
        if defaults.are_unused and raft.ready and applied == raft.log.last_index and self._proposed_term != raft.term:
            self._propose()

    def _snapshot_ended(self, outcome: Outcome) -> None:
        if outcome.kind == OK:
            self._defaults.are_stored, self._defaults.has_new_fields = True, False
        self._retry_at = self._clock.now() + self._retry_s
        self._retry_s *= 2

    def _propose(self) -> None:
        raft = self._raft
        if self._encoding is None or self._encoding[0] != raft.term:
            limit = min(MAX_INITIAL_STATE_BYTES, self._compaction.settings.max_command_bytes)
            self._encoding = raft.term, self._defaults.encode(limit)
        try:
            next(self._encoding[1])
        except StopIteration as end:
            self._encoding = None
            try:
                raft.propose(end.value)
            except Busy, Rejected:
                return
            self._proposed_term = raft.term
        self._clock.schedule_turn()
