"""Track in-flight disk writes to determine how much of the log and hard state is durable.

The disk completes writes in order. If an entry is replaced while its write is pending, completing that write never
marks the entry's index as durable (B35).
"""

from collections import deque
from dataclasses import dataclass

from raftsim.raft.log import HardState


@dataclass(slots=True)
class PendingWrite:
    seq: int
    hard: HardState  # the hard state that is durable once this write completes
    last_index: int  # the last log index that is durable once this write completes
    since: float  # when the write started


class Durable:
    """The durable portion of a server's state, and the writes that are still pending.

    `hard` is the durable hard state, and `written` is the hard state in the most recent write. The log is durable up to
    `index`.
    """

    __slots__ = ("hard", "index", "last_seq", "pending", "written")

    def __init__(self, hard: HardState, index: int) -> None:
        self.hard = self.written = hard
        self.index = index
        self.last_seq = 0
        self.pending: deque[PendingWrite] = deque()

    def begin(self, hard: HardState, last_index: int, now: float) -> int:
        """Record the start of a write, and return its sequence number."""
        self.last_seq += 1
        self.written = hard
        self.pending.append(PendingWrite(self.last_seq, hard, last_index, now))
        return self.last_seq

    def finished(self, seq: int) -> None:
        """Record that write `seq` and all earlier writes are durable."""
        assert self.pending, seq
        assert self.pending[0].seq <= seq <= self.pending[-1].seq, seq
        while self.pending and self.pending[0].seq <= seq:
            write = self.pending.popleft()
            self.hard = write.hard
            self.index = max(self.index, write.last_index)

    def cut(self, index: int) -> None:
        """Record that the log was truncated to end at `index`.

        Entries past that index no longer count as durable, whether or not they've been written.
        """
        self.index = min(self.index, index)
        for write in self.pending:
            write.last_index = min(write.last_index, index)

    def stalled(self, now: float) -> float:
        """Return how long the oldest pending write has been in progress, in seconds."""
        return now - self.pending[0].since if self.pending else 0.0
