"""A founder's disk that was replaced during the bootstrap never votes again."""

from functools import partial

import pytest

from raftsim.agent_sim.world import AgentWorld
from tests.agent_sim.steps import FAST_RETRIES, get, put, settle, voters, wait_for

CONFIG = {**FAST_RETRIES, "autopilot.server_stabilization_time": "1s"}


@pytest.fixture(autouse=True)
def bootstrap_with_founders(monkeypatch):
    """Report no incarnation in discovery, like a release before 0.5.0."""
    monkeypatch.setattr("raftsim.agent.agent.reserve_incarnation", lambda _: 0)


def is_founder(host):
    return host.agent is not None and not host.agent.is_waiting and host.agent.node.parts.raft.hard.founder


def has_stored_founder_flag(host):
    return is_founder(host) and host.agent.node.parts.raft.durable.hard.founder


def run_until_founded(world):
    world.run(0.3)
    for host in world.servers.values():
        hard = host.agent.node.parts.raft.hard
        assert (hard.founder, hard.term) == (True, 0)


def test_bootstrap_that_stopped_with_one_founder_finishes():
    """The founder must keep its log, so the others can only get their votes from the confirmation handshake."""
    with AgentWorld(config=CONFIG) as world:
        hosts = world.servers.values()
        assert world.run_until(lambda: any(map(has_stored_founder_flag, hosts)), 5)
        assert not all(map(is_founder, hosts))
        for name in world.names:
            world.power_off(name)
        for name in world.names:
            world.restart(name)
        put(world, "first")
        assert all(map(is_founder, hosts))


@pytest.mark.parametrize("witness_joined_later", [False, True])
def test_replaced_disk_does_not_elect_a_server_that_lacks_a_write(witness_joined_later):
    with AgentWorld(config=CONFIG) as world:
        run_until_founded(world)
        old_disk = world.detach_disk("n1")
        world.restart("n1")
        settle(world)
        assert world.servers["n1"].agent.node.parts.raft.hard.founder
        if witness_joined_later:
            world.detach_disk("n3")
            world.restart("n3")
            world.run(10)
            wait_for(world, lambda: len(voters(world, "n3")) == 3, 30)
        world.power_off("n3")
        put(world, "second")
        world.power_off("n2")

        new_disk = world.attach_disk("n1", old_disk)
        world.restart("n3")
        for _ in range(2):
            world.restart("n1")
            world.run(5)
            assert world.leader() is None
            assert "replaced before the first election" in world.servers["n1"].halted

        world.attach_disk("n1", new_disk)
        world.restart("n1")
        assert get_after_election(world) == "second"


def test_leader_sends_no_entries_to_a_replaced_disk():
    with AgentWorld(config=CONFIG) as world:
        run_until_founded(world)
        old_disk = world.detach_disk("n1")
        world.restart("n1")
        settle(world)
        world.attach_disk("n1", old_disk)
        for _ in range(5):
            world.restart("n1")
            world.run(2)
            assert "replaced before the first election" in world.servers["n1"].halted


def test_founder_that_missed_the_first_election_keeps_its_vote():
    with AgentWorld(config=CONFIG) as world:
        run_until_founded(world)
        world.power_off("n1")
        settle(world)
        world.power_off("n2")
        world.restart("n1")
        assert get_after_election(world) == "first"


def test_outdated_record_does_not_stop_a_founder_that_has_entries():
    with AgentWorld(config=CONFIG) as world:
        run_until_founded(world)
        old_disks = {}
        for name in ("n1", "n2"):
            old_disks[name] = world.detach_disk(name)
            world.restart(name)
            agent_host = world.servers[name]
            assert world.run_until(partial(is_founder, agent_host), 1)
            world.run(0.01)
        world.crash("n2")
        world.restart("n2")
        settle(world)
        world.power_off("n3")
        world.attach_disk("n1", old_disks["n1"])
        world.restart("n1")
        world.run(3)
        assert (world.is_up("n1"), world.is_up("n2")) == (False, True)


def test_half_of_the_initial_servers_do_not_resume_a_bootstrap():
    with AgentWorld(2, config=CONFIG) as world:
        run_until_founded(world)
        world.detach_disk("n1")
        world.restart("n1")
        world.run(5)
        assert world.leader() is None
        assert "To bootstrap a new cluster instead" in world.output("n1")


def get_after_election(world):
    world.run(5)
    return get(world, "n1")
