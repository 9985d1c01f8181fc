"""Recent disk sync and peer latencies, which help operators choose election timeouts. No behavior depends on them."""

from collections import deque
from collections.abc import Collection
from math import inf
from typing import Final

from raftsim.raft.progress import Progress
from raftsim.raft.raft import Raft
from raftsim.server.status_types import (
    LatencySummary,
    MeasuredStatus,
)

SAMPLES: Final = 256  # samples kept per series


class LatencySamples:
    """Collects sync and round-trip times, and keeps the most recent SAMPLES of each."""

    def __init__(self, raft: Raft) -> None:
        self._raft = raft
        self._syncs_s: deque[float] = deque(maxlen=SAMPLES)
        self._trips: dict[str, _Trips] = {}

    def record_sync(self, now: float) -> None:
        """Record a sync. Call this when a write becomes durable, before notifying the protocol."""
        self._syncs_s.append(self._raft.durable.stalled(now))

    def record_reply(self, follower: str, now: float) -> None:
        """Record a round trip. Call this after the protocol has processed a reply from `follower`.

        Only the first reply in each heartbeat round is counted.
        """
        progress = self._raft.progress.get(follower)
        if progress is None:
            return
        trips = self._trips.get(follower)
        if trips is None or trips.progress is not progress:
            trips = _Trips(progress)
            current_trips = {id: samples for id, samples in self._trips.items() if id in self._raft.progress}
            self._trips = {**current_trips, follower: trips}
        if progress.confirmed_contact > trips.last_round_start:
            trips.last_round_start = progress.confirmed_contact
            trips.times_s.append(now - progress.confirmed_contact)

    def view(self) -> MeasuredStatus:
        """Summarize the samples. Only a leader has round trips.

        A sync is timed from when the disk receives the write, so it may include the end of the previous sync. A round
        trip is timed from the start of a heartbeat round to the first reply, so it may include a sync on the follower.
        """
        trips = {id: self._trips[id].times_s if id in self._trips else () for id in self._raft.progress}
        return {
            "syncs": _summary(self._syncs_s),
            "round_trips": [{"id": id, **_summary(times_s)} for id, times_s in trips.items()],
        }


class _Trips:
    """Round-trip times to one follower, kept until this server loses leadership or the follower loses its disk."""

    __slots__ = ("last_round_start", "progress", "times_s")

    def __init__(self, progress: Progress) -> None:
        self.progress = progress
        self.last_round_start = -inf  # start of the last round that the follower replied to
        self.times_s: deque[float] = deque(maxlen=SAMPLES)


def _summary(times_s: Collection[float]) -> LatencySummary:
    ordered_s = sorted(times_s)
    return {
        "count": len(ordered_s),
        "min_ms": _quantile_ms(ordered_s, 0.0),
        "median_ms": _quantile_ms(ordered_s, 0.5),
        "p90_ms": _quantile_ms(ordered_s, 0.9),
        "p99_ms": _quantile_ms(ordered_s, 0.99),
        "max_ms": _quantile_ms(ordered_s, 1.0),
    }


def _quantile_ms(ordered_s: list[float], quantile: float) -> float | None:
    if not ordered_s:
        return None
    position = round(quantile * (len(ordered_s) - 1))
    return round(1000 * ordered_s[position], 3)
