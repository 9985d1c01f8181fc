"""A server with a join list never stops asking, and only the leader's current configuration makes a dial count."""

import asyncio
from math import inf

import pytest

from raftsim.agent import agent
from raftsim.agent_sim.world import AgentWorld
from raftsim.faults.kinds import disks, links
from raftsim.network import discovery_port
from tests.agent_sim.steps import FAST_RETRIES, get, put, request, settle, wait_for, wait_for_output
from tests.agent_sim.test_joining import NAMES, RETRY_JOIN, join, peers
from tests.agent_sim.test_removals import broken_link, remove

CONFIG = {**FAST_RETRIES, "server.raft_protocol": 3}


def member_ids(world, name):
    return [server["id"] for server in request(world, name, "/v1/raftsim/members")["servers"]]


def cluster_id(world, name):
    return request(world, name, "/v1/raftsim/status")["cluster_id"]


def give_up_address_of_n3(world):
    """Remove and wipe n3, after so many writes that a new server spends a while in the first configuration."""
    for name in NAMES:
        world.configure(name, {RETRY_JOIN: [world.rpc_address("n1")]})
        world.restart(name)
    settle(world)
    put(world, "x" * 20_000, *map(str, range(12)))
    remove(world, "n1", "n3")
    world.wipe("n3")
    world.run(12)  # The members stop dialing it.


def add_server_that_dials_n3(world):
    world.add_host("n4")
    world.configure("n4", {RETRY_JOIN: [world.rpc_address("n1")]})
    slow_links = frozenset((name, "n4") for name in ("n1", "n2"))
    world.faults.inject(links.ChangeLinks(slow_links, {"bytes_per_s": 50_000}))
    world.restart("n4")
    world.run(15)
    assert world.rpc_address("n4") in peers(world, "n1")


@pytest.mark.parametrize("protocol", [2, 3])
def test_old_configuration_does_not_capture_a_server_of_another_cluster(protocol):
    with AgentWorld(config={**CONFIG, "server.raft_protocol": protocol}, down=NAMES) as world:
        give_up_address_of_n3(world)
        world.add_host("n5")
        for name in ("n3", "n5"):
            join_list = [world.rpc_address("n3"), world.rpc_address("n5")]
            world.configure(name, {"server.bootstrap_expect": 2, RETRY_JOIN: join_list})
        world.restart("n3")
        add_server_that_dials_n3(world)
        assert cluster_id(world, "n3") == ""
        world.restart("n5")
        wait_for(world, lambda: cluster_id(world, "n3"), 10)
        assert cluster_id(world, "n3") != cluster_id(world, "n1")


@pytest.mark.parametrize("settings", [{}, {"raftsim.join": True}], ids=["waits for a join", "waits to be added"])
def test_old_configuration_does_not_bring_back_a_wiped_server(settings):
    with AgentWorld(config=CONFIG, down=NAMES) as world:
        give_up_address_of_n3(world)
        world.configure("n3", {"server.bootstrap_expect": 0, RETRY_JOIN: None, **settings})
        world.restart("n3")
        add_server_that_dials_n3(world)
        assert cluster_id(world, "n3") == ""
        assert world.rpc_address("n3") not in peers(world, "n1")


def test_server_asks_again_after_its_join_is_rolled_back():
    with AgentWorld(config=CONFIG) as world:
        leader, slow, wiped = settle(world)
        world.wipe(wiped)
        world.run(4)
        world.faults.inject(disks.StallDisk(slow, inf))
        world.restart(wiped)
        wait_for_output(world, leader, "rolling back")
        world.run(10)
        world.faults.clear(world.faults.rows)
        wait_for(world, lambda: world.status(wiped)["id"] in member_ids(world, slow), 30)
        assert get(world, wiped) == "first"


def test_server_rejoins_although_its_join_list_once_led_to_itself():
    """The server can't tell its own gossip port from a load balancer that has picked it this time."""
    with AgentWorld(config={**CONFIG, "raftsim.dead_after": "5s"}) as world:
        leader, removed, _ = settle(world)
        world.crash(removed)
        wait_for(world, lambda: len(peers(world, leader)) == 2, 15)
        world.configure(removed, {RETRY_JOIN: [f"{world.servers[removed].ip}:4648"]})
        world.restart(removed)
        wait_for(world, lambda: len(peers(world, leader)) == 3, 10)


def test_old_release_is_told_to_upgrade(monkeypatch):
    with AgentWorld(config=CONFIG) as world:
        leader, follower, _ = settle(world)
        monkeypatch.setattr(agent, "__version__", "0.5.0")
        world.add("n4", {"raftsim.peer_protocol": 10, RETRY_JOIN: [world.rpc_address(follower)]})
        world.run(3)
        assert "Upgrade every server to 0.6.0" in world.output("n4")
        assert "Upgrade every server to 0.6.0" in join(world, leader, world.rpc_address("n4"))["error"]
        assert world.rpc_address("n4") not in peers(world, leader)


def test_server_does_not_bootstrap_with_a_stranger_that_it_dialed_before_it_was_wiped():
    with AgentWorld(config=CONFIG) as world:
        settle(world)
        world.crash("n2")
        world.wipe("n3")
        without_list = {"server.bootstrap_expect": 2, RETRY_JOIN: None}
        world.configure("n3", without_list)
        world.run(2)
        world.restart("n3")
        wait_for_output(world, "n3", "but it has no leader")
        world.wipe("n1")
        world.configure("n1", without_list)
        world.restart("n1")
        world.run(5)
        assert cluster_id(world, "n1") == cluster_id(world, "n3") == ""
        assert join(world, "n1", world.rpc_address("n3"))["num_joined"] == 1
        wait_for(world, lambda: cluster_id(world, "n1") == cluster_id(world, "n3") != "", 5)


