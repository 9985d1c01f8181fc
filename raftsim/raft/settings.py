"""Protocol timeouts and limits, and their defaults."""

from dataclasses import dataclass, fields, replace


@dataclass(frozen=True, slots=True)
class Settings:
    """Protocol settings. All times are in seconds, measured on a single monotonic clock.

    Raises ValueError if the settings are invalid or contradict each other.
    """

    election_timeout_min_s: float = 0.5
    election_timeout_max_s: float = 1.0
    heartbeat_interval_s: float = 0.1
    commit_delay_s: float = 0.02  # max delay before followers get a new commit index, if there are no entries to send
    pre_vote: bool = True
    check_quorum: bool = True
    fast_failover: bool = True  # elect a leader soon after the last one exits or is removed (requires pre_vote)
    failover_delay_max_s: float = 0.05
    stickiness: bool = True  # reject vote requests while in contact with the leader (dissertation 4.2.3)
    # As in hashicorp/raft, heartbeats don't restart a follower's timer, and it rejects votes until that has expired.
    own_timeout: bool = False
    # With `own_timeout`, the factor for a follower's timeouts just after it restarts or joins, as in Vault.
    initial_timeout_multiplier: int = 1
    leader_lease: bool = False  # step down after half an election timeout without a quorum, as in hashicorp/raft
    lease_reads: bool = False  # serve reads without a heartbeat round while holding a lease (leases.py)
    max_clock_drift: float = 0.01  # maximum fraction by which one server's clock may run faster than another's
    max_append_entries: int = 1024
    max_append_bytes: int = 1 << 20
    max_inflight_appends: int = 64
    max_inflight_bytes: int = 16 << 20
    max_uncommitted_bytes: int = 64 << 20
    # Before changing the voters, wait until the new quorum has replied to a new heartbeat. hashicorp/raft doesn't.
    confirm_changes: bool = True
    # Reject a change whose quorum needs a lagging server, and roll back one that loses quorum. hashicorp/raft doesn't.
    protect_quorum: bool = True
    # Agents turn this on by default. Scenarios leave it off, because their steps may act before the first election.
    fast_first_election: bool = False  # also use fast failover once a new cluster's servers have all connected

    def __post_init__(self) -> None:
        for setting in fields(self):
            value = getattr(self, setting.name)
            if not isinstance(value, bool) and value <= 0:
                raise ValueError(f"{setting.name} must be positive, got {value}")
        if self.election_timeout_max_s < self.election_timeout_min_s:
            raise ValueError("election_timeout_max_s must not be less than election_timeout_min_s")
        if self.heartbeat_interval_s >= self.election_timeout_min_s:
            raise ValueError("heartbeat_interval_s must be less than election_timeout_min_s")
        if self.lease_reads:
            self._check_leases()

    def _check_leases(self) -> None:
        """Check that the other settings allow leases.

        A lease is only safe if voters that are in contact with a leader won't elect a different leader.
        """
        if not self.stickiness:
            raise ValueError(
                "lease_reads requires stickiness, because otherwise a new leader could be elected during a lease"
            )
        if self.fast_failover:
            raise ValueError(
                "lease_reads can't be combined with fast_failover, because a lease must expire before an election "
                "starts"
            )
        if self.heartbeat_interval_s >= self.lease_s:
            raise ValueError(
                f"with max_clock_drift {self.max_clock_drift:g}, a lease lasts {self.lease_s:g} s, but it must last "
                "longer than heartbeat_interval_s"
            )

    @property
    def fails_over_fast(self) -> bool:
        return self.fast_failover and self.pre_vote

    @property
    def initial_timeouts_s(self) -> float:
        """The longest time after a start for which a server multiplies its timeouts, or 0 if it never does."""
        applies = self.own_timeout and self.initial_timeout_multiplier > 1
        return self.initial_timeout_multiplier * self.election_timeout_max_s if applies else 0.0

    @property
    def lease_s(self) -> float:
        """The duration of a lease.

        Even on the slowest clock, a lease expires before an election timeout can elapse on the fastest clock.
        """
        return self.election_timeout_min_s / (1 + self.max_clock_drift)

    @property
    def quorum_timeout_s(self) -> float:
        """How long ago the last heartbeat that a quorum acknowledged may have been sent, under check-quorum."""
        if self.leader_lease:
            return self.election_timeout_min_s / 2 + self.heartbeat_interval_s
        return self.election_timeout_max_s

    def scaled(self, factor: float) -> Settings:
        """Return a copy with every duration multiplied by `factor`, like Nomad's `raft_multiplier`."""
        names = [setting.name for setting in fields(self) if setting.name.endswith("_s")]
        times = {name: getattr(self, name) * factor for name in names}
        return replace(self, **times)
