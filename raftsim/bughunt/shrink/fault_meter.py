"""Measures a run's faults and the quiet period after them, so that shrinking doesn't change the kind of failure.

A scenario that expects a result within a time limit is easy to break for the wrong reason. A candidate could allow less
time, never clear a fault, or omit the fault that the assertion is about, and it would then fail with any Raft
implementation. To prevent that, the same faults must be active at the point of failure as in the original run, requests
must be pending if they were originally, and the quiet period must be just as long. A numeric assertion may have been
met by the run's requests, so a candidate must also send at least as many.

Invariants don't need these precautions, but no Raft implementation can keep its guarantees if more than a minority of
the disks are lost.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final

from raftsim.trace import events
from raftsim.trace.events import Event

_LOSING: Final = ("lying syncs", "rot")  # faults that lose data after the disk reported it as durable
_ROUNDING: Final = 0.99


@dataclass(frozen=True, slots=True)
class Condition:
    """The state of a run's faults and requests when the run ends.

    - `active_faults`: the number of active faults of each kind.
    - `quiet_period`: the time since a fault was last injected or cleared, in election timeouts.
    - `requests`: the number of requests that servers received.
    - `waiting`: whether any of those requests are still pending.
    - `lost_disks`: how many of the `servers` have lost durable data.
    - `corrupted`: whether a bit has been flipped on any disk.
    """

    broken: Mapping[str, int]
    calm: float
    asked: int
    waiting: bool
    forgetful: int
    rotten: bool
    servers: int

    def is_as_able_as(self, other: Condition) -> bool:
        """Return whether a cluster in this condition can be expected to do as much as one in `other`.

        The active faults may be the reason for the expectation, so they must match. If there are any, the cluster size
        must match too.
        """
        as_many = self.servers == other.servers or not self.broken
        as_long = self.calm >= other.calm * _ROUNDING and self.waiting == other.waiting
        return self.broken == other.broken and as_many and as_long

    def remembers_as_much_as(self, other: Condition) -> bool:
        if other.rotten and self.asked < other.asked:
            return False  # corruption at the end of a log looks like a torn write
        return self.forgetful <= other.forgetful and (self._bears(self.forgetful) or not other._bears(other.forgetful))

    def _bears(self, losses: int) -> bool:
        """Return whether the remaining servers form a majority."""
        return losses <= (self.servers - 1) // 2


class FaultMeter:
    """Tracks a run's faults and requests. Pass every event to `observe`."""

    def __init__(self) -> None:
        self._broken: dict[str, set[Any]] = {}
        self._forgetful: set[str] = set()
        self._rotten = False
        self._asked = 0
        self._open: dict[str, set[int]] = {}  # server -> the IDs of its pending requests
        self._last = 0.0

    def observe(self, event: Event) -> None:
        kind, name = event.kind, event.node
        if kind == events.CRASH:
            self._note(event, "down", name)
            self._mended("paused", name)
            self._open.pop(name, None)
        elif kind == events.REQUEST:
            self._asked += 1
            self._open.setdefault(name, set()).add(event.subject[0])
        elif kind == events.OUTCOME:
            self._open.get(name, set()).discard(event.subject[0])
        elif kind == events.PAUSE:
            self._note(event, "paused", name)
        elif kind == events.RESUME:
            self._last = event.time
            self._mended("paused", name)
        elif kind == events.WIPE:
            self._forgetful.add(name)
        elif kind == events.FAULT:
            self._fault(event, *event.subject)

    def condition(self, now: float, election_s: float, servers: int) -> Condition:
        broken = {kind: len(targets) for kind, targets in sorted(self._broken.items()) if targets}
        return Condition(
            broken=broken,
            calm=(now - self._last) / election_s,
            asked=self._asked,
            waiting=any(self._open.values()),
            forgetful=len(self._forgetful),
            rotten=self._rotten,
            servers=servers,
        )

    def _fault(self, event: Event, verb: str, *args: str) -> None:
        self._last = event.time
        if verb == "heal":
            self._broken.pop("cut", None)
        elif verb == "restart":  # even if the server fails to start
            self._mended("down", args[0])
        elif verb == "disk":
            name, fault = args[:2]
            if fault == "mend":
                self._mended("disk", name)
            else:
                self._note(event, "disk", name)
            if fault in _LOSING:
                self._forgetful.add(name)
            if fault == "rot":
                self._rotten = True
        elif verb == "link" and args[-1] == "None":
            self._mended("link", args[:2])
        elif verb in ("cut", "link", "clog"):
            self._note(event, verb, args[:2])
        elif verb in ("hold", "clock", "slow apply"):
            self._note(event, verb, args)

    def _note(self, event: Event, kind: str, target: object) -> None:
        self._last = event.time
        self._broken.setdefault(kind, set()).add(target)

    def _mended(self, kind: str, target: object) -> None:
        self._broken.get(kind, set()).discard(target)
