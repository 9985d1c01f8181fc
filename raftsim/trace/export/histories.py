"""Extract the client history from a trace for external checkers, treating each variable as a register.

As in Jepsen, a process runs one operation at a time. A process is retired after an unknown outcome, because its
operation may still take effect. The next operation is assigned to a new process.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from heapq import heappop, heappush
from itertools import count
from typing import Any, Final

from raftsim.trace.command_text import unwrap_command
from raftsim.trace.events import CRASH, OUTCOME, REQUEST
from raftsim.trace.record import Record

READ: Final = "read"
WRITE: Final = "write"
SESSION: Final = "c1"  # first byte of a session command, in hexadecimal

Decode = Callable[[bytes], tuple[Any, ...]]


class UnsupportedHistory(ValueError):
    """The history can't be expressed as register operations. The message is a single sentence."""


@dataclass(slots=True)
class Operation:
    """A read or write of a variable. A deleted variable has the value None.

    `ended` is "ok", "refused", or "unknown". It's also "unknown" if there was no response.
    """

    process: int
    function: str
    key: str
    value: dict[str, str] | None
    called: Record
    returned: Record | None = None
    ended: str = "unknown"
    retried: bool = False


def operations(records: Iterable[Record], decode: Decode) -> list[Operation]:
    """Return all writes and linearizable reads, in call order.

    `decode` splits a command into its parts. Raises UnsupportedHistory for an unknown or conditional command.
    """
    history = _History(decode)
    for record in records:
        if record.kind == REQUEST and record.cause is None:
            history.on_request(record)
        elif record.kind == OUTCOME:
            history.on_outcome(record)
        elif record.kind == CRASH:
            history.on_crash(record)
    return history.operations


class _History:
    """The operations seen so far. `_waiting` holds the outstanding ones, keyed by server and request number."""

    def __init__(self, decode: Decode) -> None:
        self.operations: list[Operation] = []
        self._decode = decode
        self._waiting: dict[tuple[str, int], Operation] = {}
        # Keyed by command, because a session command is applied only once, even if it's resent.
        self._session_operations: dict[str, Operation] = {}
        self._free: list[int] = []  # idle processes
        self._new_processes = count()

    def on_request(self, record: Record) -> None:
        request = _parse_request(record, self._decode)
        if request is None:
            return
        command = str(record.fields[1].get("data", ""))
        operation = self._session_operations.get(command)
        if operation is None or operation.ended != "unknown":
            process = heappop(self._free) if self._free else next(self._new_processes)
            function, key, value = request
            operation = Operation(process, function, key, value, called=record)
            self.operations.append(operation)
            if command.startswith(SESSION):
                self._session_operations[command] = operation
        else:
            operation.retried = True
        self._waiting[record.node, record.fields[0]] = operation

    def on_outcome(self, record: Record) -> None:
        operation = self._waiting.pop((record.node, record.fields[0]), None)
        if operation is None or operation.ended == "ok":
            return
        ended, value = _result(record.fields[1])
        operation.returned = record
        operation.ended = "unknown" if ended == "refused" and operation.retried else ended
        if ended == "ok" and operation.function == READ:
            operation.value = items_in(value)
        if operation.ended != "unknown":
            heappush(self._free, operation.process)

    def on_crash(self, record: Record) -> None:
        for request_key in [request_key for request_key in self._waiting if request_key[0] == record.node]:
            operation = self._waiting.pop(request_key)
            if operation.ended == "unknown":
                operation.returned = record


def _result(outcome: Any) -> tuple[str, Any]:
    """Return a request's outcome and value. A write that the state machine rejected is reported as refused."""
    kind = str(outcome["kind"])
    value = outcome["value"]
    if kind == "ok" and isinstance(value, dict) and "outcome" in value:  # a session response
        value = value.get("value")
        if not isinstance(value, dict):  # the session expired, so the command may or may not have been applied
            return "unknown", None
    declined = isinstance(value, dict) and value.get("result") in ("conflict", "locked")
    return ("refused" if kind == "ok" and declined else kind), value


def _parse_request(record: Record, decode: Decode) -> tuple[str, str, dict[str, str] | None] | None:
    """Return a request's (function, key, value), or None if it doesn't read or write a variable."""
    request = record.fields[1]
    if request["type"] == "Query":
        match request["query"]:
            case ["get", str(namespace), str(path)] if not request["stale"]:
                return READ, f"{namespace}/{path}", None
        return None
    if request["type"] != "Command":
        return None
    try:
        data = unwrap_command(bytes.fromhex(request["data"]))
        if data is None:
            return None
        command = decode(data)
    except ValueError as error:
        raise UnsupportedHistory(
            f"event {record.seq} is a command that can't be exported as a register operation: {error}"
        ) from None
    match command:
        case ("put", str(namespace), str(path), dict(items), None, _):
            return WRITE, f"{namespace}/{path}", items
        case ("delete", str(namespace), str(path), None):
            return WRITE, f"{namespace}/{path}", None
    raise UnsupportedHistory(
        f"event {record.seq} is a check-and-set by index or a lock operation, which registers don't support"
    )


def items_in(value: Any) -> dict[str, str] | None:
    """Return the items of the variable in a response, or None if the response has no variable."""
    variable = value.get("variable") if isinstance(value, dict) else None
    items = variable.get("Items") if isinstance(variable, dict) else None
    return items if isinstance(items, dict) else None
