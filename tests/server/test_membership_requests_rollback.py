"""A peer removal must not cost the quorum, and a change that is rolled back says so. These run simulated clusters."""

import pytest

from raftsim.bughunt.mutants.reproducer_functions.membership import stall_during_a_removal, transfer_during_a_removal
from raftsim.bughunt.swarm.change_faults import start_change
from raftsim.bughunt.swarm.client_requests import put
from raftsim.bughunt.swarm.final_repair import elected
from raftsim.http.outcome_errors import failure_response
from raftsim.server.requests import NOT_FOUND, OK, REFUSED, UNKNOWN, RemovePeer
from raftsim.sim.world import World
from raftsim.storm.cluster_queries import members


def cluster_of_three(seed=0):
    """Return the world, its leader, and its two followers."""
    world = World(3, seed=seed)
    leader = elected(world)
    world.run(1)
    return world, leader, *(name for name in world.names if name != leader)


@pytest.mark.parametrize("seed", range(3))
def test_waiting_removal_stays_blocked_while_the_healthy_follower_pauses(seed):
    world, leader, dead, healthy = cluster_of_three(seed)
    world.crash(dead)
    world.run(3)
    config_index = world.hosts[leader].node.raft.config_index
    removal = world.submit(leader, RemovePeer(id=world.ids[healthy]))
    world.pause(healthy)
    for number in range(150):  # every request causes a turn, in which the leader retries the removal
        world.submit(leader, put("key", str(number)))
        world.run(0.01)
    assert world.hosts[leader].node.raft.config_index == config_index
    world.resume(healthy)
    world.run(10)
    assert removal.outcome.kind == REFUSED
    assert world.request(elected(world), put("key", "later")).kind == OK


@pytest.mark.parametrize("seed", range(3))
def test_isolated_leader_does_not_resign_with_a_configuration_that_needs_a_lost_disk(seed):
    world, leader, wiped, healthy = cluster_of_three(seed)
    removal = start_change(world, leader, RemovePeer(id=world.ids[healthy]))
    world.wipe(wiped)
    world.isolate(leader)
    world.run(2)
    assert removal.outcome.kind == UNKNOWN
    message = failure_response(removal.outcome).body.decode()
    assert message.startswith("leadership lost while committing log")  # Nomad's error
    assert world.ids[wiped] in message
    assert "rollback isn't committed" in message
    world.heal()
    world.restart(wiped)
    assert world.request(elected(world), put("key", "later")).kind == OK


@pytest.mark.parametrize("situation", [stall_during_a_removal, transfer_during_a_removal])
@pytest.mark.parametrize("seed", range(3))
def test_leader_rolls_its_change_back_before_it_gives_up_leadership(situation, seed):
    situation(seed)  # raises InvariantViolated if the cluster ends up without a leader


@pytest.mark.parametrize("forwarded", [False, True])
def test_rolled_back_removal_reports_missing_voter(forwarded):
    world, leader, dead, healthy = cluster_of_three()
    raft = world.hosts[leader].node.raft
    removal = world.submit(healthy if forwarded else leader, RemovePeer(id=world.ids[healthy]))
    assert world.run_until(lambda: len(raft.config.voters) == 2, 1)
    world.crash(dead)
    assert world.run_until(lambda: removal.outcome is not None, 5)
    response = failure_response(removal.outcome)
    assert (response.status, response.headers["X-Raft-Outcome"]) == (500, UNKNOWN)
    message = response.body.decode().removeprefix("rpc error: " if forwarded else "")
    assert message.startswith("membership change rolled back")
    assert world.ids[dead] in message
    assert raft.config_index <= raft.commit
    assert sorted(members(world)) == ["n1", "n2", "n3"]


def test_repeated_removal_ignores_configuration_that_is_rolled_back():
    world, leader, dead, healthy = cluster_of_three()
    start_change(world, leader, RemovePeer(id=world.ids[healthy]))
    world.crash(dead)
    world.run(0.25)
    repeated = world.request(leader, RemovePeer(id=world.ids[healthy]))
    assert repeated.kind == REFUSED
    assert repeated.reason != NOT_FOUND
    assert healthy in members(world)
