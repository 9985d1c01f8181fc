"""The log (paper 5.3 and 5.4.1), and the rest of a server's durable state: vote record and snapshot metadata.

In a `Log`, entries up to `base_index` are compacted (section 7), and `base_term` is the term of the last of them. The
entry at index i is `entries[i - base_index - 1]`, and the last entry is at `last_index`. Terms never decrease from one
entry to the next.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Final

from raftsim.raft.config import Config

NOOP: Final = 0  # the first entry of a leader's term, with which older entries are committed (paper section 8)
COMMAND: Final = 1  # data: bytes for the state machine
CONFIG: Final = 2  # data: the Config that servers use from this entry on
RESTORE_STEP: Final = 3  # data: a part of the state that an operator restores; the protocol treats it as a command

CONFIG_SIZE: Final = 1024  # the least size of a configuration for limits in bytes

INCARNATIONS: Final = 1 << 48  # incarnations are random numbers from 1 to this, so that two are practically never equal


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
        """The term of the entry at `index`, `base_index` included. None below the base and after the end of the log."""
        place = index - self.base_index
        if place == 0:
            return self.base_term
        return self._entries[place - 1].term if 0 < place <= len(self._entries) else None

    def slice(self, lo: int, hi: int) -> list[Entry]:
        """The entries with lo < index <= hi; lo is not below the base."""
        assert self.base_index <= lo, (self.base_index, lo)
        return self._entries[lo - self.base_index : hi - self.base_index]

    def batch(self, lo: int, max_entries: int, max_bytes: int) -> tuple[list[Entry], int]:
        """The entries after `lo` within both limits, but at least one if there is any, and their size in bytes."""
        batch = self.slice(lo, lo + max_entries)
        total = 0
        for count, entry in enumerate(batch):
            size = entry.size
            if total + size > max_bytes and count > 0:
                return batch[:count], total
            total += size
        return batch, total

    def count_back(self, index: int, max_entries: int, max_bytes: int) -> int:
        """How many of the last entries up to `index` are within both limits."""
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
        """Remove the entry at `index` and all after it."""
        assert self.base_index < index <= self.last_index + 1, (index, self.base_index, self.last_index)
        del self._entries[index - self.base_index - 1 :]
        self.last_index = index - 1

    def compact(self, index: int) -> None:
        """Remove the entries up to `index`, and keep the term of the last one."""
        term = self.term_at(index)
        assert term is not None, (index, self.base_index, self.last_index)
        del self._entries[: index - self.base_index]
        self.base_index, self.base_term = index, term

    def is_up_to_date(self, last_index: int, last_term: int) -> bool:
        """Whether a log with this last entry is at least as up to date as this one (paper 5.4.1)."""
        return (last_term, last_index) >= (self.last_term, self.last_index)

    def first_conflict(self, first_index: int, entries: list[Entry]) -> int | None:
        """The first index at which `entries`, from `first_index` on, differ from this log or extend it, or None."""
        for place, entry in enumerate(entries):
            if self.term_at(first_index + place) != entry.term:
                return first_index + place
        return None

    def agreement_hint(self, index: int, term: int) -> tuple[int, int]:
        """The highest (index, term) at or below `index` with a term of at most `term`: logs cannot agree above it.

        The terms of compacted entries are not known, so the search ends at the base or, below it, at `index`.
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
    """A log entry. Its position in the log is its index. It is never changed."""

    term: int
    kind: int
    data: bytes | Config = b""

    @property
    def size(self) -> int:
        """The approximate size in bytes, for limits."""
        data = self.data
        return len(data) if isinstance(data, bytes) else max(CONFIG_SIZE, data.size)


def size_of(entries: list[Entry]) -> int:
    """The sum of their sizes. Most need no call: a start adds up the whole log."""
    # This inlines `Entry.size` for speed.
    return sum([len(data) if isinstance(data := entry.data, bytes) else entry.size for entry in entries])


@dataclass(frozen=True, slots=True)
class HardState:
    """The current term and the vote in it. They are one record, because two writes can be torn apart (B02).

    `founder`: this server is a founder of its cluster (disk_incarnation.py).
    """

    term: int = 0
    vote: str | None = None
    founder: bool = False


@dataclass(frozen=True, slots=True)
class SnapshotMeta:
    """The log position that a snapshot covers, and the configuration in force there (paper section 7)."""

    index: int
    term: int
    config: Config
    config_index: int


@dataclass(slots=True)
class Restored:
    """The data on the disk when a server starts: vote record, newest snapshot, and the entries after the log's base.

    `incarnation` is the random number of this disk (disk_incarnation.py). A disk without a number (0) counts as a
    founder's.
    """

    hard: HardState = field(default_factory=HardState)
    entries: list[Entry] = field(default_factory=list)
    base_index: int = 0
    base_term: int = 0
    snapshot: SnapshotMeta | None = None
    incarnation: int = 0


def bootstrapped(config: Config) -> Restored:
    """The data of each first server of a cluster: the first configuration at index 1, in term 0.

    So the log is the only source of the membership from the beginning, and no other can contradict it after a restart.
    """
    return Restored(HardState(), [Entry(0, CONFIG, config)])
