"""Recognize the configurations in an implementation's log, and choose the changes that an operator asks for."""

from collections.abc import Collection, Sequence
from random import Random
from typing import Any, Final

from raftsim.grader.loading.client_commands import ClientCommands
from raftsim.grader.loading.feature_declaration import JOINT, NONVOTERS, PERMANENT_REMOVAL
from raftsim.grader.simulating.cluster import UserCluster
from raftsim.raft.config import Config, Server
from raftsim.raft.log import CONFIG, Entry

SPARE_SERVERS: Final = 2  # servers that start empty, outside the configuration
JOINT_SIZES: Final = (1, 2, 2, 3)  # possible numbers of servers in one request, with joint consensus

ADD_VOTER: Final = "add_voter"
ADD_NONVOTER: Final = "add_nonvoter"
PROMOTE: Final = "promote"
DEMOTE: Final = "demote"
REMOVE: Final = "remove"

Change = tuple[str, str]  # an action and a server


class MembershipCommands(ClientCommands):
    """The commands of a run in which the log also holds configurations of the servers in `names`."""

    def __init__(self, names: Sequence[str]) -> None:
        super().__init__()
        self._names = names

    def entry(self, term: int, command: Any) -> Entry:
        if isinstance(command, dict) and "voters" in command:
            groups = [command.get(key) or () for key in ("voters", "outgoing", "nonvoters")]
            if all(map(self._is_servers, groups)):
                return Entry(term, CONFIG, _configuration(*map(set, groups)))
        return super().entry(term, command)

    def _is_servers(self, group: Any) -> bool:
        return isinstance(group, list | tuple) and all(name in self._names for name in group)


def _configuration(voters: set[str], outgoing: set[str], nonvoters: set[str]) -> Config:
    return Config(
        voters=tuple(sorted(voters)),
        outgoing=tuple(sorted(outgoing)),
        learners=tuple(sorted(nonvoters - voters - outgoing)),
        learners_next=tuple(sorted((nonvoters - voters) & outgoing)),
        servers=tuple(Server(name, name) for name in sorted(voters | outgoing | nonvoters)),
    )


def eligible_servers(cluster: UserCluster, config: Config) -> list[str]:
    """Return the servers that a change to `config` can affect. If removals are permanent, former members can't."""
    names = [*cluster.members.voters, *cluster.spares]
    if PERMANENT_REMOVAL not in cluster.user.facts:
        return names
    history = [cluster.members, *(entry.data for entry in cluster.applied if isinstance(entry.data, Config))]
    former_members = {name for earlier in history for name in earlier.members()} - {*config.members()}
    return [name for name in names if name not in former_members]


def draw_changes(rng: Random, config: Config, names: Sequence[str], features: Collection[str]) -> list[Change]:
    """Choose changes that are valid in `config`. They affect different servers, and leave at least one voter."""
    count = rng.choice(JOINT_SIZES) if JOINT in features else 1
    voter_count = len(config.voters)
    changes: list[Change] = []
    for name in rng.sample(names, len(names)):
        is_voter = name in config.voters
        if len(changes) == count or (is_voter and voter_count == 1):
            continue
        action = rng.choice(_actions(config, name, has_nonvoters=NONVOTERS in features))
        voter_count += (action in (ADD_VOTER, PROMOTE)) - is_voter
        changes.append((action, name))
    return changes


def _actions(config: Config, name: str, *, has_nonvoters: bool) -> tuple[str, ...]:
    if name in config.voters:
        return (DEMOTE, REMOVE) if has_nonvoters else (REMOVE,)
    if is_nonvoter(config, name):
        return PROMOTE, PROMOTE, REMOVE
    return (ADD_VOTER, ADD_NONVOTER) if has_nonvoters else (ADD_VOTER,)


def is_nonvoter(config: Config, name: str) -> bool:
    return name in config.learners or name in config.learners_next
