"""Makes a live server slow to apply entries, by blocking its event loop as a slow state machine would.

A backlog could block the loop for minutes, and it keeps growing if clients write faster than the server applies. Nobody
could then query the server or clear the fault. So after a long block, the server stops applying for a moment.
"""

import asyncio
import math
import time
from typing import Final

from raftsim.raft.roles import LEADER
from raftsim.server.node import Node

BLOCK_S: Final = 2.0
LEADER_BLOCK_TIMEOUTS: Final = 2  # A leader with a backlog must still lose its leadership.
BREAK_S: Final = 0.1  # A request takes several iterations of the event loop.


class SlowApplies:
    """The delay on one server. `count` is the number of entries that it has delayed."""

    def __init__(self) -> None:
        self.count = 0
        self._apply_s = 0.0
        self._blocked_s = 0.0  # since the last break, less the time between entries
        self._applied_at = 0.0
        self._break: asyncio.TimerHandle | None = None
        self._node: Node | None = None
        self._usual_batch = 0

    def attach(self, node: Node) -> None:
        """Take control of how many entries the node applies at a time."""
        self._node, self._usual_batch = node, node.apply_batch
        self._limit_batch()

    def set_delay(self, apply_s: float) -> None:
        self._apply_s = apply_s
        self._limit_batch()

    def applied(self, _subject: object) -> None:
        """Handle an APPLY event."""
        if not self._apply_s:
            return
        self.count += 1
        free_s = time.monotonic() - self._applied_at
        time.sleep(self._apply_s)
        self._applied_at = time.monotonic()
        self._blocked_s = max(0.0, self._blocked_s - free_s) + self._apply_s
        self._limit_batch()
        if self._break is not None:
            self._break.cancel()
        self._break = asyncio.get_running_loop().call_later(BREAK_S, self._end_break)

    def _end_break(self) -> None:
        self._blocked_s = 0.0
        self._limit_batch()

    def _limit_batch(self) -> None:
        """Set the batch size. If it's 0, the node keeps scheduling turns, so it resumes as soon as the break ends."""
        if self._node is None:
            return
        batch = self._usual_batch
        if self._apply_s:
            raft, longest_s = self._node.raft, BLOCK_S
            if raft.role == LEADER:
                longest_s = max(BLOCK_S, LEADER_BLOCK_TIMEOUTS * raft.settings.election_timeout_max_s)
            batch = math.ceil(min(batch, max(0.0, longest_s - self._blocked_s) / self._apply_s))
        self._node.apply_batch = batch
