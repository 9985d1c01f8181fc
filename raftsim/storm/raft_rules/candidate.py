"""When a server must campaign, and when it wins (paper Figure 2; dissertation 3.10, 4.2.2, and 9.6)."""

from math import inf
from typing import Final

from raftsim.raft.messages import Message, TimeoutNow, Vote, VoteReply
from raftsim.raft.roles import CANDIDATE, FOLLOWER, LEADER, PRE_CANDIDATE
from raftsim.sim.virtual_time import Timeline
from raftsim.storm.raft_rules import rule
from raftsim.storm.raft_rules.quorums import holds_vote, is_quorum, voters_of
from raftsim.storm.raft_rules.rule import RuleBroken
from raftsim.storm.raft_rules.server import Server
from raftsim.storm.rules import ROUNDING_S

_TIMEOUT: Final = "its election timeout"
_MAX_DOUBLINGS: Final = 30


class Candidate:
    """`slot_s` is how long a server's random draws stay the same in true time (see keyed_random.py)."""

    def __init__(self, server: Server, timeline: Timeline, slot_s: float) -> None:
        self._server = server
        self._timeline = timeline
        self._slot_s = slot_s
        self._votes: dict[str, bool] = {}  # in the current campaign
        self._last_start = 0.0  # of a campaign after a timeout, in true time
        self._last_timeout_s = 0.0
        self._attempts = 0  # campaigns since the leader's exit

    def check_start(self, now: float) -> None:
        """Only a sole voter may skip its first timeout, and only if no lease can depend on it."""
        raft = self._server.raft
        config, settings = raft.configs[-1][1], raft.settings
        self._check_initial_timeouts(now)
        if voters_of(config) != {raft.id} or config.outgoing:
            self._server.require_new_timer("its start", now)
        elif settings.lease_reads and raft.election_deadline < now + settings.election_timeout_min_s:
            delay_s = raft.election_deadline - now
            raise RuleBroken(rule.HONOR_LEASE, f"will campaign {delay_s:.3f} s after its start, during a lease")

    def _check_initial_timeouts(self, now: float) -> None:
        raft = self._server.raft
        config, settings = raft.configs[-1][1], raft.settings
        is_exempt = len(config.members()) == 1 or (raft.term == 0 and raft.id in voters_of(config))
        if is_exempt or not settings.initial_timeouts_s:
            return
        min_s = settings.initial_timeout_multiplier * settings.election_timeout_min_s
        length_s = raft.initial_timeouts_end - now
        if not min_s - ROUNDING_S <= length_s <= settings.initial_timeouts_s + ROUNDING_S:
            allowed = f"{min_s:g} to {settings.initial_timeouts_s:g} s"
            raise RuleBroken(rule.RANDOM_TIMEOUT, f"keeps its initial timeouts for {length_s:.3f} s, outside {allowed}")
        self._server.initial_timeouts_end = raft.initial_timeouts_end

    def check_tick(self, now: float, *, may_campaign: bool) -> None:
        server = self._server
        raft, before = server.raft, server.before
        if now < before.election_deadline:
            server.require_same_state(rule.CAMPAIGN, "a tick before its election timeout")
            server.require_same_timer("a tick")
            return
        server.require_new_timer(_TIMEOUT, now)
        settings = raft.settings
        multiplier = settings.initial_timeout_multiplier if now < server.initial_timeouts_end else 1
        silence_s = multiplier * settings.election_timeout_min_s
        hears_leader = before.leader is not None and now < server.leader_contact + silence_s
        was_replaced = raft.config.is_voter(raft.id) and not server.has_vote(raft.config)
        if not may_campaign or (settings.own_timeout and hears_leader):
            server.require_same_state(rule.CAMPAIGN, _TIMEOUT)
        elif not was_replaced and any(server.has_vote(config) for _, config in raft.configs):
            self._attempts += 1
            self._check_campaign(_TIMEOUT, now, pre=settings.pre_vote)
            self._check_randomness()
        else:
            server.require_state(rule.CAMPAIGN, f"{_TIMEOUT} as a non-voter", FOLLOWER, before.term, before.vote, None)

    def _check_randomness(self) -> None:
        raft, start = self._server.raft, self._timeline.now
        is_random = raft.settings.election_timeout_min_s < raft.settings.election_timeout_max_s
        is_new_draw = start > self._last_start + self._slot_s + ROUNDING_S
        if is_random and is_new_draw and raft.timeout_s == self._last_timeout_s:
            problem = f"used a timeout of {raft.timeout_s:.3f} s in two elections, so a tie can repeat indefinitely"
            raise RuleBroken(rule.RANDOM_TIMEOUT, problem)
        self._last_start, self._last_timeout_s = start, raft.timeout_s

    def _check_campaign(self, cause: Message | str, now: float, *, pre: bool, force: bool = False) -> None:
        server = self._server
        raft, before = server.raft, server.before
        config = before.config
        server.initial_timeouts_end = -inf
        self._votes = {raft.id: True} if pre and server.has_vote(config) else {}
        if pre and is_quorum(config, self._votes):  # A sole voter wins its pre-vote immediately.
            pre, self._votes = False, {}
        term = max(before.term, raft.term - 1) + 1 if force else before.term + 1
        if pre:
            server.require_state(rule.CAMPAIGN, cause, PRE_CANDIDATE, before.term, before.vote, None)
        else:
            server.require_state(rule.CAMPAIGN, cause, CANDIDATE, term, raft.id, None)
        server.require_new_timer(cause, now)
        requests = [message for message in raft.messages_after_sync[before.held :] if type(message) is Vote]
        recipients = sorted([request.dst for request in requests])
        if recipients != sorted(voters_of(config) - {raft.id}):
            voters = server.names(voters_of(config))
            problem = f"will request votes from {server.names(recipients)} after the sync, but the voters are {voters}"
            raise RuleBroken(rule.REQUEST_VOTES, problem)
        last_term, last_index = server.log_end()
        for request in requests:
            expected = Vote(term, raft.id, request.dst, last_index, last_term, pre, force, server.incarnation)
            if request != expected:
                raise RuleBroken(rule.REQUEST_VOTES, f"requested {request} instead of {expected}")

    def check_timeout_now(self, message: TimeoutNow, now: float) -> None:
        server = self._server
        raft, before = server.raft, server.before
        is_current = message.term > before.term or (message.term == before.term and before.role != LEADER)
        if is_current and server.has_vote(before.config):
            server.require_state(rule.TIMEOUT_NOW, message, CANDIDATE, message.term + 1, raft.id, None)
            self._check_campaign(message, now, pre=False, force=True)
        elif message.term > before.term:
            server.require_newer_term(message)
        else:
            server.require_same_state(rule.TIMEOUT_NOW, message)

    def check_reply(self, reply: VoteReply, now: float) -> None:
        server = self._server
        before = server.before
        granted = reply.granted and holds_vote(before.config, reply.src, reply.incarnation)
        # A grant from a server without a vote counts as a rejection, but its term is only the one that was requested.
        term = reply.term if granted == reply.granted else min(reply.term, before.term)
        is_for_this_disk = reply.candidate_incarnation == server.incarnation
        if term > before.term and not (granted and reply.pre):
            server.require_newer_term(reply)
        elif reply.pre and before.role == PRE_CANDIDATE and (term == before.term + 1 or not granted):
            self._votes.setdefault(reply.src, granted)
            self._check_result(reply, now)
        elif not reply.pre and before.role == CANDIDATE and term == before.term and is_for_this_disk:
            self._votes[reply.src] = granted or self._votes.get(reply.src, False)
            self._check_result(reply, now)
        else:
            server.require_same_state(rule.COUNT_VOTES, reply)
        if not (before.role == PRE_CANDIDATE and server.raft.role == CANDIDATE):
            server.require_same_timer(reply)
            self._check_backoff(now)

    def check_own_vote(self, now: float) -> None:
        """Call this after a sync that leaves a candidate's vote durable. Its requests are only sent now."""
        server = self._server
        server.require_new_timer("syncing its own vote", now)
        if server.has_vote(server.raft.configs[-1][1]):
            self._votes[server.raft.id] = True
        self._check_result("syncing its own vote", now)

    def _check_result(self, cause: Message | str, now: float) -> None:
        server = self._server
        raft, before = server.raft, server.before
        config = raft.configs[-1][1]
        granted = [id for id, vote in self._votes.items() if vote]
        has_won = is_quorum(config, granted)
        if has_won != (raft.role == (LEADER if before.role == CANDIDATE else CANDIDATE)):
            votes = f"{'votes' if before.role == CANDIDATE else 'pre-votes'} from {server.names(granted)}"
            problem = f"is {server.state()} with {votes} (voters: {server.names(voters_of(config))})"
            raise RuleBroken(rule.COUNT_VOTES, problem)
        if not has_won:
            can_win = is_quorum(config, [id for id in voters_of(config) if self._votes.get(id, True)])
            role = before.role if can_win else FOLLOWER
            server.require_state(rule.COUNT_VOTES, cause, role, before.term, before.vote, None)
        elif before.role == PRE_CANDIDATE:
            self._check_campaign("winning a pre-vote", now, pre=False)
        else:
            server.require_state(rule.COUNT_VOTES, cause, LEADER, before.term, raft.id, raft.id)

    # Fast failover

    def check_exit(self, cause: str, now: float, *, is_leaderless: bool) -> None:
        """Check an input that may show that there's no leader to wait for."""
        server = self._server
        raft, before = server.raft, server.before
        if not (is_leaderless and raft.settings.fast_failover and raft.settings.pre_vote):
            server.require_same_state(rule.FAST_FAILOVER, cause)
            server.require_same_timer(cause)
            return
        server.leader_exited = True
        self._attempts = 0
        server.require_state(rule.FAST_FAILOVER, cause, FOLLOWER, before.term, before.vote, None)
        server.require_same_timer(cause)
        if raft.deadline > now + raft.settings.failover_delay_max_s:
            raise RuleBroken(rule.FAST_FAILOVER, f"waits {raft.deadline - now:.3f} s after {cause}")

    def _check_backoff(self, now: float) -> None:
        raft = self._server.raft
        if raft.election_deadline < self._server.before.election_deadline:
            doublings = min(max(self._attempts - 1, 0), _MAX_DOUBLINGS)
            delay_s, min_delay_s = raft.election_deadline - now, raft.settings.failover_delay_max_s * (1 << doublings)
            if delay_s < min_delay_s - ROUNDING_S:
                problem = f"retries in {delay_s:.3f} s after {self._attempts} attempts, instead of {min_delay_s:.3f} s"
                raise RuleBroken(rule.FAST_FAILOVER, f"{problem} or more")
