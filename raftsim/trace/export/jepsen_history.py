"""Export a history for Jepsen's checkers, with one EDN map per line.

`edn` writes either independent registers with `[key value]` values, as in `jepsen.independent`, or a single register
with plain values, for Knossos. `transactions` wraps each operation in its own transaction, as Elle requires. A
variable's value is a map of its items, or nil.
"""

import json
from collections.abc import Callable, Iterable, Iterator
from difflib import get_close_matches
from typing import Final

from raftsim.trace.client_history import WRITE, Decode, UnsupportedHistory
from raftsim.trace.export.histories import Operation, operations
from raftsim.trace.record import Record

_TYPES: Final = {"ok": ":ok", "refused": ":fail", "unknown": ":info"}


def edn(records: Iterable[Record], decode: Decode, key: str = "") -> Iterator[str]:
    """Yield invocations and completions in order, for one variable if `key` is set. Raises UnsupportedHistory."""
    history = operations(records, decode)
    if not key:
        return _history(history, _as_keyed_register)
    matching = [operation for operation in history if operation.key == key]
    if not matching:
        closest = get_close_matches(key, {operation.key for operation in history}, n=1, cutoff=0)
        hint = f" (did you mean {closest[0]!r}?)" if closest else ""
        raise UnsupportedHistory(f"no client read or wrote {key!r}{hint}")
    return _history(matching, _as_single_register)


def transactions(records: Iterable[Record], decode: Decode) -> Iterator[str]:
    """Yield invocations and completions in order, as transactions.

    Raises UnsupportedHistory for an unsupported operation, or if the values written to a key aren't unique.
    """
    history = operations(records, decode)
    written = set()
    for operation in history:
        value = operation.key, _value(operation)
        if operation.function == WRITE and (operation.value is None or value in written):
            seq = operation.called.seq
            raise UnsupportedHistory(
                f"event {seq} deletes {operation.key} or repeats an earlier value, but Elle requires unique values"
            )
        written.add(value)
    return _history(history, _as_transaction)


def _as_keyed_register(operation: Operation, value: str) -> str:
    return f":f :{operation.function}, :value [{_string(operation.key)} {value}]"


def _as_single_register(operation: Operation, value: str) -> str:
    return f":f :{operation.function}, :value {value}"


def _as_transaction(operation: Operation, value: str) -> str:
    return f":f :txn, :value [[:{operation.function[0]} {_string(operation.key)} {value}]]"


def _history(calls: Iterable[Operation], describe: Callable[[Operation, str], str]) -> Iterator[str]:
    """Yield the lines of a history. `describe` formats an operation's function and value."""
    history: list[tuple[int, Operation, str]] = []
    for operation in calls:
        history.append((operation.called.seq, operation, ":invoke"))
        if operation.returned is not None:
            history.append((operation.returned.seq, operation, _TYPES.get(operation.ended, ":info")))
    # A crash ends several operations simultaneously. The sort is stable, so they stay in call order.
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
