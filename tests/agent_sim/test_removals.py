"""A removal is safe and stays in effect, and a removed server returns only in the cases that the manual lists."""

import json
from math import inf

import pytest

from raftsim.agent_sim.disk import LOG_DIR
from raftsim.agent_sim.world import AgentWorld
from raftsim.faults.kinds import disks, links, processes
from raftsim.server.storage import peer_protocols
from tests.agent_sim.steps import FAST_RETRIES, get, put, request, settle, voters, wait_for
from tests.agent_sim.test_joining import NAMES, RETRY_JOIN, join, peers

CONFIG = {**FAST_RETRIES, "raftsim.dead_after": "5s"}
HEALTH = "/v1/operator/autopilot/health"


def remove(world, leader, name):
    async def program(context):
        url = f"{world.url(leader)}/v1/operator/raft/peer?address={world.rpc_address(name)}"
        async with context.http() as http, http.delete(url) as response:
            return response.ok, await response.text()

    ok, text = world.call(program)
    assert ok, text


def broken_link(first, second):
    return links.CutLinks(frozenset({(first, second), (second, first)}))


def removal_causes(world, name):
    return [removal.cause for removal in world.servers[name].agent.node.parts.raft.config.removed]


@pytest.mark.parametrize("target", [0, 1], ids=["leader", "follower"])
def test_responding_server_stays_out_until_it_restarts(target):
    with AgentWorld(config=CONFIG) as world:
        names = settle(world)
        removed, member = names[target], names[2]
        remove(world, member, removed)
        for fault in (processes.Pause(removed), links.Isolate(removed)):
            world.run(0.5)
            row = world.faults.try_inject(fault)
            world.run(6)
            world.faults.clear([row])
            world.run(3)
        assert len(peers(world, member)) == 2
        assert removal_causes(world, member) == ["requested"]
        world.crash(removed)
        world.restart(removed)
        wait_for(world, lambda: len(peers(world, member)) == 3, 5)


def test_join_retry_from_the_start_does_not_undo_a_removal():
    config = {"server.server_join.retry_interval": "12s"}
    with AgentWorld(config=config) as world:
        settle(world)
        for name in NAMES:
            world.crash(name)
        for name in NAMES:
            world.restart(name)
            world.run(1)
        settle(world)
        remove(world, "n2", "n1")
        world.run(12)
        assert len(peers(world, "n2")) == 2


@pytest.mark.parametrize("asks_member", [False, True])
def test_server_join_ends_the_exclusion(asks_member):
    with AgentWorld(config=CONFIG) as world:
        leader, removed, _ = settle(world)
        remove(world, leader, removed)
        world.run(4)
        assert world.output(removed).count("stays out until") == 1
        first, second = (leader, removed) if asks_member else (removed, leader)
        assert join(world, first, world.rpc_address(second))["num_joined"] == 1
        world.run(0.5)
        world.pause(removed)
        wait_for(world, lambda: removal_causes(world, leader) == ["dead"], 10)
        world.resume(removed)
        wait_for(world, lambda: len(peers(world, leader)) == 3, 5)


@pytest.mark.parametrize(
    ("fault", "before_s", "returns"),
    [
        ("pause", 0, True),
        ("isolate", 0, True),
        ("stall", 6, True),
        ("stall", 0, False),
        ("link", 0, False),
        ("link", 6, False),
    ],
)
def test_removal_during_a_fault(fault, before_s, returns):
    with AgentWorld(config={**CONFIG, "raftsim.autopilot": False}) as world:
        leader, removed, _ = settle(world)
        faults = {
            "pause": processes.Pause(removed),
            "isolate": links.Isolate(removed),
            "stall": disks.StallDisk(removed, inf),
            "link": broken_link(leader, removed),
        }
        world.faults.try_inject(faults[fault])
        request(world, leader, "/v1/var/key", "PUT", '{"Items": {"value": "second"}}')
        world.run(before_s)
        remove(world, leader, removed)
        world.run(4)
        assert len(peers(world, leader)) == 2
        world.faults.clear(world.faults.rows)
        world.run(10)
        assert (len(peers(world, leader)) == 3) == returns


