"""Split a client history at snapshot restores and other steps, so that each period can be checked separately."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Any, NamedTuple

from raftsim.check import Operation


class Restore(NamedTuple):
    """The start and end times of the requests that saved and restored a snapshot."""

    save_began: float
    save_ended: float
    began: float
    ended: float


def periods(history: list[Operation], restores: Iterable[Restore]) -> Iterator[list[Operation]]:
    """Yield the history leading up to each restore, followed by the history after the last one.

    The restored state must include every operation that completed before the save, and none that started after it.
    """
    past = [(0.0, history)]  # (start time of each period, its history including all later operations)
    for restore in restores:
        yield observable(past[-1][1], restore.began, restore.ended)
        saved = next(period_history for since, period_history in reversed(past) if since <= restore.save_began)
        # Operations that overlapped the restore may take effect after it.
        running = [
            operation for operation in observable(history, restore.began, restore.ended) if operation.returned is None
        ]
        preserved = [*running, *observable(saved, restore.save_began, restore.save_ended)]
        values = {(write.key, write.argument) for operation in preserved for write in as_write(operation)}
        later = _after_restore(history, restore, values)
        unique = {(operation.process, operation.called): operation for operation in preserved}
        past.append((restore.ended, sorted([*unique.values(), *later], key=lambda operation: operation.called)))
    yield past[-1][1]


def _after_restore(history: list[Operation], restore: Restore, restored: set[tuple[str, Any]]) -> list[Operation]:
    """Return the operations that started after a restore. `restored` holds the saved key-value pairs.

    A restore gives every saved variable a new index, so a check-and-set that uses the old index fails.
    """
    later = []
    for operation in history:
        if operation.called < restore.ended:
            continue
        is_failed_cas = operation.function == "cas" and operation.output is False
        if is_failed_cas and (operation.key, operation.argument[0]) in restored:
            continue
        saw_restored_value = operation.function == "get" and (operation.key, operation.output) in restored
        later.append(replace(operation, index=0) if saw_restored_value else operation)
    return later


def observable(history: list[Operation], began: float, ended: float) -> list[Operation]:
    """Return the operations that a request with these start and end times could have observed.

    Only operations that completed before the request are known to have taken effect. The rest are marked as pending.
    """
    return [
        operation if operation.returned is not None and operation.returned <= began else as_open(operation)
        for operation in history
        if operation.called < ended
    ]


def history_since(since: float, history: list[Operation], known_index: float = -1) -> list[Operation]:
    """Return the history to check, ignoring the results of operations that started before `since`.

    Earlier writes are kept. Writes after `known_index` may have been lost, so they are included only if their values
    were observed later, and are marked as pending.
    """
    recent = [operation for operation in history if operation.called >= since]
    seen = {(operation.key, operation.output) for operation in recent}
    seen |= {(operation.key, operation.argument[0]) for operation in recent if operation.function == "cas"}
    writes = [write for operation in history if operation.called < since for write in as_write(operation)]
    durable = [write for write in writes if write.returned is not None and write.index <= known_index]
    uncertain = [as_open(write) for write in writes if write not in durable and (write.key, write.argument) in seen]
    return durable + uncertain + recent


def as_write(operation: Operation) -> Iterator[Operation]:
    """Yield the operation as an unconditional write if it may have written anything, ignoring the previous value."""
    if operation.function in ("put", "delete"):
        yield operation
    elif operation.function == "cas" and (operation.returned is None or operation.output):
        yield replace(operation, function="put", argument=operation.argument[1], output=None)


def as_open(operation: Operation) -> Operation:
    return replace(operation, returned=None, index=0, output=None)
