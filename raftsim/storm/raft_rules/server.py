"""A server's state before its current input, and the requirements that several rules share."""

from collections.abc import Iterable
from math import inf

from raftsim.raft.config import Config
from raftsim.raft.log import Restored
from raftsim.raft.messages import AppendReply, InstallReply, Message, VoteReply
from raftsim.raft.raft import Raft
from raftsim.raft.roles import FOLLOWER
from raftsim.storm.raft_rules import rule
from raftsim.storm.raft_rules.quorums import holds_vote
from raftsim.storm.raft_rules.rule import Rule, RuleBroken


class Before:
    """The state that the current input found."""

    def __init__(self, raft: Raft) -> None:
        self.term = 0
        self.vote: str | None = None
        self.role = FOLLOWER
        self.leader: str | None = None
        self.commit = 0
        self.last_index = 0
        self.config_index = 0
        self.config: Config = raft.configs[-1][1]
        self.timeout_deadline = 0.0
        self.election_deadline = 0.0
        self.sent = 0  # the number of messages that were queued to be sent immediately
        self.held = 0  # the number that were queued to be sent after the sync

    def capture(self, raft: Raft) -> None:
        self.term = raft.term
        self.vote = raft.vote
        self.role = raft.role
        self.leader = raft.leader
        self.commit = raft.commit
        self.last_index = raft.log.last_index
        self.config_index, self.config = raft.configs[-1]
        self.timeout_deadline = raft.timeout_deadline
        self.election_deadline = raft.election_deadline
        self.sent = len(raft.outbox)
        self.held = len(raft.messages_after_sync)


class Server:
    """One server process. `names` maps IDs to names. Times are by the server's own clock."""

    def __init__(self, raft: Raft, restored: Restored, names: dict[str, str], now: float) -> None:
        self.raft = raft
        self.before = Before(raft)
        self.started = now
        self.leader_contact = -inf
        self.initial_timeouts_end = -inf
        self.leader_exited = False  # whether fast failover may start an election early
        self.incarnation = 0 if restored.hard.founder else restored.incarnation
        self.vote_incarnation: int | None = None  # the disk that this process last voted for
        self._names = names

    def name(self, id: str | None) -> str:
        return "no one" if id is None else self._names.get(id, id)

    def names(self, ids: Iterable[str]) -> str:
        return ", ".join(sorted([self.name(id) for id in ids])) or "no one"

    def describe(self, message: Message) -> str:
        return f"{self.name(message.src)}'s {type(message).__name__} for term {message.term}"

    def has_vote(self, config: Config) -> bool:
        return holds_vote(config, self.raft.id, self.incarnation)

    def log_end(self) -> tuple[int, int]:
        """Return the last entry's term and index."""
        log = self.raft.log
        return log.term_at(log.last_index) or 0, log.last_index

    def state(self) -> str:
        raft = self.raft
        return self._state(raft.role, raft.term, raft.vote, raft.leader)

    def _state(self, role: str, term: int, vote: str | None, leader: str | None) -> str:
        return f"a {role} in term {term} (vote: {self.name(vote)}; leader: {self.name(leader)})"

    def require_state(
        self, broken: Rule, cause: Message | str, role: str, term: int, vote: str | None, leader: str | None
    ) -> None:
        raft = self.raft
        if raft.role != role or raft.term != term or raft.vote != vote or raft.leader != leader:
            expected = self._state(role, term, vote, leader)
            raise RuleBroken(broken, f"is {self.state()} after {self._cause(cause)}, but should be {expected}")

    def require_same_state(self, broken: Rule, cause: Message | str) -> None:
        before = self.before
        self.require_state(broken, cause, before.role, before.term, before.vote, before.leader)

    def require_newer_term(self, message: Message) -> None:
        self.require_state(rule.ADOPT_TERM, message, FOLLOWER, message.term, None, None)

    def require_new_timer(self, cause: Message | str, now: float) -> None:
        raft = self.raft
        settings = raft.settings
        timeout_s = raft.timeout_s
        deadline = now + timeout_s
        min_s, max_s = settings.election_timeout_min_s, settings.election_timeout_max_s
        if now < self.initial_timeouts_end and raft.role == FOLLOWER:
            deadline = min(deadline, self.initial_timeouts_end)
            min_s, max_s = min_s * settings.initial_timeout_multiplier, max_s * settings.initial_timeout_multiplier
        is_early = raft.election_deadline != raft.timeout_deadline and not self.leader_exited
        if raft.timeout_deadline != deadline or is_early:
            left_s = raft.election_deadline - now
            problem = f"has {left_s:.3f} s left on its election timer after {self._cause(cause)}"
            raise RuleBroken(rule.RESTART_TIMER, f"{problem}, instead of a full timeout of {timeout_s:.3f} s")
        if not min_s <= timeout_s <= max_s * (1 + 1e-9):
            allowed = f"{min_s:g} to {max_s:g} s"
            raise RuleBroken(rule.RANDOM_TIMEOUT, f"chose an election timeout of {timeout_s:.3f} s, outside {allowed}")

    def require_same_timer(self, cause: Message | str) -> None:
        """After the leader's exit, an election may still move to any time before the timeout."""
        raft, before = self.raft, self.before
        moved_s = raft.timeout_deadline - before.timeout_deadline
        if not moved_s and not (self.leader_exited and raft.election_deadline <= raft.timeout_deadline):
            moved_s = raft.election_deadline - before.election_deadline
        if moved_s:
            raise RuleBroken(rule.KEEP_TIMER, f"moved its election timer by {moved_s:+.3f} s for {self._cause(cause)}")

    def reply_to(self, request: Message) -> Message:
        """Return the only reply to a request. It must wait for the sync, and carry this disk's incarnation."""
        raft, before = self.raft, self.before
        held = len(raft.messages_after_sync) - before.held
        immediate = len(raft.outbox) - before.sent
        if held != 1 or immediate:
            counts = f"{held} messages after the sync and {immediate} before it"
            raise RuleBroken(rule.REPLY, f"answers {self.describe(request)} with {counts}, instead of one after it")
        reply = raft.messages_after_sync[-1]
        assert isinstance(reply, (AppendReply, InstallReply, VoteReply))
        if reply.dst != request.src or reply.incarnation != self.incarnation:
            actual = f"to {self.name(reply.dst)} as incarnation {reply.incarnation}"
            problem = f"replied {actual} for {self.describe(request)}, but its incarnation is {self.incarnation}"
            raise RuleBroken(rule.REPLY, problem)
        return reply

    def _cause(self, cause: Message | str) -> str:
        return cause if isinstance(cause, str) else self.describe(cause)
