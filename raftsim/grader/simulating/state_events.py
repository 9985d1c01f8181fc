"""Translate an implementation's state into trace events, which the checkers use to reconstruct that state.

Within a call, state changes are reported before outputs. Saving a state produces a WRITE that's immediately durable.
Only a leader may send entries while it's still writing them, in which case the WRITE precedes the message. That
WRITE becomes durable with the leader's next save, which may be in a later call.

A leader's ROLE event and any COMMIT event can depend on a saved state. These events are emitted just before the first
message or applied entry, since either can depend on them. As a result, a server that crashes earlier in the call isn't
reported as having become leader or reached that commit index. All other ROLE events precede the WRITE, because a leader
that steps down may truncate its log. A follower's COMMIT waits for the call's last save, unless an output reveals it.

A lab solution's commit index is a private field, so it's only reported once it can have an effect. A follower's stops
at the end of its log. If a leader's includes unsaved entries, it waits until they're saved or an output reveals it.

When a log's first index increases, the earlier entries must be covered by a snapshot. If the server didn't already have
the same entries, it must have received the snapshot, which is reported as a WRITE with a chunk.
"""

from collections.abc import Callable
from typing import Any

from raftsim.grader.loading.feature_declaration import MEMBERSHIP, ON_APPLY
from raftsim.grader.loading.state_facts import COMMIT, LOG, TERM, VOTE, Facts, term_and_command
from raftsim.grader.simulating.cluster import UserCluster
from raftsim.raft.log import CONFIG, Entry, HardState, Restored, SnapshotMeta
from raftsim.raft.output import Chunk, Committed, ConfigChanged, RoleChanged, Write
from raftsim.raft.roles import FOLLOWER, LEADER
from raftsim.trace import events


class UnreadableLog(Exception):
    """Raised when a log element can't be read as a term and a command."""


