"""Measure how far a drill's cluster is from being repaired."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from raftsim.raft.roles import LEADER

_ALLOWED_LAG: Final = 2  # the drill's client keeps writing, so a healthy follower can be slightly behind


@dataclass(frozen=True, slots=True)
class Progress:
    """Which of the drill's goals the cluster meets. Without a leader, the numbers of peers are unknown and set to 0."""

    has_leader: bool
    accepts_writes: bool
    healthy_peers: int = 0  # peers that follow the leader and are caught up, including the leader
    peers: int = 0

    @property
    def all_peers_healthy(self) -> bool:
        return self.peers > 0 and self.healthy_peers == self.peers

    @property
    def is_complete(self) -> bool:
        return self.has_leader and self.accepts_writes and self.all_peers_healthy


def measure_progress(
    statuses: Mapping[str, Mapping[str, Any] | None], write_times: Sequence[float], since: float
) -> Progress:
    """Measure the progress from the servers' statuses, by ID. Only writes that succeeded after `since` count."""
    responsive = {id: status for id, status in statuses.items() if status}
    leaders = [(status["term"], id) for id, status in responsive.items() if status["role"] == LEADER]
    if not leaders:
        return Progress(has_leader=False, accepts_writes=False)
    _, leader = max(leaders)
    peers = [server["id"] for server in responsive[leader]["configuration"]["servers"]]
    required_index = responsive[leader]["commit_index"] - _ALLOWED_LAG
    healthy = {
        id
        for id, status in responsive.items()
        if status["leader"] == leader and status["commit_index"] >= required_index
    }
    return Progress(
        has_leader=True,
        accepts_writes=bool(write_times) and write_times[-1] >= since,
        healthy_peers=len(healthy.intersection(peers)),
        peers=len(peers),
    )


class SteadyProgress:
    """Filters out measurements that don't last for `steady_s` seconds.

    Servers need a moment to notice a fault. Until they do, an isolated follower looks healthy, and an isolated leader
    still claims to be the leader.
    """

    def __init__(self, steady_s: float) -> None:
        self._steady_s = steady_s
        self._latest: Progress | None = None
        self.since = 0.0  # when the latest measurement was first seen

    def confirm(self, progress: Progress, now: float) -> bool:
        """Record a measurement, and return whether it has lasted long enough."""
        if progress != self._latest:
            self._latest, self.since = progress, now
        return now - self.since >= self._steady_s
