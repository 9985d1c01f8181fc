"""A server's own part in joining. It asks whenever it has no leader, and the leader decides (membership_planner.py)."""

from math import inf
from typing import Final

from raftsim.raft.raft import Raft
from raftsim.server.failure_detector import SILENCE_S
from raftsim.server.ports import Clock

# A refused server keeps asking, because an operator may have added it back while the leader couldn't reach it.
_REFUSED_WAIT_S: Final = 30.0


class Standing:
    """Tracks whether this server should ask to join its cluster."""

    def __init__(self, raft: Raft, clock: Clock, dead_after_s: float) -> None:
        self._raft = raft
        self._clock = clock
        self._long_stall_s = max(dead_after_s - SILENCE_S, dead_after_s / 2)
        self._refused_at = -inf

    @property
    def may_ask(self) -> bool:
        """Whether this process may ask to join without an operator's request."""
        now = self._clock.now()
        is_refused = self._raft.leader_contact < self._refused_at and now < self._refused_at + _REFUSED_WAIT_S
        return not (is_refused or self.is_stalled(now))

    @property
    def should_ask(self) -> bool:
        """Whether this server may have been removed. If it's still a member, its request has no effect."""
        return self._raft.leader is None and self.may_ask

    def refused(self) -> None:
        """Record that a leader refused this process, because an operator removed it."""
        self._refused_at = self._clock.now()

    @property
    def has_joined(self) -> bool:
        """Whether the committed configuration has this server. An uncommitted join may still be rolled back."""
        return self._raft.configs[0][1].address(self._raft.id) is not None

    @property
    def can_add(self) -> bool:
        """Whether this server is a member that can pass a join on to a leader."""
        return self._raft.leader is not None and self._raft.config.address(self._raft.id) is not None

    def adds(self, other_id: str) -> bool:
        """Return whether `server join` adds another server from this cluster, instead of asking it to add this one."""
        return self.can_add and self._raft.config.address(other_id) is None

    def is_stalled(self, now: float) -> bool:
        """Return whether the disk has been stalled for about as long as it takes to declare a server dead."""
        return self._raft.durable.stalled(now) > self._long_stall_s
