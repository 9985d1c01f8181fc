"""A recovery makes every survivor a founder, so the configuration can't tell two disks of one server apart."""

import pytest

from raftsim.agent_sim.world import AgentWorld
from tests.agent_sim.steps import FAST_RETRIES, get, put, recover, settle, voters, wait_for, write_peers_json


@pytest.mark.parametrize("witness_starts_late", [False, True])
def test_second_disk_of_a_survivor_does_not_share_its_vote(witness_starts_late):
    with AgentWorld(config=FAST_RETRIES) as world:
        settle(world)
        spare_disk = world.detach_disk("n2")
        world.restart("n2")
        world.run(10)
        wait_for(world, lambda: len(voters(world, "n2")) == 3, 30)
        recover(world, *world.names)
        if witness_starts_late:
            world.power_off("n3")
            get(world, "n1")
            world.restart("n3")
        get(world, "n3")
        world.run(1)
        world.power_off("n3")
        put(world, "second")
        world.power_off("n1")

        recovered_disk = world.attach_disk("n2", spare_disk)
        write_peers_json(world, "n2", world.names)
        world.restart("n3")
        world.restart("n2")
        world.run(5)
        assert world.leader() is None
        assert "replaced before" in world.servers["n2"].halted

        world.attach_disk("n2", recovered_disk)
        world.restart("n2")
        assert get(world, "n3") == "second"


def test_disk_that_replaced_an_initial_server_takes_part_in_a_recovery():
    with AgentWorld(config=FAST_RETRIES) as world:
        settle(world)
        world.wipe("n2")
        world.restart("n2")
        world.run(10)
        recover(world, "n1", "n2")
        assert get(world, "n2") == "first"
