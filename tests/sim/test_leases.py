"""Every way to a vote while an older leader may hold a lease. No read that this leader answers may be stale."""

from collections.abc import Callable
from dataclasses import replace

import pytest

from raftsim.bughunt.swarm.change_faults import start_change
from raftsim.bughunt.swarm.client_requests import put
from raftsim.bughunt.swarm.final_repair import elected
from raftsim.raft.roles import LEADER, LEARNER, REMOVE, VOTER
from raftsim.server.requests import OK, TransferLeadership
from raftsim.sim.world import World
from raftsim.storm.cluster_queries import leading
from tests.sim.leases import DRIFT, LEASES, cut_off, reads_until
from tests.sim.scenes import change, changes


def others(world: World, old: str) -> list[str]:
    return [name for name in world.names if name != old]


def restart(world: World, *names: str) -> None:
    for name in names:
        world.crash(name)
        world.restart(name)


def restarted_voters(world: World, old: str) -> None:
    """They have forgotten the leader."""
    world.isolate(old)
    restart(world, *others(world, old))


def waiting_candidate(world: World, old: str) -> None:
    """A server without a link to the leader keeps asking for a vote. The other one forgets the leader by a restart."""
    candidate, voter = others(world, old)
    world.cut(old, candidate)
    world.cut(candidate, old)
    world.run(2.3)  # it asks twice a second, so the next time soon after the restart
    world.isolate(old)
    restart(world, voter)


def removal_of_the_leader(world: World, old: str) -> None:
    """The last server agrees that the leader is no member any more. The leader does not hear that."""
    gone, last = others(world, old)
    assert change(world, **{gone: REMOVE}).kind == OK
    world.run(0.2)
    start_change(world, old, changes(world, **{old: REMOVE}))
    world.cut(last, old)
    world.run(0.05)
    restart(world, last)


def failed_transfer(world: World, old: str) -> None:
    """The TimeoutNow is late. The leader takes writes again when it arrives, and the election ignores leases."""
    target, _ = others(world, old)
    world.clog(old, target, 0.7)
    world.submit(old, TransferLeadership(id=world.ids[target]))
    world.run(0.65)
    world.isolate(old)


def lost_voters(world: World, old: str) -> None:
    """A voter that lent its vote to the lease comes back with an empty disk."""
    lost, kept = others(world, old)
    world.isolate(old)
    world.wipe(lost)
    restart(world, kept)
    world.restart(lost)
    world.run(0.6)
    world.heal()


def joint_halves(world: World, old: str) -> None:
    """The leader leaves the old half for the new one, and only the new half learns of it."""
    old_half = others(world, old)
    for name in ("n4", "n5"):
        world.add(name)
        assert change(world, **{name: LEARNER}).kind == OK
    world.run(1)
    world.submit(old, changes(world, **dict.fromkeys((old, *old_half), REMOVE), n4=VOTER, n5=VOTER))
    new = tuple(sorted((world.ids["n4"], world.ids["n5"])))
    assert world.run_until(lambda: leading(world).config.voters == new and not leading(world).config.joint, 1)
    for name in ("n4", "n5"):
        world.cut(name, old)
    world.run(0.05)
    restart(world, "n4", "n5", *old_half)


def removed_voter(world: World, old: str) -> None:
    """Only the leader knows that a voter is removed. The others elect another leader with its vote."""
    gone, kept = others(world, old)
    start_change(world, old, changes(world, **{gone: REMOVE}))
    world.isolate(old)
    restart(world, gone, kept)


WAYS = [
    restarted_voters, waiting_candidate, removal_of_the_leader, failed_transfer, lost_voters, joint_halves,
    removed_voter,
]  # fmt: skip


@pytest.mark.parametrize("way", WAYS)
def test_lease_reads_are_never_stale_during_elections(way: Callable[[World, str], None]) -> None:
    elections = 0
    for seed in range(5):
        world = World(3, seed=seed, settings=LEASES)
        old = elected(world)
        assert world.request(old, put("key", "before")).kind == OK
        world.run(1)
        old = elected(world)
        way(world, old)
        for _ in range(50):
            for name in world.alive:
                world.submit(name, put("key", repr(world.now)))
            reads_until(world, old, lambda: False, within_s=0.025)
        elections += world.leader() not in {None, old}
    assert elections


# Clocks within the bound of their drift, and beyond it (scenes in leases.py).


@pytest.mark.parametrize("apart", [1 / (1 + DRIFT), 1.0, 1 + DRIFT])
def test_lease_reads_are_fresh_within_drift_bound(apart: float) -> None:
    world, answered = cut_off(apart)
    assert world.violations == []
    assert answered > 200  # the lease is useful, though: it lasts 417 of 500 ms


@pytest.mark.parametrize("apart", [1.5, 3.0])
def test_stale_reads_are_detected_beyond_drift_bound(apart: float) -> None:
    world, _ = cut_off(apart)
    assert {found.invariant for found in world.violations} == {"read index"}


@pytest.mark.parametrize(("leader_jumps", "failed_checks"), [(True, set()), (False, {"read index"})])
def test_clock_jump_is_safe_on_leader_but_not_on_followers(leader_jumps: bool, failed_checks: set[str]) -> None:
    """A lease that ends early does no harm. A promise that ends early exceeds any clock bound."""
    world = World(3, settings=LEASES, strict=False)
    old = elected(world)
    world.run(1)
    world.isolate(old)
    for name in world.names:
        if (name == old) is leader_jumps:
            world.set_clock(name, jump_s=0.4)
    answered = reads_until(world, old, lambda: world.leader() not in {None, old})
    world.submit(world.leader() or "", put("key", "after"))
    answered += reads_until(world, old, lambda: False)
    assert {found.invariant for found in world.violations} == failed_checks
    assert bool(answered) is not leader_jumps


def test_reads_without_leases_tolerate_any_drift() -> None:
    world, answered = cut_off(3.0, replace(LEASES, lease_reads=False))
    assert (world.violations, answered) == ([], 0)


def test_resumed_leader_does_not_use_expired_lease() -> None:
    """Its clock runs on while it is paused. Reads of its clients wait for it, and after them a message of the new
    leader.
    """
    world = World(3, settings=LEASES)
    old = elected(world)
    world.run(1)
    world.pause(old)
    assert world.run_until(lambda: world.leader() != old, 2)
    world.resume(old)
    node = world.hosts[old].node
    assert node is not None
    assert reads_until(world, old, lambda: node.raft.role != LEADER) == 0


def test_suspended_clock_causes_stale_lease_reads() -> None:
    """A suspended virtual machine's clock stops, so its expired lease still looks valid when it resumes."""
    world = World(3, settings=LEASES, strict=False)
    old = elected(world)
    world.run(1)
    world.isolate(old)
    world.pause(old)
    world.set_clock(old, rate=1e-9)
    assert world.run_until(lambda: world.leader() != old, 2)
    world.run(0.5)
    world.set_clock(old)
    world.resume(old)
    assert reads_until(world, old, lambda: False) > 0
    assert {found.invariant for found in world.violations} == {"read index"}
