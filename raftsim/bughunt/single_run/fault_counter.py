"""Counts the faults in a plan's run. The plan itself can't tell, because a step may inject many faults or none."""

from collections import Counter

from raftsim.trace.active_faults import ActiveFaults
from raftsim.trace.events import FAULT, PAUSE, Event


class FaultCounter:
    """`counts` has how often each kind of fault was injected."""

    def __init__(self) -> None:
        self.counts: Counter[str] = Counter()
        self._faults = ActiveFaults()

    def observe(self, event: Event) -> None:
        if event.kind == PAUSE:
            self.counts[PAUSE] += 1
        elif event.kind == FAULT and (fault := self._faults.note(event.time, event.subject).started):
            self.counts[fault.name] += 1
