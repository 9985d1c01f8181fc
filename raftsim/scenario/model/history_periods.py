"""Split a client history at snapshot restores and other steps, so that each period can be checked separately."""

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from math import inf
from operator import attrgetter
from typing import Any, Final, NamedTuple

from raftsim.check import Operation

_CALLED: Final = attrgetter("called")


class Restore(NamedTuple):
    """The start and end times of the requests that saved and restored a snapshot."""

    save_began: float
    save_ended: float
    began: float
    ended: float


class _Period(NamedTuple):
    since: float
    preserved: list[Operation]  # the earlier operations that can still have an effect, in call order
    restored: set[tuple[str, Any]]  # the key-value pairs that they may have written


def periods(
    history: list[Operation], restores: Iterable[Restore], shorten: Callable[[list[Operation]], list[Operation]] = list
) -> Iterator[list[Operation]]:
    """Yield the history leading up to each restore, followed by the history after the last one.

    The restored state must include every operation that completed before the save, and none that started after it. A
    period therefore starts with those operations, which pass through `shorten`. `history` must be in call order.
    """

    def started(since: float, until: float) -> list[Operation]:
        return history[bisect_left(history, since, key=_CALLED) : bisect_left(history, until, key=_CALLED)]

    def history_of(period: _Period, until: float) -> list[Operation]:
        return period.preserved + _after_restore(started(period.since, until), period.restored)

    past = [_Period(-inf, [], set())]
    saved: dict[tuple[float, float], list[Operation]] = {}
    running: list[Operation] = []  # Operations that overlapped a restore may take effect after it.
    for restore in restores:
        yield observable(history_of(past[-1], restore.ended), restore.began, restore.ended)
        save = restore.save_began, restore.save_ended
        if save not in saved:
            period = past[bisect_right(past, restore.save_began, key=attrgetter("since")) - 1]
            saved[save] = shorten(observable(history_of(period, restore.save_ended), *save))
        running += started(past[-1].since, restore.ended)
        running = [
            operation for operation in running if operation.returned is None or operation.returned > restore.began
        ]
        preserved = [*map(as_open, running), *saved[save]]
        values = {(write.key, write.argument) for operation in preserved for write in as_write(operation)}
        unique = {(operation.process, operation.called): operation for operation in preserved}
        past.append(_Period(restore.ended, sorted(unique.values(), key=_CALLED), values))
    yield history_of(past[-1], inf)


def without_overwritten(history: list[Operation]) -> list[Operation]:
    """Shorten a linearizable history of single variables, without changing which later operations it allows.

    A write hides its variable's earlier operations if they all returned before it started, and it overlaps no later
    one. Nothing after a write with an unknown outcome qualifies, because that write can take effect at any time.
    """
    by_key: defaultdict[str, list[Operation]] = defaultdict(list)
    for operation in history:
        if operation.returned is not None or operation.function != "get":
            by_key[operation.key].append(operation)
    kept_since: defaultdict[str, float] = defaultdict(lambda: -inf)
    for key, operations in by_key.items():
        busy_until = -inf
        for operation, next_call in zip(operations, [*map(_CALLED, operations[1:]), inf], strict=True):
            returned = inf if operation.returned is None else operation.returned
            if operation.function in ("put", "delete") and busy_until < operation.called and returned < next_call:
                kept_since[key] = operation.called
            busy_until = max(busy_until, returned)
    return [operation for operation in history if operation.called >= kept_since[operation.key]]


def across_recoveries(history: list[Operation], times: Iterable[float]) -> list[Operation]:
    """Adjust the operations that may have followed a recovery, which renumbers the variables as a restore does."""
    for time in times:
        writes = (write for operation in history if operation.called < time for write in as_write(operation))
        inherited = {(write.key, write.argument) for write in writes}
        earlier = [operation for operation in history if operation.returned is not None and operation.returned < time]
        later = [operation for operation in history if operation.returned is None or operation.returned >= time]
        history = sorted(earlier + _after_restore(later, inherited), key=_CALLED)
    return history


def _after_restore(history: list[Operation], restored: set[tuple[str, Any]]) -> list[Operation]:
    """Adjust the operations that started after a restore. `restored` holds the saved key-value pairs.

    A restore gives every saved variable a new index, so a check-and-set that uses the old index fails.
    """
    later = []
    for operation in history:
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
