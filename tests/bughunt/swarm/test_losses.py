"""Permanent losses leave a quorum, and nothing else restricts them."""

from random import Random

import pytest

from raftsim.bughunt.plans.run_plan import RunPlan, Step
from raftsim.bughunt.swarm.change_faults import start_change
from raftsim.bughunt.swarm.coverage import CORRUPT_LOG, KILLED_PERMANENTLY, VOTE_RESTORED
from raftsim.bughunt.swarm.final_repair import elected, heal_and_verify
from raftsim.bughunt.swarm.losses import Losses
from raftsim.bughunt.swarm.swarm_run import execute, run
from raftsim.raft.roles import LEARNER, REMOVE, VOTER
from raftsim.server.requests import OK
from raftsim.sim.world import World
from raftsim.storm.cluster_queries import all_voters_have_their_disks, converged
from tests.sim.scenes import change, changes, followers

TIMEOUT_S = 1.0


def healthy(servers, **options):
    world = World(servers, seed=servers)
    losses = Losses(world, TIMEOUT_S, **options)
    assert world.run_until(lambda: converged(world), 10)
    return world, losses


def choices(losses):
    return [losses.choose_disks(Random(seed)) for seed in range(50)]


@pytest.mark.parametrize(("servers", "most"), [(3, 1), (4, 1), (5, 2)])
def test_losses_are_limited_to_a_minority_until_recovery(servers, most):
    world, losses = healthy(servers)
    assert {len(names) for names in choices(losses)} == set(range(1, most + 1))
    lost = max(choices(losses), key=len)
    for name in lost:
        losses.wipe(name)
    assert not any(losses.tolerates([name]) for name in world.names if name not in lost)
    for name in lost:
        world.restart(name)
    assert world.run_until(lambda: all_voters_have_their_disks(world) and converged(world), 20)
    assert all(losses.tolerates([name]) for name in world.names)
    assert not losses.quorum_loss


@pytest.mark.parametrize("servers", [1, 2])
def test_small_clusters_get_no_permanent_losses(servers):
    _, losses = healthy(servers)
    assert (losses.choose_disks(Random(1)), losses.choose_server(Random(1))) == ([], None)


def test_dead_servers_and_lost_disks_share_the_limit():
    world, losses = healthy(5)
    losses.kill_permanently("n1")
    losses.wipe("n2")
    assert not any(losses.tolerates([name]) for name in ("n3", "n4", "n5"))
    heal_and_verify(world, dead=losses.dead)
    assert "n1" not in world.alive


def test_disk_may_be_lost_while_another_server_is_down():
    world, losses = healthy(3)
    world.crash("n1")
    assert losses.tolerates(["n2"])


def test_pending_change_restricts_losses_only_after_an_election_timeout():
    world, losses = healthy(3)
    leader = elected(world)
    removed, needed = followers(world)
    start_change(world, leader, changes(world, **{removed: REMOVE}))
    world.isolate(leader)
    world.run(0.1)
    world.crash(leader)
    world.isolate(needed)  # so that no other leader replaces the change
    assert losses.tolerates([needed])
    world.run(TIMEOUT_S)
    assert not losses.tolerates([needed])
    assert losses.tolerates([removed])


def test_removed_servers_are_not_chosen():
    world, losses = healthy(5)
    assert change(world, n4=REMOVE, n5=REMOVE).kind == OK
    assert world.run_until(lambda: converged(world), 10)
    assert {tuple(names) for names in choices(losses)} == {("n1",), ("n2",), ("n3",)}


def test_one_initial_server_always_keeps_its_disk():
    world, losses = healthy(1)
    for name in ("n2", "n3"):
        world.add(name)
        for op in (LEARNER, VOTER):
            assert change(world, **{name: op}).kind == OK
            world.run(2)
    assert {tuple(names) for names in choices(losses)} == {(), ("n2",), ("n3",)}


def test_nothing_is_lost_until_the_initial_servers_confirm_each_other():
    world = World(3, seed=1, founded=False)
    losses = Losses(world, TIMEOUT_S, founded=False)
    assert losses.choose_disks(Random(1)) == []
    assert world.run_until(lambda: all_voters_have_their_disks(world) and converged(world), 20)
    assert losses.choose_disks(Random(1))


def test_quorum_loss_is_reported_when_losses_are_unlimited():
    _, losses = healthy(3, keep_quorum=False)
    assert max(map(len, choices(losses))) == 3
    losses.wipe("n2")
    assert not losses.quorum_loss
    losses.wipe("n3")
    assert "disk loss on n2, n3" in losses.quorum_loss


@pytest.mark.integration
def test_server_with_corrupt_log_rejoins_with_empty_disk():
    setup = {"disk_form": "bytes", "clients": 4, "requests_per_s": 100}
    plans = (RunPlan("protocol", seed, 4.0, setup, (Step(1, 3.0, "lose_disks"),)) for seed in range(20))
    result = next(result for result in map(execute, plans) if result.facts.get(CORRUPT_LOG))
    assert result.verdict == "pass"
    assert VOTE_RESTORED in result.facts


@pytest.mark.integration
def test_servers_crash_permanently_in_runs_with_membership_changes():
    results = (run(seed, 3.0) for seed in range(20))
    assert any(KILLED_PERMANENTLY in result.facts and result.drawn["weather"]["change"] for result in results)
