"""The leader's view of each server's health, using Nomad autopilot's definitions of healthy, stable, and dead.

Nomad polls every server for statistics and uses gossip to find the live ones. Here the leader gets both from
replication, where a server's last contact and match index are at most one heartbeat old.
"""

from __future__ import annotations

from dataclasses import dataclass

from raftsim.machine.autopilot_config import AutopilotConfig
from raftsim.raft.raft import Raft


@dataclass(slots=True)
class Health:
    """One server's health at a point in time.

    `trouble` explains why the server is unhealthy, in a clause that refers to it as "it". It's "" for a healthy server.
    `since` and `since_ns` record when the server last became healthy or unhealthy, on the monotonic clock and the wall
    clock respectively.
    """

    id: str
    voter: bool
    alive: bool
    contact_s: float
    last_term: int
    last_index: int
    trouble: str
    since: float = 0.0
    since_ns: int = 0


def health(
    raft: Raft, id: str, config: AutopilotConfig, dead_after_s: float, now: float, *, new_leader: bool = False
) -> Health:
    """Return the health of member `id` as seen by the leader `raft`.

    A new leader initially assumes that all members are alive (see `Progress.contact`). If `new_leader` is set, logs
    aren't checked, because the term's first entry may still be in flight to healthy servers.
    """
    if id == raft.id:
        contact_s = 0.0
        match = raft.log.last_index
    else:
        progress = raft.progress[id]
        contact_s = max(now - progress.contact, 0.0)
        match = progress.match
    alive = id == raft.id or contact_s - raft.progress[id].contact_error_s < dead_after_s
    last_term = raft.log.term_at(match) or 0
    trouble = _trouble(raft, config, contact_s, last_term, match, new_leader=new_leader)
    if not alive:
        trouble = f"it hasn't responded for {contact_s:.1f} s"
    return Health(
        id=id,
        voter=id in raft.config.voters,
        alive=alive,
        contact_s=contact_s,
        last_term=last_term,
        last_index=match,
        trouble=trouble,
    )


def _trouble(
    raft: Raft, config: AutopilotConfig, contact_s: float, last_term: int, match: int, *, new_leader: bool
) -> str:
    threshold_s = config.last_contact_threshold_ns / 1e9
    behind = raft.log.last_index - match
    if contact_s > threshold_s:
        return f"it hasn't responded for {contact_s:.3f} s, which exceeds LastContactThreshold ({threshold_s:g} s)"
    if new_leader:
        return ""
    if last_term != raft.log.last_term:
        return f"its log ends in term {last_term}, but the leader's ends in term {raft.log.last_term}"
    if behind > config.max_trailing_logs:
        return (
            f"it's {behind} {'entry' if behind == 1 else 'entries'} behind, but MaxTrailingLogs is "
            f"{config.max_trailing_logs}"
        )
    return ""


def failure_tolerance(servers: list[Health]) -> int:
    """Return how many healthy voters can fail before the remaining ones no longer form a majority."""
    voters = [server for server in servers if server.voter]
    healthy = sum(1 for server in voters if not server.trouble)
    return max(healthy - (len(voters) // 2 + 1), 0)
