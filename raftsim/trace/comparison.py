"""Finds the first event in which two runs differ."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from itertools import zip_longest

from raftsim.trace.event_json import plain
from raftsim.trace.events import Event
from raftsim.trace.file import Record


@dataclass(frozen=True, slots=True)
class Difference:
    """The first event that differs; None for a run that has ended."""

    left: Record | None
    right: Record | None


def first_difference(left: Iterable[Record], right: Iterable[Record]) -> Difference | None:
    """The first difference of two traces, or None. Causes are compared, too."""
    for left_record, right_record in zip_longest(left, right):
        if left_record != right_record:
            return Difference(left_record, right_record)
    return None


class Comparison:
    """An observer that compares a run with a recorded one. `difference` is the first that it found."""

    def __init__(self, recorded: Iterable[Record]) -> None:
        self._recorded: Iterator[Record] = iter(recorded)
        self._seq = 0
        self.difference: Difference | None = None

    def __call__(self, event: Event) -> None:
        if self.difference is not None:
            return
        self._seq += 1
        record = next(self._recorded, None)
        cause = None if record is None else record.cause  # causes follow from the events: they are not computed again
        now = Record(event.time, self._seq, event.node, event.kind, cause, plain(event.subject))
        if now != record:
            self.difference = Difference(record, now)

    def finish(self) -> None:
        """The run has ended. If the recorded one goes on, that is a difference."""
        if self.difference is None and (left := next(self._recorded, None)) is not None:
            self.difference = Difference(left, None)
