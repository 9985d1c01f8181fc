"""`retry_max` and `start_join` don't interrupt agents that are agreeing on a cluster ID."""

from raftsim.agent_sim.world import AgentWorld
from tests.agent_sim.steps import request, wait_for, wait_for_output

START_JOIN = "server.server_join.start_join"
RETRY_JOIN = "server.server_join.retry_join"


def stopped_servers(count, protocol=2):
    names = [f"n{number + 1}" for number in range(count)]
    return AgentWorld(names, down=names, config={"server.raft_protocol": protocol, RETRY_JOIN: None})


def addresses(world):
    return [world.rpc_address(name) for name in world.names]


def start(world, name, config):
    world.configure(name, config)
    world.restart(name)


def wait_for_leader(world):
    wait_for(world, world.leader, 60)
    for name in world.names:
        assert request(world, name, "/v1/status/leader") == world.rpc_address(world.leader())


def test_server_with_a_complete_list_waits_for_a_late_server():
    with stopped_servers(3) as world:
        start(world, "n1", {RETRY_JOIN: addresses(world)})
        wait_for_output(world, "n1", "found 1 of 3 servers")
        start(world, "n2", {START_JOIN: addresses(world)})
        wait_for_output(world, "n2", "found 2 of 3 servers")
        start(world, "n3", {START_JOIN: addresses(world)})
        wait_for_leader(world)


def test_start_join_fails_if_no_peer_is_reachable():
    with stopped_servers(3) as world:
        start(world, "n1", {START_JOIN: addresses(world)})
        wait_for(world, lambda: not world.is_up("n1"), 60)
        assert world.servers["n1"].exit_code == 1
        assert "gave up after 1 attempt:" in world.output("n1")


def test_one_attempt_is_enough_if_the_other_server_is_the_coordinator():
    with stopped_servers(2, protocol=3) as world:
        start(world, "n1", {"server.server_join.retry_interval": "200ms"})
        wait_for_output(world, "n1", "found 1 of 2 servers")
        start(world, "n2", {START_JOIN: addresses(world)[:1]})
        wait_for_leader(world)


def test_listed_server_whose_start_join_is_its_own_address_waits():
    with stopped_servers(2) as world:
        listed = addresses(world)
        config = {START_JOIN: listed[:1], "raftsim.servers": [{"address": address} for address in listed]}
        start(world, "n1", config)
        wait_for_output(world, "n1", "found 1 of 2 servers")
        start(world, "n2", config)
        wait_for_leader(world)
