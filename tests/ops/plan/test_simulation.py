"""Checkpoints give the same results as replaying a plan from its start, but simulate each step only once."""

from collections import Counter
from concurrent.futures import ProcessPoolExecutor
from multiprocessing import get_context

import pytest

from raftsim.ops.plan.plan import Plan
from raftsim.ops.plan.rehearsal import simulate_stage, try_failures
from raftsim.ops.plan.simulation import Checkpoint, Simulation
from raftsim.scenario.steps import run_phases
from tests.depth import scaled
from tests.ops.plan.plans import PLANS, model, plan, rehearse

THREE = {"name": "three", "cluster": {"nodes": 3, "leader": "n1", "raft_protocol": 3}}
UNRELIABLE = THREE | {
    "vary": {"delay": {"uniform": ["1ms", "5ms"]}},
    "network": {"loss": "2%", "delay": "$delay"},
    "disks": {"form": "bytes"},
}
SNAPSHOTS = {"name": "snapshots", "cluster": {"nodes": 3, "snapshot": {"threshold": 4, "trailing": 1}}}
CASES = {
    "membership": (THREE, "add n4 voter; leave n1"),
    "outage": (THREE, "stop follower; stop leader; start all"),
    "rejected step": (THREE, "stop n2; transfer n2"),
    "failed check": (THREE, "stop n2; check {voters: 2}"),
    "faults": (UNRELIABLE, "isolate n2; put 2; heal all; pause n3; resume n3"),
    "new address": (THREE, "readdress n2"),
    "background writes": (THREE, "put 20 wait false; wipe n2; start n2"),
    "restore": (THREE, "put 1; save backup; restore backup; wait 1s"),
    "snapshots": (SNAPSHOTS | {"disks": {"save": ["100ms", "100ms"]}}, "put 6; stop follower; wait 1s"),
    "zones": (PLANS["move to a new zone"].plan.head, "add n4 zone us"),
    "nomad": (model("nomad"), "add n4; wait 12s; leave n1"),
    "consul": (model("consul"), "add n4; leave n2"),
    "vault": (model("vault"), "stop n1; remove n1"),
    "etcd": (model("etcd"), "add n4; promote n4; remove n1"),
}


def disable_saving(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("raftsim.ops.plan.simulation.dump_state", lambda _: None)


def simulated(planned: Plan) -> Simulation:
    return Simulation(Checkpoint(planned.scenario(planned.steps), 0, done=1 + 2 * len(planned.steps)))


@pytest.mark.parametrize(
    "name", [name if name == "membership" else pytest.param(name, marks=pytest.mark.integration) for name in CASES]
)
@pytest.mark.sampled(3)
def test_results_equal_those_of_a_full_replay(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    planned, seeds = plan(*CASES[name]), range(scaled(1))
    from_checkpoints = [rehearse(planned, seed) for seed in seeds]
    assert all(len(results) > 1 for results in from_checkpoints)
    disable_saving(monkeypatch)
    assert from_checkpoints == [rehearse(planned, seed) for seed in seeds]


@pytest.mark.integration
def test_checkpoints_continue_in_a_process_with_another_hash_seed(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PYTHONHASHSEED", "random")
    with ProcessPoolExecutor(1, get_context("spawn")) as pool:
        for name, case in CASES.items():
            planned = plan(*case)
            stage = simulate_stage(Checkpoint(planned.scenario(planned.steps), 0))
            while stage.end is not None:
                elsewhere = pool.submit(simulate_stage, stage.end).result()
                stage = simulate_stage(stage.end)
                assert try_failures(elsewhere) == try_failures(stage), name


@pytest.mark.parametrize("name", CASES)
def test_state_can_be_saved(name: str) -> None:
    """An object that can't be pickled wouldn't change any result, but long plans would silently become slow."""
    assert simulated(plan(*CASES[name])).save().state


def test_each_step_runs_once(monkeypatch: pytest.MonkeyPatch) -> None:
    verbs: Counter[str] = Counter()
    start_step = run_phases.start_step

    def count(context, step):
        verbs[step.verb] += 1
        start_step(context, step)

    monkeypatch.setattr(run_phases, "start_step", count)
    rehearse(plan(THREE, "transfer n2; wait 1s; transfer n3"))
    assert (verbs["transfer"], verbs["run"]) == (2, 1)
    assert verbs["power_off"] == 4 * 3  # each server, at the start, after both steps, and after the wait


def test_copy_replays_the_steps_since_the_last_saved_state(monkeypatch: pytest.MonkeyPatch) -> None:
    planned = plan(THREE, "stop n2")
    simulation = Simulation(Checkpoint(planned.scenario(planned.steps), 0, done=2))
    before = simulation.save()
    simulation.advance()
    disable_saving(monkeypatch)
    after = simulation.save()
    assert after.state is before.state is not None
    assert [Simulation(point).target.is_up("n2") for point in (after, before)] == [False, True]
    simulation.target.wait(lambda: False, 1)
    with pytest.raises(RuntimeError, match="diverged"):
        Simulation(simulation.save())
