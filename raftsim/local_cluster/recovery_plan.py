"""Decide how to restore a quorum, from the logs on the servers' disks. This module does no I/O.

A timeout is no evidence that a quorum is lost for good, because a server may only be slow or unable to start. So a
recovery is only forced if the disks show that no server could win an election, even if all of them were running.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from raftsim.base.phrases import listed
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.stored_logs import StoredLog
from raftsim.raft.config import Server


@dataclass(frozen=True, slots=True)
class RecoveryPlan:
    """Servers are identified by name. A member that isn't one of the local servers has its ID as its name."""

    to_start: tuple[str, ...]
    is_forced: bool  # whether starting them can't be enough
    survivor: StoredLog  # the most up-to-date log in the newest history
    members: Mapping[str, bool]  # the members after a forced recovery, each with whether it's a voter
    lost: tuple[str, ...]  # voters that no longer have the disk that holds their vote
    outdated: tuple[str, ...]  # servers whose data is from an earlier history
    external: tuple[Server, ...]  # members that aren't local servers, so their disks are unknown


def plan_recovery(logs: Sequence[StoredLog], ids: Mapping[str, str]) -> RecoveryPlan:
    """`ids` maps each local server's name to its Raft ID. Raises ClusterError if there's no single best log."""
    current = newest_history(logs)
    survivor = most_up_to_date(current)
    config = survivor.config
    # The survivor's configuration may be uncommitted, and an earlier one may still have a quorum.
    candidates = electable(current)
    candidate = most_up_to_date(candidates) if candidates else survivor
    needed = {survivor.id, candidate.id, *config.members(), *candidate.config.members()}
    outdated = tuple(log.name for log in logs if log not in current)
    voters = {survivor.id, *config.voters, *config.returning}
    staying = {*voters, *config.learners, *config.learners_next}
    intact = {log.id for log in current if config.has_vote(log.id, log.incarnation)}
    names = {id: name for name, id in ids.items()}
    return RecoveryPlan(
        to_start=tuple(name for name, id in ids.items() if id in needed and name not in outdated),
        is_forced=not candidates,
        survivor=survivor,
        members={name: id in voters for name, id in ids.items() if id in staying},
        lost=tuple(sorted(names.get(id, id) for id in {*config.voters, *config.outgoing} - intact)),
        outdated=outdated,
        external=tuple(server for server in config.servers if server.id not in names),
    )


def newest_history(logs: Sequence[StoredLog]) -> list[StoredLog]:
    """Return the logs of the most recently recovered history. Raises ClusterError unless there's exactly one."""
    filled = [log for log in logs if log.last_index]
    if not filled:
        raise ClusterError(
            "no server has data, so there's nothing to recover. Stop and start the cluster to bootstrap an empty one"
        )
    recoveries = max(log.history.recoveries for log in filled)
    histories = dict.fromkeys(log.history for log in filled if log.history.recoveries == recoveries)
    groups = [[log for log in logs if log.history == history] for history in histories]
    if len(groups) > 1:
        holders = [f"{group[0].history.id!r} on {', '.join(log.name for log in group)}" for group in groups]
        raise ClusterError(
            f"the servers have separate histories, whose logs can't be compared: {listed(holders)}. Choose one, wipe "
            "the servers that have another, and try again"
        )
    return groups[0]


def most_up_to_date(logs: Sequence[StoredLog]) -> StoredLog:
    """Among equal logs, prefer a voter's and then a member's, because a recovery makes this server a voter."""
    return max(logs, key=lambda log: (log.end, log.id in log.config.voters, log.id in log.config.members()))


def electable(logs: Sequence[StoredLog]) -> list[StoredLog]:
    """Return the logs that a majority of their voters would vote for."""
    return [log for log in logs if _has_majority(log, logs)]


def _has_majority(candidate: StoredLog, logs: Sequence[StoredLog]) -> bool:
    config = candidate.config
    votes = {
        log.id
        for log in logs
        if log.history == candidate.history and log.end <= candidate.end and config.has_vote(log.id, log.incarnation)
    }
    halves = (config.voters, config.outgoing) if config.joint else (config.voters,)
    return all(2 * len(votes.intersection(voters)) > len(voters) for voters in halves)
