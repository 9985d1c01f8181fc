"""A server is added under the address that it advertises, whatever address the operator knows it by."""

import pytest

from raftsim.agent_sim.world import AgentWorld
from tests.agent_sim.steps import settle, wait_for

WAITS = {"raftsim.join": True, "server.bootstrap_expect": 0, "server.server_join.retry_join": []}


def add(world, member, address):
    async def program(context):
        body = {"changes": [{"op": "non-voter", "address": address}]}
        async with context.http() as http, http.put(f"{world.url(member)}/v1/raftsim/members", json=body) as response:
            return response.status, await response.text()

    return world.call(program)


def config(world, name):
    return world.servers[name].agent.node.parts.raft.config


@pytest.mark.parametrize("receiver", [0, 1], ids=["leader", "follower"])
def test_server_is_added_under_its_own_address(receiver):
    with AgentWorld() as world:
        names = settle(world)
        world.add("n4", WAITS)
        world.run(1)
        alias = f"{world.hostname('n4')}:4647"
        assert alias != world.rpc_address("n4")
        assert add(world, names[receiver], alias) == (200, "")
        assert config(world, names[0]).learners == (world.rpc_address("n4"),)
        wait_for(world, lambda: world.status("n4")["commit_index"] > 1, 10)


def test_member_is_not_added_again_or_demoted():
    with AgentWorld() as world:
        leader, follower, _ = settle(world)
        before = config(world, leader)
        status, text = add(world, leader, f"{world.hostname(follower)}:4647")
        assert (status, config(world, leader)) == (400, before)
        assert f"already a member, as {world.rpc_address(follower)}" in text


def test_http_address_is_refused():
    with AgentWorld() as world:
        leader, follower, _ = settle(world)
        status, text = add(world, leader, world.url(follower).removeprefix("http://"))
        assert (status, config(world, leader).learners) == (400, ())
        assert "HTTP" in text


@pytest.mark.parametrize("fault", ["crash", "pause"])
def test_silent_server_is_added_as_named(fault):
    with AgentWorld() as world:
        leader = settle(world)[0]
        world.add("n4", WAITS)
        world.run(1)
        getattr(world, fault)("n4")
        alias = f"{world.hostname('n4')}:4647"
        assert add(world, leader, alias) == (200, "")
        assert config(world, leader).learners == (alias,)