class StateEvents:
    """Emits the events for server `id`, and tracks the state that those events have reported so far."""

    def __init__(self, id: str, cluster: UserCluster, emit: Callable[[str, object], None]) -> None:
        self.durable_seq = 0  # sequence number of the last durable write
        self.role = FOLLOWER
        self.term = 0
        self._id = id
        self._members = cluster.members  # the initial configuration
        self.configuration = ConfigChanged(0, cluster.members)  # the configuration in effect
        self._changes_on_apply = ON_APPLY in cluster.user.facts
        self._user = cluster.user
        self._commands = cluster.commands
        self._emit = emit
        self._commit = 0
        self._unsaved_commit: Committed | None = None  # a lab leader's commit that hasn't been reported yet
        self._seq = 0  # sequence number of the last write
        self._hard = HardState()
        self._applied = cluster.applied
        self._items: list[Any] = []  # the raw elements of the saved log
        self._entries: list[Entry] = []  # the entire log, starting from index 1
        self._base = 0  # the snapshot index, which immediately precedes `_items`
        self._durable = self._hard, self._items, self._entries, self._base

    def start(self) -> None:
        """Report that the server started from its saved state."""
        self._hard, self._items, self._entries, self._base = self._durable
        base = self._base
        self._seq = self.durable_seq = 0
        self._commit = base
        self._unsaved_commit = None
        self.role = FOLLOWER
        self.term = self._hard.term
        snapshot = self._snapshot(base) if base else None
        restored = Restored(self._hard, self._entries[base:], base, snapshot.term if snapshot else 0, snapshot)
        self._emit(events.START, restored)
        self.configuration = self._configuration_at(base if self._changes_on_apply else self.last_index)
        self._emit(events.CONFIG, self.configuration)

    def changed(self, facts: Facts) -> None:
        """Report any change in role or term after a call."""
        term = facts.term
        role = facts.role
        if term is None or role is None or (term == self.term and role == self.role):
            return
        self.term = term
        self.role = role
        self._emit(events.ROLE, RoleChanged(role, term, self._id if role == LEADER else None))

    @property
    def last_index(self) -> int:
        return len(self._entries)

    @property
    def has_unsaved_writes(self) -> bool:
        return self.durable_seq < self._seq

    def unsaved(self, facts: Facts) -> str:
        """Return the fact that's most relevant to a write of `facts`."""
        if facts.term is not None and facts.term < self._hard.term:
            return TERM
        return VOTE if facts.vote != self._hard.vote else LOG

    def committed(self, facts: Facts, at_most: int | None = None) -> None:
        """Report the commit index after a call, if it has advanced, and then any new configuration."""
        if facts.commit is not None:
            index = facts.commit + self._user.numbering.commit
            if self._user.is_lab:
                self._commit_in_lab(index, facts, at_most)
            else:
                self._commit_up_to(index if at_most is None else min(index, at_most))
        if MEMBERSHIP in self._user.facts and not self._changes_on_apply:
            self._use_configuration_at(self.last_index)

    def _commit_in_lab(self, index: int, facts: Facts, revealed: int | None) -> None:
        _, _, saved_entries, _ = self._durable
        if self._unsaved_commit and self._unsaved_commit.index <= len(saved_entries):
            self.revealed_commit(self._unsaved_commit.index)
        if revealed is not None:
            self.revealed_commit(revealed)
            index = min(index, revealed)
        elif self.role != LEADER:
            index = min(index, self.last_index)
        elif self._is_new_and_unsaved(index, facts):
            self._unsaved_commit = Committed(index, self.role, self.term)
        if self._unsaved_commit is None:
            self._commit_up_to(index)

    def _is_new_and_unsaved(self, index: int, facts: Facts) -> bool:
        if index <= self._commit or not {COMMIT, LOG, TERM} <= self._user.facts:
            return False
        _, _, saved_entries, _ = self._durable
        return len(saved_entries) < index <= self.last_index + len(self._unreported_items(facts))

    def revealed_commit(self, index: int) -> None:
        """Report a leader's unsaved commit if an output that treats `index` as committed depends on it."""
        if self._unsaved_commit and index > self._commit:
            commit, self._unsaved_commit = self._unsaved_commit, None
            self._commit = commit.index
            self._emit(events.COMMIT, commit)

    def applied_configuration(self, index: int) -> None:
        """Report the configuration at `index`, which the server has just applied, if it takes effect only now."""
        if self._changes_on_apply:
            self._use_configuration_at(index)

    def _use_configuration_at(self, index: int) -> None:
        if (latest := self._configuration_at(index)) != self.configuration:
            self.configuration = latest
            self._emit(events.CONFIG, latest)

    def _configuration_at(self, index: int) -> ConfigChanged:
        if MEMBERSHIP in self._user.facts:
            for position in range(min(index, self.last_index), 0, -1):
                if not isinstance(data := self._entries[position - 1].data, bytes):
                    return ConfigChanged(position, data)
        return ConfigChanged(0, self._members)

    def _commit_up_to(self, index: int) -> None:
        if index > self._commit and {COMMIT, LOG, TERM} <= self._user.facts:
            self._commit = index
            self._emit(events.COMMIT, Committed(index, self.role, self.term))

    def saved(self, facts: Facts) -> None:
        """Report that these facts are durable."""
        self.written(facts)
        self._sync()

    def written(self, facts: Facts) -> None:
        """Report that these facts are being written to disk."""
        hard = self._hard if facts.term is None else HardState(facts.term, facts.vote)
        first, entries = self._log_change(facts)
        if hard == self._hard and not first:
            return
        self._seq += 1
        self._emit(events.WRITE, Write(self._seq, None if hard == self._hard else hard, first, entries))
        self._hard = hard

    def sent_up_to(self, index: int, facts: Facts) -> None:
        """Report the entries up to `index` that a leader is sending from memory, without having saved them."""
        if index <= self.last_index or LOG not in self._user.facts:
            return
        first = self.last_index + 1
        items = self._unreported_items(facts)[: index - self.last_index]
        if entries := self._read_entries(items):
            self._items = [*self._items, *items]
            self._entries = [*self._entries, *entries]
            self._seq += 1
            self._emit(events.WRITE, Write(self._seq, None, first, entries))

    def _sync(self) -> None:
        if self.has_unsaved_writes:
            self.durable_seq = self._seq
            self._emit(events.SYNCED, self._seq)
        self._durable = self._hard, self._items, self._entries, self._base

    def entry(self, index: int, command: Any) -> Entry:
        """Return the entry for an applied command, using the entry in the log if its command matches."""
        entry = self._commands.entry(0, command)
        if 0 < index <= len(self._entries):
            logged = self._entries[index - 1]
            is_skipped_configuration = logged.kind == CONFIG and command is None
            if is_skipped_configuration or (logged.data == entry.data and logged.kind == entry.kind):
                return logged
        return entry

    def received(self, index: int) -> None:
        """Record that the server has the snapshot at `index`, even if its saved state doesn't show it."""
        if index > self._base:
            self._move_base(index)

    def restored(self, index: int, digest: str) -> None:
        """Report that the state machine was restored from the snapshot at `index`."""
        self.received(index)
        self.revealed_commit(index)
        self._commit_up_to(index)  # Figure 13 doesn't advance the commit index
        self._emit(events.RESTORE, self._snapshot(index))
        self.applied_configuration(index)
        self.has_snapshot(index, digest)

    def has_snapshot(self, index: int, digest: str) -> None:
        """Report that the server has a snapshot with this digest."""
        self._emit(events.SNAPSHOT, (self._snapshot(index), digest))

    def _log_change(self, facts: Facts) -> tuple[int, list[Entry]]:
        """Return the first log index that changed and the entries from there on. The index is 0 if nothing changed."""
        if facts.log is None or LOG not in self._user.facts:
            return 0, []
        dummies = self._user.dummy_entries
        items = facts.log[dummies:] if dummies else facts.log
        base = 0 if facts.first_index is None else facts.first_index - self._user.first_index
        if base != self._base:
            self._move_base(base)
        previous = self._items
        if items == previous:
            return 0, []
        common = len(previous)
        if items[:common] != previous:
            pairs = enumerate(zip(items, previous, strict=False))
            common = next((position for position, (new, old) in pairs if new != old), len(items))
        entries = self._read_entries(items[common:])
        self._items = items
        reported = self._entries[base + common :]
        if self.has_unsaved_writes and entries[: len(reported)] == reported:  # saved in another form than in memory
            common += len(reported)
            entries = entries[len(reported) :]
            if not entries:
                return 0, []
        self._entries = [*self._entries[: base + common], *entries]
        return base + common + 1, entries

    def appends_configuration(self, facts: Facts) -> bool:
        """Return whether a leader's log has a configuration after the entries that have been reported."""
        return any(entry.kind == CONFIG for entry in self._read_entries(self._unreported_items(facts)))

    def _unreported_items(self, facts: Facts) -> list[Any]:
        base = 0 if facts.first_index is None else facts.first_index - self._user.first_index
        return (facts.log or [])[self._user.dummy_entries + self.last_index - base :]

    def _read_entries(self, items: list[Any]) -> list[Entry]:
        try:
            return [self._commands.entry(*term_and_command(item)) for item in items]
        except ValueError as error:
            raise UnreadableLog(str(error)) from None

    def _move_base(self, base: int) -> None:
        """Move the start of the log to just after `base`, which is the last index in a snapshot."""
        known = min(base, len(self._applied))
        if base > len(self._entries) or self._entries[base - 1 : base] != [*self._applied[base - 1 : base]]:
            self._entries = [*self._applied[:known]]
            self._items = []
            self._seq += 1
            self._emit(events.WRITE, Write(self._seq, None, chunk=Chunk(self._snapshot(base), 0, b"", last=True)))
        else:
            self._items = self._items[max(0, base - self._base) :] if base > self._base else []
        self._base = base
        self._sync()

    def _snapshot(self, index: int) -> SnapshotMeta:
        term = self._entries[index - 1].term if 0 < index <= len(self._entries) else 0
        configuration = self._configuration_at(index)
        return SnapshotMeta(index, term, configuration.config, configuration.index)
