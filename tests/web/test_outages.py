"""The web UI finds the same outages in a trace as `trace/timeline/` does."""

import pytest

from raftsim.bughunt.single_run.plan_runner import PlanRunner, swarm_of
from raftsim.faults.catalog import FAULTS
from raftsim.scenario.language.load import load
from raftsim.scenario.record_replay import run_traced
from raftsim.trace.file import TraceReader
from raftsim.trace.timeline.read_figures import TraceFigures
from tests.report.runs import SCENARIOS, fault_scenario
from tests.scenario.test_figures import SLOW_CLOCK, STALLS, scenario_of
from tests.web.node import page_output

pytestmark = pytest.mark.integration


def assert_same_outages(path):
    figures = TraceFigures()
    with TraceReader(path) as trace:
        for record in trace:
            figures.note(record)
    expected = figures.result(record.time).outages
    found = page_output("outages", path)
    assert [(each["old_leader"], each["next_leader"]) for each in found] == [
        (each.old_leader, each.next_leader) for each in expected
    ]
    for shown, outage in zip(found, expected, strict=True):
        assert (shown["start_s"], shown["length_s"]) == pytest.approx((outage.start_s, outage.length_s), abs=1e-6)


@pytest.mark.parametrize("tier", ["protocol", "agent"])
@pytest.mark.parametrize("seed", range(6))
@pytest.mark.sampled(4)
def test_swarm_runs(tmp_path, tier, seed):
    path = str(tmp_path / "trace.jsonl")
    PlanRunner("", "").trace(swarm_of(tier).generate(seed, 6.0), path, "plan.yaml", "", [])
    assert_same_outages(path)


@pytest.mark.parametrize("name", FAULTS)
def test_every_fault_on_the_leader(tmp_path, name):
    path = str(tmp_path / "trace.jsonl")
    run_traced(fault_scenario(name, "n1", "protocol"), 1, lambda _: None, path)
    assert_same_outages(path)


@pytest.mark.parametrize("name", ["figure-8", "remove-leader", "rolling-restart", "slow-disks"])
def test_scenarios(tmp_path, name):
    path = str(tmp_path / "trace.jsonl")
    run_traced(load(str(SCENARIOS / f"{name}.yaml")), 1, lambda _: None, path)
    assert_same_outages(path)


@pytest.mark.parametrize("first", [SLOW_CLOCK, "{isolate: follower}, {run: 20ms}"])
def test_fault_after_the_last_proof(tmp_path, first):
    path = str(tmp_path / "trace.jsonl")
    steps = f"{first}, {{isolate: leader}}, {{run: 2s}}, {{heal: all}}, {{run: 2s}}, {{pause: leader}}, {{run: 1s}}"
    run_traced(scenario_of(steps), 1, lambda _: None, path)
    assert_same_outages(path)


@pytest.mark.parametrize("fault", [*STALLS, "{pause: leader}, {run: 5ms}, {resume: all}"])
def test_recurring_faults(tmp_path, fault):
    path = str(tmp_path / "trace.jsonl")
    run_traced(scenario_of(f"{{repeat: 4, steps: [{fault}, {{run: 1s}}]}}"), 1, lambda _: None, path)
    assert_same_outages(path)
