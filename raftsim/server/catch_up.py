"""Tracks whether a server has caught up since it started.

A server starts with only its snapshot's state, and a wiped server has even less. Until it has caught up, it must not
serve that state, save it as a backup, or check tokens against it.

Invariant: a server that has caught up has applied every entry that it applied before it started. There are two ways to
find an entry that's late enough:

- A clean shutdown stores one. After a crash, nothing on the disk will do, not even the end of the log, because a
  follower applies committed entries before they're durable on its own disk.
- A leader reveals one. `apply_limit` ensures that no leader after the stored term had this server apply anything that
  a crash could lose. So for a later leader, any entry of its term will do. The stored term's leader is asked for a read
  index instead, because the commit index in its Append may have been delayed from before the restart.
"""

from raftsim.raft.log import EntryId
from raftsim.raft.messages import Append
from raftsim.raft.raft import Raft
from raftsim.server.ports import Network
from raftsim.server.requests import OK, ReadIndex, Relay, RelayReply


class CatchUp:
    """Compares the applied index with `stored_commit` (see `Restored.commit`), or with the first leader's progress.

    Create it before the server handles any input. `relay_id` must differ from the ID of every other relay that this
    server sends, or sent before it started.
    """

    def __init__(self, raft: Raft, stored_commit: int | None, network: Network, relay_id: int) -> None:
        self._raft = raft
        self._network = network
        self.relay_id = relay_id
        self._ask_at = float("-inf")  # when to repeat the request for a read index, in case it was lost
        self._stored_commit = stored_commit or 0
        self._stored_term = raft.term
        self._started_empty = raft.log.last_term == 0
        self.target = self._entry_id(stored_commit) if stored_commit else None  # the position to reach, if it's known
        self.is_complete = False  # whether the state includes everything that this server has ever applied

    def on_append(self, message: Append, now: float) -> None:
        """Learn the leader's commit index from the message, or ask for it."""
        if message.term != self._raft.term:
            return
        if message.term == self._stored_term:
            self._ask(message.src, now)
        elif message.prev_index > 0 or message.entries:  # other heartbeats leave out the commit index
            self.leader_found(message.commit)

    def _ask(self, leader: str, now: float) -> None:
        if now >= self._ask_at and self._network.send(Relay(self._raft.id, leader, self.relay_id, ReadIndex())):
            self._ask_at = now + self._raft.settings.heartbeat_interval_s

    def on_reply(self, reply: RelayReply) -> None:
        """Handle a reply with `relay_id`. After a refusal, a later Append repeats the request."""
        if reply.outcome.kind == OK:
            self.leader_found(ReadIndex.value_of(reply.outcome))

    def leader_found(self, commit: int) -> None:
        """Record the commit index of the current term's leader, which may be this server."""
        if self.target is None:
            self.target = (self._raft.term, commit)

    def apply_limit(self, commit: int) -> int:
        """Return how far the server may apply. Until its term is durable, it only applies what a crash would keep."""
        durable = self._raft.durable
        return commit if durable.hard.term == self._raft.term else min(commit, durable.index)

    def on_applied(self, applied: int) -> None:
        """Record the applied index at the end of a turn."""
        if self._reaches_target(applied):
            self.is_complete = True

    @property
    def looks_new(self) -> bool:
        """Whether this server is empty and hasn't heard from a leader, so it can't tell if its cluster has any data."""
        return self._started_empty and self.target is None

    def commit_to_store(self) -> EntryId | None:
        """Return a committed entry that covers everything this server has ever applied, or None if none is known.

        Call this once the server has stopped. The entry is durable as soon as all submitted writes are.
        """
        # `raft.commit` may include entries that arrived after the last turn, and those will never be written.
        index = max(self._raft.applying, self._stored_commit)
        return self._entry_id(index) if self._reaches_target(index) else None

    def _reaches_target(self, index: int) -> bool:
        entry = self._entry_id(index)
        return self.target is not None and entry is not None and entry >= self.target

    def _entry_id(self, index: int) -> EntryId | None:
        term = self._raft.log.term_at(index)
        return None if term is None else (term, index)
