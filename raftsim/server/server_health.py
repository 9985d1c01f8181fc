"""The definitions of a healthy server and of failure tolerance, which extend those of Nomad's autopilot.

Nomad polls every server for statistics. Here the leader gets them from replication, where a server's last contact and
match index are at most one heartbeat old.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable

from raftsim.machine.autopilot_config import AutopilotConfig
from raftsim.raft.config import Config
from raftsim.raft.raft import Raft


def trouble(raft: Raft, id: str, config: AutopilotConfig, now: float) -> str:
    """Return why the leader `raft` considers member `id` unhealthy, or "" if it's healthy."""
    threshold_s = config.last_contact_threshold_ns / 1e9
    contact_s = 0.0 if id == raft.id else max(now - raft.progress[id].contact, 0.0)
    if contact_s > threshold_s:
        return f"it hasn't responded for {contact_s:.3f} s, which exceeds LastContactThreshold ({threshold_s:g} s)"
    if id == raft.id:
        return ""
    progress = raft.progress[id]
    if progress.incarnation is None:
        return "it hasn't responded to this leader yet"
    if progress.lost_disk:
        return "it has lost its data, so its vote doesn't count"
    last_term = raft.log.term_at(progress.match) or 0
    if last_term != raft.log.last_term:
        return f"its log ends in term {last_term}, but the leader's ends in term {raft.log.last_term}"
    behind = raft.log.last_index - progress.match
    lag = f"it's {behind} {'entry' if behind == 1 else 'entries'} behind"
    if behind > config.max_trailing_logs:
        return f"{lag}, but MaxTrailingLogs is {config.max_trailing_logs}"
    if progress.lag_s(raft.commit, now) > max(threshold_s, raft.settings.election_timeout_max_s):
        return f"{lag}, and isn't keeping up with the log"
    return ""


def failure_tolerance(
    configs: Iterable[Config], healthy: Collection[str], broken_links: Collection[tuple[str, str]] = ()
) -> int:
    """Return how many servers can fail while connected, healthy voters remain a majority in all of `configs`."""
    groups = [group for config in configs for group in (config.voters, config.outgoing) if group]
    spare = [
        count_connected([id for id in group if id in healthy], broken_links) - len(group) // 2 - 1 for group in groups
    ]
    return max(min(spare, default=0), 0)


def count_connected(ids: list[str], broken_links: Collection[tuple[str, str]]) -> int:
    """Return the size of a subset in which all servers can reach each other. There may be a larger one."""
    while ends := [id for first, second in broken_links if first in ids and second in ids for id in (first, second)]:
        worst, _ = Counter(ends).most_common(1)[0]
        ids = [id for id in ids if id != worst]
    return len(ids)