@pytest.mark.parametrize("protocol", [2, 3])
@pytest.mark.parametrize("expect", [1, 2], ids=["running", "bootstrapping"])
def test_bootstrap_ignores_a_stranger_at_the_address_of_a_server_that_moved(protocol, expect):
    with AgentWorld(config={**CONFIG, "server.raft_protocol": protocol}, down=NAMES) as world:
        for name in NAMES:
            world.configure(name, {RETRY_JOIN: [world.rpc_address("n1")]})
        world.restart("n1")
        world.restart("n2")
        wait_for_output(world, "n1", "found 2 of 3 servers")
        vacated = world.servers["n2"].ip
        world.move("n2")
        world.add_outsider("stranger", {"server.bootstrap_expect": expect}, vacated)
        world.run(8)
        world.restart("n2")
        world.restart("n3")
        settle(world)
        assert peers(world, "n1") == sorted(map(world.rpc_address, NAMES))


def test_query_for_a_recognized_server_doesnt_introduce_its_successor(monkeypatch):
    """A connection attempt can outlast the server that it was meant for."""
    send = discovery_port.request_discovery

    async def slowly(address, request, *arguments):
        await asyncio.sleep(0 if request.indirect else 3)
        return await send(address, request, *arguments)

    monkeypatch.setattr(discovery_port, "request_discovery", slowly)
    with AgentWorld(config=CONFIG, down=NAMES) as world:
        for name in NAMES:
            world.configure(name, {RETRY_JOIN: [world.rpc_address("n1")]})
        world.restart("n1")
        world.restart("n2")
        world.run(4)
        vacated = world.servers["n2"].ip
        world.move("n2")
        world.add_outsider("stranger", {"server.bootstrap_expect": 2}, vacated)
        world.run(20)
        world.restart("n2")
        world.restart("n3")
        wait_for(world, world.leader, 60)
        assert peers(world, "n1") == sorted(map(world.rpc_address, NAMES))


@pytest.mark.parametrize("region", ["global", "west"])
def test_greeting_for_another_region_does_not_capture_the_next_server_at_its_address(region):
    with AgentWorld(config=CONFIG) as world:
        settle(world)
        world.add("n4", {"region": "west", "server.bootstrap_expect": 1, RETRY_JOIN: None})
        world.run(2)
        join(world, "n1", world.rpc_address("n4"))
        world.wipe("n4")
        world.configure("n4", {"region": region, "server.bootstrap_expect": 2})
        world.restart("n4")
        world.run(8)
        assert cluster_id(world, "n4") == ""
        assert request(world, "n4", "/v1/regions") == sorted({"global", region})


def join_after_a_removed_server_has_dialed(world):
    """Return the names of the leader, of the server that joins, and of the removed server, which keeps running."""
    leader, joiner, removed = settle(world)
    world.crash(removed)
    remove(world, leader, removed)
    remove(world, leader, joiner)
    world.wipe(joiner)
    world.configure(removed, {RETRY_JOIN: None})
    world.configure(joiner, {RETRY_JOIN: [world.rpc_address(leader)]})
    world.faults.inject(broken_link(leader, joiner))
    world.restart(removed)
    world.restart(joiner)
    wait_for_output(world, joiner, "but it has no leader")
    world.faults.clear(world.faults.rows)
    wait_for(world, lambda: len(peers(world, leader)) == 2, 20)
    return leader, joiner, removed


def test_member_does_not_bring_back_a_wiped_server_that_once_dialed_it():
    with AgentWorld(config=CONFIG) as world:
        leader, _, removed = join_after_a_removed_server_has_dialed(world)
        world.wipe(removed)
        world.restart(removed)
        world.run(10)
        assert cluster_id(world, removed) == ""
        assert world.rpc_address(removed) not in peers(world, leader)


def test_member_stops_asking_a_server_that_once_dialed_it():
    with AgentWorld(config=CONFIG) as world:
        _, joiner, removed = join_after_a_removed_server_has_dialed(world)
        world.crash(removed)
        world.run(3)
        warnings = world.output(joiner).count("joining:")
        world.run(5)
        assert world.output(joiner).count("joining:") == warnings


def test_server_has_not_joined_while_its_join_may_be_rolled_back():
    with AgentWorld(config=CONFIG) as world:
        _, slow, wiped = settle(world)
        world.wipe(wiped)
        world.configure(wiped, {RETRY_JOIN: None})
        world.run(4)
        world.faults.inject(disks.StallDisk(slow, inf))
        world.restart(wiped)
        wait_for(world, lambda: world.status(wiped) and world.status(wiped)["leader"], 10)
        standing = world.servers[wiped].agent.node.parts.standing
        assert (standing.can_add, standing.has_joined) == (True, False)
        world.run(10)
        world.faults.clear(world.faults.rows)
        wait_for(world, lambda: standing.has_joined, 30)


@pytest.mark.parametrize(("key", "joins"), [(None, True), ("c3RyYW5nZXIncyBrZXkhIQ==", False)])
def test_only_a_key_tells_a_stranger_at_a_listed_address_from_the_intended_server(key, joins):
    """An empty server knows nothing but the address, so it can't tell who should be there."""
    with AgentWorld(2, config=FAST_RETRIES, down=["n1", "n2"]) as world:
        world.configure("n2", {"server.bootstrap_expect": 1, RETRY_JOIN: None, "server.encrypt": key})
        world.configure("n1", {"server.encrypt": key and "aW50ZW5kZWQgY2x1c3Rlcg=="})
        world.restart("n2")
        world.restart("n1")
        world.run(5)
        assert (cluster_id(world, "n1") == cluster_id(world, "n2")) == joins
