"""Choose the servers that stay down while the others have to serve."""

from random import Random
from typing import Final

from raftsim.grader.progress.cluster_state import ClusterState

LEADER_SHARE: Final = 0.7  # of the minorities, which start with the leader
SINGLE_SHARE: Final = 0.2  # of the minorities, which have only one server


def choose_minority(state: ClusterState, rng: Random) -> list[str]:
    """Return servers that the cluster should be able to do without, which is usually as many as possible."""
    names = rng.sample([*state.servers], len(state.servers))
    starts_with_leader = rng.random() < LEADER_SHARE
    limit = 1 if rng.random() < SINGLE_SHARE else len(names)
    if leader := state.leader:
        names.remove(leader.name)
        names.insert(0 if starts_with_leader else len(names), leader.name)
    minority: list[str] = []
    for name in names:
        if len(minority) < limit and state.servers[name].is_up and state.without([*minority, name]).should_progress():
            minority.append(name)
    return sorted(minority)
