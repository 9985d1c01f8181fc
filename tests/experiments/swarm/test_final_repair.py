"""The limits for lost and damaged disks, within which a quorum of copies survives, and the recovery after a storm."""

from itertools import permutations
from random import Random

import pytest

from raftsim.check.violation import InvariantViolated
from raftsim.experiments.swarm import final_repair
from raftsim.experiments.swarm.coverage import ROTTEN, WIPED
from raftsim.experiments.swarm.fault_schedule import Storm
from raftsim.experiments.swarm.final_repair import Copies, converged, put, remember, settle
from raftsim.experiments.swarm.swarm_run import play
from raftsim.raft.config import LEARNER, REMOVE, VOTER
from raftsim.raft.log import Log
from raftsim.raft.settings import Settings
from raftsim.server.faults.link_model import NetworkModel, Uniform
from raftsim.server.requests import OK
from raftsim.sim.disk import BYTES, DiskModel
from raftsim.sim.world import World
from tests.experiments.swarm.test_swarm_run import first_violated
from tests.sim.scenes import change

TWO_AT_ONCE = (52, 54)  # seeds of storms with two losses at once
DAMAGED = (62, 104)
SHORT_S = 15.0


def quiet(nodes: int, *, keep: bool = True) -> tuple[World, Copies]:
    world = World(nodes, seed=nodes)
    assert world.run_until(lambda: converged(world), 10)
    return world, Copies(world, Random(1), Random(2), keep=keep)


@pytest.mark.parametrize(("nodes", "most"), [(3, 1), (4, 1), (5, 2)])
def test_a_minority_is_lost_and_no_more_until_all_votes_are_back(nodes: int, most: int) -> None:
    world, copies = quiet(nodes)
    chosen = [copies.choose() for _ in range(30)]
    assert {len(names) for names in chosen} == set(range(1, most + 1))
    for name in max(chosen, key=len):
        copies.lose(name)
        world.wipe(name)
    assert copies.choose() == []
    for name in world.names:
        if name not in world.alive:
            world.restart(name)
    assert world.run_until(lambda: remember(world), 20)
    assert copies.whole
    assert copies.choose()
    assert not copies.beyond
    settle(world, copies=copies)


def test_the_copy_of_a_removed_server_does_not_count() -> None:
    world, copies = quiet(5)
    for name in ("n4", "n5"):
        world.isolate(name)
    assert change(world, n4=REMOVE, n5=REMOVE).kind == OK
    assert world.run_until(lambda: converged(world), 10)
    assert {tuple(copies.choose()) for _ in range(30)} == {("n1",), ("n2",), ("n3",)}


def test_no_disk_is_lost_while_a_change_may_wait_in_a_paused_leader() -> None:
    """The leader would append a configuration that needs the votes of the lost disks."""
    assert play(60014722, 3.0).verdict == "pass"


def test_no_disk_is_lost_while_the_leader_may_take_a_vote_away() -> None:
    """The leader had not heard yet that a first server, which crashed early, is a founder after all."""
    assert play(71012926, 3.0).verdict == "pass"


def test_one_of_the_first_servers_always_keeps_its_disk() -> None:
    world = World(1, seed=1)
    assert world.run_until(lambda: converged(world), 10)
    copies = Copies(world, Random(1), Random(2), keep=True)
    for name in ("n2", "n3"):
        world.add(name)
        for op in (LEARNER, VOTER):
            assert change(world, **{name: op}).kind == OK
            world.run(2)
    assert world.run_until(lambda: converged(world), 10)
    assert {tuple(copies.choose()) for _ in range(30)} == {(), ("n2",), ("n3",)}


def test_no_disk_is_lost_before_all_first_servers_are_founders() -> None:
    world = World(3, seed=1, founded=False)
    copies = Copies(world, Random(1), Random(2), keep=True, founded=False)
    assert copies.choose() == []
    assert world.run_until(lambda: remember(world) and converged(world), 20)
    assert copies.choose()


@pytest.mark.parametrize("nodes", [1, 2])
def test_few_servers_have_no_copy_to_spare(nodes: int) -> None:
    assert quiet(nodes)[1].choose() == []


def test_without_the_limit_the_loss_of_a_quorum_is_reported() -> None:
    _, copies = quiet(3, keep=False)
    assert max(len(copies.choose()) for _ in range(30)) == 3
    said = []
    for name in ("n2", "n3"):
        copies.lose(name)
        said.append(copies.beyond)
    assert said == ["", "n2, n3 of n1, n2, n3 lost their disks: no quorum's copies were left"]


