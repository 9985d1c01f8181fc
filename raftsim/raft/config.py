"""Cluster configurations and the transitions between them (dissertation chapter 4; see 4.3 for joint consensus).

All membership changes go through these functions. Each one either turns a valid configuration into another valid
configuration or raises `ConfigError`.

Every function checks these invariants on both its input and its result:

- A server can't be both a voter and a learner.
- A vote belongs to a single incarnation of a server (disk_incarnation.py), which is recorded when the server becomes a
  voter.
- `learners_next` contains outgoing voters that will become learners when the joint configuration ends.
- A simple change affects at most one voter, so the old and new majorities always overlap.
"""

from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from typing import Final

from raftsim.raft.roles import LEARNER, MOVE, REMOVE, VOTER

MAX_REMOVALS: Final = 64  # the number of removals that a configuration remembers


class ConfigError(ValueError):
    """Raised when a change would produce an invalid configuration."""


@dataclass(frozen=True, slots=True)
class Server:
    """A cluster member: its Raft ID, the `host:port` that peers connect to, and the incarnation that holds its vote."""

    id: str
    address: str
    incarnation: int = 0  # 0 for a founder; unused for learners


@dataclass(frozen=True, slots=True)
class Change:
    """A request to make server `id` a VOTER or a LEARNER, or to REMOVE or MOVE it.

    `address` is required for a new server and for MOVE. For a new voter, `incarnation` specifies which incarnation gets
    the vote. `returning` marks a new learner that has lost its disk and should become a voter again. A removal is
    recorded if it has a `cause` (see `Removal`).
    """

    op: str
    id: str
    address: str = ""
    incarnation: int = 0
    returning: bool = False
    cause: str = ""
    join_id: str = ""


@dataclass(frozen=True, slots=True)
class Removal:
    """The record that the entry at `index` removed server `id`, and why. Consensus doesn't depend on it.

    `join_id` identifies a process of that server that must not add itself back, or is "" if there's none.
    """

    id: str
    index: int
    cause: str
    join_id: str = ""


@dataclass(frozen=True, slots=True)
class Config:
    """The cluster's membership.

    Every tuple of IDs is sorted. `servers` is in the order that the servers were added.
    """

    voters: tuple[str, ...] = ()
    outgoing: tuple[str, ...] = ()  # the old voters; empty unless the configuration is joint
    learners: tuple[str, ...] = ()
    learners_next: tuple[str, ...] = ()
    auto_leave: bool = False
    servers: tuple[Server, ...] = ()
    returning: tuple[str, ...] = ()  # Learners that lost their disks and will become voters again once they catch up.
    removed: tuple[Removal, ...] = ()  # each server's latest removal, oldest first, even if it has since returned
    # The approximate size in bytes, used to enforce limits. It's stored because every new server replays the entry.
    size: int = field(init=False, repr=False, compare=False)

    def __post_init__(self) -> None:
        members = sum([3 * len(server.id) + len(server.address) + 16 for server in self.servers])
        removals = sum([len(removal.id) + len(removal.join_id) + 16 for removal in self.removed])
        object.__setattr__(self, "size", members + removals)

    @property
    def joint(self) -> bool:
        return bool(self.outgoing)

    def is_voter(self, id: str) -> bool:
        """Return whether `id` is a voter in either half of the configuration."""
        return id in self.voters or id in self.outgoing

    def has_vote(self, id: str, incarnation: int) -> bool:
        """Return whether the given incarnation of `id` has a vote."""
        return self.is_voter(id) and self.incarnation(id) == incarnation

    def incarnation(self, id: str) -> int:
        """Return the incarnation that holds the vote of member `id`. Only meaningful for voters."""
        for server in self.servers:
            if server.id == id:
                return server.incarnation
        return 0

    def removal(self, id: str) -> Removal | None:
        """Return the record of a server's latest removal, or None if there is none."""
        return next((removal for removal in self.removed if removal.id == id), None)

    def members(self) -> tuple[str, ...]:
        """Return the IDs of all servers that receive the log, in the order they were added."""
        return tuple([server.id for server in self.servers])

    def address(self, id: str) -> str | None:
        """Return the address of member `id`, or None if there's no such member."""
        for server in self.servers:
            if server.id == id:
                return server.address
        return None


def of(*ids: str) -> Config:
    """Build a configuration of voters whose addresses equal their IDs, as in Raft protocol 2 and most tests."""
    return initial(Server(id, id) for id in ids)


def initial(servers: Iterable[Server]) -> Config:
    """Build a cluster's initial configuration, in which every server is a voter."""
    members = tuple(servers)
    return check(Config(voters=tuple(sorted(server.id for server in members)), servers=members))


def simple(config: Config, changes: Iterable[Change]) -> Config:
    """Apply `changes` in a single step, without joint consensus.

    Raises ConfigError if more than one voter would change, or if no voters would remain.
    """
    if check(config).joint:
        raise ConfigError("can't apply a simple change to a joint configuration")
    new_config = _apply(config, changes, outgoing=(), auto_leave=False)
    if len(set(config.voters) ^ set(new_config.voters)) > 1:
        raise ConfigError("changing more than one voter requires joint consensus")
    return check(new_config)


