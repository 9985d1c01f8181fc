"""Recovery after a storm."""

import re
from itertools import permutations

import pytest

from raftsim.bughunt.plans.run_plan import RunPlan, Step
from raftsim.bughunt.swarm import client_requests, final_repair
from raftsim.bughunt.swarm.client_requests import put
from raftsim.bughunt.swarm.coverage import WIPED
from raftsim.bughunt.swarm.swarm_run import execute, run
from raftsim.check.violation import InvariantViolated
from raftsim.raft.log import Log
from raftsim.raft.roles import REMOVE
from raftsim.raft.settings import Settings
from raftsim.server.faults.delays import Uniform
from raftsim.server.faults.link_model import NetworkModel
from raftsim.server.requests import BUSY, OK
from raftsim.server.storage.frames import ALIGNMENT
from raftsim.sim.disk import BYTES, DiskModel
from raftsim.sim.world import World
from raftsim.storm.cluster_queries import leading
from tests.bughunt.swarm.test_swarm_run import first_violated
from tests.sim.scenes import change, changes, followers, start_change


@pytest.mark.parametrize("writes", [2, 20], ids=["one segment", "several segments"])
def test_log_is_only_corrupted_where_recovery_must_detect_it(writes) -> None:
    """Corruption in the last frame could be a torn write, so it's only certain to be detected before that frame."""
    assert World(1).disk("n1").corruptible_bytes() == 0  # records
    world = World(1, disk=DiskModel(form=BYTES))
    for number in range(writes):
        world.request("n1", put(f"key/{number}", "x" * 200))
    size = world.disk("n1").corruptible_bytes()
    assert size > 0
    for offset in (0, size // 2, size - ALIGNMENT):  # A frame's padding has no checksum.
        world.crash("n1")
        world.disk("n1").rot_log(offset)
        world.restart("n1")
        assert world.hosts["n1"].halted
        world.disk("n1").rot_log(offset)  # flip the bit back
        world.restart("n1")
        assert not world.hosts["n1"].halted


LOSING_SEEDS = range(48, 60)


@pytest.mark.integration
def test_failure_after_quorum_loss_is_not_a_bug() -> None:
    results = [run(seed, 8.0, keep_copies=False) for seed in LOSING_SEEDS]
    # A storm has so many losses that it rarely keeps a quorum.
    one_loss = (Step(1, 2.0, "lose_disks"),)
    results += [execute(RunPlan("protocol", seed, 3.0, {"keep_copies": False}, one_loss)) for seed in range(6)]
    assert {result.verdict for result in results} == {"pass", "unrecoverable"}
    assert all(re.match(r"quorum lost after .*\); at ", each.text) for each in results if each.verdict != "pass")
    assert any(WIPED in each.facts for each in results if each.verdict == "pass")


@pytest.mark.integration
def test_failure_with_a_quorum_of_copies_is_a_bug(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Log, "is_up_to_date", lambda *_: True)
    assert any(run(seed, 8.0).verdict == "violated" for seed in LOSING_SEEDS)


@pytest.mark.integration
def test_cluster_that_does_not_recover_is_a_violation(monkeypatch: pytest.MonkeyPatch) -> None:
    """The network is never healed, so the run must not pass."""
    monkeypatch.setattr(World, "heal", lambda _, **_options: None)
    monkeypatch.setattr(final_repair, "CONVERGE_S", 5.0)
    assert first_violated().failed_check in {final_repair.CONVERGENCE, final_repair.SERVICE}


@pytest.mark.parametrize("inspections", [1, 2])
def test_removed_servers_are_stopped_if_they_prevent_every_election(inspections, monkeypatch):
    """The removed server campaigns so often that no other election finishes."""
    world = World(4, settings=Settings(pre_vote=False, stickiness=False), network=NetworkModel(Uniform(0.01, 0.02)))
    removed = followers(world)[0]
    world.run(1)
    world.isolate(removed)
    assert change(world, **{removed: REMOVE}).kind == OK
    world.set_clock(removed, rate=100)
    world.heal()
    world.run(1)
    monkeypatch.setattr(final_repair, "AGREE_S", 3.0)
    monkeypatch.setattr(final_repair, "INSPECTIONS", inspections)
    if inspections == 1:
        with pytest.raises(InvariantViolated, match="never agreed on the membership"):
            final_repair.recover(world, retire=True, dead=())
    else:
        final_repair.recover(world, retire=True, dead=())
    assert removed not in world.alive


def test_convergence_failure_names_the_server_that_is_behind() -> None:
    world = World(3)
    follower = next(name for name in world.names if name != final_repair.elected(world))
    world.crash(follower)
    with pytest.raises(InvariantViolated, match=f"without faults: {follower} is down"):
        final_repair.converge(world)


def test_convergence_fails_early_if_there_is_no_progress() -> None:
    world = World(3)
    world.run(2.0)
    for name, other in permutations(world.names, 2):
        world.cut(name, other)
    world.run(5.0)  # until there is no leader
    with pytest.raises(InvariantViolated, match=r"didn't converge .*: there's no leader"):
        final_repair.converge(world)
    assert world.now < 2 * final_repair.STUCK_S


def test_convergence_waits_for_a_slow_cluster_that_makes_progress(monkeypatch: pytest.MonkeyPatch) -> None:
    """A server has missed 100 entries and receives them one at a time."""
    monkeypatch.setattr(final_repair, "STUCK_S", 0.5)
    one_by_one = Settings(max_append_entries=1, max_inflight_appends=1)
    world = World(3, settings=one_by_one, network=NetworkModel(Uniform(0.02, 0.02)))
    leader = final_repair.elected(world)
    late = next(name for name in world.names if name != leader)
    world.cut(leader, late)
    for number in range(100):
        assert world.request(leader, client_requests.put(f"key/{number}", "")).kind == "ok"
    world.heal()
    began = world.now
    final_repair.converge(world)
    assert world.now > began + 5 * final_repair.STUCK_S


def cluster_with_a_small_write_limit() -> World:
    world = World(3, settings=Settings(max_uncommitted_bytes=100))
    final_repair.converge(world)
    return world


def test_final_write_waits_for_a_membership_change_that_fills_the_limit() -> None:
    world = cluster_with_a_small_write_limit()
    removed = followers(world)[-1]
    start_change(world, world.leader(), changes(world, **{removed: REMOVE}))
    assert leading(world).uncommitted_bytes > 100
    assert world.request(world.leader(), put("key", "value")).reason == BUSY
    final_repair.serve(world)


def test_leader_that_stays_busy_is_a_violation() -> None:
    world = cluster_with_a_small_write_limit()
    leading(world).uncommitted_bytes += 100
    with pytest.raises(InvariantViolated, match="refused: busy"):
        final_repair.serve(world)


def test_repair_only_waits_for_what_the_faults_left_behind() -> None:
    world = World(3)
    final_repair.await_quiet(world, ())
    assert world.now < final_repair.QUIET_S / 2

    start = world.now
    world.clog(followers(world)[0], followers(world)[1], 3)
    final_repair.await_quiet(world, ())
    assert start + 3 < world.now < start + final_repair.QUIET_S


def test_repair_waits_for_a_request_that_has_no_leader() -> None:
    world = World(3)
    final_repair.await_quiet(world, ())
    isolated = followers(world)[0]
    world.isolate(isolated)
    pending = world.submit(isolated, put("late", "x"))
    final_repair.await_quiet(world, [isolated])
    assert pending.outcome is not None


def test_repair_waits_for_the_successor_of_a_broken_leader() -> None:
    world = World(3)
    final_repair.await_quiet(world, ())
    leader = final_repair.elected(world)
    world.disk(followers(world)[0]).stall(2)  # The election outlasts a timeout, as it does after a split vote.
    world.pause(leader)
    final_repair.await_quiet(world, [leader])
    assert world.leader() != leader
