"""An agent that restarts without a quorum serves everything that it had applied, or nothing."""

import json

import pytest

from raftsim.agent.peers_json import PEERS_JSON
from raftsim.agent_sim.disk import SERVER_DIR
from raftsim.agent_sim.world import AgentWorld
from tests.agent_sim.steps import get, put, request, settle, wait_for


@pytest.fixture
def world():
    with AgentWorld(seed=1) as world:
        yield world


def stop_alone(world, survivor):
    for name in world.names:
        if name != survivor:
            world.crash(name)
    world.stop(survivor)
    wait_for(world, lambda: world.servers[survivor].process is None, 30)


def stale_read_after_restart(world, name):
    async def program(context):
        async with context.http() as http, http.get(world.url(name) + "/v1/var/key?stale") as response:
            return await response.text()

    world.restart(name)
    world.run(0.5)
    return world.call(program)


def test_clean_shutdown_covers_entries_that_were_applied_before_their_sync(world):
    _, survivor, _ = settle(world)
    world.disk(survivor).stall(1)
    put(world, "second")
    world.run(0.3)
    assert get(world, survivor, "key?stale") == "second"
    stop_alone(world, survivor)
    world.power_off(survivor)
    assert "second" in stale_read_after_restart(world, survivor)
    assert request(world, survivor, "/v1/operator/snapshot?stale")


@pytest.mark.parametrize("fault", ["fill", "cut_power"])
def test_shutdown_that_cannot_store_the_commit_index_is_like_a_crash(world, fault):
    survivor, *_ = settle(world)
    getattr(world.disk(survivor), fault)(0)
    stop_alone(world, survivor)
    assert ("failed to store the commit index" in world.output(survivor)) == (fault == "fill")
    world.disk(survivor).repair()
    assert "hasn't caught up" in stale_read_after_restart(world, survivor)


def test_forced_recovery_discards_the_commit_index(world):
    """The new history's leader may be another survivor that lacks some committed entries."""
    survivor, other, _ = settle(world)
    stop_alone(world, survivor)
    peers = json.dumps([world.rpc_address(survivor), world.rpc_address(other)])
    world.disk(survivor).files.write(SERVER_DIR / "raft" / PEERS_JSON, peers.encode())
    assert "hasn't caught up" in stale_read_after_restart(world, survivor)
    assert world.status(survivor)["commit_index"] == 0
