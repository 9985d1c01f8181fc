"""The checkers' copy of a server log. It's complete from index 1, even if the server has compacted its log.

`hashes[i]` is the hash of the whole prefix up to index i, so that equal logs are recognised in one comparison. Hashes
are compared and never shown, stored or ordered.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any

Hard = tuple[int, str | None]  # (term, vote)


@dataclass(slots=True)
class ReferenceLog:
    """A log. Index 0 is the empty beginning."""

    terms: list[int] = field(default_factory=lambda: [0])
    hashes: list[int] = field(default_factory=lambda: [0])
    configs: list[tuple[int, Any]] = field(default_factory=list)  # those in the log, in order, each with its index
    last: int = 0  # the index of the last entry

    @property
    def end(self) -> tuple[int, int]:
        """(last term, last index): of two logs, the one with the higher end is more up to date (paper 5.4.1)."""
        return self.terms[-1], self.last

    def hash_at(self, index: int) -> int | None:
        return self.hashes[index] if index < len(self.hashes) else None

    def term_at(self, index: int) -> int | None:
        return self.terms[index] if index < len(self.terms) else None

    def config_at(self, index: int) -> tuple[int, Any]:
        """The last configuration in the log up to `index`, with its own index; (0, None) if there is none."""
        for at, config in self.configs[::-1]:
            if at <= index:
                return at, config
        return 0, None

    def agrees(self, other: ReferenceLog, index: int) -> bool:
        """Whether both logs reach `index` and are equal up to it."""
        return index < len(self.hashes) and index < len(other.hashes) and self.hashes[index] == other.hashes[index]

    def copy(self, end: int) -> ReferenceLog:
        """The log up to `end`. Entries beyond the end of this log are placeholders that equal no other entry."""
        configs = [(index, config) for index, config in self.configs if index <= end]
        copy = ReferenceLog(self.terms[: end + 1], self.hashes[: end + 1], configs, end)
        while len(copy.terms) <= end:
            copy.terms.append(copy.terms[-1])
            copy.hashes.append(hash((copy.hashes[-1], "unknown")))
        return copy

    def take(self, change: Change) -> None:
        first = change.first_index
        self.terms[first:] = change.terms
        self.hashes[first:] = change.hashes
        self.last = len(self.terms) - 1
        while self.configs and self.configs[-1][0] >= first:
            self.configs.pop()
        self.configs.extend(change.configs)


@dataclass(slots=True)
class Change:
    """A change of a log from `first_index` on (0: unchanged), and the other parts of the same write."""

    first_index: int
    terms: list[int] = field(default_factory=list)
    hashes: list[int] = field(default_factory=list)
    configs: list[tuple[int, Any]] = field(default_factory=list)  # the configurations among the entries
    seq: int = 0
    hard: Hard | None = None
    snapshot: Any = None  # the snapshot that is complete with this write

    @property
    def last(self) -> int:
        """The last index of the log after a change that adds entries."""
        return self.first_index + len(self.terms) - 1


def changed(log: ReferenceLog, first_index: int, entries: Sequence[Any]) -> Change:
    """The change that puts `entries` into `log` from `first_index` on."""
    change = Change(first_index)
    previous = (log.hash_at(first_index - 1) or 0) if first_index else 0
    for place, entry in enumerate(entries):
        term, data = entry.term, entry.data
        previous = hash((previous, term, entry.kind, data))
        change.terms.append(term)
        change.hashes.append(previous)
        if type(data) is not bytes:
            change.configs.append((first_index + place, data))
    return change
