"""Automatic membership changes, in which the leader removes members that have left and updates changed addresses.

A server keeps its identity (its ID and data) when it moves to a new address. In Raft protocol 2 the address is the ID,
so there's nothing to update. Removals and address updates are ordinary membership changes that an operator could also
request, and they run one at a time.
"""

from __future__ import annotations

from raftsim.raft.raft import Raft
from raftsim.raft.roles import MOVE
from raftsim.server.failure_detector import FailureDetector
from raftsim.server.ports import Clock
from raftsim.server.requests import ChangeMembership, Outcome, RemovePeer, Request, SubmitIf


class MembershipCleanup:
    """Requests removals and address updates. `submit` sends a request to the local node."""

    def __init__(self, raft: Raft, failure_detector: FailureDetector, clock: Clock, submit: SubmitIf) -> None:
        self._raft = raft
        self._failure_detector = failure_detector
        self._clock = clock
        self._submit = submit
        self._in_progress = False

    def tick(self, now: float) -> None:
        """Request the next change, if there is one. Call this periodically."""
        if self._in_progress or not self._raft.open_to_change:
            return
        request = self._next_change(now)
        if request is not None:
            self._in_progress = True
            self._submit(request, self._on_outcome, lambda: self._next_change(self._clock.now()) == request)

    def _next_change(self, now: float) -> Request | None:
        for server in self._raft.config.servers:
            if self._failure_detector.has_left(server.id, now):
                return RemovePeer(id=server.id)
            address = self._failure_detector.moved_to(server, now)
            if address is not None:
                return ChangeMembership(((MOVE, server.id, address),))
        return None

    def _on_outcome(self, _: Outcome) -> None:
        self._in_progress = False
