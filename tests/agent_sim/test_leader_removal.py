"""Writes that are in flight while the leader is removed."""

import asyncio
from itertools import count

import pytest

from raftsim.agent_sim.world import AgentWorld
from tests.agent_sim.steps import request, settle


def keep_writing_to(world, name, results):
    async def program(context):
        async with context.http() as http:
            for number in count():
                started = world.now
                async with http.put(f"{world.url(name)}/v1/var/{name}", json={"Items": {"n": str(number)}}) as response:
                    results.append((response.status, await response.text(), world.now - started))
                await asyncio.sleep(0.001)

    world.spawn(program, f"writer-{name}")


@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("servers", [2, 3, 5])
def test_writes_to_the_remaining_servers_neither_fail_nor_wait_for_a_timeout(servers, seed):
    with AgentWorld(servers, seed=seed) as world:
        leader, *followers = settle(world)
        results = []
        for name in followers:
            keep_writing_to(world, name, results)
        world.run(0.05)
        request(world, followers[0], f"/v1/operator/raft/peer?address={world.rpc_address(leader)}", "DELETE")
        world.run(0.2)
        assert world.leader() in followers
        world.run(0.1)
        assert [text for status, text, _ in results if status != 200] == []
        assert max(duration_s for *_, duration_s in results) < 0.1
