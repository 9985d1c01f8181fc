"""Cluster configurations and the changes between them (dissertation chapter 4; joint consensus: 4.3).

A change makes one valid configuration of another or raises `ConfigError`. All membership changes use these functions.
Invariants, checked at the beginning and the end of every function: a server is a voter or a learner, not both; a vote
belongs to one incarnation of a server (disk_incarnation.py), set when the server becomes a voter; `learners_next` are
outgoing voters that become learners when the joint configuration is left; a simple change alters at most one voter, so
that majorities before and after it intersect.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, replace

from raftsim.raft.change_ops import LEARNER, MOVE, REMOVE, VOTER


class ConfigError(ValueError):
    """A change that would lead to an invalid configuration."""


@dataclass(frozen=True, slots=True)
class Server:
    """A member: its Raft id, its `host:port` for peers, and the incarnation of it that has the vote."""

    id: str
    address: str
    incarnation: int = 0  # 0: a founder; not used for learners


@dataclass(frozen=True, slots=True)
class Change:
    """A requested change: make `id` a VOTER or a LEARNER, REMOVE or MOVE it. `address`: for a new server and for MOVE.

    `incarnation`: the incarnation of a new voter that gets the vote. `returning`: the new learner lost its disk and is
    to become a voter again.
    """

    op: str
    id: str
    address: str = ""
    incarnation: int = 0
    returning: bool = False


@dataclass(frozen=True, slots=True)
class Config:
    """The members of a cluster. All tuples of ids are sorted; `servers` is in order of addition."""

    voters: tuple[str, ...] = ()
    outgoing: tuple[str, ...] = ()  # the voters being left; empty unless joint
    learners: tuple[str, ...] = ()
    learners_next: tuple[str, ...] = ()
    auto_leave: bool = False
    servers: tuple[Server, ...] = ()
    returning: tuple[str, ...] = ()  # learners that lost their disks, and become voters again when they have caught up

    @property
    def joint(self) -> bool:
        return bool(self.outgoing)

    def is_voter(self, id: str) -> bool:
        """Whether `id` has a vote in either half."""
        return id in self.voters or id in self.outgoing

    def has_vote(self, id: str, incarnation: int) -> bool:
        """Whether this incarnation of `id` has a vote."""
        return self.is_voter(id) and self.incarnation(id) == incarnation

    def incarnation(self, id: str) -> int:
        """The incarnation of member `id` that has the vote, if it has one."""
        return next((server.incarnation for server in self.servers if server.id == id), 0)

    @property
    def size(self) -> int:
        """The approximate size in bytes, for limits."""
        return sum(3 * len(server.id) + len(server.address) + 16 for server in self.servers)

    def members(self) -> tuple[str, ...]:
        """The ids of all servers that receive the log, in order of addition."""
        return tuple([server.id for server in self.servers])

    def address(self, id: str) -> str | None:
        """The address of member `id`, or None."""
        return next((server.address for server in self.servers if server.id == id), None)


def of(*ids: str) -> Config:
    """A configuration of voters whose addresses are their ids: raft protocol 2, and most tests."""
    return initial(Server(id, id) for id in ids)


def initial(servers: Iterable[Server]) -> Config:
    """The first configuration of a cluster: every server is a voter."""
    members = tuple(servers)
    return check(Config(voters=tuple(sorted(server.id for server in members)), servers=members))


def simple(config: Config, changes: Iterable[Change]) -> Config:
    """Apply `changes` at once. Raises ConfigError when more than one voter would change, or none would remain."""
    if check(config).joint:
        raise ConfigError("a joint configuration must be left before a simple change")
    after = _apply(config, changes)
    if len(set(config.voters) ^ set(after.voters)) > 1:
        raise ConfigError("more than one voter changes: this needs joint consensus")
    return check(after)


def enter_joint(config: Config, changes: Iterable[Change], *, auto_leave: bool = True) -> Config:
    """Begin a change of any size: decisions need a majority of the old voters and one of the new."""
    if check(config).joint:
        raise ConfigError("the configuration is joint already")
    if not config.voters:
        raise ConfigError("a configuration without voters cannot become joint")
    entering = replace(config, outgoing=config.voters, auto_leave=auto_leave)
    return check(_apply(entering, changes))


def leave_joint(config: Config) -> Config:
    """End a joint configuration: the outgoing voters lose their votes, and `learners_next` become learners."""
    if not check(config).joint:
        raise ConfigError("the configuration is not joint")
    learners = tuple(sorted({*config.learners, *config.learners_next}))
    stay = {*config.voters, *learners}
    return check(
        Config(
            voters=config.voters,
            learners=learners,
            servers=tuple(server for server in config.servers if server.id in stay),
            returning=tuple(id for id in config.returning if id in learners),
        )
    )


def check(config: Config) -> Config:
    """Return `config`, or raise ConfigError if it breaks an invariant of this module."""
    voters = set(config.voters)
    outgoing = set(config.outgoing)
    learners = set(config.learners)
    learners_next = set(config.learners_next)
    ids = [server.id for server in config.servers]
    if voters & learners:
        raise ConfigError(f"both voter and learner: {sorted(voters & learners)}")
    if outgoing & learners:
        raise ConfigError(f"both outgoing voter and learner: {sorted(outgoing & learners)}")
    if not learners_next <= outgoing or learners_next & voters:
        raise ConfigError("only a voter that is leaving can be a learner next")
    if not outgoing and (learners_next or config.auto_leave):
        raise ConfigError("learners_next and auto_leave belong to a joint configuration")
    if not set(config.returning) <= learners | learners_next:
        raise ConfigError("only a learner can be returning")
    if len(set(ids)) != len(ids) or set(ids) != voters | outgoing | learners:
        raise ConfigError("the servers are not exactly the members")
    groups = (config.voters, config.outgoing, config.learners, config.learners_next, config.returning)
    if any(list(group) != sorted(set(group)) for group in groups):
        raise ConfigError("ids are not sorted, or not unique")
    return config


def _apply(config: Config, changes: Iterable[Change]) -> Config:
    voters = set(config.voters)
    learners = set(config.learners)
    learners_next = set(config.learners_next)
    servers = {server.id: server for server in config.servers}
    returning = set(config.returning)
    for change in changes:
        if change.op != MOVE:
            returning.discard(change.id)
        had_vote = change.id in voters or change.id in config.outgoing
        if change.op == REMOVE:
            for group in (voters, learners, learners_next):
                group.discard(change.id)
        elif change.op == VOTER:
            voters.add(change.id)
            learners.discard(change.id)
            learners_next.discard(change.id)
        elif change.op == LEARNER:
            voters.discard(change.id)
            # An outgoing voter keeps its vote in the old half until the joint configuration is left.
            if change.id in config.outgoing:
                learners_next.add(change.id)
            else:
                learners.add(change.id)
            if change.returning:
                returning.add(change.id)
        elif change.op == MOVE:
            if change.id not in servers or not change.address:
                raise ConfigError(f"no member {change.id!r} that could be moved, or no address")
            servers[change.id] = replace(servers[change.id], address=change.address)
            continue
        else:
            raise ConfigError(f"unknown change {change.op!r}")
        if change.op != REMOVE:
            server = servers.setdefault(change.id, Server(change.id, change.address))
            if not server.address:
                raise ConfigError(f"no address for the new server {change.id!r}")
            if change.op == VOTER and not had_vote:
                servers[change.id] = replace(server, incarnation=change.incarnation)
    if not voters:
        raise ConfigError("no voter would remain")
    stay = voters | learners | set(config.outgoing)
    return replace(
        config,
        voters=tuple(sorted(voters)),
        learners=tuple(sorted(learners)),
        learners_next=tuple(sorted(learners_next)),
        servers=tuple(server for server in servers.values() if server.id in stay),
        returning=tuple(sorted(returning)),
    )
