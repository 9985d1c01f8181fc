"""Every fault in the catalog works in each place that's derived from the catalog."""

import json
import runpy
from random import Random
from typing import get_type_hints

import pytest

from raftsim.bughunt.shrink import run_candidate
from raftsim.bughunt.swarm import client_requests, final_repair
from raftsim.faults.catalog import DISK_FAULTS, FAULTS, SERVER_FAULTS, STEP_FAULTS
from raftsim.faults.fault import Needs
from raftsim.faults.kinds.clocks import SkewClock
from raftsim.faults.kinds.links import Cut, CutLinks
from raftsim.faults.kinds.slow_apply import SlowApply
from raftsim.faults.parameters import Choice, Integer, Number
from raftsim.faults.table import Repair
from raftsim.scenario import BadScenario, Cluster
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.write_faults import fault_steps, repair_step
from raftsim.scenario.language.yaml_output import write
from raftsim.scenario.live.live_faults import LiveFaults
from raftsim.scenario.runner import run_simulated
from raftsim.sim.disk import BYTES, DiskModel
from raftsim.sim.world import World
from raftsim.storm import fault_menu
from raftsim.storm.fault_menu import draw_server_fault

NAMES = ("n1", "n2", "n3")
IN_STEPS = [*STEP_FAULTS.values(), *DISK_FAULTS.values()]


def example(kind):
    return kind("n2", **{name: example_value(definition) for name, definition in kind.parameters().items()})


def example_value(definition):
    if isinstance(definition, Integer | Number):
        return min(definition.low + 2, definition.high)
    return definition.options[0] if isinstance(definition, Choice) else 0.25


def observed_cluster():
    cluster = Cluster.simulated(seed=1, disks={"form": "bytes"})
    cluster.until({"leader": "one"})
    table = cluster._context.fault_table
    changes = []
    table.observer = changes.append
    return cluster, table, changes


def run_document(**sections):
    return run_simulated(parse(write({"name": "x", **sections}), "x"), 1, lambda _: None)


def run_step(cluster, step):
    ((verb, value),) = step.items()
    getattr(cluster, verb)(value)


@pytest.mark.parametrize("kind", IN_STEPS)
def test_written_steps_inject_and_clear_the_same_fault(kind):
    fault = example(kind)
    (inject,) = fault_steps(fault, NAMES)
    clear = repair_step(Repair(kind.family, fault.location))
    assert len(parse(write({"name": "x", "steps": [inject, clear]}), "x").steps) == 2
    cluster, table, changes = observed_cluster()
    run_step(cluster, inject)
    assert changes == [CutLinks(frozenset(fault.links(NAMES))) if isinstance(fault, Cut) else fault]
    run_step(cluster, clear)
    assert not table.needs_repair(kind, fault.location)


def test_drawn_faults_survive_a_plan():
    rng = Random(1)
    for fault in (draw_server_fault(rng, "n1", has_files=True) for _ in range(200)):
        arguments = json.loads(json.dumps(fault_menu.fault_arguments(fault), allow_nan=False))
        assert fault_menu.build_fault(arguments.pop("fault"), arguments.pop("server"), arguments) == fault


@pytest.mark.parametrize("kind", [kind for kind in SERVER_FAULTS.values() if kind.draws])
def test_cluster_recovers_from_each_drawn_fault(kind):
    for draw in kind.draws:
        world = World(3, seed=1, disk=DiskModel(form=BYTES))
        fault = kind(final_repair.elected(world), *draw(Random(1)))
        row = world.faults.inject(fault)
        for number in range(30):
            world.submit(fault.server, client_requests.put(f"key-{number}", "x" * 100))
            world.run(0.05)
        assert row.effect is None or row.effect.count(), fault
        final_repair.heal_and_verify(world)
        assert world.faults.rows == []


