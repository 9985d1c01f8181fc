"""Gives a new local cluster the model's non-voters, leader, and dead servers."""

from collections.abc import Callable
from typing import Final

from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.product_node import ProductNode
from raftsim.ops.plan.live.local_model import LocalIdentity
from raftsim.ops.plan.live.results import Observation
from raftsim.ops.plan.live.servers import Servers
from raftsim.raft.roles import LEARNER
from raftsim.scenario.model.operator_calls import change_members, transfer_leadership
from raftsim.scenario.model.scenario_model import ScenarioCluster

# Limits the attempts to elect the model's leader. In fair elections, it loses them all less than once in a million.
_ELECTIONS_PER_VOTER: Final = 15
_TRANSFER_S: Final = 5.0


def set_up(servers: Servers, model: ScenarioCluster, within_s: float) -> dict[str, LocalIdentity]:
    """Put the running voters into the model's state, and return the identities of all members.

    Raises ClusterError if a change takes longer than `within_s`.
    """
    setup = _Setup(servers, model, within_s)
    setup.await_voters()
    if model.leader:
        setup.elect(model.leader)
    identities = {name: servers.identity(name) for name in model.names if name not in model.non_voters}
    # Autopilot promotes a non-voter that stays up for a few seconds, so the running ones join last.
    for name in sorted(model.non_voters, key=lambda name: name not in model.down):
        setup.add_non_voter(name)
        identities[name] = servers.identity(name)
        if name in model.down:
            servers.kill(name)
    for name in model.down:
        servers.kill(name)
    for name in model.sealed:
        servers.start(name)
    setup.await_model()
    return identities


class _Setup:
    def __init__(self, servers: Servers, model: ScenarioCluster, within_s: float) -> None:
        self._servers = servers
        self._model = model
        self._within_s = within_s
        self._voters = frozenset(model.names).difference(model.non_voters)

    def await_voters(self) -> Observation:
        return self._await(lambda seen: bool(seen.leader) and seen.voters_up == self._voters, "form a cluster")

    def elect(self, name: str) -> None:
        """Make a server the leader. If the product can't transfer leadership to it, hold elections until it wins."""
        servers = self._servers
        node = servers.node(name)
        can_transfer = not isinstance(node, ProductNode) or "transfer" not in node.lacks
        for _ in range(_ELECTIONS_PER_VOTER * len(self._voters)):
            leader = self.await_voters().leader
            if leader == name:
                return
            if can_transfer and "transfer" in servers.programs.product.procedures:
                servers.send(leader, transfer_leadership(node.plan.id))
                servers.await_observation(lambda seen: seen.leader == name, _TRANSFER_S)
            else:
                servers.kill(leader)
                servers.start(leader)
                servers.unseal(leader)
        raise ClusterError(f"the local servers didn't elect {name}, which is the model's leader")

    def add_non_voter(self, name: str) -> None:
        servers = self._servers
        servers.start(name)
        servers.unseal(name)
        node = servers.node(name)
        if not isinstance(node, ProductNode):  # A product's server joins through its configuration.
            leader = self.await_voters().leader
            servers.send(leader, change_members([(LEARNER, node.plan.id, node.plan.rpc_address)]))
        self._await(lambda seen: name in seen.non_voters & seen.up, f"add {name} as a non-voter")

    def await_model(self) -> None:
        model = self._model
        expected = (self._voters, frozenset(model.non_voters), frozenset(model.names).difference(model.down))

        def matches(seen: Observation) -> bool:
            has_leader = seen.leader == model.leader if model.leader else bool(seen.leader)
            return has_leader and (seen.voters, seen.non_voters, seen.up) == expected

        self._await(matches, "reach the model's state")

    def _await(self, holds: Callable[[Observation], bool], goal: str) -> Observation:
        observation = self._servers.await_observation(holds, self._within_s)
        if not holds(observation):
            raise ClusterError(f"the local servers didn't {goal} within {self._within_s:g} s")
        return observation
