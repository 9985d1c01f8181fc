"""Real agents under link and DNS faults."""

from raftsim.agent_sim.world import AgentWorld
from raftsim.faults.kinds.links import ChangeLinks, Isolate
from raftsim.server.faults.delays import Uniform
from tests.agent_sim.steps import FAST_RETRIES, FREQUENT_SNAPSHOTS, get, put, settle, voters, wait_for


def test_autopilot_removes_an_isolated_server_which_later_rejoins():
    with AgentWorld(
        config={**FAST_RETRIES, "raftsim.dead_after": "6s", "autopilot.server_stabilization_time": "1s"}
    ) as world:
        leader, follower, _ = settle(world)
        isolation = world.faults.inject(Isolate(follower))
        wait_for(world, lambda: follower not in voters(world, leader), 30)
        put(world, "second")
        world.faults.clear([isolation])
        wait_for(world, lambda: follower in voters(world, leader), 30)
        assert get(world, follower) == "second"


def test_cluster_bootstraps_while_dns_is_slow():
    with AgentWorld(hostnames=True) as world:
        world.dns.slow(6)
        assert not world.run_until(world.leader, 6)
        assert world.run_until(world.leader, 30)
        put(world, "first")
        assert "DNS lookup of n2.test is slow" in world.output("n1")


def test_peers_reconnect_while_their_dns_fails():
    with AgentWorld(hostnames=True) as world:
        leader, follower, _ = settle(world)
        world.dns.fail(leader)
        world.crash(follower)
        put(world, "second")
        world.restart(follower)
        world.run(1)
        assert get(world, follower) == "second"
        assert f"DNS lookup of {follower}.test failed" in world.output(leader)


def test_peers_follow_a_name_to_its_new_address():
    with AgentWorld(hostnames=True) as world:
        leader, follower, _ = settle(world)
        ip = world.move(follower)
        world.restart(follower)
        put(world, "second")
        index = world.status(leader)["applied_index"]
        world.run(2)
        world.dns.publish(world.hostname(follower), ip)
        wait_for(world, lambda: world.status(follower)["applied_index"] >= index, 15)
        assert get(world, follower) == "second"


def test_follower_catches_up_on_a_slow_link():
    value, paths, bytes_per_s = "x" * 20_000, [f"key{number}" for number in range(30)], 50_000
    size = len(value) * len(paths)
    with AgentWorld(config=FREQUENT_SNAPSHOTS) as world:
        leader, follower, _ = settle(world)
        world.crash(follower)
        put(world, value, *paths)
        slow = {"bytes_per_s": bytes_per_s, "delay": Uniform(0.04, 0.05)}
        world.faults.inject(ChangeLinks(frozenset({(leader, follower), (follower, leader)}), slow))
        before, started = world.status(leader), world.now
        world.restart(follower)
        world.run(1)
        wait_for(
            world, lambda: world.status(follower)["applied_index"] >= before["applied_index"], 2 * size / bytes_per_s
        )
        assert world.now - started > size / bytes_per_s
        assert world.links.sent_bytes[leader, follower] < 1.5 * size
        assert world.status(leader)["term"] == before["term"]
