"""Adds a removed server back if it's still running, as Nomad and Consul do. Only their models turn this on.

Their leaders compare the configuration with the gossip pool when they take over, and at a fixed interval after that.
Here, a server is in the pool if the leader hears from it soon after such a pass starts, and it isn't leaving.
"""

from functools import partial
from math import inf

from raftsim.raft.raft import Raft
from raftsim.server.failure_detector import SILENCE_S, FailureDetector
from raftsim.server.reachability import Reachability
from raftsim.server.requests import Join, SubmitIf


class Reconciliation:
    """Runs a pass every `interval_s`, or never if that's 0. `submit` sends a request to the local node."""

    def __init__(
        self, raft: Raft, detector: FailureDetector, reachability: Reachability, interval_s: float, submit: SubmitIf
    ) -> None:
        self._raft = raft
        self._detector = detector
        self._reachability = reachability
        self._interval_s = interval_s
        self._submit = submit
        self._term = -1
        self._started = -inf  # when the latest pass started
        self._awaited: list[str] = []  # the removed servers that this pass hasn't heard from yet

    def tick(self, now: float) -> None:
        """Call this in every turn while the server is a ready leader."""
        if not self._interval_s:
            return
        if self._term != self._raft.term or now >= self._started + self._interval_s:
            self._start_pass(now)
        elif now > self._started + SILENCE_S:
            self._awaited.clear()
        for id in [id for id in self._awaited if self._is_running(id)]:
            self._awaited.remove(id)
            if info := self._detector.roster.info(id):
                self._submit(Join(id, info.address), lambda _: None, partial(self._is_running, id))

    def _start_pass(self, now: float) -> None:
        self._term, self._started = self._raft.term, now
        committed = self._raft.configs[0][1]
        self._awaited = [removal.id for removal in committed.removed if committed.address(removal.id) is None]
        for id in self._awaited:
            self._reachability.probe(id, now)  # Simulated servers may not be sending pings.

    def _is_running(self, id: str) -> bool:
        return self._detector.last_heard(id) >= self._started and not self._detector.is_marked(id)
