"""Report disk syncs that are too slow for the election timeout, in the agent's log and in its status."""

import logging
import time
from collections.abc import Callable, Mapping
from math import ceil, inf
from typing import Any, Final

from raftsim.agent.config_values import MAX_MULTIPLIER
from raftsim.agent.raft_event_log import RAFT
from raftsim.raft.output import Write
from raftsim.raft.settings import Settings
from raftsim.server.status_types import SlowDiskStatus
from raftsim.trace import events

REPEAT_S: Final = 10.0  # the minimum time between warnings
SLOW_SYNCS: Final = 3  # this many slow syncs in a row are more than a busy machine's occasional delay
STUCK_LIMITS: Final = 6  # a pending sync is stuck once it has taken this many times the limit
REPORT_S: Final = 30.0  # how long an idle disk is still reported as slow


class SlowDiskLog:
    """Time every sync, and log the slow ones. `acts` maps each event kind to its handler.

    `settings` must already be scaled by `multiplier`, the current value of `server.raft_multiplier`.
    """

    def __init__(self, settings: Settings, multiplier: int, clock: Callable[[], float] = time.monotonic) -> None:
        self.acts: Mapping[str, Callable[[Any], None]] = {events.WRITE: self._write, events.SYNCED: self._synced}
        # A write may have to wait for the previous sync, and a leader steps down if both take an election timeout.
        self._limit_s = settings.election_timeout_max_s / 2
        self._multiplier = multiplier
        self._clock = clock
        self._last_seq = 0
        self._sync_started: float | None = None  # None while the disk is idle
        self._warned = -inf
        self._warned_stuck = -inf
        self._slow_syncs = 0  # in a row
        self._slow_sync_s = 0.0
        self._slow_sync_ended = -inf

    def problem(self) -> SlowDiskStatus | None:
        """Return the disk's status if it's stuck or consistently slow."""
        now = self._clock()
        pending_s = 0.0 if self._sync_started is None else now - self._sync_started
        if pending_s > STUCK_LIMITS * self._limit_s:
            return {"sync_s": round(pending_s, 3), "limit_s": self._limit_s, "stuck": True}
        if self._slow_syncs >= SLOW_SYNCS and now < self._slow_sync_ended + REPORT_S:
            return {"sync_s": round(self._slow_sync_s, 3), "limit_s": self._limit_s, "stuck": False}
        return None

    def warn_if_stuck(self) -> None:
        """Log a sync that isn't finishing. Call this periodically, because such a sync causes no event."""
        problem = self.problem()
        now = self._clock()
        if problem and problem["stuck"] and now >= self._warned_stuck + REPEAT_S:
            self._warned_stuck = now
            logging.getLogger(RAFT).warning("slow disk: a sync hasn't finished after %.0f s", problem["sync_s"])

    def _write(self, write: Write) -> None:
        self._last_seq = write.seq
        if self._sync_started is None:
            self._sync_started = self._clock()

    def _synced(self, seq: int) -> None:
        now = self._clock()
        sync_s = 0.0 if self._sync_started is None else now - self._sync_started
        self._sync_started = now if seq < self._last_seq else None
        if sync_s <= self._limit_s:
            self._slow_syncs = 0
            return
        self._slow_syncs += 1
        self._slow_sync_s = sync_s
        self._slow_sync_ended = now
        if now >= self._warned + REPEAT_S:
            self._warned = now
            self._warn(sync_s)

    def _warn(self, sync_s: float) -> None:
        needed = ceil(self._multiplier * sync_s / self._limit_s)
        alternative = f", or set server.raft_multiplier to {needed} on every server" if needed <= MAX_MULTIPLIER else ""
        logging.getLogger(RAFT).warning(
            "slow disk: a sync took %.2f s. Elections and writes can fail while syncs take over %g s. "
            "If this continues, use a faster disk%s",
            sync_s,
            self._limit_s,
            alternative,
        )
