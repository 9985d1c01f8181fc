"""The first entry of a new cluster gives each vote to one disk."""

import pytest

from raftsim.agent_sim.disk import SERVER_DIR
from raftsim.agent_sim.world import AgentWorld
from tests.agent_sim.steps import FAST_RETRIES, get, put, settle, wait_for, wait_for_output


def raft_of(world, name):
    return world.servers[name].agent.node.parts.raft


def is_member(world, name):
    agent = world.servers[name].agent
    return agent is not None and not agent.is_waiting


def has_vote(world, name):
    if not is_member(world, name):
        return False
    raft = raft_of(world, name)
    return raft.config.has_vote(raft.id, raft.bootstrap.incarnation)


def run_until_coordinator_decides(world):
    assert world.run_until(lambda: is_member(world, "n1"), 5)
    assert not any(is_member(world, name) for name in world.names[1:])


def run_until_all_have_met(world):
    world.run(0.3)
    assert all(has_vote(world, name) and raft_of(world, name).term == 0 for name in world.names)


def replace_disk(world, name):
    old_disk = world.detach_disk(name)
    world.restart(name)
    return old_disk


def test_replaced_disks_and_their_replacements_do_not_both_elect_a_leader():
    with AgentWorld(config=FAST_RETRIES) as world:
        run_until_all_have_met(world)
        old_disks = {"n1": replace_disk(world, "n1")}
        world.run(0.1)
        old_disks["n2"] = replace_disk(world, "n2")
        world.run(5)
        assert world.leader() is None
        assert "To bootstrap a new cluster instead" in world.output("n2")
        world.power_off("n3")
        for name, disk in old_disks.items():
            world.attach_disk(name, disk)
            world.restart(name)
        settle(world)


def test_replaced_disk_returns_without_a_vote():
    with AgentWorld(config=FAST_RETRIES) as world:
        run_until_all_have_met(world)
        old_disk = replace_disk(world, "n1")
        wait_for(world, lambda: world.leader() and has_vote(world, "n1"), 30)
        settle(world)
        world.power_off("n3")
        put(world, "second")
        world.power_off("n2")
        world.attach_disk("n1", old_disk)
        world.restart("n1")
        world.restart("n3")
        world.run(5)
        assert world.leader() is None
        world.restart("n2")
        world.run(10)
        assert get(world, "n1") == "second"


@pytest.mark.parametrize("protocol", [2, 3])
def test_incarnations_survive_power_loss_during_discovery(protocol):
    with AgentWorld(config={**FAST_RETRIES, "server.raft_protocol": protocol}) as world:
        run_until_coordinator_decides(world)
        for name in world.names:
            world.power_off(name)
            world.restart(name)
        settle(world)
        for name in world.names:
            raft = raft_of(world, name)
            assert raft.log.slice(0, 1)[0].data.has_vote(raft.id, raft.bootstrap.own)
            assert not world.disk(name).files.exists(SERVER_DIR / "raft" / "incarnation")


@pytest.mark.parametrize("is_wiped", [False, True])
def test_first_election_waits_for_every_initial_server(is_wiped):
    with AgentWorld(config=FAST_RETRIES) as world:
        run_until_coordinator_decides(world)
        world.power_off("n3")
        world.run(8)
        assert world.leader() is None
        wait_for_output(world, "n1", "found 2 of 3 servers")
        if is_wiped:
            world.detach_disk("n3")
        world.restart("n3")
        wait_for(world, lambda: world.leader() and has_vote(world, "n3"), 30)


def test_majority_that_has_met_everyone_restarts_with_other_settings():
    with AgentWorld(config=FAST_RETRIES) as world:
        run_until_all_have_met(world)
        for name in world.names:
            world.power_off(name)
        for name in ("n1", "n2"):
            world.configure(name, {"server.bootstrap_expect": 5})
            world.restart(name)
        settle(world)


def test_one_server_without_an_incarnation_makes_all_of_them_founders(monkeypatch):
    incarnations = [7, 0, 9]
    monkeypatch.setattr("raftsim.agent.agent.reserve_incarnation", lambda _: incarnations.pop())
    with AgentWorld(config=FAST_RETRIES) as world:
        settle(world)
        assert all(raft_of(world, name).hard.founder for name in world.names)
