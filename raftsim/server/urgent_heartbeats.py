"""Extra heartbeats for followers whose ordinary heartbeats are stuck behind other data.

A follower's window (raft/window.py) keeps the queue on its link short. However, it can't split a large entry, doesn't
cover forwarded requests, and can't recall what was sent before the link slowed down. Ordinary heartbeats must stay in
that queue, because their replies reveal lost data.
"""

from math import inf

from raftsim.raft.raft import Raft
from raftsim.server.ports import Network


class UrgentHeartbeats:
    """Sends an urgent heartbeat to each follower that takes longer than a heartbeat interval to reply."""

    def __init__(self, raft: Raft, network: Network) -> None:
        self._raft = raft
        self._network = network
        self._next_check = -inf
        self._due = (0, 0)  # the (term, round) that followers should have answered by the next check

    def tick(self, now: float) -> None:
        """Call this in every turn while the server is the leader. Heartbeats trigger turns often enough."""
        if now < self._next_check:
            return
        raft = self._raft
        for follower, progress in raft.progress.items():
            if (raft.term, progress.ordered_round) < self._due and self._network.can_overtake(follower):
                raft.send_urgent_heartbeat(follower)
        self._due = (raft.term, raft.round)
        self._next_check = now + raft.settings.heartbeat_interval_s
