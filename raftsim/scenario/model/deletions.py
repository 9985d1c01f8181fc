"""Tells a variable that the program under test deleted from one that was lost, using a server's recent changes."""

from collections import defaultdict
from collections.abc import Callable
from dataclasses import dataclass, field

from raftsim.machine.variables import TOPIC
from raftsim.scenario.model.variable_requests import NAMESPACE
from raftsim.server.change_events import ANY, EventFilter, Events


@dataclass(slots=True)
class Deletions:
    """Every deletion with an index after `unknown_until`, up to `last_index`. By default, nothing is known."""

    unknown_until: int = 0
    last_index: int = 0
    _indexes: defaultdict[str, list[int]] = field(default_factory=lambda: defaultdict(list))

    def note(self, index: int, namespace: str, path: str, *, is_deleted: bool) -> None:
        """Record the next change to any variable."""
        self.last_index = index
        if is_deleted and namespace == NAMESPACE:
            self._indexes[path].append(index)

    def include(self, path: str, indexes: range) -> bool:
        """Return whether `path` certainly was deleted at one of these indexes."""
        return any(index in indexes for index in self._indexes.get(path, ()))

    def rule_out(self, path: str, indexes: range) -> bool:
        """Return whether `path` certainly wasn't deleted at one of these indexes."""
        is_known = self.unknown_until < indexes.start and indexes.stop - 1 <= self.last_index
        return is_known and not self.include(path, indexes)


DeletionSource = Callable[[str, range], Deletions]  # takes a server's name, and the indexes that matter


def buffered_deletions(events: Events, opaque_index: int, indexes: range) -> Deletions:
    """Read a simulated server's buffer of changes."""
    deletions = Deletions(max(events.dropped_index, opaque_index))
    subscriber = events.follow(EventFilter({TOPIC: frozenset({ANY})}, ANY), indexes.start, lambda: None)
    while batches := subscriber.take():
        for change in (change for batch in batches for change in batch.changes):
            deletions.note(change.index, change.namespace, change.key, is_deleted=change.payload["Deleted"])
    subscriber.leave()
    return deletions
