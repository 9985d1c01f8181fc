"""Measures a run's faults and the quiet period after them, so that shrinking doesn't change the kind of failure.

A scenario that expects a result within a time limit can easily fail for the wrong reason. A candidate could allow less
time, never clear a fault, or omit the fault that the assertion depends on, and it would then fail with any Raft
implementation. To prevent that, a candidate must have the same active faults at the point of failure as the original
run, and an equally long quiet period. If the original run had pending requests, the candidate must have some too. A
numeric assertion may depend on the number of requests, so a candidate must also send at least as many requests as the
original.

Invariants don't need these precautions, but no Raft implementation can keep its guarantees if more than a minority of
the disks are lost.
"""

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

from raftsim.trace import events
from raftsim.trace.active_faults import ActiveFaults
from raftsim.trace.events import Event

_CORRUPTION: Final = "disk rot"
_DATA_LOSS_FAULTS: Final = ("disk lying syncs", _CORRUPTION)  # they lose data after the disk reported it as durable
_ROUNDING: Final = 0.99


@dataclass(frozen=True, slots=True)
class Condition:
    """The state of a run's faults and requests when the run ends.

    - `active_faults`: the number of active faults of each kind. A fault that expires or has no duration counts until
      it's repaired, because an assertion may depend on it.
    - `quiet_period`: the time since a fault was last injected or cleared, in election timeouts.
    - `requests`: the number of requests that servers received.
    - `waiting`: whether any of those requests are still pending.
    - `lost_disks`: how many of the `servers` have lost durable data.
    - `corrupted`: whether a bit has been flipped on any disk.
    """

    active_faults: Mapping[str, int]
    quiet_period: float
    requests: int
    waiting: bool
    lost_disks: int
    corrupted: bool
    servers: int

    def is_as_capable_as(self, other: Condition) -> bool:
        """Return whether the expectations for a cluster in condition `other` also apply to this condition.

        An expectation may depend on the active faults, so they must match. If any faults are active, the cluster size
        must match too.
        """
        same_size = self.servers == other.servers or not self.active_faults
        same_timing = self.quiet_period >= other.quiet_period * _ROUNDING and self.waiting == other.waiting
        return self.active_faults == other.active_faults and same_size and same_timing

    def retains_as_much_data_as(self, other: Condition) -> bool:
        if other.corrupted and self.requests < other.requests:
            return False  # corruption at the end of a log looks like a torn write
        return self.lost_disks <= other.lost_disks and (
            self._tolerates(self.lost_disks) or not other._tolerates(other.lost_disks)
        )

    def _tolerates(self, losses: int) -> bool:
        """Return whether the remaining servers form a majority."""
        return losses <= (self.servers - 1) // 2


class FaultMeter:
    """Tracks a run's faults and requests. Pass every event to `observe`."""

    def __init__(self) -> None:
        self._faults = ActiveFaults()
        self._outages: set[tuple[str, str]] = set()  # "down" or "paused", and the server
        self._lost_disks: set[str] = set()
        self._corrupted = False
        self._requests = 0
        self._pending: dict[str, set[int]] = {}  # server -> the IDs of its pending requests
        self._last_change = 0.0

    def observe(self, event: Event) -> None:
        kind, name = event.kind, event.node
        if kind in (events.CRASH, events.PAUSE, events.RESUME, events.FAULT):
            self._last_change = event.time
        if kind == events.CRASH:
            self._outages.add(("down", name))
            self._outages.discard(("paused", name))
            self._pending.pop(name, None)
        elif kind == events.REQUEST:
            self._requests += 1
            self._pending.setdefault(name, set()).add(event.subject[0])
        elif kind == events.OUTCOME:
            self._pending.get(name, set()).discard(event.subject[0])
        elif kind == events.PAUSE:
            self._outages.add(("paused", name))
        elif kind == events.RESUME:
            self._outages.discard(("paused", name))
        elif kind == events.WIPE:
            self._lost_disks.add(name)
        elif kind == events.FAULT:
            self._fault(event)

    def condition(self, now: float, election_s: float, servers: int) -> Condition:
        faults = {(fault.family, fault.target) for fault in self._faults.unrepaired}
        return Condition(
            active_faults=Counter(kind for kind, _ in (*self._outages, *faults)),
            quiet_period=(now - self._last_change) / election_s,
            requests=self._requests,
            waiting=any(self._pending.values()),
            lost_disks=len(self._lost_disks),
            corrupted=self._corrupted,
            servers=servers,
        )

    def _fault(self, event: Event) -> None:
        if event.subject[0] == "restart":  # even if the server fails to start
            self._outages.discard(("down", event.subject[1]))
        fault = self._faults.note(event.time, event.subject).started
        if fault is not None and fault.name in _DATA_LOSS_FAULTS:
            self._lost_disks.update(fault.target)
            self._corrupted |= fault.name == _CORRUPTION
