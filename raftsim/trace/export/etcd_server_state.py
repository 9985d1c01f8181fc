"""A server's state as etcd's TLA+ specification models it, computed from trace events."""

from collections import deque
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Final

from raftsim.trace.export.etcd_messages import Json, spec_term

FOLLOWER: Final = "StateFollower"
CANDIDATE: Final = "StateCandidate"
LEADER: Final = "StateLeader"


@dataclass(slots=True)
class Log:
    """A log, stored as its last index and one (term, first index) pair per term, in ascending order."""

    last: int = 0
    terms: list[tuple[int, int]] = field(default_factory=list)

    def replace(self, first_index: int, entries: Sequence[Mapping[str, Any]]) -> None:
        """Replace the log, starting at `first_index`, with `entries`."""
        while self.terms and self.terms[-1][1] >= first_index:
            self.terms.pop()
        for index, entry in enumerate(entries, first_index):
            if not self.terms or self.terms[-1][0] != entry["term"]:
                self.terms.append((entry["term"], index))
        self.last = first_index + len(entries) - 1

    def has(self, index: int, term: int) -> bool:
        """Return whether the log contains an entry with this index and term."""
        entry_term = next((log_term for log_term, first in reversed(self.terms) if first <= index), None)
        return index <= self.last and entry_term == term


@dataclass(slots=True)
class Durable:
    """The state that has been synced to disk, and the writes that are still pending."""

    term: int = 0
    vote: str | None = None
    log: int = 0
    writes: deque[Mapping[str, Any]] = field(default_factory=deque)

    def synced(self, seq: int) -> Iterator[Mapping[str, Any]]:
        """Mark all writes up to `seq` as durable, and yield the metadata of each snapshot that they complete."""
        while self.writes and self.writes[0]["seq"] <= seq:
            write = self.writes.popleft()
            if write["hard"] is not None:
                self.term = spec_term(write["hard"]["term"])
                self.vote = write["hard"]["vote"]
            if write["entries"]:
                self.log = write["first_index"] + len(write["entries"]) - 1
            if _ends_snapshot(write):
                yield write["chunk"]["meta"]

    @property
    def current(self) -> int:
        """The last durable index, excluding any entries that a pending write will overwrite."""
        return min([self.log, *(write["first_index"] - 1 for write in self.writes if write["entries"])])

    @property
    def installing(self) -> bool:
        """Whether the last chunk of a received snapshot is being written."""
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
    applied: tuple[list[str], list[str]] = ([], [])  # incoming and outgoing voters of the applied configuration
    appended: Mapping[str, Any] | None = None  # the latest configuration in the log
    needs_ready: bool = False  # whether the server has had any events since its last Ready
    steps_down: bool = False  # the leader steps down in this turn, possibly after sending messages
    # Messages that the server sent to itself. They're received once the write is durable.
    self_messages: list[tuple[int, str, Json]] = field(default_factory=list)
    # Received messages carrying a snapshot's last chunk.
    snapshots: list[Mapping[str, Any]] = field(default_factory=list)
    duplicated: list[Mapping[str, Any]] = field(default_factory=list)  # messages sent and duplicated in this turn

    def start(self, restored: Mapping[str, Any], floor: int) -> None:
        """Reset the state to the `restored` disk contents. `floor` is the minimum commit index."""
        snapshot = restored["snapshot"]
        self.role = FOLLOWER
        self.steps_down = False
        self.self_messages = []
        self.snapshots = []
        self.duplicated = []
        self.term = spec_term(restored["hard"]["term"])
        self.vote = restored["hard"]["vote"]
        self.log = Log(restored["base_index"], [(restored["base_term"], restored["base_index"])])
        self.log.replace(restored["base_index"] + 1, restored["entries"])
        self.durable = Durable(self.term, self.vote, self.log.last)
        self.commit = min(self.log.last, floor) if snapshot is None else snapshot["index"]
        if type(restored.get("commit")) is int:  # optional, so the schema doesn't check it
            self.commit = restored["commit"]

    def install(self, meta: Mapping[str, Any]) -> None:
        """Install a received snapshot once it's durable. It replaces the log unless the log contains its last entry."""
        if meta["index"] <= self.commit:
            return
        if not self.log.has(meta["index"], meta["term"]):
            self.log = Log(meta["index"], [(meta["term"], meta["index"])])
            self.durable.log = meta["index"]
        self.durable.log = max(self.durable.log, meta["index"])
        self.commit = meta["index"]
