"""Flow control: how many bytes a leader may send to one follower ahead of its acknowledgments.

Too few bytes leave a link idle, and too many wait in a queue that delays every other message. Like TCP Vegas, the
window tells the two apart by their delay. It holds what the follower acknowledges in one *target time*, which is the
round trip of an idle link plus a short queue. Round trips exclude the time that a reply waits for the follower's disk,
because a slow disk needs larger batches, not smaller ones.

Only speed depends on the window. A wrong estimate can't affect safety, and an empty window accepts any message.
"""

from collections import deque
from dataclasses import dataclass, field
from math import inf
from typing import Final

from raftsim.raft.messages import AppendReply, InstallReply
from raftsim.raft.settings import Settings

INITIAL_WINDOW_BYTES: Final = 32 << 10
MIN_MESSAGE_BYTES: Final = 8 << 10
# A window this small holds one message, which then measures the idle link. That corrects the estimate if the window
# shrank because the link's latency increased, and not because of a queue.
MIN_WINDOW_BYTES: Final = MIN_MESSAGE_BYTES // 2
# With several messages in a window, the link stays busy while the first acknowledgment returns.
MESSAGES_PER_WINDOW: Final = 4


@dataclass(slots=True)
class InFlight:
    """An unacknowledged Append or snapshot chunk."""

    end: int  # the index of its last entry, or the offset after its last byte
    size: int
    round: int
    sent_at: float
    bytes_ahead: int  # the bytes that were already in flight


@dataclass(slots=True)
class Window:
    """The unacknowledged messages to one follower, and the limit on their total size."""

    inflight: deque[InFlight] = field(default_factory=deque)
    inflight_bytes: int = 0
    limit_bytes: int = INITIAL_WINDOW_BYTES
    acknowledged_bytes: int = 0  # the total in this term
    acknowledged_at: float = -inf
    idle_trip_s: float = 0.0  # the current round trip without a queue
    fastest_trip_s: float = inf

    @property
    def is_full(self) -> bool:
        return self.inflight_bytes >= self.limit_bytes

    @property
    def message_bytes(self) -> int:
        """The preferred size of the next message."""
        return max(MIN_MESSAGE_BYTES, self.limit_bytes // MESSAGES_PER_WINDOW)

    def has_room(self, max_messages: int, max_bytes: int) -> bool:
        return len(self.inflight) < max_messages and self.inflight_bytes < min(self.limit_bytes, max_bytes)

    def expire_estimate(self, now: float, settings: Settings) -> None:
        """Return to the initial size if nothing was measured recently. A follower may return on a slower link."""
        lifetime_s = settings.election_timeout_max_s + 4 * self.idle_trip_s
        if not self.inflight and now - self.acknowledged_at > lifetime_s:
            self.limit_bytes = INITIAL_WINDOW_BYTES
            self.fastest_trip_s = inf

    def add(self, end: int, size: int, round: int, now: float) -> None:
        """Record that a message was sent."""
        self.inflight.append(InFlight(end, size, round, now, self.inflight_bytes))
        self.inflight_bytes += size

    def clear(self) -> None:
        """Stop waiting for the messages in flight."""
        self.inflight.clear()
        self.inflight_bytes = 0

    def acknowledge(self, end: int, reply: AppendReply | InstallReply, now: float, settings: Settings) -> None:
        """Release the messages up to `end`, and resize the window."""
        sync_s = (reply.sync_ms or 0) / 1000
        while self.inflight and self.inflight[0].end <= end:
            message = self.inflight.popleft()
            self.inflight_bytes -= message.size
            self.acknowledged_bytes += message.size
            self.acknowledged_at = now
            # A reply from an earlier round answers an earlier copy of the data, so it doesn't time this message.
            if reply.round >= message.round:
                self._resize(message, max(0.0, now - message.sent_at - sync_s), sync_s, settings)

    def _resize(self, message: InFlight, trip_s: float, sync_s: float, settings: Settings) -> None:
        was_alone = message.bytes_ahead == 0
        delivered = message.bytes_ahead + message.size
        if was_alone or trip_s < self.idle_trip_s:
            self.idle_trip_s = trip_s
        # Allow a longer queue on a distant link, so that its window can double in each round trip.
        queue_s = max(settings.heartbeat_interval_s, min(self.idle_trip_s, settings.election_timeout_min_s / 2))
        target_s = self.idle_trip_s + queue_s
        factor = target_s / max(trip_s, target_s / 2)
        if factor < 1:
            limit = min(self.limit_bytes, int(factor * max(delivered, self.limit_bytes)))
        else:
            limit = max(self.limit_bytes, int(factor * delivered))
        # Frequent losses or slow disks keep the window from filling.
        # Messages must still grow for as long as their size adds little delay.
        is_sparse = (was_alone and not self.inflight) or (sync_s > trip_s and 2 * delivered <= self.limit_bytes)
        if is_sparse and abs(trip_s - self.fastest_trip_s) <= settings.heartbeat_interval_s / 2:
            limit = max(limit, 2 * min(self.limit_bytes, MESSAGES_PER_WINDOW * message.size))
        self.fastest_trip_s = min(self.fastest_trip_s, trip_s)
        self.limit_bytes = max(MIN_WINDOW_BYTES, min(limit, settings.max_inflight_bytes))
