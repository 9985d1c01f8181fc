"""Recent changes of this server's state machine: the source of Nomad's event stream.

All followers read from one ring buffer, and each is only a position in it. A follower gets the exception `Gap` if the
buffer has overwritten its position, or if the whole state was replaced, so it never misses a change unnoticed. The
buffer is in memory; after a restart it holds the entries that the server applies again. A server that is far
behind (server/node.py) reports only the last of them.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Final

from raftsim.machine.base import Change

ANY: Final = "*"
MAX_BATCHES: Final = 4096  # more than a turn applies, or no follower could keep up while the server catches up
AT_ONCE: Final = 128  # batches a follower takes before other tasks get their turn
_NOTHING: Final[frozenset[str]] = frozenset()


class Gap(Exception):
    """The follower has missed changes and must start again."""


@dataclass(slots=True, eq=False)
class Batch:
    """The changes of one log entry, all or only the wanted ones. Compared by identity."""

    index: int
    changes: list[Change] = field(default_factory=list)


@dataclass(frozen=True, slots=True)
class Wanted:
    """The filter of a follower: keys by topic, with ANY for all topics or keys, and one namespace or ANY."""

    topics: Mapping[str, frozenset[str]]
    namespace: str

    def takes(self, change: Change) -> bool:
        if change.namespace and self.namespace not in (ANY, change.namespace):
            return False
        keys = {ANY, change.key, *change.filter_keys}
        return any(not keys.isdisjoint(self.topics.get(topic, _NOTHING)) for topic in (ANY, change.topic))


class Events:
    """The ring buffer. It is the `Listener` of a machine."""

    def __init__(self) -> None:
        self._ring: deque[Batch] = deque(maxlen=MAX_BATCHES)
        self._end = 0  # the number of the next batch; the oldest in the ring has `_end - len(_ring)`
        self._wakes: set[Callable[[], None]] = set()

    def changed(self, change: Change) -> None:
        if not self._ring or self._ring[-1].index != change.index:
            self._ring.append(Batch(change.index))
            self._end += 1
        self._ring[-1].changes.append(change)
        self._wake()

    def replaced(self) -> None:
        self._ring.clear()
        self._end += 1  # so that followers that were up to date get a Gap, too
        self._wake()

    def follow(self, wanted: Wanted, index: int, wake: Callable[[], None]) -> Follower:
        """Begin at the first batch that is not older than `index`, or else at the newest one; 0: at the oldest.

        `wake` is called when there may be new batches, possibly in the middle of a turn, until `Follower.leave`.
        """
        begin = self._end - len(self._ring)
        older = sum(batch.index < index for batch in self._ring)
        self._wakes.add(wake)
        return Follower(self, wanted, begin + min(older, max(len(self._ring) - 1, 0)), wake)

    def batch(self, number: int) -> Batch | None:
        """None if it does not exist yet. Raises Gap."""
        place = number - (self._end - len(self._ring))
        if place < 0:
            raise Gap
        return self._ring[place] if place < len(self._ring) else None

    def leave(self, wake: Callable[[], None]) -> None:
        self._wakes.discard(wake)

    def _wake(self) -> None:
        for wake in self._wakes:
            wake()


class Follower:
    """A position in the ring buffer, with a filter."""

    def __init__(self, events: Events, wanted: Wanted, number: int, wake: Callable[[], None]) -> None:
        self._events = events
        self._wanted = wanted
        self._number = number
        self._wake = wake

    def take(self) -> list[Batch]:
        """The next batches that pass the filter, at most AT_ONCE, reduced to the wanted changes. Raises Gap.

        A batch that is wanted as a whole is the same object for all followers.
        """
        taken: list[Batch] = []
        while len(taken) < AT_ONCE and (batch := self._events.batch(self._number)) is not None:
            self._number += 1
            wanted = [change for change in batch.changes if self._wanted.takes(change)]
            if len(wanted) == len(batch.changes):
                taken.append(batch)
            elif wanted:
                taken.append(Batch(batch.index, wanted))
        return taken

    def leave(self) -> None:
        """Stop following."""
        self._events.leave(self._wake)
