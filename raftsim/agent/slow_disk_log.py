"""Warn in the agent's log when disk syncs are too slow for the election timeout."""

from __future__ import annotations

import logging
import time
from collections.abc import Callable, Mapping
from math import ceil, inf
from typing import Any, Final

from raftsim.agent.config_values import MAX_MULTIPLIER
from raftsim.agent.raft_event_log import RAFT
from raftsim.raft.output import Write
from raftsim.raft.settings import Settings
from raftsim.trace import events

REPEAT_S: Final = 10.0  # the minimum time between warnings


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

    def _write(self, write: Write) -> None:
        self._last_seq = write.seq
        if self._sync_started is None:
            self._sync_started = self._clock()

    def _synced(self, seq: int) -> None:
        now = self._clock()
        sync_s = 0.0 if self._sync_started is None else now - self._sync_started
        self._sync_started = now if seq < self._last_seq else None
        if sync_s > self._limit_s and now >= self._warned + REPEAT_S:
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
