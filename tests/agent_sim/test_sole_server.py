"""A server whose settings let it bootstrap alone, and what an empty server serves."""

from itertools import pairwise

import pytest

from raftsim.agent_sim.world import AgentWorld
from tests.agent_sim.steps import FAST_RETRIES, exchange, get, put, request, settle, voters, wait_for

ALONE = {"server.bootstrap_expect": 1, "server.server_join.retry_join": None}


def grow_from_one(world):
    world.configure("n1", ALONE)
    world.restart("n1")
    for name in ("n2", "n3"):
        world.configure(name, {"server.bootstrap_expect": 0, **FAST_RETRIES})
        world.restart(name)
    put(world, "before")
    wait_for(world, lambda: len(voters(world, "n2")) == 3, 60)


@pytest.mark.parametrize("raft_protocol", [2, 3])
@pytest.mark.parametrize(("loses_power", "down_s"), [(False, 0), (False, 5), *((True, 0.7 * n) for n in range(16))])
@pytest.mark.sampled(3)
def test_wiped_first_server_returns_to_its_cluster(raft_protocol, loses_power, down_s):
    with AgentWorld(config={"server.raft_protocol": raft_protocol}, down=["n1", "n2", "n3"]) as world:
        grow_from_one(world)
        (world.power_off if loses_power else world.crash)("n1")
        world.wipe("n1")
        world.run(down_s)
        world.restart("n1")
        wait_for(world, lambda: exchange(world, "n1", "/v1/var/key")[0] != 500, 60)
        assert get(world, "n1") == "before"


@pytest.mark.parametrize("wait", ["0s", "3.5s"])
def test_sole_server_lists_its_disk(wait):
    with AgentWorld(1, config={**ALONE, "raftsim.bootstrap_wait": wait}) as world:
        put(world, "first")
        raft = world.servers["n1"].agent.node.parts.raft
        assert raft.config.incarnation(raft.id) == raft.bootstrap.incarnation != 0


def wipe_until_removed(world):
    grow_from_one(world)
    world.power_off("n1")
    world.wipe("n1")
    wait_for(world, lambda: world.leader() and len(voters(world, "n2")) == 2, 90)
    world.run(20)


@pytest.mark.parametrize("raft_protocol", [2, 3])
@pytest.mark.parametrize("extra_s", [0, 1.3, 2.6, 3.9, 5.2])
@pytest.mark.sampled(3)
def test_wiped_first_server_returns_after_autopilot_has_removed_it(raft_protocol, extra_s):
    with AgentWorld(config={"server.raft_protocol": raft_protocol}, down=["n1", "n2", "n3"]) as world:
        wipe_until_removed(world)
        world.run(extra_s)
        world.restart("n1")
        wait_for(world, lambda: len(voters(world, "n2")) == 3, 60)
        assert get(world, "n1") == "before"


@pytest.mark.parametrize("difference", ["name", "force-leave"])
def test_removed_first_servers_address_can_be_reused(difference):
    with AgentWorld(down=["n1", "n2", "n3"]) as world:
        wipe_until_removed(world)
        if difference == "force-leave":
            request(world, "n2", "/v1/agent/force-leave?node=n1.global", "PUT")
            world.run(8)
        name = "other" if difference == "name" else "n1"
        world.add_outsider("other", {"name": name, "server.bootstrap_expect": 1}, world.servers["n1"].ip)
        world.run(30)
        assert "entering leader state" in world.output("other")
        assert len(voters(world, "n2")) == 2


