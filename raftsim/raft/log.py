"""The log (paper 5.3 and 5.4.1) and the rest of a server's durable state: the hard state and snapshot metadata.

In a `Log`, entries up to `base_index` have been compacted (section 7), and `base_term` is the term of the last
compacted entry. The entry at index i is `entries[i - base_index - 1]`, and the last entry is at `last_index`. Terms
never decrease from one entry to the next.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Final

from raftsim.raft.config import Config

NOOP: Final = 0  # a leader's first entry in its term; committing it also commits older entries (paper section 8)
COMMAND: Final = 1  # the data is a state machine command, as bytes
CONFIG: Final = 2  # the data is the Config that servers use from this entry onward
RESTORE_STEP: Final = 3  # the data is one piece of an operator's restore; the protocol treats it as a command

CONFIG_SIZE: Final = 1024  # minimum size of a configuration for the purpose of size limits

# Upper bound for incarnations, which are random numbers starting at 1. It's large enough to make a collision
# practically impossible.
INCARNATIONS: Final = 1 << 48

EntryId = tuple[int, int]  # an entry's (term, index)


class Log:
    def __init__(self, entries: Sequence[Entry], base_index: int = 0, base_term: int = 0) -> None:
        self._entries = list(entries)
        self.base_index = base_index
        self.base_term = base_term
        self.last_index = base_index + len(self._entries)

    @property
    def last_term(self) -> int:
        return self._entries[-1].term if self._entries else self.base_term

    def term_at(self, index: int) -> int | None:
        """Return the term of the entry at `index`, or None if `index` is below `base_index` or past the end."""
        offset = index - self.base_index
        if offset == 0:
            return self.base_term
        return self._entries[offset - 1].term if 0 < offset <= len(self._entries) else None

    def slice(self, lo: int, hi: int) -> list[Entry]:
        """Return the entries with lo < index <= hi. `lo` must not be below `base_index`."""
        assert self.base_index <= lo, (self.base_index, lo)
        return self._entries[lo - self.base_index : hi - self.base_index]

    def batch(self, lo: int, max_entries: int, max_bytes: int) -> tuple[list[Entry], int]:
        """Return the entries after `lo` that fit within both limits, along with their total size in bytes.

        If there are any entries after `lo`, the batch includes at least one, even if it exceeds `max_bytes`.
        """
        batch = self.slice(lo, lo + max_entries)
        total = 0
        for count, entry in enumerate(batch):
            size = entry.size
            if total + size > max_bytes and count > 0:
                return batch[:count], total
            total += size
        return batch, total

    def count_back(self, index: int, max_entries: int, max_bytes: int) -> int:
        """Return how many entries fit within both limits, counting backward from `index`."""
        lo = max(self.base_index, index - max_entries)
        total = 0
        for count, entry in enumerate(reversed(self.slice(lo, max(lo, index)))):
            total += entry.size
            if total > max_bytes:
                return count
        return max(0, index - lo)

    def append(self, entries: list[Entry]) -> None:
        self._entries.extend(entries)
        self.last_index += len(entries)

    def truncate(self, index: int) -> None:
        """Remove the entry at `index` and every entry after it."""
        assert self.base_index < index <= self.last_index + 1, (index, self.base_index, self.last_index)
        del self._entries[index - self.base_index - 1 :]
        self.last_index = index - 1

    def compact(self, index: int) -> None:
        """Remove all entries up to `index`, keeping only the term of the last one."""
        term = self.term_at(index)
        assert term is not None, (index, self.base_index, self.last_index)
        del self._entries[: index - self.base_index]
        self.base_index, self.base_term = index, term

    def is_up_to_date(self, last_index: int, last_term: int) -> bool:
        """Return whether a log with the given last entry is at least as up to date as this log (paper 5.4.1)."""
        return (last_term, last_index) >= (self.last_term, self.last_index)

    def first_conflict(self, first_index: int, entries: list[Entry]) -> int | None:
        """Return the first index at which `entries` differ from this log or extend it, or None if they all match.

        `first_index` is the index of `entries[0]`.
        """
        for offset, entry in enumerate(entries):
            if self.term_at(first_index + offset) != entry.term:
                return first_index + offset
        return None

    def agreement_hint(self, index: int, term: int) -> tuple[int, int]:
        """Return the highest (index, term) at or below `index` whose term is at most `term`.

        The two logs can't match above that point. The terms of compacted entries are unknown, so the search stops at
        `base_index`, or at `index` if that's lower.
        """
        index = min(index, self.last_index)
        while index > self.base_index:
            own_term = self._entries[index - self.base_index - 1].term
            if own_term <= term:
                return index, own_term
            index -= 1
        return index, self.base_term if index == self.base_index else 0


@dataclass(slots=True)
class Entry:
    """A log entry, which must never be modified. Its index is its position in the log."""

    term: int
    kind: int
    data: bytes | Config = b""

    @property
    def size(self) -> int:
        """The approximate size in bytes, used to enforce limits."""
        data = self.data
        return len(data) if isinstance(data, bytes) else max(CONFIG_SIZE, data.size)


def size_of(entries: list[Entry]) -> int:
    """Return the total size of `entries` in bytes."""
    # This inlines the common case of `Entry.size` for speed, because startup adds up the entire log.
    return sum([len(data) if isinstance(data := entry.data, bytes) else entry.size for entry in entries])


@dataclass(frozen=True, slots=True)
class HardState:
    """The current term and the vote cast in that term.

    They're stored as a single record because a crash between two separate writes would leave them inconsistent (B02).
    `founder` is true if this server is a founder of its cluster (disk_incarnation.py).
    """

    term: int = 0
    vote: str | None = None
    founder: bool = False


@dataclass(frozen=True, slots=True)
class SnapshotMeta:
    """The last log position that a snapshot covers, and the configuration in effect at that point (paper section 7)."""

    index: int
    term: int
    config: Config
    config_index: int


@dataclass(slots=True)
class Restored:
    """The data read from disk at startup: the hard state, the latest snapshot, and the entries after `base_index`.

    `incarnation` is the random number that identifies this disk (disk_incarnation.py). A disk without one (0) is
    treated as a founder's disk.

    `commit` is a commit index that covers the snapshot and everything that the server has ever applied. Only a clean
    shutdown stores one, so it's None after a crash.
    """

    hard: HardState = field(default_factory=HardState)
    entries: list[Entry] = field(default_factory=list)
    base_index: int = 0
    base_term: int = 0
    snapshot: SnapshotMeta | None = None
    incarnation: int = 0
    commit: int | None = None


def bootstrapped(config: Config) -> Restored:
    """Return the starting data for an initial server: the initial configuration at index 1, in term 0.

    This makes the log the only source of membership from the start, so nothing can contradict it after a restart.
    """
    return Restored(HardState(), [Entry(0, CONFIG, config)])
