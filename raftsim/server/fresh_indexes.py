"""Keeps a history from issuing the indexes and fencing tokens of the history that it replaces.

No server knows how far the lost history got, so the leader raises the indexes to its time in microseconds. The time
goes through the log, because every server must add the same offset (machine/continuity.py).

Invariants:

- After a forced recovery, the leader serves no request until it has applied the recovery's command. So a server that
  joins later needs no record of the recovery, even if it becomes the leader.
- The log has that command only once, because a leader first applies what its predecessors appended.

The exception is a cluster with a member that's too old for the command. It serves as before until that member is
upgraded.
"""

from collections.abc import Mapping
from typing import Final

from raftsim.machine import continuity
from raftsim.machine.base import Slices
from raftsim.machine.continuity import RECOVERY_PREFIX, RECOVERY_SINCE, WithContinuity
from raftsim.raft.errors import Busy, Rejected
from raftsim.raft.log import COMMAND, Entry
from raftsim.raft.raft import Raft
from raftsim.server.history import Recovery
from raftsim.server.peer_messages import Known
from raftsim.server.ports import Clock

# Half of the largest integer that every JSON parser represents exactly. A correct clock reaches it in the year 2112.
MAX_CHOSEN_INDEX: Final = 1 << 52


class FreshIndexes:
    """`recovery` is the forced recovery that this server took part in. `known` maps server IDs to roster records."""

    def __init__(
        self, raft: Raft, machine: WithContinuity, clock: Clock, known: Mapping[str, Known], recovery: Recovery | None
    ) -> None:
        self._raft = raft
        self._machine = machine
        self._clock = clock
        self._known = known
        self._recoveries = recovery.history.recoveries if recovery is not None and recovery.renumbers else 0
        self._proposed_term = 0
        self._slices: Slices[None] | None = None

    def is_due(self) -> bool:
        """Return whether a leader must apply the recovery's command before it serves a request."""
        return self._machine.recoveries < self._recoveries and not self._has_older_member()

    def record_recovery(self, applied: int) -> bool:
        """Propose the command if this leader can, and return whether it did. Call this while it `is_due`."""
        raft = self._raft
        if not raft.ready or applied < raft.term_start_index or self._proposed_term == raft.term:
            return False
        try:
            raft.propose(continuity.recovery_command(self._recoveries, _time_us(self._clock.wall_ns())))
        except Busy, Rejected:
            return False
        self._proposed_term = raft.term
        return True

    def _has_older_member(self) -> bool:
        """A member that hasn't connected yet doesn't count. If it's too old, it stops at the command."""
        members = (self._known[id].info for id in self._raft.config.members() if id in self._known)
        return any(member.peer_protocol < RECOVERY_SINCE for member in members)

    def precede_restore(self, announcement: bytes) -> None:
        """As the leader, raise the index of a restore from another history. Raises Busy or Rejected."""
        min_index, same_history = continuity.decode_prepare_restore(announcement)
        if not same_history:
            index = restored_index(min_index, self._clock.wall_ns())
            self._raft.propose(continuity.prepare_restore_command(index, same_history=False))

    def advance(self, index: int, entry: Entry) -> bool:
        """If a committed entry is a recovery's command, do one slice of its work. Return whether it can be applied."""
        if entry.kind != COMMAND or not isinstance(entry.data, bytes) or not entry.data.startswith(RECOVERY_PREFIX):
            return True
        if self._slices is None:
            self._slices = self._machine.recover(index, entry.data)
        for _ in self._slices:
            return False
        self.forget()
        return True

    def forget(self) -> None:
        """Discard unfinished work, because a snapshot supersedes it."""
        self._slices = None


def restored_index(known_index: int, wall_ns: int) -> int:
    """Return the index at which a restore from another history continues, given the lowest one that it needs."""
    return min(continuity.fresh_index(known_index, _time_us(wall_ns)), continuity.MAX_INDEX)


def _time_us(wall_ns: int) -> int:
    return min(max(wall_ns // 1000, 0), MAX_CHOSEN_INDEX)
