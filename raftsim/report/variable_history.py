"""Convert a trace's requests to a history of variable operations for the linearizability check.

A trace may start while the cluster is already running, and a busy server's trace may be missing requests. A write whose
request is missing can still be inferred if it was applied or a client read its value. It becomes a pending operation,
which may take effect at any time. Missing requests can therefore hide a violation, but can never cause one.

A complete trace records every applied entry. In such a trace, a version that no entry wrote is a phantom value.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final, NamedTuple

from raftsim.check import Operation
from raftsim.report.client_waits import OK, REFUSED, UNKNOWN
from raftsim.trace.command_text import unwrap_command
from raftsim.trace.event_json import compact
from raftsim.trace.events import OUTCOME
from raftsim.trace.export.histories import SESSION, Decode, items_in
from raftsim.trace.record import Record

UNKNOWN_CLIENT: Final = "an unknown client"
BEFORE: Final = 0  # a time before the first event, when unrecorded operations may have started

# Log entry kinds
_COMMAND: Final = 1
_RESTORE: Final = 3

Version = tuple[str, int]  # a variable and the index of the entry that wrote it


class NotCheckable(ValueError):
    """The history contains operations that the checker doesn't support. The message identifies them."""


@dataclass(slots=True)
class Call:
    """A client request. `response` is its outcome, or the server's crash."""

    client: str
    request: Record
    response: Record | None = None

    @property
    def command(self) -> str:
        """The command in hexadecimal, or "" for a query."""
        return str(self.request.fields[1].get("data", ""))

    @property
    def ended(self) -> str:
        if self.response is None or self.response.kind != OUTCOME:
            return UNKNOWN
        return str(self.response.fields[1]["kind"])

    @property
    def result(self) -> tuple[int, Mapping[str, Any]] | None:
        """The response's event number and value, or None if the result is unknown, such as after a session expires."""
        if self.response is None or self.ended != OK:
            return None
        value = self.response.fields[1]["value"]
        if isinstance(value, dict) and "outcome" in value:
            value = value.get("value")
        return (self.response.seq, value) if isinstance(value, dict) else None


class _Change(NamedTuple):
    """A write or delete.

    `expected` is the index of the entry that must have written the current value. It's 0 if the variable must not
    exist, and None if the change is unconditional.
    """

    key: str
    value: str | None
    expected: int | None


def variable_history(
    calls: Sequence[Call], applied: Iterable[Record], decode: Decode, complete: bool
) -> list[Operation]:
    """Return the history as `Map` operations, using event numbers as times. Raises NotCheckable.

    `decode` splits a command into its parts. `applied` has the first APPLY event for each entry, and `complete` means
    that it covers every entry since the cluster was bootstrapped.
    """
    changes = {call.command: _change(call.request, call.command, decode) for call in calls if call.command}
    written: dict[Version, str | None] = {}
    unseen = []
    log_indexes: dict[str, int] = {}  # where each command was last applied
    for record in applied:
        index, entry = record.fields
        if entry["kind"] == _RESTORE:
            raise NotCheckable(f"a restore replaced the entire state at event {record.seq}")
        data = str(entry["data"]) if entry["kind"] == _COMMAND else ""
        log_indexes[data] = max(index, log_indexes.get(data, 0))
        change = changes[data] if data in changes else _change(record, data, decode)
        if change is not None:
            written[change.key, index] = change.value
            if data not in changes:
                unseen.append((change.key, change.value))
    _check_no_offset(calls, log_indexes)
    for version, value in _observed_versions(calls, changes.values()):
        if version not in written:
            written[version] = value
            if not complete:
                unseen.append((version[0], value))
    operations = [_operation(UNKNOWN_CLIENT, _Change(key, value, None), BEFORE) for key, value in unseen]
    for attempts in _group_by_operation(calls):
        change = changes.get(attempts[0].command)
        operations += _read(attempts[0]) if change is None else _write(attempts, change, written)
    return operations


