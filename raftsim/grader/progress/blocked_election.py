"""Explain why a cluster has no leader: which server could win, whether it campaigns, and who withholds a vote."""

from raftsim.base.phrases import listed
from raftsim.grader.invariants.rules import MESSAGES
from raftsim.grader.loading.state_facts import LOG
from raftsim.grader.progress.blockage import Blockage, Cause
from raftsim.grader.progress.cluster_state import ClusterState, ServerState, is_quorum
from raftsim.raft.messages import Vote, VoteReply


def election_blockage(state: ClusterState) -> Blockage | None:
    contenders = state.contenders()
    if not contenders:
        return _no_contender(state)
    for candidate in contenders:
        if state.sent(Vote, candidate):
            return _failed_campaign(state, candidate)
    hides_requests = not {MESSAGES, LOG} <= state.facts
    for candidate in contenders:
        if hides_requests and state.traffic(candidate):
            sentence = f"{candidate.name} can reach a quorum and keeps sending messages, but no server wins an election"
            return Blockage(Cause.CAMPAIGNS_FAIL, sentence, candidate.name)
    idle = max(contenders, key=lambda server: server.is_voter)
    sentence = f"{idle.name} could win an election, but it doesn't campaign"
    if idle.is_voter:
        return Blockage(Cause.NO_CAMPAIGN, sentence, idle.name)
    sentence += f" while its uncommitted configuration at index {idle.config_index} takes away its vote"
    return Blockage(Cause.NO_CAMPAIGN_DURING_REMOVAL, sentence, idle.name)


def missing_voters(state: ClusterState, server: ServerState) -> Blockage:
    """Describe a server whose configuration has no running quorum."""
    down = [name for name, peer in state.servers.items() if server.config.is_voter(name) and not peer.is_up]
    sentence = f"{server.name}'s {state.config_status(server)} configuration has no quorum with {listed(down)} down"
    return Blockage(Cause.VOTERS_DOWN, sentence, server.name)


def _no_contender(state: ClusterState) -> Blockage | None:
    candidate = next((server for server in state.running if server.is_voter), None)
    if candidate is None:
        return None
    voters = [server for server in state.running if candidate.config.is_voter(server.name)]
    if not is_quorum([voter.name for voter in voters], candidate.config):
        return missing_voters(state, candidate)
    newest = voters[0]
    sentence = (
        f"{candidate.name}'s {state.config_status(candidate)} configuration requires {newest.name}'s vote, but "
        f"{newest.name} has a newer log, and isn't a voter in its own {state.config_status(newest)} configuration"
    )
    return Blockage(Cause.NEWER_LOG_ON_NONVOTER, sentence, candidate.name, newest.name)


def _failed_campaign(state: ClusterState, candidate: ServerState) -> Blockage:
    is_pre = all(request.pre for request in state.sent(Vote, candidate))
    ballot = "pre-vote" if is_pre else "vote"
    peers = [voter for voter in state.supporters(candidate) if voter is not candidate]
    granting = [
        voter.name
        for voter in peers
        if any(reply.granted and reply.pre == is_pre for reply in state.sent(VoteReply, voter, candidate))
    ]
    if is_quorum([candidate.name, *granting], candidate.config):
        sentence = f"{candidate.name} gets {ballot}s from a quorum, but it never becomes the leader"
        return Blockage(Cause.VOTES_NOT_COUNTED, sentence, candidate.name, next(iter(granting), ""))
    # Choosing by cause makes the result independent of the servers' names.
    refusals = [(*_refusal(state, candidate, voter), voter.name) for voter in peers if voter.name not in granting]
    cause, reason, name = min(refusals)
    return Blockage(cause, f"{candidate.name} needs {name}'s {ballot}, but {reason}", candidate.name, name)


def _refusal(state: ClusterState, candidate: ServerState, voter: ServerState) -> tuple[Cause, str]:
    configuration = f"{voter.name}'s {state.config_status(voter)} configuration"
    if not state.sent(Vote, candidate, voter):
        return Cause.VOTE_NOT_REQUESTED, "it never requests it"
    if not voter.config.is_voter(candidate.name):
        return Cause.VOTER_EXCLUDES_CANDIDATE, f"{candidate.name} isn't a voter in {configuration}"
    if not voter.is_voter:
        return Cause.VOTER_EXCLUDES_ITSELF, f"{configuration} says that {voter.name} isn't a voter"
    if not state.sent(VoteReply, voter, candidate):
        if MESSAGES not in state.facts and state.traffic(voter, candidate):
            return Cause.CAMPAIGNS_FAIL, "their messages never lead to an election"
        return Cause.VOTE_REQUEST_IGNORED, f"{voter.name} never replies"
    if voter.term > candidate.term + 1:  # a rival is often one term ahead for a moment
        return Cause.VOTER_HAS_HIGHER_TERM, f"it never catches up with {voter.name}'s term {voter.term}"
    return Cause.VOTE_DENIED, f"{voter.name} denies it, although {candidate.name}'s log is up to date"
