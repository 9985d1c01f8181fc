"""Overlapping faults."""

import pytest

from raftsim.faults.kinds.clocks import SkewClock
from raftsim.faults.kinds.disks import SlowDisk, StallDisk
from raftsim.faults.kinds.links import ChangeLinks, CutLinks, Isolate
from raftsim.faults.kinds.processes import Crash, Outage, Pause, Wipe
from raftsim.faults.table import Repair
from raftsim.sim.world import World


@pytest.fixture
def world():
    return World(3, seed=1)


def test_link_stays_cut_until_its_last_fault_ends(world):
    isolation = world.faults.inject(Isolate("n1"))
    cut = world.faults.inject(CutLinks(frozenset([("n1", "n2")])))
    world.faults.clear([isolation])
    assert world.network.cuts == {(world.ids["n1"], world.ids["n2"])}
    world.faults.clear([cut])
    assert not world.network.cuts


def test_clearing_a_fault_restores_the_earlier_value(world):
    world.faults.inject(SlowDisk("n1", 5))
    world.faults.clear([world.faults.inject(SlowDisk("n1", 50))])
    assert world.hosts["n1"].disk.slowness == 5


def test_clearing_a_link_change_restores_those_that_it_replaced(world):
    first, both = frozenset([("n1", "n2")]), frozenset([("n1", "n2"), ("n2", "n1")])
    for targets, changes in [(first, {"loss": 0.1}), (both, {"loss": 0.2}), (first, {"duplicate": 0.5})]:
        world.faults.inject(ChangeLinks(targets, changes))
    latest = world.faults.inject(ChangeLinks(first, {"loss": 0.3}))
    link = world.ids["n1"], world.ids["n2"]
    assert (world.network.models[link].loss, world.network.models[link].duplicate) == (0.3, 0.5)
    world.faults.clear([latest])
    assert (world.network.models[link].loss, world.network.models[link].duplicate) == (0.2, 0.5)


def test_clock_jumps_keep_the_latest_rate(world, monkeypatch):
    rates = []
    monkeypatch.setattr(world, "set_clock", lambda _, **clock: rates.append(clock["rate"]))
    for fault in [SkewClock("n1", 2), SkewClock("n1", 3), SkewClock("n1", jump_s=1), SkewClock("n1", jump_s=1)]:
        world.faults.inject(fault)
    assert rates == [2, 3, 3, 3]


def test_end_of_an_old_fault_does_not_clear_a_new_one(world):
    old = world.faults.inject(Pause("n1"))
    world.faults.inject(Crash("n1"))
    world.faults.repair(Crash, "n1")
    world.faults.inject(Pause("n1"))
    world.faults.clear([old])
    assert world.is_paused("n1")


def test_wipe_ends_only_the_faults_of_that_process_and_disk(world):
    lasting = [StallDisk("n2", 1), SkewClock("n1", 2), Isolate("n1")]
    for fault in [*lasting, StallDisk("n1", 1), Pause("n1"), Wipe("n1")]:
        world.faults.inject(fault)
    assert [row.fault for row in world.faults.rows] == [*lasting, Wipe("n1")]


def test_observer_only_sees_changes_that_happen(world):
    changes = []
    world.faults.observer = changes.append
    world.crash("n1")
    assert world.faults.try_inject(Pause("n1")) is None
    assert not world.faults.repair(Outage, "n2")
    assert world.faults.repair(Outage, "n1")
    assert changes == [Repair(Outage, "n1")]
    assert world.is_up("n1")
