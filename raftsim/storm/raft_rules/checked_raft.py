"""The real protocol, with Raft's rules checked after each of its inputs."""

from collections.abc import Callable, Iterable, Sequence
from functools import partial
from random import Random

from raftsim.check.violation import Violation
from raftsim.raft.config import Change
from raftsim.raft.log import COMMAND, Restored, SnapshotMeta
from raftsim.raft.messages import Append, AppendReply, Install, InstallReply, Message, TimeoutNow, Vote, VoteReply
from raftsim.raft.output import Output
from raftsim.raft.raft import NewRaft, Raft
from raftsim.raft.roles import CANDIDATE, FOLLOWER, LEADER
from raftsim.raft.settings import Settings
from raftsim.sim.virtual_time import Timeline
from raftsim.storm.raft_rules import rule
from raftsim.storm.raft_rules.candidate import Candidate
from raftsim.storm.raft_rules.follower import Follower
from raftsim.storm.raft_rules.founders import Founders
from raftsim.storm.raft_rules.leader import Leader
from raftsim.storm.raft_rules.rule import RuleBroken
from raftsim.storm.raft_rules.server import Server
from raftsim.storm.raft_rules.storage import Storage
from raftsim.storm.raft_rules.voter import check_vote


class RaftRules:
    """Keeps a run's first `violation`. Pass `raft_factory` to a `World` or an `AgentWorld`.

    `slot_s` is how long a server's random draws stay the same (see keyed_random.py). `for_agents` means that the
    servers schedule their turns on event loops, where the rules can't see them.
    """

    def __init__(self, slot_s: float = 0.0, *, for_agents: bool = False) -> None:
        self.violation: Violation | None = None
        self.on_violation: Callable[[Violation], None] = lambda _: None
        self.slot_s = slot_s
        self.for_agents = for_agents
        self.names: dict[str, str] = {}  # by server ID

    def raft_factory(self, name: str, timeline: Timeline) -> NewRaft:
        return partial(CheckedRaft, self, name, timeline)

    def report(self, name: str, time: float, broken: RuleBroken) -> None:
        if self.violation is None:
            self.violation = Violation(broken.rule.check, time, name, f"{name} {broken}")
            self.on_violation(self.violation)


