"""Read the clients' operations on variables from a trace. Reports, `raftsim judge`, and exports all use this history.

A trace may start while the cluster is already running, and a busy server's trace may be missing requests. A write whose
request is missing can still be inferred if it was applied or a client read its value. It may take effect at any time,
so missing requests can hide a violation, but can never cause one.

A complete trace records every applied entry. In such a trace, a version that no entry wrote is a phantom value.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from heapq import heappop, heappush
from itertools import count
from typing import Any, Final, NamedTuple

from raftsim.trace.command_text import unwrap_command
from raftsim.trace.events import APPLY, CRASH, OUTCOME, REQUEST
from raftsim.trace.record import Record

READ: Final = "read"
WRITE: Final = "write"
OK: Final = "ok"
REFUSED: Final = "refused"
UNKNOWN: Final = "unknown"

_FUNCTIONS: Final = {"Query": READ, "Command": WRITE}
_SESSION: Final = "c1"  # first byte of a session command, in hexadecimal
_RECOVERY: Final = b"\xc1recovery".hex()  # starts the command that raises the indexes after a recovery
# Log entry kinds
_COMMAND: Final = 1
_RESTORE: Final = 3
_UPLOADS: Final = ("00", "01")  # the first byte of the restore steps that only buffer the state
_ABORT: Final = "03"

Decode = Callable[[bytes], tuple[Any, ...]]  # splits a command into its parts
Items = dict[str, str]
Version = tuple[str, int]  # a variable and its modify index


class UnsupportedHistory(ValueError):
    """The run can't be expressed as the required operations. The message is a single sentence."""


@dataclass(slots=True)
class Call:
    """A client request. `response` is its outcome, or the server's crash."""

    client: int
    request: Record
    response: Record | None = None

    @property
    def function(self) -> str:
        return _FUNCTIONS[self.request.fields[1]["type"]]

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
    def result(self) -> Mapping[str, Any] | None:
        """The state machine's response, or None if it's unknown, such as after a session expires."""
        if self.response is None or self.ended != OK:
            return None
        value = self.response.fields[1]["value"]
        if isinstance(value, dict) and "outcome" in value:
            value = value.get("value")
        return value if isinstance(value, dict) else None


class Change(NamedTuple):
    """A write, or a delete if `items` is None.

    `expected` is the index of the entry that must have written the current value. It's 0 if the variable must not
    exist, and None if the change is unconditional.
    """

    key: str
    items: Items | None
    expected: int | None = None


@dataclass(slots=True)
class VariableOperation:
    """A change with all its retries, or a linearizable read if `change` is None.

    `ended` is REFUSED if the operation had no effect, even if it was the state machine that rejected it. `observed`
    is the variable in the response, which is the current value after a read or a conflict.
    """

    client: int
    key: str
    change: Change | None
    called: Record
    returned: Record | None = None
    ended: str = UNKNOWN
    observed: Items | None = None
    is_conflict: bool = False


class History(NamedTuple):
    """The operations in call order, the inferred changes that have no request, and the items of each known version."""

    operations: list[VariableOperation]
    inferred: list[Change]
    versions: dict[Version, Items | None]


class HistoryReader:
    """Collects client requests in `calls`. Pass every record to `note`.

    A trace doesn't identify clients, but each client has only one request outstanding at a time. The number of clients
    is therefore taken to be the peak number of concurrent requests.
    """

    def __init__(self) -> None:
        self.calls: list[Call] = []
        self._new_clients = count(1)
        self._idle_clients: list[int] = []
        self._waiting: dict[tuple[str, int], Call] = {}  # by server and request number
        self._applied: dict[int, Record] = {}  # the first APPLY event for each index
        self._reuses_indexes = False  # after a recovery, an index can be reused for a different entry
        self._has_recovery = False
        self._restore: Record | None = None

    @property
    def has_entire_log(self) -> bool:
        """Whether the applied entries start at the first index and have no gaps."""
        return len(self._applied) == max(self._applied, default=None)

    def note(self, record: Record) -> None:
        if record.kind == REQUEST:
            # Skip relayed requests and operator requests.
            if record.cause is None and record.fields[1]["type"] in _FUNCTIONS:
                client = heappop(self._idle_clients) if self._idle_clients else next(self._new_clients)
                self.calls.append(Call(client, record))
                self._waiting[record.node, record.fields[0]] = self.calls[-1]
        elif record.kind == OUTCOME:
            self._end((record.node, record.fields[0]), record)
        elif record.kind == CRASH:
            for request_key in [request_key for request_key in self._waiting if request_key[0] == record.node]:
                self._end(request_key, record)
        elif record.kind == APPLY:
            index, entry = record.fields
            self._reuses_indexes |= self._applied.setdefault(index, record).fields != record.fields
            self._has_recovery |= entry["kind"] == _COMMAND and str(entry["data"]).startswith(_RECOVERY)
            if entry["kind"] == _RESTORE:
                self._restore = self._restore or record

    def history(self, decode: Decode, *, complete: bool) -> History:
        """Return the history so far. Raises UnsupportedHistory after a restore, a lock, or a custom command.

        `complete` means that the trace has every entry since the cluster was bootstrapped.
        """
        changes = {call.command: _change(call.request, call.command, decode) for call in self.calls if call.command}
        if self._restore is not None and not self._restores_were_aborted():
            raise UnsupportedHistory(f"a restore replaced the entire state at event {self._restore.seq}")
        history = History(list(_operations(self.calls, changes)), [], {})
        log_indexes: dict[str, int] = {}  # where each command was last applied
        applied: dict[Version, Items | None] = {}
        for record in self._applied.values():
            index, entry = record.fields
            data = str(entry["data"]) if entry["kind"] == _COMMAND else ""
            log_indexes[data] = max(index, log_indexes.get(data, 0))
            change = changes[data] if data in changes else _change(record, data, decode)
            if change is not None:
                applied[change.key, index] = change.items
                if data not in changes:
                    history.inferred.append(Change(change.key, change.items))
        has_offset = self._has_recovery or _has_offset(self.calls, log_indexes)
        history.versions.update(_acknowledged_versions(self.calls, changes) if has_offset else applied)
        may_lack_writes = self._reuses_indexes or not complete
        for version, items in _observed_versions(self.calls):
            if version not in history.versions:
                history.versions[version] = items
                if may_lack_writes:
                    history.inferred.append(Change(version[0], items))
        for version, items in _expected_versions(changes.values()):
            if version not in history.versions:
                history.versions[version] = items
                if may_lack_writes or has_offset:
                    history.inferred.append(Change(version[0], items))
        return history

    def _restores_were_aborted(self) -> bool:
        entries = [record.fields[1] for _, record in sorted(self._applied.items())]
        steps = [str(entry["data"])[:2] for entry in entries if entry["kind"] == _RESTORE]
        is_one_log = self.has_entire_log and not self._reuses_indexes
        return is_one_log and steps[-1:] == [_ABORT] and set(steps) <= {*_UPLOADS, _ABORT}

    def _end(self, request_key: tuple[str, int], record: Record) -> None:
        if call := self._waiting.pop(request_key, None):
            call.response = record
            heappush(self._idle_clients, call.client)


