"""Exports the operations of clients for other checkers: reads and writes of variables, as registers.

As in Jepsen, a process has one operation at a time. After an unknown outcome it has no further ones, because the
operation may still take effect; the next operation belongs to a new process.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from difflib import get_close_matches
from heapq import heappop, heappush
from itertools import count
from typing import Any, Final

from raftsim.trace.events import CRASH, OUTCOME, REQUEST, compact
from raftsim.trace.file import Record
from raftsim.trace.sentences import inner

READ: Final = "read"
WRITE: Final = "write"
SESSION: Final = "c1"  # first byte of a session's command, in hexadecimal

Decode = Callable[[bytes], tuple[Any, ...]]


class NoRegister(ValueError):
    """A client used an operation that a register does not have; the message is one sentence."""


@dataclass(slots=True)
class Operation:
    """`ended` is "ok", "refused" or "unknown", also without any outcome. A deleted variable has the value None."""

    process: int
    function: str
    key: str
    value: dict[str, str] | None
    called: Record
    returned: Record | None = None
    ended: str = "unknown"
    retried: bool = False


def operations(records: Iterable[Record], decode: Decode) -> list[Operation]:
    """All writes and all linearizable reads, in the order of their calls.

    `decode` splits a command into its parts. Raises NoRegister for an unknown or conditional command.
    """
    history = _History(decode)
    for record in records:
        if record.kind == REQUEST and record.cause is None:
            history.ask(record)
        elif record.kind == OUTCOME:
            history.answer(record)
        elif record.kind == CRASH:
            history.crash(record)
    return history.operations


class _History:
    """The operations so far. `_waiting` has those whose answer is due, by server and number of the request."""

    def __init__(self, decode: Decode) -> None:
        self.operations: list[Operation] = []
        self._decode = decode
        self._waiting: dict[tuple[str, int], Operation] = {}
        self._tried: dict[str, Operation] = {}  # by its command: that of a session is applied once, if sent again
        self._free: list[int] = []  # processes
        self._new_processes = count()

    def ask(self, record: Record) -> None:
        what = _asked(record, self._decode)
        if what is None:
            return
        command = str(record.fields[1].get("data", ""))
        operation = self._tried.get(command)
        if operation is None or operation.ended != "unknown":
            operation = Operation(heappop(self._free) if self._free else next(self._new_processes), *what, record)
            self.operations.append(operation)
            if command.startswith(SESSION):
                self._tried[command] = operation
        else:
            operation.retried = True
        self._waiting[record.node, record.fields[0]] = operation

    def answer(self, record: Record) -> None:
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

    def crash(self, record: Record) -> None:
        for place in [place for place in self._waiting if place[0] == record.node]:
            operation = self._waiting.pop(place)
            if operation.ended == "unknown":
                operation.returned = record


def _result(outcome: Any) -> tuple[str, Any]:
    """How a request ended, and its value. A write that the machine declined ends as refused."""
    kind, value = str(outcome["kind"]), outcome["value"]
    if kind == "ok" and isinstance(value, dict) and "outcome" in value:  # the answer of a session
        value = value.get("value")
        if not isinstance(value, dict):  # the session has expired, so nobody knows whether the command was applied
            return "unknown", None
    declined = isinstance(value, dict) and value.get("result") in ("conflict", "locked")
    return ("refused" if kind == "ok" and declined else kind), value


def _asked(record: Record, decode: Decode) -> tuple[str, str, dict[str, str] | None] | None:
    """(function, key, value) of a request; None if it does not read or write a variable."""
    request = record.fields[1]
    if request["type"] == "Query":
        match request["query"]:
            case ["get", str(namespace), str(path)] if not request["stale"]:
                return READ, f"{namespace}/{path}", None
        return None
    if request["type"] != "Command":
        return None
    try:
        data = inner(bytes.fromhex(request["data"]))
        if data is None:
            return None
        command = decode(data)
    except ValueError as error:
        raise NoRegister(f"event {record.seq} is a command that no register knows: {error}") from None
    match command:
        case ("put", str(namespace), str(path), dict(items), None, _):
            return WRITE, f"{namespace}/{path}", items
        case ("delete", str(namespace), str(path), None):
            return WRITE, f"{namespace}/{path}", None
    raise NoRegister(f"event {record.seq} is a check-and-set by index or about a lock, which no register knows")


def items_in(value: Any) -> dict[str, str] | None:
    """The items of the variable in an answer; None if it has no variable."""
    variable = value.get("variable") if isinstance(value, dict) else None
    items = variable.get("Items") if isinstance(variable, dict) else None
    return items if isinstance(items, dict) else None


# Exports a history for Jepsen's checkers: one EDN map a line.
#
# `edn` writes independent registers, with values `[key value]` as in `jepsen.independent`, or for Knossos a single
# register with plain values. `transactions` writes a transaction of one operation for each, as Elle needs it. The value
# of a variable is the map of its items, or nil.

_TYPES: Final = {"ok": ":ok", "refused": ":fail", "unknown": ":info"}


def edn(records: Iterable[Record], decode: Decode, key: str = "") -> Iterator[str]:
    """Invocations and completions in order; with `key`, only those of that variable. Raises NoRegister."""
    history = operations(records, decode)
    if not key:
        return _history(history, lambda one, value: f":f :{one.function}, :value [{_string(one.key)} {value}]")
    chosen = [one for one in history if one.key == key]
    if not chosen:
        near = get_close_matches(key, {one.key for one in history}, n=1, cutoff=0)
        raise NoRegister(f"no client read or wrote {key!r}" + "".join(f" (did you mean {other!r}?)" for other in near))
    return _history(chosen, lambda one, value: f":f :{one.function}, :value {value}")


def transactions(records: Iterable[Record], decode: Decode) -> Iterator[str]:
    """Invocations and completions in order. Raises NoRegister, also for values that are not unique for their key."""
    history = operations(records, decode)
    written = set()
    for one in history:
        value = one.key, _value(one)
        if one.function == WRITE and (one.value is None or value in written):
            raise NoRegister(
                f"event {one.called.seq} deletes {one.key}, or writes a value again: Elle needs unique ones"
            )
        written.add(value)
    return _history(history, lambda one, value: f":f :txn, :value [[:{one.function[0]} {_string(one.key)} {value}]]")


def _history(calls: Iterable[Operation], describe: Callable[[Operation, str], str]) -> Iterator[str]:
    """`told` gives the function and the value of an operation."""
    history: list[tuple[int, Operation, str]] = []
    for operation in calls:
        history.append((operation.called.seq, operation, ":invoke"))
        if operation.returned is not None:
            history.append((operation.returned.seq, operation, _TYPES.get(operation.ended, ":info")))
    # A crash ends several operations at once. The sort is stable, so they stay in the order of their calls.
    for index, (_, operation, type) in enumerate(sorted(history, key=lambda step: step[0])):
        record = operation.called if type == ":invoke" else operation.returned
        assert record is not None
        value = "nil" if operation.function != WRITE and type != ":ok" else _value(operation)
        yield (
            f"{{:index {index}, :type {type}, :process {operation.process}, {describe(operation, value)}, "
            f":time {round(record.time * 1e9)}}}"
        )


def _value(operation: Operation) -> str:
    if operation.value is None:
        return "nil"
    return "{" + ", ".join(f"{_string(key)} {_string(value)}" for key, value in sorted(operation.value.items())) + "}"


def _string(text: object) -> str:
    return json.dumps(str(text))


# Exports a history for Porcupine: one JSON object a line, with the fields of its `Operation`.
#
# Input is {"Op": "read" or "write", "Key", "Value"}, Output {"Value", "Unknown"}; a value is the object with a
# variable's items, or null. Refused operations are left out, because they had no effect. Operations with an unknown
# outcome return after all others, and their output must match any value.


def porcupine(records: Iterable[Record], decode: Decode) -> Iterator[str]:
    """The operations in the order of their calls. Raises NoRegister.

    Times are nanoseconds. Events at the same instant get different times, because their order is known and matters.
    """
    history = [operation for operation in operations(records, decode) if operation.ended != "refused"]
    moments = {
        record.seq: record.time for operation in history for record in (operation.called, operation.returned) if record
    }
    times: dict[int, int] = {}
    last = -1
    for seq, time in sorted(moments.items()):
        last = times[seq] = max(last + 1, round(time * 1e9))
    for operation in history:
        known = operation.ended == "ok" and operation.returned is not None
        wrote = operation.value if operation.function == "write" else None
        read = operation.value if operation.function == "read" and known else None
        yield compact(
            {
                "ClientId": operation.process,
                "Input": {"Op": operation.function, "Key": operation.key, "Value": wrote},
                "Call": times[operation.called.seq],
                "Output": {"Value": read, "Unknown": not known},
                "Return": times[operation.returned.seq] if known and operation.returned else last + 1,
            }
        )
