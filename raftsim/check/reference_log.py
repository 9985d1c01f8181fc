"""The checkers' copy of a server's log. It's complete from index 1, even if the server has compacted its log.

`hashes[i]` is the hash of the entire prefix up to index i, so two logs can be compared in a single step. It's the XOR
of the entries' hashes, so one entry can be replaced without knowing the others. Hashes are only tested for equality.
They don't depend on Python's hash seed, because a plan's simulation can continue in another process.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Sequence
from dataclasses import dataclass, field, fields, is_dataclass
from functools import lru_cache
from operator import itemgetter
from typing import Any
from zlib import crc32

Hard = tuple[int, str | None]  # (term, vote)


@dataclass(slots=True)
class ReferenceLog:
    """A log, with an empty sentinel at index 0."""

    terms: list[int] = field(default_factory=lambda: [0])
    hashes: list[int] = field(default_factory=lambda: [0])
    configs: list[tuple[int, Any]] = field(default_factory=list)  # (index, configuration) pairs, in log order
    last: int = 0  # the index of the last entry

    @property
    def end(self) -> tuple[int, int]:
        """The (last term, last index) pair. The log with the higher pair is more up to date (paper 5.4.1)."""
        return self.terms[-1], self.last

    def hash_at(self, index: int) -> int | None:
        return self.hashes[index] if index < len(self.hashes) else None

    def term_at(self, index: int) -> int | None:
        return self.terms[index] if index < len(self.terms) else None

    def config_at(self, index: int) -> tuple[int, Any]:
        """Return the latest configuration at or before `index` as (its index, configuration), or (0, None) if none."""
        for position in range(len(self.configs) - 1, -1, -1):
            config_index, config = self.configs[position]
            if config_index <= index:
                return config_index, config
        return 0, None

    def configs_between(self, first: int, last: int) -> list[tuple[int, Any]]:
        """Return the configurations from index `first` through `last`."""
        start = bisect_left(self.configs, first, key=itemgetter(0))
        return self.configs[start : bisect_right(self.configs, last, key=itemgetter(0))]

    def agrees(self, other: ReferenceLog, index: int) -> bool:
        """Return whether both logs reach `index` and are identical up to it."""
        return index < len(self.hashes) and index < len(other.hashes) and self.hashes[index] == other.hashes[index]

    def first_conflict(self, other: ReferenceLog) -> int:
        """Return the first index at which the logs have different entries, or 0 if one is a prefix of the other."""
        shared = min(self.last, other.last)
        if self.agrees(other, shared):
            return 0
        return next(index for index in range(1, shared + 1) if not self.agrees(other, index))

    def copy(self, end: int) -> ReferenceLog:
        """Copy the log up to `end`. If it's shorter than that, pad it with placeholders that match no real entry."""
        copy = ReferenceLog(self.terms[: end + 1], self.hashes[: end + 1], self.configs_between(0, end), end)
        while len(copy.terms) <= end:
            copy.terms.append(copy.terms[-1])
            copy.hashes.append(hash((copy.hashes[-1], -1)))
        return copy

    def with_members(self, members: Any) -> ReferenceLog:
        """Return a copy in which every configuration is `members`, as after a recovery with peers.json."""
        copy = ReferenceLog(self.terms.copy(), [0], [(index, members) for index, _ in self.configs], self.last)
        config_indexes = {index for index, _ in self.configs}
        for index in range(1, self.last + 1):
            if index in config_indexes:
                entry_hash = _config_hash(index, self.terms[index], members)
            else:
                entry_hash = self.hashes[index] ^ self.hashes[index - 1]
            copy.hashes.append(copy.hashes[-1] ^ entry_hash)
        return copy

    def apply(self, change: Change) -> None:
        first = change.first_index
        if first < len(self.terms):
            del self.terms[first:], self.hashes[first:]
        self.terms.extend(change.terms)
        self.hashes.extend(change.hashes)
        self.last = len(self.terms) - 1
        while self.configs and self.configs[-1][0] >= first:
            self.configs.pop()
        self.configs.extend(change.configs)


@dataclass(slots=True)
class Change:
    """A write that replaces the log starting at `first_index`, which is 0 if the log is unchanged."""

    first_index: int
    terms: list[int] = field(default_factory=list)
    hashes: list[int] = field(default_factory=list)
    configs: list[tuple[int, Any]] = field(default_factory=list)  # the configuration entries in this write
    seq: int = 0
    hard: Hard | None = None
    snapshot: Any = None  # the snapshot that this write completes

    @property
    def last(self) -> int:
        """The log's last index after a change that adds entries."""
        return self.first_index + len(self.terms) - 1


class ConfigHashes:
    """The hash of the configuration entry that was last seen at each index, because every new server receives it."""

    def __init__(self) -> None:
        self._latest: dict[int, tuple[int, Any, int]] = {}  # (term, configuration, hash), by index

    def of(self, index: int, term: int, config: Any) -> int:
        latest = self._latest.get(index)
        if latest is None or latest[0] != term or latest[1] != config:
            latest = self._latest[index] = (term, config, _config_hash(index, term, config))
        return latest[2]


def changed(log: ReferenceLog, first_index: int, entries: Sequence[Any], config_hashes: ConfigHashes) -> Change:
    """Return the change that writes `entries` to `log`, starting at `first_index`."""
    change = Change(first_index)
    previous = (log.hash_at(first_index - 1) or 0) if first_index else 0
    for offset, entry in enumerate(entries):
        term, data = entry.term, entry.data
        index = first_index + offset
        if type(data) is bytes:
            previous ^= hash((index, term, entry.kind, len(data), crc32(data)))
        else:
            previous ^= config_hashes.of(index, term, data)
            change.configs.append((index, data))
        change.terms.append(term)
        change.hashes.append(previous)
    return change


def _config_hash(index: int, term: int, config: Any) -> int:
    return hash((index, term, _stable_hash(config)))


@lru_cache(maxsize=1024)
def _stable_hash(value: Any) -> int:
    if value is None or isinstance(value, str):
        return crc32(ascii(value).encode())
    if is_dataclass(value):
        value = tuple(getattr(value, part.name) for part in fields(value) if part.compare)
    return hash(tuple(map(_stable_hash, value)) if isinstance(value, tuple) else value)