def _change(record: Record, data: str, decode: Decode) -> Change | None:
    """Decode a command as a change, or return None if it doesn't affect variables."""
    try:
        command = unwrap_command(bytes.fromhex(data))
        parts = decode(command) if command else None
    except ValueError as error:
        raise UnsupportedHistory(
            f"event {record.seq} is a command that the checker doesn't recognize: {error}"
        ) from None
    match parts:
        case None:
            return None
        case ("put", str(namespace), str(path), dict(items), (int() | None) as expected, _):
            return Change(f"{namespace}/{path}", items, expected)
        case ("delete", str(namespace), str(path), (int() | None) as expected):
            return Change(f"{namespace}/{path}", None, expected)
    raise UnsupportedHistory(f"event {record.seq} is a lock operation, which the checker doesn't support")


def _operations(calls: Iterable[Call], changes: Mapping[str, Change | None]) -> Iterator[VariableOperation]:
    """Yield the changes and linearizable reads. A session command is applied only once, so its retries are grouped."""
    groups: dict[str | int, list[Call]] = {}
    for number, call in enumerate(calls):
        groups.setdefault(call.command if call.command.startswith(_SESSION) else number, []).append(call)
    for attempts in groups.values():
        if change := changes.get(attempts[0].command):
            yield _operation(attempts, change.key, change)
        match attempts[0].request.fields[1]:
            case {"query": ["get", str(namespace), str(path)], "stale": False}:
                yield _operation(attempts, f"{namespace}/{path}", None)


def _operation(attempts: Sequence[Call], key: str, change: Change | None) -> VariableOperation:
    operation = VariableOperation(attempts[0].client, key, change, attempts[0].request)
    for call in reversed(attempts):  # the client had given up on the earlier attempts
        if (result := call.result) is not None:
            operation.returned = call.response
            operation.ended = REFUSED if result.get("result") in ("conflict", "locked") else OK
            operation.is_conflict = result.get("result") == "conflict"
            match result:
                case {"variable": {"Items": dict(items)}}:
                    operation.observed = items
            return operation
    operation.returned = attempts[-1].response
    if all(call.ended == REFUSED for call in attempts):
        operation.ended = REFUSED
    return operation


def _has_offset(calls: Iterable[Call], log_indexes: Mapping[str, int]) -> bool:
    """Return whether an earlier restore or recovery has raised the modify indexes above the log indexes."""
    for call in calls:
        match call.result:
            case {"result": "ok", "index": int(index)} if index > log_indexes.get(call.command, index):
                return True
    return False


def _acknowledged_versions(calls: Iterable[Call], changes: Mapping[str, Change | None]) -> dict[Version, Items | None]:
    """Return the versions that the responses to writes reported, which doesn't depend on log indexes."""
    versions: dict[Version, Items | None] = {}
    for call in calls:
        match changes.get(call.command), call.result:
            case Change(key, dict(items)), {"result": "ok", "index": int(index)}:
                versions[key, index] = items
    return versions


def _observed_versions(calls: Iterable[Call]) -> Iterator[tuple[Version, Items]]:
    """Yield the values that clients read."""
    for call in calls:
        match call.result:
            case {"variable": {"Namespace": namespace, "Path": path, "ModifyIndex": int(index), "Items": dict(items)}}:
                yield (f"{namespace}/{path}", index), items


def _expected_versions(changes: Iterable[Change | None]) -> Iterator[tuple[Version, Items]]:
    """Yield placeholders for the versions that changes depended on."""
    for change in changes:
        if change is not None and change.expected:
            yield (change.key, change.expected), {"value": f"the value written by entry {change.expected}"}
