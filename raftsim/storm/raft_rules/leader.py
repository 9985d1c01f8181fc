"""What a leader must do from its election until it steps down (paper Figure 2; dissertation 4.2.2 and 6.2)."""

from collections.abc import Sequence

from raftsim.raft.config import Change, Config
from raftsim.raft.log import NOOP
from raftsim.raft.messages import Append, AppendReply, InstallReply, Message
from raftsim.raft.output import Output
from raftsim.raft.roles import FOLLOWER, LEADER
from raftsim.storm.raft_rules import rule
from raftsim.storm.raft_rules.changes import Changes
from raftsim.storm.raft_rules.followers import Followers
from raftsim.storm.raft_rules.quorums import is_quorum, voters_of
from raftsim.storm.raft_rules.reads import Reads
from raftsim.storm.raft_rules.rule import RuleBroken
from raftsim.storm.raft_rules.server import Server
from raftsim.storm.raft_rules.storage import Storage
from raftsim.storm.raft_rules.transfer import Transfer


class Leader:
    """One term as the leader. Create it right after the election."""

    def __init__(self, server: Server, storage: Storage, now: float) -> None:
        raft = server.raft
        self._server = server
        self._storage = storage
        self._term_start = raft.log.last_index
        self.followers = Followers(server)
        self.reads = Reads(server, self.followers, self._term_start)
        self._changes = Changes(server, self.followers, self._term_start)
        self.transfer = Transfer(server, self.followers, self._changes)
        self.heartbeat_due = now + raft.settings.heartbeat_interval_s
        self._announced_commit = raft.commit  # the commit index at the end of the last turn

    def check_election(self, now: float) -> None:
        server = self._server
        raft, log = server.raft, server.raft.log
        server.leader_exited = False
        last = log.slice(max(log.last_index - 1, log.base_index), log.last_index)
        if not last or last[0].kind != NOOP or last[0].term != raft.term:
            raise RuleBroken(rule.START_TERM, f"became the leader in term {raft.term} without appending a no-op entry")
        self.followers.check_members(now)
        for id, progress in raft.progress.items():
            if progress.next != self._term_start:
                problem = f"starts with next index {progress.next} for {server.name(id)} instead of {self._term_start}"
                raise RuleBroken(rule.START_TERM, problem)
        if raft.sent_timeout_now:
            raise RuleBroken(rule.START_TERM, f"starts term {raft.term} as if it had already sent TimeoutNow")
        self._check_uncommitted_bytes()

    def check_step_down(self) -> None:
        """Nothing that depended on this leadership may be left for a later term."""
        raft = self._server.raft
        reads = len(raft.new_reads) + len(raft.waiting_reads)
        if reads or raft.progress or raft.transfer_target is not None:
            target = self._server.name(raft.transfer_target)
            kept = f"unconfirmed reads: {reads}; followers: {len(raft.progress)}; transfer target: {target}"
            raise RuleBroken(rule.END_TERM, f"stepped down, but kept state from its leadership ({kept})")

    # Requests

    def check_proposal(self) -> None:
        server = self._server
        raft = server.raft
        self.transfer.require_none(f"appended index {raft.log.last_index}")
        if self._hands_over(raft.configs[-1][1]):
            raise RuleBroken(rule.REMOVED_LEADER, f"appended index {raft.log.last_index} while giving up its vote")

    def check_change(self, changes: Sequence[Change], first_round: int, now: float) -> None:
        self.transfer.require_none("started a membership change")
        self._changes.check_start(changes, first_round, now)
        self.followers.check_members(now)

    # Replies and syncs

    def check_reply(self, reply: AppendReply | InstallReply, now: float) -> None:
        """Check a reply that isn't from a newer term."""
        server, followers = self._server, self.followers
        raft, before = server.raft, server.before
        peer = followers.peers.get(reply.src)
        is_acknowledgment = False
        if peer is not None and reply.term == before.term:
            answered = peer.round
            peer = followers.check_reply(peer, reply, before.config, now)
            is_acknowledgment = isinstance(reply, AppendReply) and reply.ok and not reply.urgent
            if raft.round != followers.round:
                followers.note_rounds(now)
            if self.reads.pending and raft.role == LEADER:
                self.reads.check_input(before.config)
                if peer.round > answered:
                    self.reads.check_none_overdue(before.config)
        if raft.commit != before.commit or (is_acknowledgment and peer is not None and peer.match > before.commit):
            self.check_commit(reply, now)
        else:
            server.require_same_state(rule.STAY_LEADER, reply)
        if raft.role == LEADER and peer is not None and reply.src in followers.peers:
            followers.check_progress(reply.src, peer)
            if is_acknowledgment and reply.src == self.transfer.target:
                self.transfer.check_timeout_now(now)

    def check_commit(self, cause: Message | str, now: float) -> None:
        """Require the highest index from this term that's durable on this server and on a quorum."""
        server, followers = self._server, self.followers
        raft, before = server.raft, server.before
        durable = self._storage.durable_index
        commit = max(before.commit, self._quorum_index(before.config, durable))
        if raft.commit != commit:
            matches = ", ".join([f"{server.name(id)}: {peer.match}" for id, peer in followers.peers.items()])
            evidence = f"own disk: {durable}, {matches}; voters: {server.names(voters_of(before.config))}"
            raise RuleBroken(rule.COMMIT, f"has commit index {raft.commit} instead of {commit} ({evidence})")
        if before.commit < before.config_index <= commit or before.commit < self._term_start <= commit:
            self._check_change_finished(cause, now)
        elif raft.configs[-1][0] != before.config_index:
            self._changes.check_unchanged()
        else:
            server.require_same_state(rule.STAY_LEADER, cause)
        if commit > before.commit and raft.role == LEADER:
            if raft.deadline > now + raft.settings.commit_delay_s:
                problem = f"waits {raft.deadline - now:.3f} s before it announces commit index {commit}"
                raise RuleBroken(rule.ANNOUNCE_COMMIT, problem)
            if commit == raft.log.last_index:
                self._check_uncommitted_bytes()

    def _quorum_index(self, config: Config, durable: int) -> int:
        floor = max(self._server.before.commit + 1, self._term_start)
        index = durable
        while index >= floor:
            if is_quorum(config, self.followers.stored(index)):
                return index
            index = max([0, *[peer.match for peer in self.followers.peers.values() if peer.match < index]])
        return 0

    def _check_uncommitted_bytes(self) -> None:
        raft = self._server.raft
        size = sum([entry.size for entry in raft.log.slice(raft.commit, raft.log.last_index)])
        if raft.uncommitted_bytes != size:
            raise RuleBroken(rule.LIMITS, f"counts {raft.uncommitted_bytes} uncommitted bytes, but has {size}")

    def _check_change_finished(self, cause: Message | str, now: float) -> None:
        server, changes = self._server, self._changes
        raft, before = server.raft, server.before
        config = before.config
        self.followers.note_rounds(now)
        if changes.is_joint_committed() and self.transfer.target is None:
            changes.check_left_joint()
        else:
            changes.check_unchanged()
        is_final = before.config_index <= raft.commit and not config.outgoing
        is_removed = is_final and raft.id not in config.voters
        if is_final:
            members = [member.id for member in config.servers]
            missed = self.followers.without_append(raft.outbox[before.sent :], now)
            if uninformed := [id for id in missed if is_removed or id not in members]:
                problem = f"didn't tell {server.names(uninformed)} that the removal at index {before.config_index}"
                raise RuleBroken(rule.MEMBERS, f"{problem} is committed")
        if is_removed:
            server.require_state(rule.REMOVED_LEADER, "its removal committed", FOLLOWER, before.term, before.vote, None)
            server.require_new_timer("it stepped down", now)
            if self._hands_over(config):
                self.transfer.check_handover()
        else:
            server.require_same_state(rule.STAY_LEADER, cause)
            self.followers.check_members(now)

    def _hands_over(self, config: Config) -> bool:
        raft = self._server.raft
        is_voter = raft.id in config.voters or raft.id in config.outgoing
        return not is_voter and raft.settings.fast_failover and raft.settings.pre_vote

    # Heartbeats

    def check_tick(self, now: float) -> None:
        server, followers = self._server, self.followers
        raft = server.raft
        if raft.round == followers.round and raft.role == LEADER:
            due = min(self.heartbeat_due, raft.heartbeat_deadline)
            if now >= due:
                raise RuleBroken(rule.HEARTBEATS, f"sent no heartbeat {now - due:.3f} s after it was due")
            return
        followers.note_rounds(now)
        self._check_rollback(now)
        self._check_quorum(now)
        server.require_new_timer("a heartbeat interval as the leader", now)
        if raft.role != LEADER:
            return
        self.heartbeat_due = now + raft.settings.heartbeat_interval_s
        if raft.deadline > self.heartbeat_due:
            raise RuleBroken(rule.HEARTBEATS, f"waits {raft.deadline - now:.3f} s until its next heartbeat")
        followers.forget_old_rounds(now)
        self._check_heartbeats(raft.outbox[server.before.sent :], now)
        if self.reads.pending:
            self.reads.check_input(raft.configs[-1][1])
        if self.transfer.target is not None or raft.transfer_target is not None:
            self._check_transfer(now)

    def _check_transfer(self, now: float) -> None:
        is_overdue = self.transfer.is_overdue(now)
        if is_overdue:
            self.transfer.target = None
        self.transfer.check_target(now)
        if is_overdue and self._changes.is_joint_committed():
            self._changes.check_left_joint()
            self.followers.check_members(now)
        self.transfer.check_timeout_now(now)

    def _check_heartbeats(self, messages: list[Message], now: float) -> None:
        if missed := self.followers.without_append(messages, now):
            problem = f"sent no heartbeat to {self._server.names(missed)} in round {self.followers.round}"
            raise RuleBroken(rule.HEARTBEATS, problem)

    def _unfitness(self, config: Config, now: float, *, generous: bool) -> str:
        """Return why this leader can't commit with `config`, or "" if it may be able to."""
        server = self._server
        settings = server.raft.settings
        stalled_s = self._storage.stalled_s(now)
        if stalled_s > settings.election_timeout_max_s:
            return f"its disk has been stalled for {stalled_s:.3f} s"
        timeout_s = settings.election_timeout_max_s
        if settings.leader_lease:
            timeout_s = settings.election_timeout_min_s / 2 + settings.heartbeat_interval_s
        in_contact = self.followers.in_contact(now, timeout_s, generous=generous)
        # A reply from a lost disk may end a leadership at once, but only a whole timeout without a quorum must.
        if is_quorum(config, in_contact) or (generous and now - server.started <= timeout_s):
            return ""
        return f"no quorum has replied in the last {timeout_s:g} s (in contact: {server.names(in_contact)})"

    def _check_rollback(self, now: float) -> None:
        raft, before, changes = self._server.raft, self._server.before, self._changes
        is_changed = raft.configs[-1][0] != before.config_index
        is_at_risk = changes.may_need_rollback(before.config_index, before.config)
        if is_at_risk and (reason := self._unfitness(before.config, now, generous=not is_changed)):
            changes.check_rolled_back(reason)
            self.transfer.target = None
            self.followers.count_votes(raft.configs[-1][1])
        elif is_changed and not (changes.is_joint_committed() and self.transfer.is_overdue(now)):
            changes.check_unchanged()

    def _check_quorum(self, now: float) -> None:
        server = self._server
        raft, before = server.raft, server.before
        stays = raft.role == LEADER
        # A joint configuration that ends with a failed transfer was still in effect for this decision.
        config = before.config if self._changes.is_joint_committed() else raft.configs[-1][1]
        reason = self._unfitness(config, now, generous=stays) if raft.settings.check_quorum else ""
        if not reason:
            server.require_same_state(rule.STAY_LEADER, "a heartbeat interval with a quorum")
        elif stays:
            voters = server.names(voters_of(config))
            raise RuleBroken(rule.CHECK_QUORUM, f"stayed the leader (voters: {voters}), although {reason}")
        else:
            server.require_state(rule.CHECK_QUORUM, "stepping down", FOLLOWER, before.term, before.vote, None)

    # Output

    def check_output(self, output: Output | None, now: float) -> None:
        raft, followers = self._server.raft, self.followers
        if raft.round != followers.round:
            self._server.before.capture(raft)
            followers.note_rounds(now)
        sent, reads = ([], []) if output is None else (output.send, output.reads)
        has_reads = bool(self.reads.pending or reads)
        if has_reads and self.reads.check_turn(reads, now, told_successor=self.transfer.told_successor):
            self._check_heartbeats(sent, now)
        for message in sent:
            if type(message) is Append:
                self._check_append(message)
        self._announced_commit = raft.commit
        if output is not None and output.write is not None:
            followers.check_windows()

    def _check_append(self, message: Append) -> None:
        server = self._server
        limit = server.raft.settings.max_append_entries
        if len(message.entries) > limit:
            problem = f"sent {len(message.entries)} entries to {server.name(message.dst)}, but the limit is {limit}"
            raise RuleBroken(rule.LIMITS, problem)
        if message.commit < self._announced_commit and message.prev_index > 0 and message.lost_by is None:
            problem = f"sent commit index {message.commit} to {server.name(message.dst)}"
            raise RuleBroken(rule.ANNOUNCE_COMMIT, f"{problem}, but had committed index {self._announced_commit}")
