"""Measure the transfers to followers that are catching up. No behavior depends on the results.

The meter polls the leader's state, so it adds no cost to replication. A follower is behind if it lacks an entry that
the leader had at the previous sample.
"""

from collections import deque
from dataclasses import dataclass
from typing import Final

from raftsim.raft.log import Log
from raftsim.raft.progress import Progress
from raftsim.raft.state import RaftState
from raftsim.server.failure_detector import FailureDetector
from raftsim.server.status_types import TransferStatus

_QUIET_SAMPLES: Final = 2  # a backlog that only this many samples show is normal in a busy cluster
_RATE_INTERVALS: Final = 5  # the rate covers this many intervals between samples
_SIZED_ENTRIES: Final = 1000  # the size of a longer backlog is extrapolated


class TransferMeter:
    """Reports the followers that stay behind while they receive data. Call `sample` about once per second."""

    def __init__(self) -> None:
        self._last_index = 0
        self._backlogs: dict[str, _Backlog] = {}

    def sample(self, raft: RaftState, failure_detector: FailureDetector, now: float) -> None:
        expected_index = min(self._last_index, raft.log.last_index)
        backlogs = {}
        for id, progress in raft.progress.items():
            if progress.match >= expected_index or not failure_detector.is_alive(id, now):
                continue
            backlog = self._backlogs.get(id)
            if backlog is None or backlog.progress != progress:
                backlog = _Backlog(id, progress, now)
            backlog.sample(raft.log, now)
            backlogs[id] = backlog
        self._backlogs = backlogs
        self._last_index = raft.log.last_index

    def view(self, raft: RaftState) -> list[TransferStatus]:
        """Return the transfers as of the last sample, except for those that have ended since."""
        transfers = []
        for id, backlog in self._backlogs.items():
            is_current = raft.progress.get(id) == backlog.progress and backlog.progress.match < self._last_index
            if is_current and backlog.status is not None:
                transfers.append(backlog.status)
        return transfers


@dataclass(frozen=True, slots=True)
class _Sample:
    time: float
    acknowledged_bytes: int
    last_index: int


class _Backlog:
    """One follower's time behind the leader. `status` is None until it's worth reporting."""

    def __init__(self, id: str, progress: Progress, now: float) -> None:
        self.progress = progress
        self.status: TransferStatus | None = None
        self._id = id
        self._started = now
        self._bytes_before_log = progress.window.acknowledged_bytes
        self._samples: deque[_Sample] = deque(maxlen=_RATE_INTERVALS + 1)

    def sample(self, log: Log, now: float) -> None:
        acknowledged_bytes = self.progress.window.acknowledged_bytes
        if self.progress.transfer is not None:
            self._bytes_before_log = acknowledged_bytes
        self._samples.append(_Sample(now, acknowledged_bytes, log.last_index))
        has_received = acknowledged_bytes > self._samples[0].acknowledged_bytes
        if self.status is not None or (has_received and len(self._samples) > _QUIET_SAMPLES):
            self.status = self._measure(log)

    def _measure(self, log: Log) -> TransferStatus:
        oldest = self._samples[0]
        newest = self._samples[-1]
        interval_s = newest.time - oldest.time
        received_bytes = newest.acknowledged_bytes - oldest.acknowledged_bytes
        snapshot = self.progress.transfer
        if snapshot is not None:
            done_bytes = snapshot.acknowledged
            total_bytes = snapshot.size
            gained_bytes = received_bytes
        else:
            done_bytes = newest.acknowledged_bytes - self._bytes_before_log
            total_bytes = done_bytes + _bytes_after(log, self.progress.match)
            gained_bytes = received_bytes - _bytes_after(log, oldest.last_index)
        remaining_s: float | None = None
        if total_bytes is not None and gained_bytes > 0:
            remaining_s = round((total_bytes - done_bytes) * interval_s / gained_bytes, 1)
        return {
            "id": self._id,
            "kind": "log" if snapshot is None else "snapshot",
            "target_index": log.last_index,
            "done_bytes": done_bytes,
            "total_bytes": total_bytes,
            "bytes_per_s": round(received_bytes / interval_s) if interval_s > 0 else 0,
            "elapsed_s": round(newest.time - self._started, 1),
            "remaining_s": remaining_s,
            "stalled": received_bytes == 0,
        }


def _bytes_after(log: Log, index: int) -> int:
    """Estimate the size of the entries after `index`, in a time that doesn't depend on their number."""
    start = max(index, log.base_index)
    count = log.last_index - start
    if count <= 0:
        return 0
    sized = min(count, _SIZED_ENTRIES)
    total_bytes = 0
    for number in range(sized):
        position = start + number * count // sized
        total_bytes += log.slice(position, position + 1)[0].size
    return total_bytes * count // sized
