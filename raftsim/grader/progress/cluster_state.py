"""A cluster's state at one time, and whether Raft guarantees that it makes progress from there."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, replace
from typing import NamedTuple

from raftsim.check.reference_log import ReferenceLog
from raftsim.grader.loading.message_forms import Sent
from raftsim.raft.config import Config
from raftsim.raft.roles import LEADER


class Transmission(NamedTuple):
    """A message, the time at which it was sent, and the implementation's name for its type."""

    time: float
    message: Sent
    name: str


@dataclass(frozen=True, slots=True, kw_only=True)
class ServerState:
    """One server's state, or its last state if it's down. `config` is the configuration that it uses."""

    name: str
    is_up: bool
    role: str
    term: int
    vote: str | None
    log: ReferenceLog
    commit: int
    applied: int
    snapshot: int
    config: Config
    config_index: int
    rejects_commands: bool = False

    @property
    def is_voter(self) -> bool:
        """Whether the server considers itself a voter."""
        return self.config.is_voter(self.name)


@dataclass(frozen=True, slots=True, kw_only=True)
class ClusterState:
    """The state of every server. Only the `facts` that the implementation exposes are meaningful.

    `config` is the last committed configuration. `recent` has the last message of each kind on each link, oldest first,
    and `recent_elections` counts the elections that were won in the same period.
    """

    servers: Mapping[str, ServerState]
    facts: frozenset[str]
    config: Config
    config_index: int
    recent: tuple[Transmission, ...] = ()
    recent_elections: int = 0

    @property
    def running(self) -> list[ServerState]:
        """The servers that are up, starting with the most up-to-date log."""
        servers = [server for server in self.servers.values() if server.is_up]
        return sorted(servers, key=lambda server: server.log.end, reverse=True)

    @property
    def leader(self) -> ServerState | None:
        leaders = [server for server in self.running if server.role == LEADER]
        return max(leaders, key=lambda server: server.term, default=None)

    def without(self, names: Collection[str]) -> ClusterState:
        """Return the state in which these servers are also down."""
        down = {name: replace(self.servers[name], is_up=False) for name in names}
        return replace(self, servers={**self.servers, **down})

    def should_progress(self) -> bool:
        """Return whether every correct Raft would make progress if only the running servers were connected.

        During a membership change, a majority of the committed configuration isn't enough. Whichever server wins needs
        a quorum of each configuration that's still ahead of it, and the only electable servers may be down.
        """
        contenders = self.contenders()
        configs = [self.config]
        for server in contenders:
            oldest = min(server.config_index, self.config_index)
            configs += [config for index, config in server.log.configs if index >= oldest]
        if leader := self.leader:
            configs.append(leader.config)
        names = [server.name for server in self.running]
        return bool(contenders) and all(is_quorum(names, config) for config in configs)

    def contenders(self) -> list[ServerState]:
        """Return the servers that could win an election.

        A server may have to campaign until its own removal is committed (section 4.2.2 of the Raft dissertation).
        """
        return [
            server
            for server in self.running
            if (server.is_voter or (server.config_index > self.config_index and self.config.is_voter(server.name)))
            and is_quorum([voter.name for voter in self.supporters(server)], server.config)
        ]

    def supporters(self, candidate: ServerState) -> list[ServerState]:
        """Return the running voters whose logs allow them to vote for `candidate`."""
        voters = [server for server in self.running if candidate.config.is_voter(server.name)]
        return [voter for voter in voters if voter.log.end <= candidate.log.end]

    def traffic(self, sender: ServerState, recipient: ServerState | None = None) -> list[Transmission]:
        """Return a server's recent messages to one recipient, or to all of them."""
        sent = [item for item in self.recent if item.message.src == sender.name]
        return [item for item in sent if recipient is None or item.message.dst == recipient.name]

    def sent[M: Sent](self, kind: type[M], sender: ServerState, recipient: ServerState | None = None) -> list[M]:
        return [item.message for item in self.traffic(sender, recipient) if isinstance(item.message, kind)]

    def config_status(self, server: ServerState) -> str:
        """Compare a server's configuration with the last committed one."""
        if (server.config_index, server.config) == (self.config_index, self.config):
            return "committed"
        return "outdated" if server.config_index < self.config_index else "uncommitted"


def is_quorum(names: Collection[str], config: Config) -> bool:
    halves = [half for half in (config.voters, config.outgoing) if half]
    return all(2 * sum(voter in names for voter in half) > len(half) for half in halves)
