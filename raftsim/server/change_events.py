"""Recent changes to this server's state machine, which feed Nomad's event stream.

All subscribers share one ring buffer, and each subscriber is just a position in it. A subscriber gets a `Gap` exception
if its position has been overwritten or the whole state has been replaced, so it never silently misses a change.

Subscribers are indexed by their filters, so a change costs nothing for those that don't want it. A subscriber that has
read everything is idle. Its position moves to the next batch that it wants, however many others have been dropped.

The buffer is kept in memory. After a restart, it holds the entries that the server reapplies. A server that is far
behind (see server/node.py) reports only the most recent of those entries. `dropped_index` tells a new subscriber
whether it's too late for some changes.
"""

from collections import deque
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Final

from raftsim.machine.base import Change

ANY: Final = "*"
# The buffer size must exceed the number of entries applied per turn. Otherwise, no subscriber could keep up while the
# server is catching up.
MAX_BATCHES: Final = 4096
BATCHES_PER_READ: Final = 128  # batches that a subscriber reads before yielding to other tasks

Subject = tuple[str, str, str]  # a namespace, a topic, and a key


class Gap(Exception):
    """The subscriber has missed changes and must subscribe again."""


@dataclass(slots=True, eq=False)
class Batch:
    """The changes made by one log entry, possibly filtered. Batches are compared by identity."""

    index: int
    changes: list[Change] = field(default_factory=list)


@dataclass(frozen=True, slots=True)
class EventFilter:
    """A subscriber's filter, made up of a namespace and a set of keys for each topic.

    ANY matches every namespace, topic, or key.
    """

    topics: Mapping[str, frozenset[str]]
    namespace: str

    def subjects(self) -> set[Subject]:
        """Return the subjects of the wanted changes. A change without a namespace is wanted in every namespace."""
        return {
            (namespace, topic, key)
            for namespace in (self.namespace, "")
            for topic, keys in self.topics.items()
            for key in keys
        }


def _subjects_of(change: Change) -> list[Subject]:
    """Return every subject that selects `change`."""
    namespaces = [ANY, change.namespace] if change.namespace else [""]
    keys = [ANY, change.key, *change.filter_keys]
    return [(namespace, topic, key) for namespace in namespaces for topic in (ANY, change.topic) for key in keys]


class Events:
    """The ring buffer of changes, which acts as a state machine's `Listener`.

    `dropped_index` is the index of the latest change that isn't in the buffer, or 0 if the buffer has them all.
    `last_change` returns the index of the latest change to the current state (machine_layers.py).
    """

    def __init__(self) -> None:
        self.dropped_index = 0
        self.last_change: Callable[[], int] = int
        self._ring: deque[Batch] = deque(maxlen=MAX_BATCHES)
        self._end = 0  # Sequence number of the next batch. The oldest batch in the ring is number `_end - len(_ring)`.
        self._subscribers: dict[Subscriber, None] = {}
        self._by_subject: dict[Subject, dict[Subscriber, None]] = {}

    def changed(self, change: Change) -> None:
        if not self._ring or self._ring[-1].index != change.index:
            if len(self._ring) == self._ring.maxlen:
                self.dropped_index = self._ring[0].index
            self._ring.append(Batch(change.index))
            self._end += 1
        self._ring[-1].changes.append(change)
        if self._by_subject:
            interested: dict[Subscriber, None] = {}
            for subject in _subjects_of(change):
                if subject in self._by_subject:
                    interested.update(self._by_subject[subject])
            for subscriber in interested:
                subscriber.wake(self._end - 1)

    def replaced(self) -> None:
        self.dropped_index = max(self._ring[-1].index if self._ring else self.dropped_index, self.last_change())
        self._ring.clear()
        skipped = self._end
        self._end += 1  # Skip a number, so that even up-to-date subscribers get a Gap.
        for subscriber in list(self._subscribers):
            subscriber.wake(skipped)

    def follow(self, wanted: EventFilter, index: int, wake: Callable[[], None]) -> Subscriber:
        """Subscribe, starting at the first batch at or after `index`, or at the newest batch if there is none.

        An `index` of 0 starts at the oldest batch. Until `Subscriber.leave` is called, `wake` is called after every
        wanted change and every replacement of the state, possibly in the middle of a turn.
        """
        oldest = self._end - len(self._ring)
        older = sum(batch.index < index for batch in self._ring)
        subscriber = Subscriber(self, wanted, oldest + min(older, max(len(self._ring) - 1, 0)), wake)
        self._subscribers[subscriber] = None
        for subject in subscriber.subjects:
            self._by_subject.setdefault(subject, {})[subscriber] = None
        return subscriber

    def batch(self, number: int) -> Batch | None:
        """Return the batch with this number, or None if it doesn't exist yet. Raises Gap if it has been dropped."""
        position = number - (self._end - len(self._ring))
        if position < 0:
            raise Gap
        return self._ring[position] if position < len(self._ring) else None

    def leave(self, subscriber: Subscriber) -> None:
        if subscriber not in self._subscribers:
            return
        del self._subscribers[subscriber]
        for subject in subscriber.subjects:
            del self._by_subject[subject][subscriber]
            if not self._by_subject[subject]:
                del self._by_subject[subject]


class Subscriber:
    """A subscriber's position in the ring buffer, along with its filter."""

    def __init__(self, events: Events, wanted: EventFilter, number: int, wake: Callable[[], None]) -> None:
        self._events = events
        self.subjects = wanted.subjects()
        self._number = number
        self._is_idle = False
        self._wake = wake

    def wake(self, number: int) -> None:
        """Report that the batch with this number has to be read."""
        if self._is_idle:
            self._is_idle = False
            self._number = max(self._number, number)
        self._wake()

    def take(self) -> list[Batch]:
        """Return the next matching batches (at most BATCHES_PER_READ), keeping only the changes that match the filter.

        A batch that matches in full isn't copied, so all subscribers share the same object. Raises Gap if changes were
        missed.
        """
        batches: list[Batch] = []
        while len(batches) < BATCHES_PER_READ and not self._is_idle:
            batch = self._events.batch(self._number)
            if batch is None:
                self._is_idle = True
                break
            self._number += 1
            matching = [change for change in batch.changes if not self.subjects.isdisjoint(_subjects_of(change))]
            if len(matching) == len(batch.changes):
                batches.append(batch)
            elif matching:
                batches.append(Batch(batch.index, matching))
        return batches

    def leave(self) -> None:
        """Unsubscribe."""
        self._events.leave(self)
