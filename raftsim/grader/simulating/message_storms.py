"""Recognize servers that keep exchanging messages without making progress, once the faults have ended.

The recovery deadline grows with the log, because a correct leader may step back over one entry at a time. A storm would
take a long time to simulate until that deadline, so it ends the run early.
"""

from collections import defaultdict
from collections.abc import Mapping
from dataclasses import dataclass
from math import inf
from typing import Final

from raftsim.grader.simulating.cluster import Livelock
from raftsim.raft.messages import AppendReply

MAX_IDLE_MESSAGES: Final = 100_000  # messages of any kind between two applied entries
MAX_REPEATED_REJECTIONS: Final = 1_000  # from one follower to one leader


@dataclass(slots=True)
class _Replication:
    """One follower's replies to one leader in one term. `rejections` counts those since `progressed_at`."""

    lowest_rejected: float = inf
    highest_acknowledged: int = -1
    applied: int = -1
    progressed_at: float = 0.0
    rejections: int = 0

    def add(self, now: float, reply: AppendReply, applied: int) -> None:
        before = self.lowest_rejected, self.highest_acknowledged, self.applied
        self.applied = applied
        if reply.ok:
            self.highest_acknowledged = max(self.highest_acknowledged, reply.index)
        else:
            self.lowest_rejected = min(self.lowest_rejected, reply.index)
            self.rejections += 1
        if (self.lowest_rejected, self.highest_acknowledged, self.applied) != before:
            self.progressed_at = now
            self.rejections = 0


class MessageStorms:
    """Watches the deliveries in one run. `applied` has each server's applied index at the start."""

    def __init__(self, applied: Mapping[str, int], patience_s: float) -> None:
        self._applied = {**applied}  # each server's highest index, so that reapplying an entry isn't progress
        self._patience_s = patience_s
        self._idle_messages = 0
        self._replications: defaultdict[tuple[str, str, int], _Replication] = defaultdict(_Replication)

    def note_apply(self, server: str, index: int) -> None:
        if index > self._applied[server]:
            self._applied[server] = index
            self._idle_messages = 0

    def count_message(self) -> None:
        """Count a delivered message. Raises Livelock if there have been too many since the last applied entry."""
        self._idle_messages += 1
        if self._idle_messages > MAX_IDLE_MESSAGES:
            raise Livelock(
                f"the servers exchanged more than {MAX_IDLE_MESSAGES:,} messages after the last fault ended, "
                "without applying a new entry"
            )

    def is_rejection_storm(self, now: float, reply: AppendReply) -> bool:
        """Note a delivered reply, and return whether its sender has rejected too many requests without progress."""
        replication = self._replications[reply.src, reply.dst, reply.term]
        replication.add(now, reply, self._applied[reply.src])
        has_lasted = now - replication.progressed_at >= self._patience_s
        return has_lasted and replication.rejections > MAX_REPEATED_REJECTIONS
