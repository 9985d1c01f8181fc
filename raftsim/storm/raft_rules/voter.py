"""When a server must grant or deny a vote (paper Figure 2; dissertation 4.2.3, 6.4.1, and 9.6)."""

from raftsim.raft.messages import Vote, VoteReply
from raftsim.raft.roles import FOLLOWER, LEADER, PRE_CANDIDATE
from raftsim.storm.raft_rules import rule
from raftsim.storm.raft_rules.rule import Rule, RuleBroken
from raftsim.storm.raft_rules.server import Server


def check_vote(server: Server, request: Vote, now: float) -> None:
    raft = server.raft
    reply = server.reply_to(request)
    assert isinstance(reply, VoteReply)
    binding = None if request.force else _binding_rule(server, now)
    if binding is None:
        _check_decision(server, request, granted=reply.granted)
        _check_state(server, request, granted=reply.granted)
    elif reply.granted:
        quiet_s = now - max(server.leader_contact, server.started)
        reason = "as the leader" if server.before.role == LEADER else f"{quiet_s:.3f} s after a start or a heartbeat"
        raise RuleBroken(binding, f"granted {_describe(server, request)} {reason}")
    else:
        server.require_same_state(binding, request)
    if reply.granted and not request.pre:
        server.vote_incarnation = request.incarnation
        server.require_new_timer(request, now)
    else:
        server.require_same_timer(request)
    term = request.term if reply.granted else raft.term
    if reply.term != term or reply.pre != request.pre:
        actual = f"a {'pre-vote' if reply.pre else 'vote'} reply for term {reply.term}"
        raise RuleBroken(rule.REPLY, f"answered {_describe(server, request)} with {actual}, while in term {raft.term}")
    if reply.candidate_incarnation != request.incarnation:
        actual = f"incarnation {reply.candidate_incarnation} instead of {request.incarnation}"
        raise RuleBroken(rule.REPLY, f"answered {_describe(server, request)} with a reply for {actual}")


def _binding_rule(server: Server, now: float) -> Rule | None:
    """Return the rule that binds the server to its leader, if any."""
    before, settings = server.before, server.raft.settings
    timeout_s = settings.election_timeout_min_s
    if before.role == LEADER:
        is_in_contact = settings.check_quorum
    else:
        is_in_contact = before.leader is not None and (settings.own_timeout or now < server.leader_contact + timeout_s)
    if settings.stickiness and is_in_contact:
        return rule.STICKINESS
    if settings.lease_reads and now < max(server.leader_contact, server.started) + timeout_s:
        return rule.HONOR_LEASE
    return None


def _check_decision(server: Server, request: Vote, *, granted: bool) -> None:
    before = server.before
    last_term, last_index = server.log_end()
    is_same_term = request.term == before.term
    objection = ""
    if request.term < before.term or (is_same_term and request.pre):
        objection = f"it was already in term {before.term}"
    elif is_same_term and before.vote not in (None, request.src):
        objection = f"it had voted for {server.name(before.vote)}"
    elif is_same_term and before.vote is not None and server.vote_incarnation != request.incarnation:
        objection = "its vote may have gone to another disk of that server"
    elif request.last_term < last_term or (request.last_term == last_term and request.last_index < last_index):
        objection = f"its own log ends at index {last_index} (term {last_term})"
    if granted and objection:
        raise RuleBroken(rule.DENY_VOTE, f"granted {_describe(server, request)}, but {objection}")
    is_decided = is_same_term and before.vote is None and before.leader is not None  # The term has a leader already.
    if not (granted or objection or is_decided):
        own = f"it was in term {before.term} and its log ends at index {last_index} (term {last_term})"
        raise RuleBroken(rule.GRANT_VOTE, f"denied {_describe(server, request)}, although {own}")


def _check_state(server: Server, request: Vote, *, granted: bool) -> None:
    before = server.before
    if request.pre:
        role = FOLLOWER if granted and _yields(server, request) else before.role
        server.require_state(rule.PRE_VOTE, "a pre-vote request", role, before.term, before.vote, before.leader)
    elif request.term > before.term:
        server.require_state(rule.ADOPT_TERM, request, FOLLOWER, request.term, request.src if granted else None, None)
    elif granted:
        server.require_state(rule.GRANT_VOTE, request, FOLLOWER, before.term, request.src, before.leader)
    else:
        server.require_same_state(rule.DENY_VOTE, request)


def _yields(server: Server, request: Vote) -> bool:
    """Return whether a pre-candidate must give way in a fast failover. Of two with equal logs, the lower ID stays."""
    wins_tie = (request.last_term, request.last_index) == server.log_end() and server.raft.id < request.src
    return server.leader_exited and server.before.role == PRE_CANDIDATE and not wins_tie


def _describe(server: Server, request: Vote) -> str:
    kind = "pre-vote" if request.pre else "vote"
    log_end = f"index {request.last_index}, term {request.last_term}"
    return f"a {kind} for term {request.term} to {server.name(request.src)} (last entry: {log_end})"
