"""Two running servers with one name get a warning."""

from raftsim.agent_sim.world import AgentWorld
from tests.agent_sim.steps import settle

WARNING = "is also named"


def test_both_servers_warn_once_until_one_is_renamed():
    with AgentWorld(3) as world:
        settle(world)
        world.add("n4", {"name": "n2"})
        world.run(20)
        assert [world.output(name).count(WARNING) for name in world.names] == [0, 1, 0, 1]
        assert f"[WARN]  raftsim.agent: the server at {world.rpc_address('n4')} {WARNING} n2.global" in world.output(
            "n2"
        )

        world.stop("n4")
        world.configure("n4", {"name": "n4"})
        world.restart("n4")
        world.run(20)
        assert world.is_up("n4")
        assert [world.output(name).count(WARNING) for name in world.names] == [0, 1, 0, 1]


def test_replacement_can_reuse_the_name_of_a_dead_server():
    with AgentWorld(3, config={"server.raft_protocol": 3}) as world:
        *_, follower = settle(world)
        world.power_off(follower)
        world.add("n4", {"name": follower})
        world.run(20)
        assert not any(WARNING in world.output(name) for name in world.names)
