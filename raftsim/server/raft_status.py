"""The protocol's part of the server status, including what blocks an election, a commit, or a membership change."""

from math import isfinite

from raftsim.raft.config import Config
from raftsim.raft.progress import voting_followers
from raftsim.raft.roles import LEADER
from raftsim.raft.state import RaftState
from raftsim.server.status_types import (
    ConfigurationStatus,
    ElectionStatus,
    MemberStatus,
    MemoryStatus,
    RaftReasons,
    RaftStatus,
    UncommittedStatus,
    VotesStatus,
)


def status(raft: RaftState, now: float) -> RaftStatus:
    """Return the role, term, indexes, configuration, and followers.

    Each time is the number of seconds since the event, or None if the event hasn't happened.
    """
    is_leader = raft.role == LEADER
    contact = 0.0 if is_leader else now - raft.leader_contact
    return {
        "id": raft.id,
        "role": raft.role,
        "term": raft.term,
        "vote": raft.vote,
        "leader": raft.leader,
        "leader_address": raft.config.address(raft.leader or "") or "",
        "ready": raft.ready,
        "commit_index": raft.commit,
        "last_log_index": raft.log.last_index,
        "last_log_term": raft.log.last_term,
        "snapshot_index": raft.snapshot.index if raft.snapshot else 0,
        "snapshot_term": raft.snapshot.term if raft.snapshot else 0,
        "last_contact_s": contact if isfinite(contact) else None,
        "configuration": configuration(raft),
        "followers": [
            {
                "id": id,
                "match_index": progress.match,
                "next_index": progress.next,
                "state": progress.state,
                "lost_data": progress.lost_disk,
                "last_contact_s": now - progress.contact,
            }
            for id, progress in raft.progress.items()
        ],
    }


def configuration(raft: RaftState) -> ConfigurationStatus:
    voters = raft.config.voters
    returning = raft.config.returning
    servers: list[MemberStatus] = [
        {"id": server.id, "address": server.address, "voter": server.id in voters, "returning": server.id in returning}
        for server in raft.config.servers
    ]
    return {"index": raft.config_index, "committed": raft.config_index <= raft.commit, "servers": servers}


def removals(config: Config) -> dict[str, str]:
    """Return the recorded cause of each removal, except for the servers that have returned."""
    return {removal.id: removal.cause for removal in config.removed if config.address(removal.id) is None}


def quorums(config: Config) -> list[dict[str, str]]:
    halves = [config.voters, config.outgoing] if config.joint else [config.voters]
    return [{id: str(config.incarnation(id)) for id in half} for half in halves]


def votes(raft: RaftState) -> VotesStatus:
    return {"incarnation": str(raft.bootstrap.incarnation), "quorums": quorums(raft.config)}


def reasons(raft: RaftState, now: float) -> RaftReasons:
    """Collect the results of the functions below. Leader-only results are empty on other servers."""
    is_leader = raft.role == LEADER
    return {
        "last_election": _last_election(raft),
        "uncommitted": _uncommitted(raft) if is_leader else None,
        "change_waits": _change_waits(raft) if is_leader else None,
        "cannot_lead": _cannot_lead(raft, now) if is_leader else {},
        "memory": _memory(raft),
    }


def _last_election(raft: RaftState) -> ElectionStatus | None:
    """Return the votes, rejections (with reasons), and unresponsive voters from this server's last campaign."""
    if raft.last_election is None:
        return None
    term, pre = raft.last_election
    voters = {*raft.config.voters, *raft.config.outgoing}
    granted = {id for id, vote in raft.votes.items() if vote}
    refused = {id: reason for id, reason in sorted(raft.refusals.items()) if id not in granted}
    silent = sorted(voters - granted - refused.keys() - {raft.id})
    return {"term": term, "pre_vote": pre, "granted": sorted(granted), "refused": refused, "silent": silent}


def _uncommitted(raft: RaftState) -> UncommittedStatus | None:
    """Return the range of uncommitted entries, and the voters that lack a durable copy of the first one."""
    if raft.log.last_index == raft.commit:
        return None
    durable_indexes = {id: progress.match for id, progress in voting_followers(raft.progress).items()}
    durable_indexes[raft.id] = raft.durable.index
    voters = sorted({*raft.config.voters, *raft.config.outgoing})
    missing = [id for id in voters if durable_indexes.get(id, 0) <= raft.commit]
    return {"first": raft.commit + 1, "last": raft.log.last_index, "missing": missing}


def _change_waits(raft: RaftState) -> str | None:
    """Return why a membership change can't start, or None if it can."""
    if raft.transfer_target is not None:
        return f"leadership is being transferred to {raft.transfer_target}"
    if not raft.ready:
        return f"no entry has been committed in term {raft.term} yet"
    if raft.config_index > raft.commit:
        return f"the configuration at index {raft.config_index} isn't committed yet"
    if raft.config.joint:
        return f"the cluster is still in the joint configuration at index {raft.config_index}"
    return None


def _cannot_lead(raft: RaftState, now: float) -> dict[str, str]:
    """Return the other members that couldn't currently be elected, with the reason for each."""
    reasons = {}
    for id, progress in raft.progress.items():
        silent_s = now - progress.contact
        if progress.lost_disk or id in raft.config.returning:
            reasons[id] = "it lost its data and can't vote until it has caught up"
        elif not raft.config.is_voter(id):
            reasons[id] = "it's a non-voter"
        elif silent_s > raft.settings.election_timeout_max_s:
            reasons[id] = f"it hasn't responded for {silent_s:.1f} s"
        elif not progress.match:
            reasons[id] = "it hasn't responded to this leader yet"
        elif progress.match < raft.commit:
            behind = raft.commit - progress.match
            reasons[id] = f"its log is missing {behind} committed {'entry' if behind == 1 else 'entries'}"
    return reasons


def _memory(raft: RaftState) -> MemoryStatus | None:
    """Return the initial servers that haven't confirmed this server's incarnation, and those that rejected it.

    Return None if this server doesn't need confirmation.
    """
    bootstrap = raft.bootstrap
    config = raft.config
    if raft.term == 0 and bootstrap.awaited:
        return {"not_met": sorted(bootstrap.awaited), "lost_since_met_by": []}
    if bootstrap.founder or config.has_vote(raft.id, bootstrap.incarnation):
        return None
    if not bootstrap.peers:
        # This server joined with an empty log. If the configuration holds a vote for it, that was an earlier disk's.
        had_vote = config.is_voter(raft.id) or raft.id in config.returning
        witnesses = [id for id in config.voters if id != raft.id]
        return {"not_met": [], "lost_since_met_by": witnesses} if had_vote and raft.term else None
    missing = [id for id in bootstrap.peers if id not in bootstrap.confirmed_by | bootstrap.refused]
    return {"not_met": missing, "lost_since_met_by": sorted(bootstrap.refused)}
