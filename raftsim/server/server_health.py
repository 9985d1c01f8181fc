"""The definitions of a healthy server and of failure tolerance, which extend those of Nomad's autopilot.

Nomad polls every server for statistics. Here the leader gets them from replication, where a server's last contact and
match index are at most one heartbeat old.
"""

from collections import Counter
from collections.abc import Collection, Iterable
from dataclasses import dataclass
from typing import Final

from raftsim.machine.autopilot_config import AutopilotConfig
from raftsim.raft.config import Config
from raftsim.raft.raft import Raft

# The kinds of trouble.
UNREACHED: Final = "unreached"  # no member has reached it for `dead_after_s`
SILENT: Final = "silent"
NO_FIRST_REPLY: Final = "no first reply"
DATA_LOST: Final = "data lost"
OLD_TERM: Final = "old term"
TRAILING: Final = "trailing"
SLOW: Final = "slow"

_CLAUSES: Final = {
    UNREACHED: "it hasn't responded for {actual:.1f} s",
    SILENT: "it hasn't responded for {actual:.3f} s, which exceeds LastContactThreshold ({limit:g} s)",
    NO_FIRST_REPLY: "it hasn't responded to this leader yet",
    DATA_LOST: "it has lost its data, so its vote doesn't count",
    OLD_TERM: "its log ends in term {actual:.0f}, but the leader's ends in term {limit:.0f}",
    TRAILING: "it's {actual:.0f} {entries} behind, but MaxTrailingLogs is {limit:.0f}",
    SLOW: "it's {actual:.0f} {entries} behind, and isn't keeping up with the log",
}


@dataclass(frozen=True, slots=True)
class Trouble:
    """Why a member is unhealthy. Depending on the kind, the numbers are seconds, terms, or entries."""

    kind: str
    actual: float = 0.0
    limit: float = 0.0


def trouble(raft: Raft, id: str, config: AutopilotConfig, now: float) -> Trouble | None:
    """Return why the leader `raft` considers member `id` unhealthy, or None if it's healthy."""
    threshold_s = config.last_contact_threshold_ns / 1e9
    contact_s = 0.0 if id == raft.id else max(now - raft.progress[id].contact, 0.0)
    if contact_s > threshold_s:
        return Trouble(SILENT, contact_s, threshold_s)
    if id == raft.id:
        return None
    progress = raft.progress[id]
    if progress.incarnation is None:
        return Trouble(NO_FIRST_REPLY)
    if progress.lost_disk:
        return Trouble(DATA_LOST)
    last_term = raft.log.term_at(progress.match) or 0
    if last_term != raft.log.last_term:
        return Trouble(OLD_TERM, float(last_term), float(raft.log.last_term))
    behind = raft.log.last_index - progress.match
    if behind > config.max_trailing_logs:
        return Trouble(TRAILING, float(behind), float(config.max_trailing_logs))
    if progress.lag_s(raft.commit, now) > max(threshold_s, raft.settings.election_timeout_max_s):
        return Trouble(SLOW, float(behind))
    return None


def describe_trouble(trouble: Trouble | None) -> str:
    """Return a clause that refers to the member as "it", or "" if there's no trouble."""
    if trouble is None:
        return ""
    entries = "entry" if trouble.actual == 1 else "entries"
    return _CLAUSES[trouble.kind].format(actual=trouble.actual, limit=trouble.limit, entries=entries)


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
