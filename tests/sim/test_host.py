"""A server that needs time to apply entries or to compute: its other work waits, and no other server is slower."""

from collections.abc import Iterable

from raftsim.bughunt.swarm.client_requests import put
from raftsim.bughunt.swarm.final_repair import elected, heal_and_verify
from raftsim.machine.base import Slices, run_to_completion
from raftsim.machine.sessions import Sessions
from raftsim.machine.variables import Variables
from raftsim.raft.settings import Settings
from raftsim.server.node_settings import NodeSettings
from raftsim.server.requests import OK
from raftsim.sim.world import World
from raftsim.trace.events import RESTORE, ROLE, Event

APPLY_S = 0.02


def behind(world: World, name: str) -> int:
    lagging, leader = world.status(name), world.status(world.leader() or "")
    assert lagging is not None
    assert leader is not None
    return int(leader["applied_index"]) - int(lagging["applied_index"])


def test_a_follower_that_is_slow_to_apply_does_not_slow_the_others() -> None:
    world = World(3, seed=1)
    leader = elected(world)
    world.run(1)
    name = next(name for name in world.names if name != leader)
    world.slow_apply(name, APPLY_S)
    began = world.now
    for number in range(50):
        assert world.request(leader, put("key", str(number))).kind == OK
    assert world.now - began < 0.5
    assert behind(world, name) > 20
    slow = world.hosts[name].slow
    assert slow is not None
    assert world.run_until(lambda: behind(world, name) == 0 and not world.hosts[name].paused, 5)
    assert world.now - began > 0.9 * APPLY_S * 50
    assert slow.applied == 50
    world.slow_apply(name, 0)
    assert world.hosts[name].slow is None
    heal_and_verify(world)


def test_slow_apply_survives_a_restart_and_a_crash_ends_the_pause() -> None:
    world = World(3, seed=2, node_settings=NodeSettings(snapshot_threshold_entries=10_000))
    leader = elected(world)
    name = next(name for name in world.names if name != leader)
    world.slow_apply(name, APPLY_S)
    for number in range(20):
        assert world.request(leader, put("key", str(number))).kind == OK
    world.crash(name)
    slow = world.hosts[name].slow
    assert slow is not None
    before = slow.applied
    world.restart(name)
    assert not world.hosts[name].paused
    assert world.run_until(lambda: behind(world, name) == 0, 10)
    assert slow.applied > before
    heal_and_verify(world)


# A CPU-bound state machine blocks its server. Other simulated state machines run instantly.

SLICE_S = 0.01


class Work:
    """The computing time that one server still needs; its inputs wait."""

    world: World
    name = ""  # the server
    until = 0.0

    def add(self) -> None:
        world = self.world
        self.until = max(self.until, world.now) + SLICE_S
        if not world.hosts[self.name].paused:
            world.pause(self.name)
            world.after(SLICE_S, self._look)

    def _look(self) -> None:
        left = self.until - self.world.now
        if left > SLICE_S / 100:
            self.world.after(left, self._look)
        else:
            self.world.resume(self.name)


class Slow(Variables):
    """Needs computing time for each slice of a restore."""

    def __init__(self, work: Work) -> None:
        super().__init__()
        self._work = work

    def restore(self, state: Iterable[bytes]) -> Slices[None]:
        slices = super().restore(state)
        for _ in slices:
            self._work.add()
            yield


class AtOnce(Slow):
    """The bug: restores all slices in the first one."""

    def restore(self, state: Iterable[bytes]) -> Slices[None]:
        run_to_completion(super().restore(state))
        yield


def leader_steps_down(machine: type[Slow]) -> bool:
    """While a follower restores a large snapshot, the third server dies."""
    told: list[Event] = []
    work = Work()
    settings = NodeSettings(snapshot_threshold_entries=50, trailing_entries=0)
    world = World(3, seed=1, machine=lambda: Sessions(machine(work)), node_settings=settings, observers=[told.append])
    leader = elected(world)
    work.world = world
    work.name, gone = (name for name in world.names if name != leader)
    world.crash(work.name)
    for number in range(200):
        assert world.request(leader, put(f"key{number}", "value" * 20)).kind == OK
    world.restart(work.name)
    assert world.run_until(lambda: world.hosts[work.name].paused, 10), "it restores nothing"
    world.crash(gone)
    began, place = world.now, len(told)
    assert world.run_until(lambda: any(event.kind == RESTORE for event in told[place:]), 60)
    assert world.now - began > 2 * Settings().election_timeout_max_s
    return any(event.kind == ROLE and event.node == leader for event in told[place:])


def test_follower_responds_to_heartbeats_during_large_restore() -> None:
    assert not leader_steps_down(Slow)


def test_blocking_restore_causes_quorum_loss() -> None:
    assert leader_steps_down(AtOnce)
