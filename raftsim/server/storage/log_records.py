"""The payload of a log frame (frames.py), which holds the writes of one group commit as MessagePack.

Each write is (vote record or nil, first index, entries, base term or nil). The entries replace the log starting at the
first index. Truncation and appending are a single record, so a crash can't separate them (B45), and it can't separate a
term from its entries either (B41).

A base term means that the log restarts. In that case, a snapshot covers everything before the first index, the
snapshot's last entry has that term, and earlier entries in the file are no longer part of the log (B47).
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import Final

import msgpack

from raftsim.machine.packing import pack
from raftsim.raft.entry_serialization import entry_from_plain, entry_to_plain, hard_from_plain, hard_to_plain
from raftsim.raft.errors import ProtocolViolation
from raftsim.raft.log import HardState, Restored, SnapshotMeta
from raftsim.raft.output import Write

_WRITE_OVERHEAD: Final = 64  # estimated size of a write without its entries
_ENTRY_OVERHEAD: Final = 16  # estimated size of an entry without its data


class BadRecord(ValueError):
    """A record has a valid checksum, but no server could have written it."""


class NotCovered(Exception):
    """The log restarts after an index that no valid snapshot covers."""


@dataclass(slots=True)
class Position:
    """The end of the log between two writes.

    `bases` holds the (index, term) of snapshots that were received or found at startup. The log may restart after the
    last of them. It may also restart after the second to last, for as long as the server doesn't know that the last one
    is durable.
    """

    index: int = 0  # index of the last entry
    term: int = 0  # term of the last entry
    hard: HardState = field(default_factory=HardState)
    bases: tuple[tuple[int, int], ...] = field(default=(), compare=False)

    @classmethod
    def after(cls, restored: Restored) -> Position:
        entries = restored.entries
        term = entries[-1].term if entries else restored.base_term
        return cls(restored.base_index + len(entries), term, restored.hard)

    def copy(self) -> Position:
        """Return a copy. This runs for every write, and `copy.copy` is several times slower."""
        return Position(self.index, self.term, self.hard, self.bases)

    def offer(self, snapshot: SnapshotMeta) -> None:
        """Allow the log to restart after `snapshot`."""
        self.bases = (*self.bases[-1:], (snapshot.index, snapshot.term))

    def advance(self, write: Write) -> int | None:
        """Advance to the end of `write`. Return its base term if it restarts the log, or None otherwise.

        A write that directly follows a base restarts the log, unless the log already ends at that base. This method
        asserts that the write continues the log before it's written, and `replay` checks that again when it's read.
        """
        base_term = None
        if write.entries:
            first = write.first_index
            for base in self.bases:
                if first == base[0] + 1 and base != (self.index, self.term):
                    self.index, self.term = base
                    base_term = self.term
            assert 1 <= first <= self.index + 1, f"gap in the log: index {first} follows {self.index}"
            assert first <= self.index or write.entries[0].term >= self.term, f"the term decreases at index {first}"
            self.index = first + len(write.entries) - 1
            self.term = write.entries[-1].term
        if write.hard is not None:
            self.hard = write.hard
        return base_term


def split(writes: Sequence[Write], max_bytes: int) -> Iterator[Sequence[Write]]:
    """Split `writes` into ordered, non-empty groups of about `max_bytes`. A write with a chunk ends its group."""
    start = total = 0
    for count, write in enumerate(writes):
        size = _size(write)
        total += size
        if count > start and (total > max_bytes or writes[count - 1].chunk is not None):
            yield writes[start:count]
            start, total = count, size
    if start < len(writes):
        yield writes[start:]


def encode(writes: Sequence[Write], position: Position) -> bytes | None:
    """Return a frame payload, or None if the writes contain only chunks. This advances `position` past the writes."""
    records = []
    for write in writes:
        base_term = position.advance(write)
        if write.hard is not None or write.entries:
            hard = None if write.hard is None else hard_to_plain(write.hard)
            records.append((hard, write.first_index, [entry_to_plain(entry) for entry in write.entries], base_term))
    return pack(records) if records else None


def replay(payload: memoryview, restored: Restored) -> None:
    """Apply the writes in `payload` to `restored`. If this raises BadRecord or NotCovered, `restored` is unusable."""
    try:
        for hard, first_index, entries, base_term in msgpack.unpackb(payload, use_list=False):
            if hard is not None:
                restored.hard = hard_from_plain(hard)
            if entries:
                if base_term is not None:
                    restart_log(restored, first_index - 1, base_term)
                _extend(restored, first_index, entries)
    except (ValueError, TypeError, ProtocolViolation) as error:
        raise BadRecord(str(error)) from None


def restart_log(restored: Restored, index: int, term: int) -> None:
    """Restart the log after `index`. Raises NotCovered unless the snapshot reaches that index."""
    if restored.snapshot is None or restored.snapshot.index < index:
        raise NotCovered(f"no valid snapshot covers the log up to index {index}")
    restored.entries.clear()
    restored.base_index, restored.base_term = index, term


def _extend(restored: Restored, first_index: int, plain_entries: tuple[object, ...]) -> None:
    last = restored.base_index + len(restored.entries)
    if not 1 <= first_index <= last + 1:
        raise BadRecord(f"gap in the log: index {first_index} follows {last}")
    if first_index <= restored.base_index:  # the preceding entries were in a segment that has been removed
        restart_log(restored, first_index, entry_from_plain(plain_entries[0]).term)
        first_index, plain_entries = first_index + 1, plain_entries[1:]
    log = restored.entries
    del log[first_index - restored.base_index - 1 :]
    term = log[-1].term if log else restored.base_term
    for plain in plain_entries:
        entry = entry_from_plain(plain)
        if entry.term < term:
            raise BadRecord(
                f"the term decreases from {term} to {entry.term} at index {restored.base_index + len(log) + 1}"
            )
        term = entry.term
        log.append(entry)


def _size(write: Write) -> int:
    return _WRITE_OVERHEAD + sum(entry.size + _ENTRY_OVERHEAD for entry in write.entries)
