"""Tells a variable that the program under test deleted from one that was lost, using a server's recent changes."""

import json
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any, Final

from raftsim.api_client.client import ApiError, Client
from raftsim.http.endpoints.event_stream import GAP
from raftsim.machine.variables import TOPIC
from raftsim.scenario.model.variable_requests import NAMESPACE
from raftsim.server.change_events import ANY, EventFilter, Events

_STREAM_TIMEOUT_S: Final = 2.0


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

    def rule_out(self, path: str, indexes: range) -> bool:
        """Return whether `path` certainly wasn't deleted at one of these indexes."""
        is_known = self.unknown_until < indexes.start and indexes.stop - 1 <= self.last_index
        return is_known and not any(index in indexes for index in self._indexes.get(path, ()))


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


def streamed_deletions(address: str, indexes: range) -> Deletions:
    """Read a live server's event stream, until it has covered `indexes` or stops."""
    deletions = Deletions()
    client = Client(address).within(_STREAM_TIMEOUT_S)
    stream = client.stream("/v1/event/stream", topic=TOPIC, namespace=ANY, index=str(indexes.start))
    with suppress(ApiError):
        for events in _batches(stream):
            for event in events:
                if event["Topic"] == GAP:
                    deletions.unknown_until = event["Index"]
                else:
                    is_deleted = event["Payload"]["Deleted"]
                    deletions.note(event["Index"], event["Namespace"], event["Key"], is_deleted=is_deleted)
            if max(deletions.unknown_until, deletions.last_index) >= indexes.stop - 1:
                break
    return deletions


def _batches(chunks: Iterator[str]) -> Iterator[list[dict[str, Any]]]:
    unfinished = ""
    for chunk in chunks:
        *lines, unfinished = (unfinished + chunk).split("\n")
        yield from (json.loads(line).get("Events", []) for line in lines)
