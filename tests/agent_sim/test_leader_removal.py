"""Writes that are in flight while the leader is removed or replaced."""

import asyncio
import json
from itertools import count

import pytest

from raftsim.agent_sim.world import AgentWorld
from raftsim.server.faults.delays import Uniform
from raftsim.server.faults.link_model import NetworkModel
from raftsim.sim.disk import DiskModel
from tests.agent_sim.steps import keep_writing, request, settle

SLOW_LINKS = NetworkModel(Uniform(0.005, 0.02))


def keep_writing_to(world, name, results, writer=""):
    async def program(context):
        async with context.http() as http:
            for number in count():
                started = world.now
                async with http.put(f"{world.url(name)}/v1/var/{name}", json={"Items": {"n": str(number)}}) as response:
                    results.append((response.status, await response.text(), world.now - started))
                await asyncio.sleep(0.001)

    world.spawn(program, f"writer-{name}{writer}")


def remove(world, name, via):
    request(world, via, f"/v1/operator/raft/peer?address={world.rpc_address(name)}", "DELETE")


def demote(world, name, via):
    changes = [{"op": "non-voter", "id": world.rpc_address(name), "address": world.rpc_address(name)}]
    request(world, via, "/v1/raftsim/members", "PUT", json.dumps({"changes": changes}))


def transfer(world, _name, via):
    request(world, via, f"/v1/operator/raft/transfer-leadership?address={world.rpc_address(via)}", "PUT")


@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("servers", [2, 3, 5])
def test_writes_to_the_remaining_servers_neither_fail_nor_wait_for_a_timeout(servers, seed):
    with AgentWorld(servers, seed=seed) as world:
        leader, *followers = settle(world)
        results = []
        for name in followers:
            keep_writing_to(world, name, results)
        world.run(0.05)
        remove(world, leader, followers[0])
        world.run(0.2)
        assert world.leader() in followers
        world.run(0.1)
        assert [text for status, text, _ in results if status != 200] == []
        assert max(duration_s for *_, duration_s in results) < 0.1


@pytest.mark.parametrize("sync_s", [0.001, 0.2])
@pytest.mark.parametrize(("servers", "change"), [(3, remove), (5, remove), (5, demote), (3, transfer), (5, transfer)])
def test_forwarded_writes_succeed_during_a_slow_change_of_leader(servers, change, sync_s):
    with AgentWorld(servers, seed=1, network=SLOW_LINKS, disk=DiskModel(sync_s / 4, sync_s)) as world:
        leader, *followers = settle(world)
        results = []
        for writer in range(4):
            keep_writing_to(world, followers[writer % len(followers)], results, writer)
        world.run(0.2)
        change(world, leader, followers[0])
        world.run(1 + 5 * sync_s)
        assert world.leader() in followers
        assert [text for status, text, _ in results if status != 200] == []


@pytest.mark.parametrize("seed", range(3))
def test_transfer_fails_no_write_that_is_still_uncommitted(seed):
    """The target can have the whole log before a quorum of five does."""
    with AgentWorld(5, seed=seed, network=SLOW_LINKS) as world:
        leader, target, *others = settle(world)
        for name in others:
            world.disk(name).stall(0.4)
        results = []
        keep_writing_to(world, leader, results)
        keep_writing_to(world, others[0], results)
        world.run(0.1)
        transfer(world, leader, target)
        world.run(1)
        assert [text for status, text, _ in results if status != 200] == []


def test_removed_leader_passes_on_the_writes_that_it_held():
    with AgentWorld(3, seed=1, network=SLOW_LINKS) as world:
        leader, follower, _ = settle(world)
        raft = world.servers[leader].agent.node
        outcomes = []

        async def write_during_handover(context):
            async with context.http() as http:
                await http.get(f"{world.url(leader)}/v1/status/leader")
                while len(raft.status(measured=False)["configuration"]["servers"]) == 3:  # noqa: ASYNC110
                    await asyncio.sleep(0.001)
                async with http.put(f"{world.url(leader)}/v1/var/held", json={"Items": {"n": "1"}}) as response:
                    outcomes.append(response.status)

        world.disk(leader).slow(100)
        world.spawn(write_during_handover, "writer")
        world.run(0.2)
        remove(world, leader, follower)
        world.run(1)
        assert outcomes == [200]
        assert request(world, follower, "/v1/var/held")["Items"] == {"n": "1"}


@pytest.mark.parametrize("seed", range(3))
def test_client_leaves_a_removed_leader_without_waiting(seed):
    with AgentWorld(3, seed=seed) as world:
        leader, follower, _ = settle(world)
        acknowledged = keep_writing(world, 0.01)
        world.run(0.5)
        remove(world, leader, follower)
        before = len(acknowledged)
        assert world.run_until(lambda: len(acknowledged) > before + 5, 1)
        assert acknowledged == list(range(len(acknowledged)))
