"""Find the first event at which two runs diverge."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from itertools import chain, zip_longest

from raftsim.trace.event_json import plain
from raftsim.trace.events import FAULT, NEW_HISTORY, Event
from raftsim.trace.record import Record


@dataclass(frozen=True, slots=True)
class Difference:
    """The first pair of events that differ. A side is None if that run has already ended."""

    left: Record | None
    right: Record | None


def first_difference(left: Iterable[Record], right: Iterable[Record]) -> Difference | None:
    """Return the first difference between two traces, or None. Causes are part of the comparison."""
    for left_record, right_record in zip_longest(left, right):
        if left_record != right_record:
            return Difference(left_record, right_record)
    return None


class Comparison:
    """An observer that compares a run with a recording and stores the first mismatch in `difference`."""

    def __init__(self, recorded: Iterable[Record]) -> None:
        self._recorded: Iterator[Record] = iter(recorded)
        self._seq = 0
        self.difference: Difference | None = None

    def __call__(self, event: Event) -> None:
        if self.difference is not None:
            return
        record = next(self._recorded, None)
        if event.kind == FAULT and event.subject == NEW_HISTORY and record is not None and record.kind != FAULT:
            self._recorded = chain([record], self._recorded)  # Traces from before 0.7.0 lack this note.
            return
        self._seq += 1
        # Causes are derived from the events, so there's no need to recompute them.
        cause = None if record is None else record.cause
        actual = Record(event.time, self._seq, event.node, event.kind, cause, plain(event.subject))
        if actual != record:
            self.difference = Difference(record, actual)

    def finish(self) -> None:
        """Mark the end of the run. If the recording has more events, that counts as a difference."""
        if self.difference is None and (extra := next(self._recorded, None)) is not None:
            self.difference = Difference(extra, None)
