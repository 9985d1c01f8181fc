"""Finds out from the servers' own metrics whether a member is fast enough for a quorum to depend on it.

A quorum only waits for its fastest members, so a slow one does no harm until another fails. The time that this
machine's requests take isn't used, because it also depends on this machine.
"""

from dataclasses import dataclass
from typing import Final

from raftsim.ops.why.leadership import Claim
from raftsim.ops.why.roster import Server

# The APIs don't all report their timeouts, so these limits are for the shortest ones, which are Nomad's defaults.
_SLOW_HEARTBEAT_S: Final = 0.25  # half of the leader's lease
_SLOW_WRITE_S: Final = 0.5  # half of the election timeout, within which a voter has to sync its term and its vote


@dataclass(frozen=True, slots=True, kw_only=True)
class Latency:
    """A member's mean latencies, each from the latest metrics interval that has it."""

    heartbeat_s: float | None
    append_s: float | None
    log_write_s: float | None

    @property
    def problems(self) -> tuple[str, ...]:
        """A sentence for each latency that's too high."""
        checks = (
            ("The leader's heartbeats to it", self.heartbeat_s, _SLOW_HEARTBEAT_S),
            ("The leader's append requests to it", self.append_s, _SLOW_WRITE_S),
            ("Writes to its log", self.log_write_s, _SLOW_WRITE_S),
        )
        return tuple(
            f"{subject} took {mean_s:.2f} s on average, and should take less than {limit_s} s."
            for subject, mean_s, limit_s in checks
            if mean_s is not None and mean_s >= limit_s
        )


def latency_of(server: Server, claim: Claim) -> Latency:
    from_leader = [seen.timings for seen in claim.metrics_sources if seen.timings]
    own = [seen.timings for seen in server.history if seen and seen.timings] if server.direct_response else []
    appends_s = (
        _latest([timings.appends_s.get(server.member.id) for timings in from_leader]),
        # Empty appends don't use the disk, so a later idle interval doesn't show that it has recovered.
        _latest([timings.entry_appends_s.get(server.member.id) for timings in from_leader]),
    )
    return Latency(
        heartbeat_s=_latest([timings.heartbeats_s.get(server.member.id) for timings in from_leader]),
        append_s=max(filter(None, appends_s), default=None),
        log_write_s=_latest([timings.log_write_s for timings in own]),
    )


def _latest(means_s: list[float | None]) -> float | None:
    return next((mean_s for mean_s in reversed(means_s) if mean_s is not None), None)
