"""Splits a client history at snapshot restores and other steps, so that each period can be checked separately."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import NamedTuple

from raftsim.check import Operation


class Restore(NamedTuple):
    """The times at which the requests to save a snapshot and to restore it began and ended."""

    save_began: float
    save_ended: float
    began: float
    ended: float


def periods(history: list[Operation], restores: Iterable[Restore]) -> Iterator[list[Operation]]:
    """The history before each restore, and the one after the last.

    After a restore, everything that was answered before the save must be there, and nothing that began after it.
    """
    past = [(0.0, history)]  # the beginning of each period, and its history with all later operations
    for restore in restores:
        yield _known(past[-1][1], restore.began, restore.ended)
        saved = next(known for since, known in reversed(past) if since <= restore.save_began)
        # Operations that ran during the restore may follow it.
        running = [one for one in _known(history, restore.began, restore.ended) if one.returned is None]
        kept = [*running, *_known(saved, restore.save_began, restore.save_ended)]
        values = {(write.key, write.argument) for one in kept for write in _write_of(one)}
        later = [
            replace(one, index=0) if (one.key, one.output) in values else one
            for one in history
            # A restore gives all saved variables a new index, and a check-and-set with the old one fails.
            if one.called >= restore.ended
            and not (one.function == "cas" and one.output is False and (one.key, one.argument[0]) in values)
        ]
        once = {(one.process, one.called): one for one in kept}
        past.append((restore.ended, sorted([*once.values(), *later], key=lambda one: one.called)))
    yield past[-1][1]


def _known(history: list[Operation], began: float, ended: float) -> list[Operation]:
    """The operations that a request with these times can have met. Only those that had ended before it are certain."""
    return [
        one if one.returned is not None and one.returned <= began else as_open(one)
        for one in history
        if one.called < ended
    ]


def judged_since(since: float, history: list[Operation], known_index: float = -1) -> list[Operation]:
    """The history without the answers to operations that were called before `since`. Their writes remain.

    Those after `known_index` may be lost: they are open, if their values were seen later.
    """
    judged = [one for one in history if one.called >= since]
    seen = {(one.key, one.output) for one in judged} | {
        (one.key, one.argument[0]) for one in judged if one.function == "cas"
    }
    writes = [write for one in history if one.called < since for write in _write_of(one)]
    kept = [write for write in writes if write.returned is not None and write.index <= known_index]
    lost = [as_open(write) for write in writes if write not in kept and (write.key, write.argument) in seen]
    return kept + lost + judged


def _write_of(operation: Operation) -> Iterator[Operation]:
    """The value that an operation wrote. The value before it does not matter."""
    if operation.function in ("put", "delete"):
        yield operation
    elif operation.function == "cas" and (operation.returned is None or operation.output):
        yield replace(operation, function="put", argument=operation.argument[1], output=None)


def as_open(operation: Operation) -> Operation:
    return replace(operation, returned=None, index=0, output=None)