def enter_joint(config: Config, changes: Iterable[Change], *, auto_leave: bool = True) -> Config:
    """Start a change of any size by entering a joint configuration.

    In a joint configuration, decisions require a majority of the old voters and a majority of the new voters.
    """
    if check(config).joint:
        raise ConfigError("the configuration is already joint")
    if not config.voters:
        raise ConfigError("can't enter joint consensus from a configuration with no voters")
    return check(_apply(config, changes, outgoing=config.voters, auto_leave=auto_leave))


def leave_joint(config: Config) -> Config:
    """Leave a joint configuration. Outgoing voters lose their votes, and `learners_next` become learners."""
    if not check(config).joint:
        raise ConfigError("the configuration is not joint")
    learners = tuple(sorted({*config.learners, *config.learners_next}))
    remaining = {*config.voters, *learners}
    return check(
        Config(
            voters=config.voters,
            learners=learners,
            servers=tuple(server for server in config.servers if server.id in remaining),
            returning=tuple(id for id in config.returning if id in learners),
            removed=config.removed,
        )
    )


def with_removals(config: Config, changes: Iterable[Change], index: int, max_bytes: int) -> Config:
    """Update the removal records of `config`, which results from `changes` and will be the entry at `index`."""
    staying = {*config.voters, *config.learners, *config.learners_next}
    new = {
        change.id: Removal(change.id, index, change.cause, change.join_id)
        for change in changes
        if change.cause and change.id not in staying
    }
    kept = [replace(old, join_id="") if old.id in staying else old for old in config.removed if old.id not in new]
    kept += new.values()
    while kept and (len(kept) > MAX_REMOVALS or replace(config, removed=tuple(kept)).size > max_bytes):
        # A record that keeps a process out is worth the most, and so is the newest one.
        kept.remove(next((removal for removal in kept[:-1] if not removal.join_id), kept[0]))
    return replace(config, removed=tuple(kept))


def check(config: Config) -> Config:
    """Return `config` if it satisfies this module's invariants, and raise ConfigError otherwise."""
    voters = set(config.voters)
    outgoing = set(config.outgoing)
    learners = set(config.learners)
    learners_next = set(config.learners_next)
    ids = [server.id for server in config.servers]
    if voters & learners:
        raise ConfigError(f"a server can't be both a voter and a learner: {sorted(voters & learners)}")
    if outgoing & learners:
        raise ConfigError(f"a server can't be both an outgoing voter and a learner: {sorted(outgoing & learners)}")
    if not learners_next <= outgoing or learners_next & voters:
        raise ConfigError("learners_next can only contain voters that are leaving")
    if not outgoing and (learners_next or config.auto_leave):
        raise ConfigError("learners_next and auto_leave are only valid in a joint configuration")
    if not set(config.returning) <= learners | learners_next:
        raise ConfigError("only learners can be marked as returning")
    if len(set(ids)) != len(ids) or set(ids) != voters | outgoing | learners:
        raise ConfigError("the server list doesn't match the voters and learners")
    for group in (config.voters, config.outgoing, config.learners, config.learners_next, config.returning):
        if len(group) > 1 and list(group) != sorted(set(group)):
            raise ConfigError("IDs must be sorted and unique")
    return config


def _apply(config: Config, changes: Iterable[Change], *, outgoing: tuple[str, ...], auto_leave: bool) -> Config:
    """Apply `changes` to a configuration that isn't joint. The result has the given `outgoing` and `auto_leave`."""
    voters = set(config.voters)
    learners = set(config.learners)
    learners_next = set(config.learners_next)
    servers = {server.id: server for server in config.servers}
    returning = set(config.returning)
    for change in changes:
        if change.op != MOVE:
            returning.discard(change.id)
        # Earlier changes in the list don't count, or removing and adding a voter would move its vote to another disk.
        had_vote = config.is_voter(change.id)
        if change.op == REMOVE:
            for group in (voters, learners, learners_next):
                group.discard(change.id)
        elif change.op == VOTER:
            voters.add(change.id)
            learners.discard(change.id)
            learners_next.discard(change.id)
        elif change.op == LEARNER:
            voters.discard(change.id)
            # An outgoing voter keeps its vote in the old half until the joint configuration ends.
            if change.id in outgoing:
                learners_next.add(change.id)
            else:
                learners.add(change.id)
            if change.returning:
                returning.add(change.id)
        elif change.op == MOVE:
            if change.id not in servers or not change.address:
                raise ConfigError(f"can't move {change.id!r}: either it isn't a member or the new address is missing")
            servers[change.id] = replace(servers[change.id], address=change.address)
            continue
        else:
            raise ConfigError(f"unknown change type {change.op!r}")
        if change.op != REMOVE:
            server = servers.setdefault(change.id, Server(change.id, change.address))
            if not server.address:
                raise ConfigError(f"new server {change.id!r} has no address")
            if change.op == VOTER and not had_vote:
                servers[change.id] = Server(server.id, server.address, change.incarnation)
    if not voters:
        raise ConfigError("no voters would remain")
    remaining = voters | learners | set(outgoing)
    return Config(
        voters=tuple(sorted(voters)),
        outgoing=outgoing,
        learners=tuple(sorted(learners)),
        learners_next=tuple(sorted(learners_next)),
        auto_leave=auto_leave,
        servers=tuple([server for server in servers.values() if server.id in remaining]),
        returning=tuple(sorted(returning)),
        removed=config.removed,
    )
