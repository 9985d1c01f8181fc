"""A server's state in the terms of etcd's TLA+ specification, computed from the events of a trace."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Final

from raftsim.trace.export.etcd_messages import Json, raised

FOLLOWER: Final = "StateFollower"
CANDIDATE: Final = "StateCandidate"
LEADER: Final = "StateLeader"


@dataclass(slots=True)
class Log:
    """The index of the last entry, and for each term the index of its first entry: (term, index), both rising."""

    last: int = 0
    terms: list[tuple[int, int]] = field(default_factory=list)

    def replace(self, first_index: int, entries: Sequence[Mapping[str, Any]]) -> None:
        """Replace the log from `first_index` on by these entries."""
        while self.terms and self.terms[-1][1] >= first_index:
            self.terms.pop()
        for index, entry in enumerate(entries, first_index):
            if not self.terms or self.terms[-1][0] != entry["term"]:
                self.terms.append((entry["term"], index))
        self.last = first_index + len(entries) - 1

    def has(self, index: int, term: int) -> bool:
        """Whether the log has an entry with this index and term."""
        here = next((known for known, first in reversed(self.terms) if first <= index), None)
        return index <= self.last and here == term


@dataclass(slots=True)
class Durable:
    """The state that is synced on the disk, and the writes that are not."""

    term: int = 0
    vote: str | None = None
    log: int = 0
    writes: deque[Mapping[str, Any]] = field(default_factory=deque)

    def synced(self, seq: int) -> Iterator[Mapping[str, Any]]:
        """All writes up to number `seq` are durable. Yields what describes each snapshot that is whole with them."""
        while self.writes and self.writes[0]["seq"] <= seq:
            write = self.writes.popleft()
            if write["hard"] is not None:
                self.term = raised(write["hard"]["term"])
                self.vote = write["hard"]["vote"]
            if write["entries"]:
                self.log = write["first_index"] + len(write["entries"]) - 1
            if _ends_snapshot(write):
                yield write["chunk"]["meta"]

    @property
    def current(self) -> int:
        """The last index of the log without the entries that a write in progress replaces."""
        return min([self.log, *(write["first_index"] - 1 for write in self.writes if write["entries"])])

    @property
    def installing(self) -> bool:
        """Whether the end of a received snapshot is being written."""
        return any(map(_ends_snapshot, self.writes))


def _ends_snapshot(write: Mapping[str, Any]) -> bool:
    return write["chunk"] is not None and bool(write["chunk"]["last"])


@dataclass(slots=True)
class Server:
    id: str
    term: int = 0
    vote: str | None = None
    role: str = FOLLOWER
    commit: int = 0
    log: Log = field(default_factory=Log)
    durable: Durable = field(default_factory=Durable)
    applied: tuple[list[str], list[str]] = ([], [])  # the applied voters, and those that are leaving
    appended: Mapping[str, Any] | None = None  # the last configuration in the log
    acting: bool = False  # whether it had events since its last Ready
    steps_down: bool = False  # it stops leading in this turn, and may have sent messages before
    to_itself: list[tuple[int, str, Json]] = field(default_factory=list)  # received when the write is durable
    snapshots: list[Mapping[str, Any]] = field(default_factory=list)  # received messages with the end of a snapshot
    duplicated: list[Mapping[str, Any]] = field(default_factory=list)  # sent in this turn, and on their way twice

    def start(self, restored: Mapping[str, Any], floor: int) -> None:
        """It has this content of its disk. `floor`: the lowest commit index."""
        snapshot = restored["snapshot"]
        self.role = FOLLOWER
        self.steps_down = False
        self.to_itself = []
        self.snapshots = []
        self.duplicated = []
        self.term = raised(restored["hard"]["term"])
        self.vote = restored["hard"]["vote"]
        self.log = Log(restored["base_index"], [(restored["base_term"], restored["base_index"])])
        self.log.replace(restored["base_index"] + 1, restored["entries"])
        self.durable = Durable(self.term, self.vote, self.log.last)
        self.commit = min(self.log.last, floor) if snapshot is None else snapshot["index"]

    def install(self, meta: Mapping[str, Any]) -> None:
        """A received snapshot is durable. It replaces a log that does not have its last entry."""
        if meta["index"] <= self.commit:
            return
        if not self.log.has(meta["index"], meta["term"]):
            self.log = Log(meta["index"], [(meta["term"], meta["index"])])
            self.durable.log = meta["index"]
        self.durable.log = max(self.durable.log, meta["index"])
        self.commit = meta["index"]