class CheckedRaft(Raft):
    """Behaves exactly like `Raft`. The checks stop at the first broken rule, because their records no longer apply."""

    def __init__(
        self,
        rules: RaftRules,
        name: str,
        timeline: Timeline,
        id: str,
        restored: Restored,
        settings: Settings,
        rng: Random,
        now: float,
    ) -> None:
        super().__init__(id, restored, settings, rng, now)
        rules.names[id] = name
        self._rules = rules
        self._name = name
        self._timeline = timeline
        self._is_checked = True
        server = self._server = Server(self, restored, rules.names, now)
        self._before = server.before
        self._storage = Storage(server, restored)
        self._founders = Founders(server, restored)
        self._candidate = Candidate(server, timeline, rules.slot_s)
        self._follower = Follower(server)
        self._leader: Leader | None = None
        try:
            self._storage.check_start(restored)
            self._candidate.check_start(now)
        except RuleBroken as broken:
            self._report(broken)

    def _report(self, broken: RuleBroken) -> None:
        self._is_checked = False
        self._leader = None
        self._rules.report(self._name, self._timeline.now, broken)

    def _check_role_change(self, now: float) -> None:
        if self._leader is not None:
            self._leader.check_step_down()
            self._leader = None
        if self.role == LEADER:
            self._leader = Leader(self._server, self._storage, now)
            self._leader.check_election(now)

    # Messages

    def receive(self, message: Message, now: float) -> None:
        if self.events or self.entries_to_send or self.outbox or self.messages_after_sync or self.ready_reads:
            self._check(partial(self._check_turn_is_due, message))
        self._before.capture(self)
        had_unwritten_chunk = self.chunk_received is not None
        if type(message) is Append:
            self._follower.expect_append(message)
        elif type(message) is AppendReply and not message.ok and self._leader is not None:
            self._leader.followers.expect_rejection(message)
        super().receive(message, now)
        if not self._is_checked:
            return
        try:
            if isinstance(message, Append):
                self._follower.check_append(message, now)
            elif isinstance(message, (AppendReply, InstallReply)):
                self._check_reply(message, now)
            elif isinstance(message, Install):
                self._follower.check_install(message, now, had_unwritten_chunk=had_unwritten_chunk)
            elif isinstance(message, Vote):
                check_vote(self._server, message, now)
            elif isinstance(message, VoteReply):
                self._candidate.check_reply(message, now)
            elif isinstance(message, TimeoutNow):
                self._candidate.check_timeout_now(message, now)
            else:
                self._founders.check_message(message)
            if self.role != self._before.role:
                self._check_role_change(now)
        except RuleBroken as broken:
            self._report(broken)

    def _check_turn_is_due(self, message: Message) -> None:
        if not (self._timeline.due or self._rules.for_agents):
            output = f"{len(self.events)} events and {len(self.outbox) + len(self.messages_after_sync)} messages"
            problem = f"had output waiting ({output}) when {self._server.describe(message)} arrived, but no turn due"
            raise RuleBroken(rule.TAKE_TURNS, problem)

    def _check_reply(self, reply: AppendReply | InstallReply, now: float) -> None:
        if reply.term > self._before.term:
            self._server.require_newer_term(reply)
        elif self._leader is not None:
            self._leader.check_reply(reply, now)
        else:
            self._server.require_same_state(rule.ADOPT_TERM, reply)
            self._server.require_same_timer(reply)

    # The clock and the disk

    def tick(self, now: float) -> None:
        leader = self._leader
        due = self.election_deadline if leader is None else self.heartbeat_deadline
        if leader is not None and leader.heartbeat_due < due:
            due = leader.heartbeat_due
        if now < due and now < self.bootstrap.deadline:  # Most ticks have nothing to do.
            timer = self.timeout_deadline
            super().tick(now)
            if self.timeout_deadline != timer:
                self._report(RuleBroken(rule.KEEP_TIMER, f"acted on its timer {due - now:.3f} s early"))
            return
        self._before.capture(self)
        super().tick(now)
        if not self._is_checked:
            return
        try:
            if self._leader is not None:
                self._leader.check_tick(now)
            elif not (self.hard.founder and self._founders.became_founder()):
                self._candidate.check_tick(now, may_campaign=self._before.term > 0 or not self._founders.awaited)
            if self.role != self._before.role:
                self._check_role_change(now)
        except RuleBroken as broken:
            self._report(broken)

    def persisted(self, seq: int, now: float) -> None:
        self._before.capture(self)
        snapshot = self._storage.snapshot_in(seq)
        if snapshot is not None:
            self._follower.expect_snapshot(snapshot)
        super().persisted(seq, now)
        if not self._is_checked:
            return
        try:
            self._check_sync(seq, snapshot, now)
            if self.role != self._before.role:
                self._check_role_change(now)
        except RuleBroken as broken:
            self._report(broken)

    def _check_sync(self, seq: int, snapshot: SnapshotMeta | None, now: float) -> None:
        storage, before = self._storage, self._before
        storage.record_sync(seq)
        if snapshot is not None and self._follower.check_snapshot(snapshot):
            storage.record_install(snapshot)
        storage.check_sync()
        durable = storage.durable_hard
        if self._leader is not None:
            self._leader.check_commit("a sync", now)
        elif before.role == CANDIDATE and durable.term == before.term and durable.vote == self.id:
            self._candidate.check_own_vote(now)
        else:
            self._server.require_same_state(rule.COUNT_VOTES, "a sync")
            self._server.require_same_timer("a sync")

    def compacted(self, meta: SnapshotMeta, trailing: int) -> None:
        self._before.capture(self)
        old_base, old_snapshot = self.log.base_index, 0 if self.snapshot is None else self.snapshot.index
        super().compacted(meta, trailing)
        self._check(partial(self._storage.check_compaction, meta, trailing, old_base, old_snapshot))

    def drain(self, now: float) -> Output | None:
        output = super().drain(now)
        if self._is_checked:
            try:
                self._storage.check_output(output, now)
                if self._leader is not None:
                    self._leader.check_output(output, now)
            except RuleBroken as broken:
                self._report(broken)
        return output

    # Links

    def unreachable(self, peer: str, now: float) -> None:
        self._before.capture(self)
        is_leader = self.role == FOLLOWER and peer == self.leader
        super().unreachable(peer, now)
        cause = f"{self._server.name(peer)}'s exit"
        self._check(partial(self._candidate.check_exit, cause, now, is_leaderless=is_leader))

    def initial_servers_met(self, ids: Iterable[str], now: float) -> None:
        self._before.capture(self)
        met = list(ids)
        is_new = self._founders.meet(met) and self.term == 0 and self.settings.fast_first_election
        super().initial_servers_met(met, now)
        self._check(partial(self._candidate.check_exit, "meeting the initial servers", now, is_leaderless=is_new))

    # Requests. The protocol raises an exception if it rejects one.

    def propose(self, data: bytes, kind: int = COMMAND) -> tuple[int, int]:
        position = super().propose(data, kind)
        if self._leader is not None:
            self._check(self._leader.check_proposal)
        return position

    def change(self, changes: Sequence[Change], now: float, first_round: int) -> tuple[int, int]:
        self._before.capture(self)
        position = super().change(changes, now, first_round)
        if self._leader is not None:
            self._check(partial(self._leader.check_change, changes, first_round, now))
        return position

    def transfer(self, target: str | None, now: float) -> str:
        self._before.capture(self)
        chosen = super().transfer(target, now)
        if self._leader is not None:
            self._check(partial(self._leader.transfer.check_start, target, chosen, now))
        return chosen

    def read(self, id: int) -> None:
        super().read(id)
        if self._leader is not None:
            self._leader.reads.record(id)

    def _check(self, check: Callable[[], None]) -> None:
        """Run the check for a rare input. The frequent inputs inline this."""
        if self._is_checked:
            try:
                check()
            except RuleBroken as broken:
                self._report(broken)
