"""When a leader may change the membership, and how it must finish or undo a change (dissertation chapter 4)."""

from collections.abc import Sequence
from dataclasses import replace

from raftsim.raft.config import MAX_REMOVALS, Change, Config, Removal
from raftsim.raft.roles import LEARNER, MOVE, REMOVE, VOTER
from raftsim.storm.raft_rules import rule
from raftsim.storm.raft_rules.followers import Followers
from raftsim.storm.raft_rules.quorums import holds_vote, is_quorum, voters_of
from raftsim.storm.raft_rules.rule import Rule, RuleBroken
from raftsim.storm.raft_rules.server import Server


class Changes:
    def __init__(self, server: Server, followers: Followers, term_start: int) -> None:
        self._server = server
        self._followers = followers
        self._term_start = term_start

    # Starting a change

    def check_start(self, changes: Sequence[Change], first_round: int, now: float) -> None:
        server = self._server
        raft, before = server.raft, server.before
        old, new = before.config, raft.configs[-1][1]
        if before.config_index > before.commit or old.outgoing or before.commit < self._term_start:
            state = f"the last change is at index {before.config_index}, and its term starts at {self._term_start}"
            raise RuleBroken(rule.ONE_CHANGE, f"started a change with commit index {before.commit}, but {state}")
        self._check_result(old, changes, new)
        self._check_records(old, changes, new)
        for id in sorted(set(new.voters) - set(old.voters)):
            self._check_promotion(id, new, now)
        if raft.settings.confirm_changes and new.voters != old.voters:
            self._check_confirmed(new, first_round)

    def _check_result(self, old: Config, changes: Sequence[Change], new: Config) -> None:
        roles = dict.fromkeys(old.learners, LEARNER) | dict.fromkeys(old.voters, VOTER)
        addresses = {member.id: member.address for member in old.servers}
        for change in changes:
            if change.op == MOVE:
                addresses[change.id] = change.address
            else:
                roles[change.id] = change.op
                if change.op != REMOVE:
                    addresses.setdefault(change.id, change.address)
        voters = {id for id, role in roles.items() if role == VOTER}
        learners = {id for id, role in roles.items() if role == LEARNER}
        outgoing = set(old.voters) if len(voters ^ set(old.voters)) > 1 else set[str]()
        self._require_members(rule.REQUESTED_CHANGE, new, voters, outgoing, learners)
        for member in new.servers:
            if member.address != addresses[member.id]:
                problem = f"gave {self._server.name(member.id)} the address {member.address}"
                raise RuleBroken(rule.REQUESTED_CHANGE, f"{problem} instead of {addresses[member.id]}")

    def _check_records(self, old: Config, changes: Sequence[Change], new: Config) -> None:
        """A change records its removals and lost disks, and keeps the other servers' records."""
        staying = {*new.voters, *new.learners, *new.learners_next}
        removals = {removal.id: removal for removal in old.removed}
        returning = set(old.returning)
        for change in changes:
            if change.cause and change.id not in staying:
                index = self._server.raft.configs[-1][0]
                removals[change.id] = Removal(change.id, index, change.cause, change.join_id)
            if change.op == LEARNER and change.returning:
                returning.add(change.id)
            elif change.op != MOVE:
                returning.discard(change.id)
        # A member's record no longer keeps a process out.
        expected = {replace(removal, join_id="") if id in staying else removal for id, removal in removals.items()}
        self._require_records(rule.REQUESTED_CHANGE, new, expected, returning)

    def _require_records(self, broken: Rule, config: Config, removals: set[Removal], returning: set[str]) -> None:
        server = self._server
        wrong = {removal.id for removal in removals.symmetric_difference(config.removed)}
        if wrong and len(removals) <= MAX_REMOVALS:
            raise RuleBroken(broken, f"has a missing or wrong record of the removal of {server.names(wrong)}")
        if set(config.returning) != returning:
            problem = f"lists {server.names(config.returning)} as waiting for a lost vote"
            raise RuleBroken(broken, f"{problem}, instead of {server.names(returning)}")

    def _require_members(
        self, broken: Rule, config: Config, voters: set[str], outgoing: set[str], learners: set[str]
    ) -> None:
        actual = set(config.voters), set(config.outgoing), {*config.learners, *config.learners_next}
        if actual != (voters, outgoing, learners):
            expected = self._describe(voters, outgoing, learners)
            raise RuleBroken(broken, f"has the configuration {self._describe(*actual)} instead of {expected}")

    def _describe(self, voters: set[str], outgoing: set[str], learners: set[str]) -> str:
        server = self._server
        old_voters = f"; old voters: {server.names(outgoing)}" if outgoing else ""
        return f"(voters: {server.names(voters)}{old_voters}; non-voters: {server.names(learners)})"

    def _check_promotion(self, id: str, config: Config, now: float) -> None:
        server, followers = self._server, self._followers
        name = server.name(id)
        peer = followers.peers.get(id)
        if peer is None or peer.incarnation is None or not peer.match:
            raise RuleBroken(rule.CATCH_UP, f"made {name} a voter before it had acknowledged any entry")
        round_s = max(peer.last_goal_s, now - peer.goal_since)
        if round_s > server.raft.settings.election_timeout_min_s:
            lag = f"match index {peer.match} of {server.before.last_index}, and a catch-up round of {round_s:.3f} s"
            raise RuleBroken(rule.CATCH_UP, f"made {name} a voter with {lag}")
        if not holds_vote(config, id, peer.incarnation):
            raise RuleBroken(rule.CATCH_UP, f"gave {name}'s vote to another disk than incarnation {peer.incarnation}")

    def _check_confirmed(self, config: Config, first_round: int) -> None:
        server, followers = self._server, self._followers
        round = followers.rounds.get(first_round)
        index = followers.old_commit if round is None else round.last_index
        confirmed = [
            id
            for id, peer in followers.peers.items()
            if peer.round >= first_round and peer.match >= index and holds_vote(config, id, peer.incarnation or 0)
        ]
        if not is_quorum(config, [server.raft.id, *confirmed]):
            evidence = f"{server.names(confirmed)} had answered round {first_round} and stored index {index}"
            problem = f"changed the voters to {server.names(config.voters)} when {evidence}"
            raise RuleBroken(rule.CONFIRM_CHANGE, problem)

    # Finishing a change

    def is_joint_committed(self) -> bool:
        """Return whether the input found a joint configuration that the leader is now allowed to leave."""
        before = self._server.before
        is_committed = max(before.config_index, self._term_start) <= self._server.raft.commit
        return is_committed and bool(before.config.outgoing) and before.config.auto_leave

    def check_left_joint(self) -> None:
        joint = self._server.before.config
        learners = {*joint.learners, *joint.learners_next}
        final = self._server.raft.configs[-1][1]
        self._require_members(rule.LEAVE_JOINT, final, set(joint.voters), set(), learners)
        self._require_records(rule.LEAVE_JOINT, final, set(joint.removed), set(joint.returning))

    def check_unchanged(self) -> None:
        raft, before = self._server.raft, self._server.before
        index = raft.configs[-1][0]
        if index != before.config_index:
            broken = rule.LEAVE_JOINT if before.config.outgoing else rule.ROLL_BACK
            problem = f"replaced the configuration at index {before.config_index} with another at index {index}"
            raise RuleBroken(broken, f"{problem} for no valid reason (commit index: {raft.commit})")

    # Rollbacks

    def may_need_rollback(self, index: int, config: Config) -> bool:
        """Return whether the latest configuration is this leader's uncommitted change to a stricter quorum."""
        raft = self._server.raft
        if not (raft.settings.protect_quorum and self._term_start <= raft.commit < index):
            return False
        committed = raft.configs[0][1]
        becomes_even = len(committed.voters) % 2 == 1 and len(config.voters) % 2 == 0
        return not committed.outgoing and (bool(config.outgoing) or becomes_even)

    def check_rolled_back(self, reason: str) -> None:
        raft, before = self._server.raft, self._server.before
        if raft.configs[-1][1] != raft.configs[0][1]:
            voters = self._server.names(voters_of(before.config))
            problem = (
                f"didn't roll back the change at index {before.config_index} (voters: {voters}), although {reason}"
            )
            raise RuleBroken(rule.ROLL_BACK, problem)
