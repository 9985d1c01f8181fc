"""What the initial servers must know about each other before the first election (raft/disk_incarnation.py)."""

from collections.abc import Iterable

from raftsim.raft.config import Config
from raftsim.raft.log import Restored
from raftsim.raft.messages import IncarnationCheck
from raftsim.storm.raft_rules import rule
from raftsim.storm.raft_rules.quorums import holds_vote
from raftsim.storm.raft_rules.rule import RuleBroken
from raftsim.storm.raft_rules.server import Server


class Founders:
    """`awaited` has the initial servers that must still connect before the first election."""

    def __init__(self, server: Server, restored: Restored) -> None:
        self._server = server
        self._disk = restored.incarnation
        self._met: dict[str, int] = {}  # the incarnations that this server learned before its first term
        first = restored.entries[0].data if restored.entries and restored.base_index == 0 else None
        config = first if isinstance(first, Config) else Config()
        id = server.raft.id
        self._is_initial = id in config.voters
        self._unconfirmed = set(config.voters) - {id}
        lists_disks = self._is_initial and not holds_vote(config, id, 0)
        self.awaited: set[str] = set(self._unconfirmed) if lists_disks else set()

    def meet(self, ids: Iterable[str]) -> bool:
        """Record that these servers have connected, and return whether they were the last ones."""
        was_waiting = bool(self.awaited)
        self.awaited.difference_update(ids)
        return was_waiting and not self.awaited

    def check_message(self, message: IncarnationCheck) -> None:
        server = self._server
        raft, before = server.raft, server.before
        if before.term == 0:
            self._met[message.src] = message.incarnation
        else:
            server.require_same_state(rule.FOUNDERS, message)
        if message.knows == self._disk:
            self._unconfirmed.discard(message.src)
        for reply in raft.messages_after_sync[before.held :]:
            if isinstance(reply, IncarnationCheck) and reply.knows not in (0, self._met.get(reply.dst)):
                problem = f"confirmed {server.name(reply.dst)}'s incarnation, which it first saw in term {before.term}"
                raise RuleBroken(rule.FOUNDERS, problem)
        self.became_founder()

    def became_founder(self) -> bool:
        """Return whether the current input made the server a founder, after checking that it may be one."""
        server = self._server
        if not (server.incarnation and server.raft.hard.founder):
            return False
        if self._unconfirmed or not self._is_initial:
            problem = f"became a founder without a confirmation from {server.names(self._unconfirmed)}"
            raise RuleBroken(rule.FOUNDERS, problem)
        if not holds_vote(server.before.config, server.raft.id, 0):
            problem = f"became a founder after the configuration at index {server.before.config_index} revoked its vote"
            raise RuleBroken(rule.FOUNDERS, problem)
        server.incarnation = 0
        return True