def _check_no_offset(calls: Iterable[Call], log_indexes: Mapping[str, int]) -> None:
    """Raise NotCheckable if the modify indexes aren't log indexes, which this history uses to identify versions."""
    for call in calls:
        match call.result:
            case int(seq), {"result": "ok", "index": int(index)} if index > log_indexes.get(call.command, index):
                raise NotCheckable(f"event {seq} has an index that a restore raised before the recording started")


def _change(record: Record, data: str, decode: Decode) -> _Change | None:
    """Decode a command as a change, or return None if it doesn't affect variables."""
    try:
        command = unwrap_command(bytes.fromhex(data))
        parts = decode(command) if command else None
    except ValueError as error:
        raise NotCheckable(f"event {record.seq} is a command that the checker doesn't recognize: {error}") from None
    match parts:
        case None:
            return None
        case ("put", str(namespace), str(path), dict(items), (int() | None) as expected, _):
            return _Change(f"{namespace}/{path}", _text(items), expected)
        case ("delete", str(namespace), str(path), (int() | None) as expected):
            return _Change(f"{namespace}/{path}", None, expected)
    raise NotCheckable(f"event {record.seq} is a lock operation, which the checker doesn't support")


def _observed_versions(calls: Iterable[Call], changes: Iterable[_Change | None]) -> Iterator[tuple[Version, str]]:
    """Yield the values that clients read, and the versions that their changes depended on."""
    for call in calls:
        match call.result:
            case _, {
                "variable": {"Namespace": namespace, "Path": path, "ModifyIndex": int(index), "Items": dict(items)}
            }:
                yield (f"{namespace}/{path}", index), _text(items)
    for change in changes:
        if change is not None and change.expected:
            yield (change.key, change.expected), f"the value written by entry {change.expected}"


def _group_by_operation(calls: Iterable[Call]) -> Iterable[list[Call]]:
    """Group the calls by operation. Retries of a session command are one operation, because it's applied only once."""
    groups: dict[str | int, list[Call]] = {}
    for number, call in enumerate(calls):
        groups.setdefault(call.command if call.command.startswith(SESSION) else number, []).append(call)
    return groups.values()


def _read(call: Call) -> list[Operation]:
    """Convert a read of one variable to an operation. Skip other queries, stale reads, and reads with no response."""
    match call.request.fields[1], call.result:
        case {"query": ["get", str(namespace), str(path)], "stale": False}, (response_seq, result):
            return [_read_operation(call, f"{namespace}/{path}", response_seq, result)]
    return []


def _write(attempts: Sequence[Call], change: _Change, written: Mapping[Version, str | None]) -> list[Operation]:
    """Convert a write to an operation. Skip it if it had no effect and its response reveals nothing about the value."""
    if all(call.ended == REFUSED for call in attempts):
        return []
    first_attempt = attempts[0]
    operation = _operation(first_attempt.client, change, first_attempt.request.seq)
    if change.expected is not None:
        expected = written[change.key, change.expected] if change.expected else None
        operation.function = "cas"
        operation.argument = (expected, change.value)
    results = [call.result for call in attempts if call.result is not None]
    if results:
        response_seq, result = results[-1]  # the client had given up on the earlier attempts
        if result.get("result") == "conflict":
            return [_read_operation(first_attempt, change.key, response_seq, result)]
        if result.get("result") == "locked":
            return []
        operation.returned = response_seq
        operation.output = True if operation.function == "cas" else None
    return [operation]


def _operation(client: str, change: _Change, called: int) -> Operation:
    """Build a pending operation for an unconditional change."""
    return Operation(client, "delete" if change.value is None else "put", change.key, change.value, None, called)


def _read_operation(call: Call, key: str, response_seq: int, result: Mapping[str, Any]) -> Operation:
    items = items_in(result)
    return Operation(
        call.client, "get", key, None, None if items is None else _text(items), call.request.seq, response_seq
    )


def _text(items: Mapping[str, Any]) -> str:
    """Format a variable as the value of its only item, or as JSON if it has several items."""
    return str(*items.values()) if len(items) == 1 else compact(items)
