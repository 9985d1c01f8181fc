"""Tracks the writes in flight to the disk, and so how much of the log and the vote record is durable.

The disk finishes writes in order. A write that finishes late never makes an entry durable that has since been replaced
(B35).
"""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass

from raftsim.raft.log import HardState


@dataclass(slots=True)
class PendingWrite:
    seq: int
    hard: HardState  # the durable vote record, when this write has finished
    last_index: int  # the durable end of the log, when this write has finished
    since: float  # when the write began


class Durable:
    """`hard`: the durable vote record. `written`: that of the last write. `index`: the log is durable up to here."""

    __slots__ = ("hard", "index", "last_seq", "pending", "written")

    def __init__(self, hard: HardState, index: int) -> None:
        self.hard = self.written = hard
        self.index = index
        self.last_seq = 0
        self.pending: deque[PendingWrite] = deque()

    def begin(self, hard: HardState, last_index: int, now: float) -> int:
        """Note that a write begins. Returns its number."""
        self.last_seq += 1
        self.written = hard
        self.pending.append(PendingWrite(self.last_seq, hard, last_index, now))
        return self.last_seq

    def finished(self, seq: int) -> None:
        """Note that the write numbered `seq` and all before it are durable."""
        assert self.pending, seq
        assert self.pending[0].seq <= seq <= self.pending[-1].seq, seq
        while self.pending and self.pending[0].seq <= seq:
            write = self.pending.popleft()
            self.hard = write.hard
            self.index = max(self.index, write.last_index)

    def cut(self, index: int) -> None:
        """Note that the log was cut to end at `index`. Entries beyond it no longer count, written or not."""
        self.index = min(self.index, index)
        for write in self.pending:
            write.last_index = min(write.last_index, index)

    def stalled(self, now: float) -> float:
        """How many seconds the oldest pending write has taken so far."""
        return now - self.pending[0].since if self.pending else 0.0