def test_swarm_draws_every_fault_that_has_draws():
    rng = Random(1)
    drawn = {type(draw_server_fault(rng, "n1", has_files=True)) for _ in range(500)}
    assert drawn == {kind for kind in SERVER_FAULTS.values() if kind.draws}


@pytest.mark.parametrize("kind", FAULTS.values())
def test_worlds_have_the_primitives_that_a_fault_needs(kind):
    protocol = get_type_hints(kind.inject)["world"]
    primitives = {name for name in dir(protocol) if not name.startswith("_")}
    assert primitives <= set(dir(World(1)))
    assert kind.needs is Needs.SIMULATION or primitives <= set(dir(LiveFaults))


def test_disk_repair():
    cluster, table, _ = observed_cluster()
    cluster.disk({"node": "all", "stall": "forever"})
    cluster.disk({"node": "all", "repair": True})
    assert table.rows == []
    cluster.put(3)


def test_clear_faults_can_keep_a_state_machine_slow():
    cluster, table, _ = observed_cluster()
    cluster.slow({"node": "n1", "apply": "1ms"})
    cluster.crash("n2")
    cluster.clear_faults({"except": "slow"})
    assert [row.fault for row in table.rows] == [SlowApply("n1", 0.001)]
    cluster.clear_faults()
    assert table.rows == []
    assert table.world.hosts["n1"].slow is None


@pytest.mark.parametrize("split", [{}, [], {"chose": "ring"}, {"choose": []}])
def test_background_partition_needs_a_shape(split):
    with pytest.raises(BadScenario):
        Cluster.simulated(background={"every": "1s", "partition": {"split": split, "for": "1s"}})


def test_overlapping_equal_background_faults_take_effect():
    background = {"every": "1s", "slow_disk": {"node": "n1", "fsync": "5ms", "for": "1500ms"}}
    with Cluster.simulated(seed=1, background=background) as cluster:
        cluster.run("5s")
        cluster.put(5)
        cluster.run("300ms")
    assert dict(cluster._context.report.faults)["background"] > 0


def test_clearing_an_absent_fault_is_vacuous():
    steps = [{"until": {"leader": "one"}}, {"pause": "n1"}, {"run": "1s"}]
    assert run_document(steps=[*steps, {"clear_faults": {"pause": "all"}}]).verdict == "pass"
    assert run_document(steps=[*steps, {"clear_faults": {"pause": "n2"}}]).verdict == "vacuous"


def test_background_link_fault_without_effect_does_not_hide_a_failure():
    """No server sends anything before the first election timeout, so the isolation drops no messages."""
    background = {"every": "10ms", "isolate": {"for": "5s"}}
    report = run_document(background=background, steps=[{"until": {"leader": "one"}, "within": "100ms"}])
    assert report.verdict == "violated"


def test_step_for_a_fault_whose_parameters_all_have_defaults(monkeypatch):
    monkeypatch.setattr(SkewClock, "requires_a_parameter", False)
    cluster, _, changes = observed_cluster()
    cluster.clock({"node": "n2"})
    assert changes == [SkewClock("n2")]


def test_swarm_does_not_repair_a_drawn_instant_fault(monkeypatch):
    monkeypatch.setattr(fault_menu.RefuseConnections, "draws", (lambda _: (),))
    monkeypatch.setitem(SERVER_FAULTS, "refuse", fault_menu.RefuseConnections)
    assert runpy.run_path(fault_menu.__file__)["DRAWN_FAMILIES"] == fault_menu.DRAWN_FAMILIES


def test_shrinker_sees_that_a_slow_state_machine_was_repaired():
    steps = [{"slow": {"node": "n1", "apply": "1ms"}}, {"run": "2s"}]
    for repairs, active_faults in ([], {"slow apply": 1}), ([{"clear_faults": {"slow": "n1"}}], {}):
        result = run_candidate.run(write({"name": "x", "steps": steps + repairs}), 1)
        assert result.condition.active_faults == active_faults
