"""How long a new cluster takes to elect its first leader once its servers have connected."""

import pytest

from raftsim.agent_sim.world import AgentWorld
from raftsim.raft.settings import Settings
from raftsim.server.faults.delays import Uniform
from raftsim.server.faults.link_model import NetworkModel
from tests.agent_sim.steps import FAST_RETRIES

FAST = {**FAST_RETRIES, "raftsim.fast_first_election": True}
TIMEOUT_S = Settings().election_timeout_min_s


@pytest.mark.parametrize("seed", range(4))
@pytest.mark.parametrize(("servers", "delay_s"), [(2, 0.002), (3, 0.002), (5, 0.002), (3, 0.02)])
def test_first_leader_is_elected_before_any_timeout(servers, delay_s, seed):
    with AgentWorld(servers, seed=seed, config=FAST, network=NetworkModel(Uniform(delay_s / 4, delay_s))) as world:
        assert world.run_until(world.leader, TIMEOUT_S)


@pytest.mark.parametrize("setting", ["fast_first_election", "fast_failover", "pre_vote"])
def test_first_election_waits_for_a_timeout_without(setting):
    with AgentWorld(config={**FAST, f"raftsim.{setting}": False}) as world:
        assert not world.run_until(world.leader, TIMEOUT_S)
        assert world.run_until(world.leader, 5)


def test_first_election_still_waits_for_every_initial_server():
    with AgentWorld(config=FAST, down=("n3",)) as world:
        assert not world.run_until(world.leader, 3)
        world.servers["n3"].start()
        assert world.run_until(world.leader, 5)
