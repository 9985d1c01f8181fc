"""The timers of servers, and clocks that run fast or slow, or jump. test_leases.py has the leases that use them."""

import pytest

from raftsim.bughunt.swarm.final_repair import heal_and_verify
from raftsim.sim.server_clock import EPOCH_NS, SimClock
from raftsim.sim.virtual_time import Timeline
from raftsim.sim.world import World
from tests.sim.parts import play


def test_only_last_scheduled_deadline_fires() -> None:
    timeline, turns = Timeline(), list[float]()
    clock = SimClock(timeline, lambda: turns.append(timeline.now))
    for deadline in (5.0, 3.0, 4.0):
        clock.wake_at(deadline)
    play(timeline)
    assert turns == [4.0]


def test_postponing_deadline_keeps_one_queue_entry() -> None:
    timeline, turns = Timeline(), list[float]()
    clock = SimClock(timeline, lambda: turns.append(timeline.now))
    for deadline in range(1, 1000):
        clock.wake_at(float(deadline))
    assert len([*timeline.entries()]) == 1
    play(timeline)
    assert turns == [999.0]


def test_canceled_timer_never_fires() -> None:
    timeline, turns = Timeline(), list[float]()
    clock = SimClock(timeline, lambda: turns.append(timeline.now))
    clock.wake_at(1.0)
    clock.cancel()
    play(timeline)
    assert turns == []


def test_duplicate_turn_requests_are_coalesced() -> None:
    timeline, turns = Timeline(), list[float]()
    clock = SimClock(timeline, lambda: turns.append(timeline.now))
    clock.schedule_turn()
    clock.schedule_turn()
    play(timeline)
    assert turns == [0.0]
    clock.schedule_turn()
    play(timeline)
    assert turns == [0.0, 0.0]


class Watch:
    """A clock that records the true time of every turn, and the time it shows then."""

    def __init__(self) -> None:
        self.timeline = Timeline()
        self.clock = SimClock(self.timeline, self.turn)
        self.rung: list[tuple[float, float]] = []

    def turn(self) -> None:
        self.rung.append((self.timeline.now, self.clock.now()))

    def run(self, for_s: float) -> None:
        self.timeline.advance(self.timeline.now + for_s, None, ())


def test_default_clock_matches_virtual_time() -> None:
    watch = Watch()
    watch.run(0.3)
    assert (watch.clock.now(), watch.clock.wall_ns()) == (0.3, EPOCH_NS + 300_000_000)


@pytest.mark.parametrize("rate", [0.1, 1 / 3, 0.99, 1.0, 1.01, 3.0, 10.0])
@pytest.mark.parametrize("jump_s", [0.0, 0.1, 1e9])
def test_timer_follows_skewed_clock(rate: float, jump_s: float) -> None:
    """If the timer fired early, the server would reschedule the same deadline indefinitely."""
    watch = Watch()
    watch.run(0.7)
    watch.clock.set(rate, jump_s)
    for number in range(1, 200):
        deadline = 0.7 + jump_s + number * 0.1
        watch.clock.wake_at(deadline)
        play(watch.timeline)
        true, shown = watch.rung[-1]
        assert len(watch.rung) == number
        assert shown >= deadline
        assert true == pytest.approx(0.7 + number * 0.1 / rate, abs=1e-5)


def test_an_armed_timer_follows_a_clock_change() -> None:
    watch = Watch()
    watch.clock.wake_at(1.0)
    watch.run(0.5)
    watch.clock.set(0.5, 0.0)
    watch.run(0.9)
    assert watch.rung == []
    watch.run(0.2)
    assert watch.rung == [(1.5, 1.0)]
    watch.clock.wake_at(2.0)
    watch.clock.set(1.0, 5.0)
    watch.run(0)
    assert watch.rung[1] == pytest.approx((1.6, 6.05))


@pytest.mark.parametrize(("rate", "jump_s"), [(0, 0), (-1, 0), (float("inf"), 0), (float("nan"), 0), (1, -0.1)])
def test_stopped_or_backward_clock_is_rejected(rate: float, jump_s: float) -> None:
    with pytest.raises(ValueError, match="a clock must run forward"):
        World(1).set_clock("n1", rate=rate, jump_s=jump_s)


def test_clock_skew_survives_restart() -> None:
    world = World(1)
    world.set_clock("n1", rate=2.0)
    world.crash("n1")
    world.run(1)
    world.restart("n1")
    assert world.hosts["n1"].clock.now() == 2.0


def test_cluster_tolerates_large_clock_skew() -> None:
    world = World(3)
    for number, name in enumerate(world.names):
        world.set_clock(name, rate=0.5 + number, jump_s=100.0 * number)
    world.run(5)
    heal_and_verify(world)
