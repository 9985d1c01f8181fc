"""Summarize the cluster state at a point in a trace as the events that would reproduce it.

A web UI client that joins late starts with these events. They include only the most recent entries of each log, and the
web UI shows older entries as part of a snapshot.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping
from typing import Any, Final

from raftsim.trace import events
from raftsim.trace.active_faults import ActiveFaults

RECENT: Final = 100  # entries retained per log
# For these kinds, only a server's latest event matters. They're emitted in this order.
LATEST_KINDS: Final = (
    events.CONFIG,
    events.ROLE,
    events.COMMIT,
    events.RESTORE,
    events.APPLY,
    events.ERROR,
    events.HALT,
    events.PAUSE,
    events.CRASH,
)
OTHER_STATE_KINDS: Final = frozenset(
    {events.START, events.WRITE, events.SYNCED, events.SNAPSHOT, events.RESUME, events.WIPE}
)


class StateCheckpoint:
    """The accumulated cluster state. Call `note` with every event, passing `fields` as plain data, as in a trace."""

    def __init__(self) -> None:
        self._servers: defaultdict[str, _Server] = defaultdict(_Server)
        self._faults = ActiveFaults()

    def note(self, time: float, node: str, kind: str, fields: Any) -> None:
        if kind == events.FAULT:
            self._faults.note(time, fields)
        elif kind in OTHER_STATE_KINDS or kind in LATEST_KINDS:
            self._servers[node].note(kind, fields)

    def as_events(self, time: float) -> Iterator[tuple[str, str, Any]]:
        """Yield the server, kind, and fields of each event needed to reproduce the state at `time`."""
        for name, server in self._servers.items():
            yield from ((name, kind, fields) for kind, fields in server.as_events())
        yield from (("", events.FAULT, [*words]) for words in self._faults.as_events(time))


class _Server:
    def __init__(self) -> None:
        self._disk: dict[str, Any] | None = None  # the disk contents, in the form of a START event's fields
        self._durable = 0  # the last durable write
        self._writes: list[Mapping[str, Any]] = []  # writes that aren't durable yet
        self._latest: dict[str, Any] = {}

    def note(self, kind: str, fields: Any) -> None:
        match kind:
            case events.START:
                self._disk = {**fields}
                self._durable = 0
                self._writes = []
                self._latest = {}
                self._forget_old_entries(self._disk)
            case events.WIPE:
                self._disk = None
                self._writes = []
                self._latest = {}
            case events.WRITE:
                self._writes.append(fields)
            case events.SYNCED:
                self._sync(fields)
            case events.SNAPSHOT if self._disk:
                self._disk["snapshot"] = fields[0]
            case events.RESUME:
                self._latest.pop(events.PAUSE, None)
            case events.CRASH:
                self._sync(fields)
                self._writes = []
                self._latest = {**self._latest, kind: fields}
                self._latest.pop(events.PAUSE, None)
            case _:
                self._latest[kind] = fields

    def as_events(self) -> Iterator[tuple[str, Any]]:
        if self._disk:
            yield events.START, self._disk
            yield events.SYNCED, self._durable
            yield from ((events.WRITE, write) for write in self._writes)
        yield from ((kind, self._latest[kind]) for kind in LATEST_KINDS if kind in self._latest)

    def _sync(self, durable: int) -> None:
        """Apply all pending writes up to `durable` to the disk."""
        self._durable = durable
        while self._writes and self._writes[0]["seq"] <= durable:
            write = self._writes.pop(0)
            if self._disk:
                self._write(self._disk, write)

    def _write(self, disk: dict[str, Any], write: Mapping[str, Any]) -> None:
        disk["hard"] = write["hard"] or disk["hard"]
        if write["first_index"]:
            retained = write["first_index"] - 1 - disk["base_index"]
            if not 0 <= retained <= len(disk["entries"]):  # the preceding entries are no longer known
                disk.update(base_index=write["first_index"] - 1, base_term=0, entries=[])
            disk["entries"] = disk["entries"][: max(0, retained)] + write["entries"]
            self._forget_old_entries(disk)
        chunk = write["chunk"]
        if chunk and chunk["last"]:
            disk["snapshot"] = chunk["meta"]

    @staticmethod
    def _forget_old_entries(disk: dict[str, Any]) -> None:
        old = disk["entries"][:-RECENT]
        if old:
            disk["base_index"] += len(old)
            disk.update(base_term=old[-1]["term"], entries=disk["entries"][len(old) :])
