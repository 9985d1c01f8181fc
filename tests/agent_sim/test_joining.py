"""Agents find their cluster again after a removal, a move, or a wipe."""

import uuid

import pytest

from raftsim.agent_sim.world import AgentWorld
from tests.agent_sim.steps import FAST_RETRIES, get, request, settle, voters, wait_for, wait_for_output

NAMES = ["n1", "n2", "n3"]
RETRY_JOIN = "server.server_join.retry_join"
CONFIG = {**FAST_RETRIES, "server.raft_protocol": 3}


def join(world, name, *addresses):
    return request(world, name, "/v1/agent/join?" + "&".join(f"address={address}" for address in addresses), "PUT")


def peers(world, name):
    return sorted(request(world, name, "/v1/status/peers"))


@pytest.mark.parametrize("protocol", [2, 3])
def test_server_removed_while_down_or_paused_rejoins(protocol):
    """All servers share one list, as in docs/deploy, and no server recognizes its own entry in it."""
    timers = {"raftsim.dead_after": "3s", "autopilot.server_stabilization_time": "1s"}
    with AgentWorld(config={**CONFIG, **timers, "server.raft_protocol": protocol}, down=NAMES) as world:
        initial = [{"name": name, "address": world.rpc_address(name)} for name in NAMES]
        if protocol == 3:
            initial = [{**server, "id": str(uuid.UUID(int=number))} for number, server in enumerate(initial, 1)]
        hostnames = [f"{world.hostname(name)}:4647" for name in NAMES]
        for name in NAMES:
            world.configure(name, {"raftsim.servers": initial, RETRY_JOIN: hostnames})
            world.restart(name)
        settle(world)
        for fail, repair in ((world.stop, world.restart), (world.pause, world.resume)):
            fail("n3")
            wait_for(world, lambda: voters(world, "n1") == ["n1", "n2"], 60)
            repair("n3")
            wait_for(world, lambda: voters(world, "n1") == NAMES, 60)


def test_all_servers_restart_at_new_addresses():
    with AgentWorld(config=CONFIG) as world:
        settle(world)
        before = peers(world, "n1")
        for name in NAMES:
            world.move(name)
        for name in NAMES:
            world.configure(name, {})  # This updates `retry_join`.
            world.restart(name)
        wait_for(world, world.leader, 60)
        wait_for(world, lambda: peers(world, "n1") == sorted(map(world.rpc_address, NAMES)) != before, 60)
        assert voters(world, "n1") == NAMES
        assert get(world, "n1") == "first"


def test_wiped_server_without_retry_join_rejoins_with_its_new_id():
    with AgentWorld(config={**CONFIG, RETRY_JOIN: None}) as world:
        world.run(1)
        # Join from n1, so that the other servers have no address to announce themselves to.
        join(world, "n1", world.rpc_address("n2"), world.rpc_address("n3"))
        settle(world)
        old_id = world.status("n1")["id"]
        world.wipe("n1")
        world.restart("n1")
        world.run(1)
        wait_for(world, lambda: request(world, "n1", "/v1/raftsim/status")["leader"], 60)
        new_id = world.status("n1")["id"]
        assert new_id != old_id
        assert new_id in [server["id"] for server in request(world, "n2", "/v1/raftsim/members")["servers"]]
        assert len(peers(world, "n1")) == 3


def test_member_tries_every_address_of_a_hostname():
    names = [*NAMES, "n4"]
    with AgentWorld(
        names, config={**FAST_RETRIES, RETRY_JOIN: None, "server.bootstrap_expect": 0}, down=names
    ) as world:
        world.dns.publish("servers", *(world.servers[name].ip for name in NAMES))
        world.dns.publish("new", *(world.servers[name].ip for name in ("n1", "n3", "n4")))
        world.restart("n2")
        wait_for_output(world, "n2", "agent started")
        world.configure("n1", {"server.bootstrap_expect": 1, RETRY_JOIN: ["servers:4647", "misspelled:4647"]})
        world.restart("n1")
        wait_for_output(world, "n1", "joining: failed to resolve misspelled:4647: ")
        wait_for(world, lambda: world.rpc_address("n2") in peers(world, "n1"), 60)
        world.restart("n3")
        wait_for_output(world, "n3", "agent started")
        assert join(world, "n1", "new:4647")["num_joined"] == 2
        assert world.rpc_address("n3") in peers(world, "n1")
        assert "failed to resolve nope: " in join(world, "n1", "nope")["error"]


@pytest.mark.parametrize("delay_s", [0, 0.5, 1, 1.5])  # Autopilot checks every 2 s, so this varies the pause's length.
@pytest.mark.parametrize("dead_after_s", [2.1, 3])
def test_server_rejoins_after_the_shortest_pause_that_gets_it_removed(dead_after_s, delay_s):
    with AgentWorld(config={**CONFIG, "raftsim.dead_after": f"{dead_after_s}s"}) as world:
        leader, follower, _ = settle(world)
        world.run(2 + delay_s)
        world.pause(follower)
        wait_for(world, lambda: len(peers(world, leader)) == 2, 10)
        world.resume(follower)
        wait_for(world, lambda: len(peers(world, leader)) == 3, 10)