def test_refused_server_returns_even_if_it_missed_that_it_was_added_back():
    with AgentWorld(config=CONFIG) as world:
        leader, removed, _ = settle(world)
        remove(world, leader, removed)
        world.run(4)
        world.faults.try_inject(links.Isolate(removed))
        change = {"op": "non-voter", "id": world.rpc_address(removed), "address": world.rpc_address(removed)}
        request(world, leader, "/v1/raftsim/members", "PUT", json.dumps({"changes": [change]}))
        wait_for(world, lambda: removal_causes(world, leader) == ["dead"], 10)
        world.power_off(leader)  # This discards the entries that TCP would still deliver.
        world.restart(leader)
        world.run(3)
        world.faults.clear(world.faults.rows)
        wait_for(world, lambda: len(peers(world, leader)) == 3, 35)


def test_one_broken_link_does_not_cost_a_vote():
    with AgentWorld(config=CONFIG) as world:
        leader, cut, other = settle(world)
        world.faults.try_inject(broken_link(leader, cut))
        world.run(12)
        assert voters(world, leader) == NAMES
        world.crash(leader)
        assert get(world, other) == "first"


def test_broken_link_between_followers_lowers_the_failure_tolerance():
    with AgentWorld() as world:
        leader, first, second = settle(world)
        assert request(world, leader, HEALTH)["FailureTolerance"] == 1
        world.faults.try_inject(broken_link(first, second))
        world.run(4.5)
        assert request(world, leader, HEALTH)["FailureTolerance"] == 0
        world.faults.clear(world.faults.rows)
        wait_for(world, lambda: request(world, leader, HEALTH)["FailureTolerance"] == 1, 10)


def test_removal_is_refused_while_it_depends_on_a_lagging_voter():
    with AgentWorld() as world:
        leader, healthy, slow = settle(world)
        world.faults.try_inject(links.ChangeLinks(frozenset({(leader, slow)}), {"bytes_per_s": 50_000}))
        put(world, "x" * 20_000, *map(str, range(30)))
        with pytest.raises(AssertionError, match="isn't keeping up with the log"):
            remove(world, leader, healthy)
        world.run(12)
        assert voters(world, leader) == NAMES
        remove(world, leader, healthy)


def test_servers_with_data_wait_for_each_other_despite_start_join():
    with AgentWorld() as world:
        settle(world)
        for name in NAMES:
            world.crash(name)
        for name in NAMES:
            world.configure(name, {RETRY_JOIN: None, "server.server_join.start_join": [*map(world.rpc_address, NAMES)]})
            world.restart(name)
            world.run(3)
        assert [get(world, name) for name in NAMES] == ["first"] * 3


@pytest.mark.parametrize(
    ("peer_protocol", "is_corrupt", "is_older"), [(11, False, False), (10, False, True), (10, True, False)]
)
def test_full_restart_keeps_what_is_known_about_a_missing_members_release(peer_protocol, is_corrupt, is_older):
    with AgentWorld(5, config=FAST_RETRIES) as world:
        settle(world)
        world.crash("n5")
        world.configure("n5", {"raftsim.peer_protocol": peer_protocol})
        world.restart("n5")
        world.run(2)
        for _ in range(2):
            for name in world.names:
                world.power_off(name)
            for name in world.names[:4]:
                if is_corrupt:
                    world.disk(name).files.write(LOG_DIR / "peer-protocols.tmp", b"garbage")
                world.restart(name)
            world.run(2)
        assert world.servers["n1"].agent.node.parts.gate.has_member_before(11) == is_older


def test_member_adds_the_replacement_for_a_server_that_autopilot_removed():
    with AgentWorld(config=CONFIG) as world:
        leader, dead, member = settle(world)
        world.wipe(dead)
        wait_for(world, lambda: removal_causes(world, leader) == ["dead"], 10)
        world.configure(dead, {RETRY_JOIN: None, "server.bootstrap_expect": 0, "raftsim.join": True})
        world.restart(dead)
        world.run(1)
        world.crash(member)
        world.restart(member)
        wait_for(world, lambda: len(peers(world, leader)) == 3, 10)


def test_server_keeps_running_and_retries_if_it_cannot_store_a_peers_protocol():
    with AgentWorld() as world:
        leader, name, rolled_back = settle(world)
        directory = world.disk(name).files.directory(LOG_DIR)
        world.run(1)
        fault = world.faults.inject(disks.FailDisk(name, "create"))
        world.crash(rolled_back)
        world.configure(rolled_back, {"raftsim.peer_protocol": 10})
        world.restart(rolled_back)
        world.run(2)
        assert world.is_up(name)
        assert peer_protocols.read(directory) == {}
        world.faults.clear([fault])
        world.run(2)
        assert peer_protocols.read(directory) == {world.rpc_address(leader): 11, world.rpc_address(rolled_back): 10}
