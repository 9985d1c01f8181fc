"""Model the time that some products need after an election before the new leader serves reads and writes."""

from raftsim.raft.raft import Raft
from raftsim.raft.roles import LEADER
from raftsim.server.pending_requests import PendingRequests


class LeaderSetup:
    """Tracks a new leader's setup, which takes no time unless `leader_setup_s` or `member_wait_s` is set."""

    def __init__(self, raft: Raft, jobs: PendingRequests) -> None:
        self._raft = raft
        self._jobs = jobs
        self.started: float | None = None  # the time of the election, or None once the setup is known to be over

    def role_changed(self) -> None:
        self.started = self._jobs.clock.now() if self._raft.role == LEADER else None
        self.holds_requests()

    def holds_requests(self) -> bool:
        """Return whether the setup is in progress, and if so, schedule a turn for its end."""
        if self.is_over():
            self.started = None
            return False
        self._jobs.next_deadline = min(self._jobs.next_deadline, self._end())
        return True

    def is_over(self) -> bool:
        return self.started is None or self._jobs.clock.now() >= self._end()

    def _end(self) -> float:
        assert self.started is not None
        settings = self._jobs.settings
        all_responded = all(progress.incarnation is not None for progress in self._raft.progress.values())
        return self.started + max(settings.leader_setup_s, 0.0 if all_responded else settings.member_wait_s)
