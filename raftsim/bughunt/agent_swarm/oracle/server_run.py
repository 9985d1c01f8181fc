"""What one server process has done, according to its events."""

from bisect import bisect_left
from collections import deque
from itertools import zip_longest
from math import inf
from operator import attrgetter
from typing import Any, NamedTuple

from raftsim.bughunt.agent_swarm.oracle.ledger import Ledger
from raftsim.raft.config import Config
from raftsim.raft.log import Entry, Restored
from raftsim.raft.roles import FOLLOWER, LEADER
from raftsim.server.storage.identity import Identity
from raftsim.trace.events import APPLY, COMMIT, CONFIG, RESTORE, ROLE, SYNCED, WRITE, Event


class View(NamedTuple):
    """What a server believes, starting at `time`. The defaults describe an agent that has no cluster yet."""

    time: float = -inf
    id: str = ""
    role: str = FOLLOWER
    term: int = 0
    leader: str | None = None
    commit_index: int = 0
    applied_index: int = 0
    config_index: int = 0
    config: Config = Config()


class ServerRun:
    """A server, from its start until `ended_at`. `restored_index` is the index of the last snapshot that it loaded."""

    def __init__(self, host: str, identity: Identity, ledger: Ledger, restored: Restored, now: float) -> None:
        self.host = host
        self.identity = identity
        self.ledger = ledger
        self.started_at = now
        self.ended_at = inf
        self.signaled_at = inf  # when it was first sent a signal, which may have told it to stop
        self.applied_before = 0  # the last entry on its disk that an earlier process had applied
        self.address = ""  # where other servers can reach it
        self.waits_to_be_added = False  # whether its settings keep it from asking to join
        self.restored_index = 0
        self._submitted_at: list[float] = []  # of each write
        self._synced_at: list[float] = []  # of the durable writes, which are the first ones
        self._unsynced: deque[int] = deque()  # sequence numbers
        self._snapshot = snapshot = restored.snapshot
        self._entries = dict(enumerate(restored.entries, restored.base_index + 1))
        view = View(now, identity.server_id, term=restored.hard.term)
        if snapshot is not None:
            view = view._replace(
                commit_index=snapshot.index, config_index=snapshot.config_index, config=snapshot.config
            )
        for index, entry in self._entries.items():
            if isinstance(entry.data, Config) and index > view.config_index:
                view = view._replace(config_index=index, config=entry.data)
        self.views = [view]

    def views_since(self, time: float) -> list[View]:
        return self.views[max(0, bisect_left(self.views, time, key=attrgetter("time")) - 1) :]

    def longest_stall_s(self, start: float, end: float) -> float:
        """Return the longest that a write had been waiting for the disk at any time in a period."""
        writes = zip_longest(self._submitted_at, self._synced_at, fillvalue=inf)
        return max((min(synced, end) - submitted for submitted, synced in writes if synced >= start), default=0.0)

    def observe(self, event: Event) -> None:
        kind, subject = event.kind, event.subject
        if kind == WRITE:
            self._submitted_at.append(event.time)
            self._unsynced.append(subject.seq)
            self._entries.update(enumerate(subject.entries, subject.first_index))
            if subject.chunk is not None and subject.chunk.last:
                self._snapshot = subject.chunk.meta
        elif kind == SYNCED:
            while self._unsynced and self._unsynced[0] <= subject:
                self._unsynced.popleft()
                self._synced_at.append(event.time)
        elif kind == APPLY:
            self._update(event, applied_index=subject[0])
        elif kind == COMMIT:
            self._update(event, commit_index=subject.index)
        elif kind == CONFIG:
            self._update(event, config_index=subject.index, config=subject.config)
        elif kind == RESTORE:
            self.restored_index = subject.index
            self._update(event, applied_index=subject.index)
        elif kind == ROLE:
            self._update(event, role=subject.role, term=subject.term, leader=subject.leader)
            if subject.role == LEADER:
                self.ledger.terms.add(subject.term)

    def entry(self, index: int) -> Entry | None:
        """Return an entry that this server is the first in its history to commit, or None if it's unknown."""
        snapshot = self._snapshot
        if snapshot is None or index > snapshot.index:
            return self._entries.get(index)
        # Only a recovery leaves a snapshot that's ahead of the history's log. It also replaces every configuration.
        for ancestor in self.ledger.lineage():
            if snapshot.index <= ancestor.latest.index:
                entry = ancestor.versions[index].entry
                return Entry(entry.term, entry.kind, snapshot.config) if isinstance(entry.data, Config) else entry
        return None

    def has_uncommitted(self, data: bytes) -> bool:
        """Return whether an entry in this server's log contains `data`, and hasn't been committed."""
        versions = self.ledger.versions
        return any(
            isinstance(entry.data, bytes) and data in entry.data
            for index, entry in self._entries.items()
            if index >= len(versions) or versions[index].entry != entry
        )

    def _update(self, event: Event, **changes: Any) -> None:
        self.views.append(self.views[-1]._replace(time=event.time, **changes))