@pytest.mark.parametrize(
    "settings",
    [
        {"server.bootstrap_expect": 1},
        {"server.bootstrap_expect": 1, "raftsim.bootstrap_wait": "0s"},
        {"server.bootstrap_expect": 0, "server.server_join.retry_max": 1},
    ],
    ids=["sole", "sole without a wait", "one attempt"],
)
def test_servers_that_start_during_the_wait_join_the_first_one(settings):
    names = ["n1", "n2", "n3"]
    with AgentWorld(down=names) as world:
        world.configure("n1", {"server.bootstrap_expect": 1})
        for previous, name in pairwise(names):
            world.configure(name, {**settings, "server.server_join.retry_join": [world.rpc_address(previous)]})
        for name in names:
            world.wipe(name)
            world.restart(name)
            world.run(0.5)
        wait_for(world, lambda: len(voters(world, "n1")) == 3, 60)


def restart_empty(world):
    world.wipe("n1")
    world.restart("n1")


def test_first_request_outlasts_the_wait():
    with AgentWorld(1) as world:
        restart_empty(world)
        assert request(world, "n1", "/v1/vars?stale") == []
        assert "listening for the members" in world.output("n1")


@pytest.mark.parametrize("limit", [{"server.server_join.retry_max": 1}, {}])
def test_join_list_of_only_itself_doesnt_end_the_wait_with_an_error(limit):
    with AgentWorld(1, config=limit) as world:
        restart_empty(world)
        world.run(3)
        assert world.leader() is None
        assert settle(world) == ["n1"]


def test_wait_can_be_turned_off():
    with AgentWorld(1, config={"raftsim.bootstrap_wait": "0s"}) as world:
        restart_empty(world)
        world.run(1.5)
        assert world.leader() == "n1"


@pytest.mark.parametrize(
    "path",
    [
        "/v1/var/key?stale",
        "/v1/vars?stale",
        "/v1/var/key?stale&index=1&wait=1s",
        "/v1/vars?stale&index=3&wait=1s",
        "/v1/namespaces?stale",
        "/v1/operator/autopilot/configuration?stale",
    ],
)
def test_wiped_member_refuses_stale_data_until_it_has_a_leader(path):
    with AgentWorld() as world:
        settle(world)
        world.wipe("n1")
        world.wipe("n2")
        world.restart("n1")
        status, text = exchange(world, "n1", path)
        assert (status, "has no data" in text or text == "No cluster leader") == (500, True)
        for route in ("/v1/operator/raft/configuration?stale", "/v1/agent/self", "/v1/status/peers?stale"):
            started = world.now
            assert (exchange(world, "n1", route)[0], world.now - started < 1) == (200, True)


def test_wiped_member_with_acls_only_denies_the_routes_that_describe_it():
    with AgentWorld(config={"acl.enabled": True, "server.encrypt": "c3dhcm0gZ29zc2lwIGtleQ=="}) as world:
        request(world, "n1", "/v1/acl/bootstrap", "PUT")
        world.wipe("n1")
        world.wipe("n2")
        world.restart("n1")
        for route in ("/v1/operator/raft/configuration?stale", "/v1/agent/self", "/v1/agent/members"):
            started = world.now
            assert (exchange(world, "n1", route)[0], world.now - started < 1) == (403, True)
        for route in ("/v1/var/key?stale", "/v1/operator/snapshot?stale", "/v1/event/stream"):
            assert exchange(world, "n1", route)[0] == 500


def test_restarted_server_doesnt_end_a_blocking_query_with_its_empty_state():
    with AgentWorld() as world:
        settle(world)
        for name in world.names:
            world.crash(name)
        world.restart("n1")
        status, text = exchange(world, "n1", "/v1/var/key?stale&index=3&wait=1s")
        assert (status, text) == (500, "No cluster leader")


def test_force_leave_spares_a_running_namesake():
    with AgentWorld(config={"name": "host"}) as world:
        leader, running, dead = settle(world)
        world.crash(dead)
        world.run(4)
        request(world, leader, "/v1/agent/force-leave?node=host.global", "PUT")
        world.run(2)
        members = request(world, leader, "/v1/agent/members")["Members"]
        statuses = {member["Addr"]: member["Status"] for member in members}
        assert statuses[world.servers[running].ip] == "alive"
        assert voters(world, leader) == ["host", "host"]
