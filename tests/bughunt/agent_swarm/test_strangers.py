"""An address changes hands while a server that found it through its join list is still using it."""

import asyncio

import pytest

from raftsim.agent_sim.world import AgentWorld
from raftsim.bughunt.agent_swarm import strangers
from raftsim.bughunt.agent_swarm.agent_run import AgentRun
from raftsim.network.addresses import RPC_PORT
from raftsim.network.discovery_request import CONNECT_S
from tests.bughunt.agent_swarm.plans import fault, passes, plan_of

pytestmark = pytest.mark.integration

BALANCER = "10.3.0.1"
RETRY_JOIN = "server.server_join.retry_join"


@pytest.mark.parametrize("settings", [{"server.bootstrap_expect": 1}, {}], ids=["running", "idle"])
def test_empty_server_ignores_a_stranger_at_the_address_of_a_member_that_it_found(settings):
    with AgentWorld(3, seed=1, config={"raftsim.dead_after": "5s"}) as world:
        world.run(3)
        world.crash("n1")
        world.run(15)
        world.configure("n1", {RETRY_JOIN: None})
        world.restart("n1")
        world.run(1)
        backends = ["n1"]
        world.add_balancer(BALANCER, lambda: backends)
        joins = {RETRY_JOIN: [BALANCER], "server.server_join.retry_interval": "8s"}
        world.add("n4", {"server.bootstrap_expect": 0, **joins})
        world.run(1)
        assert "but it has no leader" in world.output("n4")

        world.power_off("n1")
        backends[:] = ["n2"]
        world.add_outsider("stranger", settings, world.servers["n1"].ip)
        world.run(12)
        assert world.status("n4")["leader"] == world.status("n2")["leader"] is not None
        assert len(world.status("n2")["configuration"]["servers"]) == 3
        assert ("configuration in force" in world.output("stranger")) == bool(settings)


def test_no_stranger_takes_an_address_from_a_lookup_that_is_under_way():
    steps = fault(20, "crash", "leader"), (22, "remove", {"server": "follower", "how": "dead", "times": 1})
    plan = plan_of(*steps, bootstrap="dns", lookup_s=5.5, strangers="spare", storm_s=34, calm_start=True)
    assert passes(plan).facts[strangers.MOVED_IN]


def test_stranger_waits_until_a_connection_through_the_balancer_has_timed_out():
    remove = 3, "remove", {"server": "follower", "how": "dead", "times": 1}
    run = AgentRun(plan_of(remove, bootstrap="by_hand", strangers="spare", storm_s=10))
    world, counts = run.world, []

    async def connect_to_every_backend(_):
        for _ in world.names:
            _, writer = await asyncio.open_connection(BALANCER, RPC_PORT)
            writer.close()

    world.timeline.at(2.9, lambda _: world.spawn(connect_to_every_backend, "joiner"), None)
    for time in (2.8 + CONNECT_S, 4 + CONNECT_S):
        world.timeline.at(time, lambda _: counts.append(run.deployment.facts[strangers.MOVED_IN]), None)
    assert run.execute().verdict == "pass"
    assert counts == [0, 1]
