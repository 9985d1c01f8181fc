"""The leader's view of each server's health: healthy, stable, and dead as Nomad's autopilot defines them.

Nomad polls every server for its statistics and asks gossip for the live ones. Here the leader knows both from
replication: the last contact and the matching log index of a server are at most one heartbeat old.
"""

from __future__ import annotations

from dataclasses import dataclass

from raftsim.machine.autopilot_config import AutopilotConfig
from raftsim.raft.raft import Raft


@dataclass(slots=True)
class Health:
    """One server at one moment. `trouble`: why it is not healthy, a sentence about "it"; "" if it is.

    `since`, `since_ns`: when it last became healthy or unhealthy, by the monotonic clock and by the wall clock.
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
    """The health of member `id`; `raft` leads. A new leader takes all members for alive at first: Progress.contact.

    `new_leader`: the first entry of the term may still be on its way to healthy servers, so the logs are not judged.
    """
    if id == raft.id:
        contact_s = 0.0
        match = raft.log.last_index
    else:
        progress = raft.progress[id]
        contact_s = max(now - progress.contact, 0.0)
        match = progress.match
    alive = id == raft.id or contact_s < dead_after_s
    last_term = raft.log.term_at(match) or 0
    trouble = _trouble(raft, config, contact_s, last_term, match, new_leader=new_leader)
    if not alive:
        trouble = f"it was last heard {contact_s:.1f} s ago"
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
        return f"it was last heard {contact_s:.3f} s ago, and LastContactThreshold is {threshold_s:g} s"
    if new_leader:
        return ""
    if last_term != raft.log.last_term:
        return f"its log ends in term {last_term}, and the leader's in term {raft.log.last_term}"
    if behind > config.max_trailing_logs:
        return f"it is {behind} entries behind, and MaxTrailingLogs is {config.max_trailing_logs}"
    return ""


def tolerance(servers: list[Health]) -> int:
    """The number of healthy voters that may fail while the rest of them is still a majority."""
    voters = [server for server in servers if server.voter]
    healthy = sum(1 for server in voters if not server.trouble)
    return max(healthy - (len(voters) // 2 + 1), 0)
