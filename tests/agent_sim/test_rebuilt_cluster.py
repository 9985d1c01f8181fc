"""Servers without data start a new cluster only if no server has data from the earlier one."""

import pytest

from raftsim.agent_sim.world import AgentWorld
from tests.agent.rebuilds import WAYS
from tests.agent_sim.steps import FAST_RETRIES, get, put, request, settle, wait_for_output

INITIAL = ["n1", "n2", "n3"]
RETRY_JOIN = "server.server_join.retry_join"


def new_world(way):
    world = AgentWorld(config={**FAST_RETRIES, "server.raft_protocol": 2})
    addresses = [world.rpc_address(name) for name in INITIAL]
    config = {
        "seed address": {RETRY_JOIN: addresses[:1]},
        "complete retry_join": {RETRY_JOIN: addresses},
        "raftsim.servers": {RETRY_JOIN: None, "raftsim.servers": [{"address": address} for address in addresses]},
    }
    for name in INITIAL:
        world.configure(name, config[way])
    return world


def cluster_id(world):
    settle(world)
    (common_id,) = {request(world, name, "/v1/raftsim/status")["cluster_id"] for name in INITIAL}
    return common_id


@pytest.mark.parametrize("survivor", ["n3", "n4"], ids=["initial server", "added server"])
@pytest.mark.parametrize("way", WAYS)
def test_empty_servers_do_not_bootstrap_until_the_last_survivor_is_wiped(way, survivor):
    with new_world(way) as world:
        earlier_id = cluster_id(world)
        world.add("n4", {"server.bootstrap_expect": 0})
        put(world, "old")
        world.run(1)
        assert get(world, "n4") == "old"
        for name in world.names:
            world.crash(name)
        world.restart(survivor)
        for name in INITIAL:
            if name != survivor:
                world.wipe(name)
                world.restart(name)
                wait_for_output(world, name, f"found cluster {earlier_id!r}")
        assert not world.run_until(world.leader, 5)

        world.wipe(survivor)
        world.restart(survivor)
        assert cluster_id(world) != earlier_id
