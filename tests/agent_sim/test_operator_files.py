"""Snapshot transfers and ACL resets use the simulated disk."""

import json
import re

import aiohttp
import pytest

from raftsim.agent.acl_settings import RESET_FILE
from raftsim.agent_sim.disk import SERVER_DIR
from raftsim.agent_sim.world import AgentWorld
from tests.agent_sim.steps import get, put, repair, request, settle

SNAPSHOT = "/v1/operator/snapshot"


def attempt(world, method, path, data=None):
    """Return the status and text of n1's response, or None if there's no response."""

    async def program(context):
        async with context.http(timeout=aiohttp.ClientTimeout(1)) as http:
            try:
                async with http.request(method, world.url("n1") + path, data=data) as response:
                    return response.status, await response.text()
            except TimeoutError:
                return None

    return world.call(program)


@pytest.mark.parametrize("method", ["GET", "PUT"])
def test_snapshot_transfer_needs_free_space(method):
    with AgentWorld(1) as world:
        settle(world)
        world.disk("n1").fill(0)
        status, text = attempt(world, method, SNAPSHOT, b"archive")
    assert status == 500
    assert "No space left" in text


def test_power_loss_during_restore_keeps_one_state():
    with AgentWorld(1) as world:
        put(world, "saved", "a", "b")
        archive = request(world, "n1", SNAPSHOT)
        for after in range(0, 5000, 200):
            put(world, "newer", "a", "b")
            world.disk("n1").cut_power(after)
            if attempt(world, "PUT", SNAPSHOT, archive):
                break
            world.restart("n1")
            world.run(1)
            assert get(world, "n1", "a") == get(world, "n1", "b")
        assert after > len(archive)
        repair(world)  # The power loss may still be pending.
        world.run(1)
        assert get(world, "n1", "a") == "saved"


def test_acls_are_enforced_and_can_be_reset():
    with AgentWorld(config={"acl.enabled": True}) as world:
        world.run(3)
        token = request(world, "n2", "/v1/acl/bootstrap", "POST")["SecretID"]
        request(world, "n3", "/v1/var/key", "PUT", b'{"Items": {"value": "first"}}', token)
        assert attempt(world, "GET", "/v1/var/key")[0] == 403
        _, text = attempt(world, "POST", "/v1/acl/bootstrap")
        for name in world.names:
            world.disk(name).files.write(SERVER_DIR / RESET_FILE, re.search(r"index: (\d+)", text)[1].encode())
        token = request(world, "n1", "/v1/acl/bootstrap", "POST")["SecretID"]
        assert request(world, "n1", "/v1/var/key", token=token)["Items"] == {"value": "first"}


def test_restore_through_a_joining_server_keeps_the_current_lock_holder():
    def change_lock(operation, **lock):
        return request(world, "n1", f"/v1/var/job?lock-{operation}", "PUT", json.dumps({"Lock": lock}))

    with AgentWorld(1) as world:
        settle(world)
        earlier_holder = change_lock("acquire", TTL="1m")["Lock"]["ID"]
        archive = request(world, "n1", SNAPSHOT)
        change_lock("release", ID=earlier_holder)
        holder = change_lock("acquire", TTL="1m")["Lock"]["ID"]
        world.pause("n1")
        world.add("n2", {"server.bootstrap_expect": 0})
        world.run(0.2)
        assert world.servers["n2"].agent.is_waiting
        world.timeline.at(world.now + 0.2, world.resume, "n1")
        request(world, "n2", SNAPSHOT, "PUT", archive)
        assert change_lock("renew", ID=holder)["Lock"]["ID"] == holder
