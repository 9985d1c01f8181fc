"""Replay a simulated cluster's history as fast as possible, up to a given point."""

from collections import deque
from collections.abc import Iterable
from math import inf
from typing import NamedTuple

from raftsim.scenario.interactive.input_log import Entry, ReplayTarget


class Replay:
    """Controls a new cluster's clock and feeds it an older cluster's inputs, each at its recorded position."""

    def __init__(self, cluster: ReplayTarget, past: ReplayPrefix) -> None:
        self.ended = False
        self._cluster = cluster
        self._entries = deque(past.entries)
        self._events = past.events
        self._last = past.last

    @property
    def is_paused(self) -> bool:
        return self._reached_target or self._is_due

    def until(self, now: float) -> float | None:  # noqa: ARG002 - required by the protocol
        if self.is_paused:
            return None
        return self._entries[0].place.time if self._entries else inf

    def passed(self, seconds: float) -> None:
        """Do nothing, because a replay has no speed limit."""

    def execute_pending(self) -> None:
        """Apply the entries that are due. Call this between events."""
        while not self.ended:
            if self._reached_target or (self._is_due and self._entries[0] is self._last):
                self.ended = True
            elif self._is_due:
                self._entries.popleft().repeat(self._cluster)
            else:
                return

    @property
    def _reached_target(self) -> bool:
        return self._cluster.input_log.count() >= self._events

    @property
    def _is_due(self) -> bool:
        if not self._entries:
            return False
        due = self._entries[0].place
        place = self._cluster.input_log.place
        assert place <= due, f"the replay is at {place}, past the next recorded input at {due}"
        return place == due


class ReplayPrefix(NamedTuple):
    """A cluster's inputs up to a stopping point: after `events` trace events, or just before the entry `last`."""

    entries: Iterable[Entry]
    events: float = inf
    last: Entry | None = None