@pytest.mark.slow
@pytest.mark.parametrize("seed", TWO_AT_ONCE)
def test_two_disks_may_be_lost_at_once(seed: int) -> None:
    storm = Storm(seed)
    sizes: list[int] = []
    choose = storm.copies.choose
    storm.copies.choose = lambda: sizes.append(len(found := choose())) or found  # type: ignore[method-assign, func-returns-value]
    storm.storm(SHORT_S)
    assert max(sizes) == 2
    settle(storm.world, retire=True, copies=storm.copies)


@pytest.mark.parametrize("seed", DAMAGED)
def test_a_damaged_log_is_refused_and_its_server_comes_back_on_an_empty_disk(seed: int) -> None:
    storm = Storm(seed)
    storm.storm(SHORT_S)
    assert storm.seen[ROTTEN]
    settle(storm.world, retire=True, copies=storm.copies)
    assert storm.world.run_until(lambda: remember(storm.world), 20)


def test_the_log_is_damaged_only_where_recovery_must_notice_it() -> None:
    """Damage in the last frame might be a torn write: only a file that is followed by another one is certain."""
    assert World(1).disk("n1").rottable() == 0  # records
    world = World(1, disk=DiskModel(form=BYTES))
    assert world.disk("n1").rottable() == 0
    for number in range(20):
        world.ask("n1", put(f"key/{number}", "x" * 200))
    size = world.disk("n1").rottable()
    assert size > 0
    for offset in (0, size // 2, size - 1):
        world.crash("n1")
        world.disk("n1").rot_log(offset)
        world.restart("n1")
        assert world.hosts["n1"].halted
        world.disk("n1").rot_log(offset)  # the bit has its first value again
        world.restart("n1")
        assert not world.hosts["n1"].halted


LOSING_SEEDS = range(12)


@pytest.mark.slow
def test_a_failure_after_the_loss_of_a_quorum_is_no_bug() -> None:
    endings = [play(seed, 8.0, keep_copies=False) for seed in LOSING_SEEDS]
    assert {ending.verdict for ending in endings} == {"pass", "unrecoverable"}
    assert all("no quorum's copies were left; at " in each.text for each in endings if each.verdict != "pass")
    assert any(WIPED in each.facts for each in endings if each.verdict == "pass")


def test_a_failure_with_a_quorum_of_copies_is_a_bug(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Log, "is_up_to_date", lambda *_: True)
    assert any(play(seed, 8.0).verdict == "violated" for seed in LOSING_SEEDS)


def test_a_cluster_that_does_not_recover_is_a_violation(monkeypatch: pytest.MonkeyPatch) -> None:
    """The network is never healed: this must not count as a pass."""
    monkeypatch.setattr(World, "heal", lambda _: None)
    monkeypatch.setattr(final_repair, "CONVERGE_S", 5.0)
    assert first_violated().judge in {final_repair.CONVERGENCE, final_repair.SERVICE}


def test_an_unmet_demand_names_its_judge() -> None:
    with pytest.raises(InvariantViolated, match="it is not so"):
        final_repair.demand(World(1), False, final_repair.SERVICE, "it is not so")  # noqa: FBT003


def test_a_cluster_without_progress_is_given_up_early() -> None:
    world = World(3)
    world.run(2.0)
    for name, other in permutations(world.names, 2):
        world.cut(name, other)
    world.run(5.0)  # until there is no leader
    with pytest.raises(InvariantViolated, match="has not converged"):
        final_repair.converge(world)
    assert world.now < 2 * final_repair.STUCK_S


def test_a_slow_cluster_with_progress_is_waited_for(monkeypatch: pytest.MonkeyPatch) -> None:
    """A server has missed a hundred entries, and gets them one by one."""
    monkeypatch.setattr(final_repair, "STUCK_S", 0.5)
    one_by_one = Settings(max_append_entries=1, max_inflight_appends=1)
    world = World(3, settings=one_by_one, network=NetworkModel(Uniform(0.02, 0.02)))
    leader = final_repair.elected(world)
    late = next(name for name in world.names if name != leader)
    world.cut(leader, late)
    for number in range(100):
        assert world.ask(leader, final_repair.put(f"key/{number}", "")).kind == "ok"
    world.heal()
    began = world.now
    final_repair.converge(world)
    assert world.now > began + 5 * final_repair.STUCK_S
