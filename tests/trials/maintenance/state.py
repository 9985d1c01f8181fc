"""A measured state of the cluster, and its comparison with the effect that a runbook states."""

from collections.abc import Mapping
from dataclasses import dataclass

from tests.trials.cluster import Json


@dataclass(frozen=True)
class State:
    """The cluster right after it committed a write. Servers are identified by their index."""

    leader: int
    voters: list[int]
    non_voters: list[int]
    replicating: list[int]  # The members that received the write.
    tolerance: int  # How many more voters can fail. An entry for a server's former ID is a voter that has failed.

    @property
    def members(self) -> list[int]:
        return self.voters + self.non_voters

    @property
    def replicating_voters(self) -> list[int]:
        return [server for server in self.voters if server in self.replicating]


def unmet_expectations(expect: Json, state: State | None, indexes: Mapping[str, int], product: str) -> list[str]:
    """Return the parts of a runbook's stated effect that don't hold. `indexes` maps its names to real servers."""
    if state is None:
        return ["writes don't commit"]
    requirements = {
        "voters": (state.voters, "isn't a voter"),
        # Autopilot can promote a server before anyone sees it as a non-voter.
        "non_voters": (state.non_voters if product == "etcd" else state.members, "isn't a non-voter"),
        "up": (state.replicating, "doesn't replicate"),
        "caught_up": (state.replicating, "hasn't caught up"),
        "absent": ([index for index in indexes.values() if index not in state.members], "is still a member"),
    }
    problems = [
        f"{name} {problem}" if name in indexes else f"{name} isn't a real server"
        for key, (servers, problem) in requirements.items()
        for name in expect.get(key, [])
        if indexes.get(name) not in servers
    ]
    leader = expect.get("leader", "any")
    if leader != "any" and indexes.get(leader) != state.leader:
        problems.append(f"{leader} isn't the leader")
    return problems
