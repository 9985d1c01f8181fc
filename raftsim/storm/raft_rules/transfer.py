"""How a leader must hand over its leadership (dissertation 3.10 and 4.2.2)."""

from raftsim.raft.messages import TimeoutNow
from raftsim.storm.raft_rules import rule
from raftsim.storm.raft_rules.changes import Changes
from raftsim.storm.raft_rules.followers import Followers
from raftsim.storm.raft_rules.rule import RuleBroken
from raftsim.storm.raft_rules.server import Server


class Transfer:
    """`target` is set during a transfer. `told_successor` stays set, because the message may still be in flight."""

    def __init__(self, server: Server, followers: Followers, changes: Changes) -> None:
        self.target: str | None = None
        self.told_successor = False
        self._server = server
        self._followers = followers
        self._changes = changes
        self._deadline = 0.0

    def check_start(self, requested: str | None, target: str, now: float) -> None:
        server = self._server
        peers = self._followers.peers
        eligible = [id for id in server.before.config.voters if id in peers and peers[id].counts]
        self.require_none(f"started a transfer to {server.name(target)}")
        if target not in eligible or requested not in (None, target):
            problem = f"started a transfer to {server.name(target)}, but the other voters are {server.names(eligible)}"
            raise RuleBroken(rule.TRANSFER, problem)
        best_match = max([peers[id].match for id in eligible])
        if requested is None and peers[target].match < best_match:
            problem = f"chose {server.name(target)} as its successor with match index {peers[target].match}"
            raise RuleBroken(rule.TRANSFER, f"{problem}, but another voter has {best_match}")
        self.target = target
        self._deadline = now + server.raft.settings.election_timeout_max_s
        self.check_timeout_now(now)

    def require_none(self, action: str) -> None:
        if self.target is not None:
            raise RuleBroken(rule.TRANSFER, f"{action} during a transfer to {self._server.name(self.target)}")

    def is_overdue(self, now: float) -> bool:
        return self.target is not None and now >= self._deadline

    def check_target(self, now: float) -> None:
        server = self._server
        actual = server.raft.transfer_target
        if actual != self.target:
            action = "aborted" if actual is None else "continues"
            time = f"{abs(now - self._deadline):.3f} s {'before' if now < self._deadline else 'after'} its deadline"
            raise RuleBroken(
                rule.ABORT_TRANSFER, f"{action} the transfer to {server.name(actual or self.target)} {time}"
            )

    def check_timeout_now(self, now: float) -> None:
        """Check an input that must tell the target to campaign, if and only if the target is ready."""
        server, target = self._server, self.target
        if target is None:
            return
        raft = server.raft
        index, config = raft.configs[-1]
        peer = self._followers.peers[target]
        obstacle = ""
        if peer.match < raft.log.last_index or not peer.counts:
            obstacle = f"its disk has index {peer.match if peer.counts else 0} of {raft.log.last_index}"
        elif now >= self._deadline:
            obstacle = "the transfer has timed out"
        elif self._changes.may_need_rollback(index, config):
            obstacle = f"the change at index {index} may need a rollback"
        told = self._told()
        if told and (obstacle or told != [target]):
            problem = f"told {server.names(told)} to campaign, but {obstacle or 'that is not the target'}"
            raise RuleBroken(rule.TRANSFER, problem)
        if not told and not obstacle:
            problem = f"didn't tell {server.name(target)} to campaign, although it has all {peer.match} entries"
            raise RuleBroken(rule.TRANSFER, problem)

    def check_handover(self) -> None:
        """A leader whose removal has committed must name a successor that has its whole log, if there's one."""
        server = self._server
        raft = server.raft
        stored = self._followers.stored(raft.log.last_index)
        ready = [id for id in server.before.config.voters if id in stored]
        told = self._told()
        if (ready and len(told) != 1) or any(id not in ready for id in told):
            problem = f"told {server.names(told)} to take over, and the voters with its whole log are"
            raise RuleBroken(rule.REMOVED_LEADER, f"{problem} {server.names(ready)}")

    def _told(self) -> list[str]:
        server = self._server
        told = [message.dst for message in server.raft.outbox[server.before.sent :] if type(message) is TimeoutNow]
        self.told_successor = self.told_successor or bool(told)
        return told
