"""Export a trace for Perfetto.

The output is a single JSON object in the Trace Event Format, which both Perfetto (ui.perfetto.dev) and chrome://tracing
can open. Each server is a process with one track for roles and another for messages. Arrows connect each send to its
delivery. Disk writes and requests are spans, and all other events are instants with a description.
"""

from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Final

from raftsim.trace import events
from raftsim.trace.event_json import compact
from raftsim.trace.record import Record
from raftsim.trace.sentences import sentence
from raftsim.trace.server_names import Names

_ROLES: Final = 1
_MESSAGES: Final = 2
_TRACKS: Final = {_ROLES: "roles", _MESSAGES: "messages"}
_WITHOUT_SEND: Final = ("Relay", "RelayReply", "Ping", "News")  # these messages have no SEND event
_WORLD: Final = "world"


def perfetto(records: Iterable[Record], names: Names) -> Iterator[str]:
    """Yield the lines of the JSON object, with one event per line."""
    yield '{"displayTimeUnit":"ms","traceEvents":['
    yield compact({"ph": "M", "name": "process_name", "pid": 0, "args": {"name": _WORLD}})
    tracks = _Tracks(names)
    for record in records:
        for event in tracks.events(record):
            yield "," + compact(event)
    yield "]}"


class _Tracks:
    def __init__(self, names: Names) -> None:
        self._names = names
        self._pids: dict[str, int] = {"": 0}
        self._has_role: set[str] = set()
        self._writes: dict[str, dict[int, int]] = {}  # each server's pending writes: write number -> event number

    def events(self, record: Record) -> Iterator[Mapping[str, Any]]:
        yield from self._declare_process(record.node)
        position = {"pid": self._pids[record.node], "ts": round(record.time * 1e6, 3)}
        description = sentence(record, self._names)
        if record.kind in (events.ROLE, events.START):
            yield from self._role(record, position)
        elif record.kind in (events.SEND, events.DELIVER):
            yield from self._message(record, position, description)
        elif record.kind in (events.WRITE, events.SYNCED):
            yield from self._disk(record, position, description)
        elif record.kind in (events.REQUEST, events.OUTCOME):
            is_request = record.kind == events.REQUEST
            id = f"{record.node}/{record.fields[0]}"
            yield {
                "ph": "b" if is_request else "e",
                "cat": "request",
                "name": "request",
                "id": id,
                **position,
                **_args(description),
            }
        else:
            yield {"ph": "i", "s": "p", "name": record.kind, "tid": _ROLES, **position, **_args(description)}
            if record.kind == events.CRASH:
                yield from self._close_spans(record.node, position)

    def _declare_process(self, node: str) -> Iterator[Mapping[str, Any]]:
        if node not in self._pids:
            pid = self._pids[node] = len(self._pids)
            yield {"ph": "M", "name": "process_name", "pid": pid, **_name_args(node)}
            for tid, name in _TRACKS.items():
                yield {"ph": "M", "name": "thread_name", "pid": pid, "tid": tid, **_name_args(name)}

    def _role(self, record: Record, position: Mapping[str, Any]) -> Iterator[Mapping[str, Any]]:
        if record.node in self._has_role:
            yield {"ph": "E", "tid": _ROLES, **position}
        self._has_role.add(record.node)
        if record.kind == events.START:
            role, term = "follower", record.fields["hard"]["term"]
        else:
            role, term = record.fields["role"], record.fields["term"]
        yield {"ph": "B", "name": f"{role}, term {term}", "tid": _ROLES, **position}

    def _message(self, record: Record, position: Mapping[str, Any], description: str) -> Iterator[Mapping[str, Any]]:
        sent = record.kind == events.SEND
        track = {"tid": _MESSAGES, "cat": "message", **position}
        yield {"ph": "X", "dur": 1, "name": record.fields["type"], **track, **_args(description)}
        id = record.seq if sent else record.cause
        if id is not None and record.fields["type"] not in _WITHOUT_SEND:
            yield {"ph": "s" if sent else "f", "bp": "e", "id": id, "name": record.fields["type"], **track}

    def _disk(self, record: Record, position: Mapping[str, Any], description: str) -> Iterator[Mapping[str, Any]]:
        writes = self._writes.setdefault(record.node, {})
        span = {"cat": "disk", "name": "write", **position}
        if record.kind == events.WRITE:
            writes[record.fields["seq"]] = record.seq
            yield {"ph": "b", "id": record.seq, **span, **_args(description)}
            return
        for number in [number for number in writes if number <= record.fields]:
            yield {"ph": "e", "id": writes.pop(number), **span}

    def _close_spans(self, node: str, position: Mapping[str, Any]) -> Iterator[Mapping[str, Any]]:
        for id in self._writes.pop(node, {}).values():
            yield {"ph": "e", "cat": "disk", "name": "write", "id": id, **position}
        if node in self._has_role:
            self._has_role.discard(node)
            yield {"ph": "E", "tid": _ROLES, **position}


def _args(description: str) -> dict[str, Any]:
    return {"args": {"what": description}}


def _name_args(name: str) -> dict[str, Any]:
    return {"args": {"name": name}}
