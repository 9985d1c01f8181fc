"""Explain why a leader makes no progress, by following an entry until it's accepted, stored, committed, and applied."""

from raftsim.base.phrases import listed
from raftsim.grader.invariants.rules import MESSAGES
from raftsim.grader.progress.blockage import Blockage, Cause
from raftsim.grader.progress.blocked_election import missing_voters
from raftsim.grader.progress.cluster_state import ClusterState, ServerState, is_quorum
from raftsim.raft.messages import Append, AppendReply


def command_blockage(leader: ServerState) -> Blockage:
    """Describe a leader that rejects commands."""
    if leader.is_voter:
        sentence = f"{leader.name} remains the leader in term {leader.term}, but it rejects every command"
        return Blockage(Cause.COMMANDS_REJECTED, sentence, leader.name)
    sentence = f"{leader.name} is no longer a voter and rejects every command, but it doesn't step down"
    return Blockage(Cause.REMOVED_LEADER_REMAINS, sentence, leader.name)


def commit_blockage(state: ClusterState, leader: ServerState) -> Blockage | None:
    """Return what keeps a leader from applying its log, or None if it has applied every entry."""
    if leader.applied < leader.commit:
        return _unapplied(leader)
    uncommitted = range(leader.commit + 1, leader.log.last + 1)
    index = next((index for index in uncommitted if leader.log.term_at(index) == leader.term), None)
    if index is None:
        return None
    voters = [server for server in state.running if leader.config.is_voter(server.name)]
    if not is_quorum([voter.name for voter in voters], leader.config):
        return missing_voters(state, leader)
    holders = sorted(voter.name for voter in voters if voter.log.agrees(leader.log, index))
    if is_quorum(holders, leader.config):
        sentence = f"a quorum ({listed(holders)}) has entry {index}, but the leader {leader.name} doesn't commit it"
        peer = next((name for name in holders if name != leader.name), "")
        return Blockage(Cause.QUORUM_NOT_COMMITTED, sentence, leader.name, peer)
    return min(_unreplicated(state, leader, voter) for voter in voters if voter.name not in holders)


def follower_blockage(state: ClusterState, leader: ServerState, follower: ServerState) -> Blockage:
    """Return what keeps a follower from applying the committed entries."""
    return _unapplied(follower) if follower.applied < follower.commit else _unreplicated(state, leader, follower)


def _unapplied(server: ServerState) -> Blockage:
    sentence = f"{server.name} has committed index {server.commit}, but it doesn't apply entry {server.applied + 1}"
    return Blockage(Cause.COMMITTED_NOT_APPLIED, sentence, server.name)


def _unreplicated(state: ClusterState, leader: ServerState, follower: ServerState) -> Blockage:
    cause, problem = _replication_problem(state, leader, follower)
    return Blockage(cause, f"{follower.name} {problem}", leader.name, follower.name)


def _replication_problem(state: ClusterState, leader: ServerState, follower: ServerState) -> tuple[Cause, str]:
    the_leader = f"the leader {leader.name}"
    requests = state.traffic(leader, follower)
    if not requests:
        return Cause.FOLLOWER_NOT_CONTACTED, f"is behind, but {the_leader} sends it nothing"
    if follower.term > leader.term:
        problem = f"is in term {follower.term}, so it can't follow {the_leader}, which stays in term {leader.term}"
        return Cause.FOLLOWER_HAS_HIGHER_TERM, problem
    if any("snap" in request.name.lower() for request in requests):  # snapshot messages have no standard form
        return Cause.SNAPSHOT_REPEATS, f"keeps getting snapshots from {the_leader}, but never gets past them"
    if not state.traffic(follower, leader):
        return Cause.FOLLOWER_SILENT, f"never replies to {the_leader}"
    if rejections := [reply for reply in state.sent(AppendReply, follower, leader) if not reply.ok]:
        index = rejections[-1].index
        cause, reason = _rejection(leader, follower, index)
        return cause, f"keeps rejecting the entries that {the_leader} sends after index {index}, {reason}"
    if follower.commit < leader.commit and follower.log.agrees(leader.log, leader.commit):
        problem = f"has entry {leader.commit}, which {the_leader} has committed, but its commit index doesn't advance"
        return Cause.COMMIT_NOT_LEARNED, problem
    if MESSAGES in state.facts and not any(request.entries for request in state.sent(Append, leader, follower)):
        return Cause.ENTRIES_NOT_SENT, f"is behind and responds to {the_leader}, but the leader sends it no entries"
    return Cause.ENTRIES_NOT_STORED, f"responds to {the_leader}, but its log never catches up"


def _rejection(leader: ServerState, follower: ServerState, index: int) -> tuple[Cause, str]:
    if index < follower.snapshot:
        return Cause.COMPACTED_ENTRY_REJECTED, f"which its snapshot at index {follower.snapshot} already covers"
    if not follower.log.agrees(leader.log, min(index, follower.log.last)):
        return Cause.CONFLICTING_ENTRY_REJECTED, "and its conflicting entries are never replaced"
    if index > follower.log.last:
        return Cause.MISSING_ENTRY_REJECTED, f"because its log ends at index {follower.log.last}"
    return Cause.MATCHING_ENTRY_REJECTED, "although their logs match up to that index"
