"""Tracks whether a server has caught up since it started.

The commit index isn't stored, so a restarted server has only its snapshot's state until a leader tells it which entries
are committed. A wiped server has even less. Neither may save that state as a backup, or serve it while it knows of
later writes. However, an empty server that hasn't heard from a leader looks the same as a new cluster's server, so it
serves stale reads from its empty state.

Invariant: a server that has caught up has applied every entry that it applied before it started. An entry that an
earlier leader committed precedes every entry of the current leader's term. An entry that the current leader committed
is covered by the commit index in its next Append.
"""

from __future__ import annotations

from raftsim.raft.log import COMMAND, RESTORE_STEP
from raftsim.raft.messages import Append
from raftsim.raft.raft import Raft


class CatchUp:
    """Compares the applied index with what the server stored before it started, and with its first leader's progress.

    Create it before the server handles any input.
    """

    def __init__(self, raft: Raft) -> None:
        self.target: tuple[int, int] | None = None  # the (term, index) to reach, or None until there's a leader
        self._raft = raft
        self._stored_end = (raft.log.last_term, raft.log.last_index)
        self._last_stored_write = _last_write(raft)
        self._started_empty = raft.log.last_term == 0

    def on_append(self, message: Append) -> None:
        """Learn the leader's commit index, unless the message is a heartbeat that leaves it out."""
        has_commit_index = message.prev_index > 0 or bool(message.entries)
        if has_commit_index and message.term == self._raft.term:
            self.leader_found(message.commit)

    def leader_found(self, commit: int) -> None:
        """Record the commit index of the current term's leader, which may be this server."""
        if self.target is None:
            # The end of the stored log matters if the leader's message was delayed from before the restart.
            self.target = max((self._raft.term, commit), self._stored_end)

    def is_complete(self, applied: int) -> bool:
        """Return whether the state at `applied` includes everything that this server has ever applied."""
        term = self._raft.log.term_at(applied)
        return self.target is not None and term is not None and (term, applied) >= self.target

    def lacks_writes(self, applied: int) -> bool:
        """Return whether the state at `applied` may lack writes that this server had before a restart or a wipe."""
        if not self._started_empty or self.target is None:
            return applied < self._last_stored_write and not self.is_complete(applied)
        if self._raft.log.term_at(applied) is None:
            # A leader's snapshot has replaced the log. The old state is still served while that snapshot is restored.
            return applied <= self.target[1]
        return not self.is_complete(applied)


def _last_write(raft: Raft) -> int:
    """Return the index of the last entry that changes the state, or the snapshot's index if that's later."""
    for index in range(raft.log.last_index, raft.commit, -1):
        if raft.log.slice(index - 1, index)[0].kind in (COMMAND, RESTORE_STEP):
            return index
    return raft.commit
