"""The timers of servers, and clocks that run fast or slow, or jump. test_leases.py has the leases that use them."""

from __future__ import annotations

import pytest

from raftsim.bughunt.swarm.final_repair import settle
from raftsim.sim.server_clock import EPOCH_NS, SimClock
from raftsim.sim.virtual_time import Timeline
from raftsim.sim.world import World
from tests.sim.parts import play


def test_only_the_latest_deadline_rings() -> None:
    timeline, turns = Timeline(), list[float]()
    clock = SimClock(timeline, lambda: turns.append(timeline.now))
    for deadline in (5.0, 3.0, 4.0):
        clock.wake_at(deadline)
    play(timeline)
    assert turns == [4.0]


def test_moving_a_deadline_away_leaves_one_entry() -> None:
    timeline, turns = Timeline(), list[float]()
    clock = SimClock(timeline, lambda: turns.append(timeline.now))
    for deadline in range(1, 1000):
        clock.wake_at(float(deadline))
    assert len([*timeline.entries()]) == 1
    play(timeline)
    assert turns == [999.0]


def test_a_cancelled_clock_never_rings() -> None:
    timeline, turns = Timeline(), list[float]()
    clock = SimClock(timeline, lambda: turns.append(timeline.now))
    clock.wake_at(1.0)
    clock.cancel()
    play(timeline)
    assert turns == []


def test_a_turn_asked_for_twice_is_taken_once() -> None:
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


def test_a_good_clock_shows_true_time() -> None:
    watch = Watch()
    watch.run(0.3)
    assert (watch.clock.now(), watch.clock.wall_ns()) == (0.3, EPOCH_NS + 300_000_000)


@pytest.mark.parametrize("rate", [0.1, 1 / 3, 0.99, 1.0, 1.01, 3.0, 10.0])
@pytest.mark.parametrize("jump_s", [0.0, 0.1, 1e9])
def test_a_timer_rings_at_the_time_that_a_wrong_clock_shows(rate: float, jump_s: float) -> None:
    """Never earlier, or the server would wait again for the same moment, for ever."""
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
def test_a_clock_never_stands_still_nor_goes_back(rate: float, jump_s: float) -> None:
    with pytest.raises(ValueError, match="a clock must run forward"):
        World(1).set_clock("n1", rate=rate, jump_s=jump_s)


def test_a_bad_clock_survives_a_restart_of_its_server() -> None:
    world = World(1)
    world.set_clock("n1", rate=2.0)
    world.crash("n1")
    world.run(1)
    world.restart("n1")
    assert world.hosts["n1"].clock.now() == 2.0


def test_a_cluster_lives_with_clocks_far_apart() -> None:
    world = World(3)
    for number, name in enumerate(world.names):
        world.set_clock(name, rate=0.5 + number, jump_s=100.0 * number)
    world.run(5)
    settle(world)
