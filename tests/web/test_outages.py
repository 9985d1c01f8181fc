"""The web UI finds the same outages in a trace as `trace/timeline/` does."""

import json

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


@pytest.mark.parametrize("tier", ["protocol", "agent"])
@pytest.mark.parametrize("servers", ["all", "leader", "[follower:1, follower:2]"])
def test_stalled_disks_without_writes(tmp_path, servers, tier):
    path = str(tmp_path / "trace.jsonl")
    steps = f"{{disk: {{node: {servers}, stall: 1s}}}}, {{run: 2s}}"
    run_traced(scenario_of(steps, "require_effects: false", tier), 1, lambda _: None, path)
    assert_same_outages(path)
    assert len(page_output("outages", path)) == 1


@pytest.mark.parametrize(
    ("servers", "fault", "count"),
    [("[leader, follower:1]", "read_only: true", 1), ("all", "fail: sync", 1), ("leader", "fail: write", 0)],
)
def test_failing_disks_without_writes(tmp_path, servers, fault, count):
    path = str(tmp_path / "trace.jsonl")
    steps = f"{{disk: {{node: {servers}, {fault}}}}}, {{run: 1s}}, {{disk: {{node: all, repair: true}}}}, {{run: 1s}}"
    run_traced(scenario_of(steps, "require_effects: false", "agent"), 1, lambda _: None, path)
    assert_same_outages(path)
    assert len(page_output("outages", path)) == count


def test_short_stalls_are_no_outage(tmp_path):
    path = str(tmp_path / "trace.jsonl")
    steps = "{repeat: 5, steps: [{disk: {node: [follower:1, follower:2], stall: 30ms}}, {run: 320ms}]}"
    head = "require_effects: false\ncluster: {heartbeat: 100ms, election: [1s, 2s]}"
    run_traced(scenario_of(steps, head), 1, lambda _: None, path)
    assert page_output("outages", path) == []


@pytest.mark.parametrize("cut_ms", range(0, 60, 20))
@pytest.mark.parametrize(("then", "count"), [("{run: 1s}", 0), ("{isolate: leader}, {run: 2s}", 1)])
def test_heartbeats_that_were_not_recorded_are_no_outage(tmp_path, cut_ms, then, count):
    path = tmp_path / "trace.jsonl"
    report = run_traced(scenario_of(f"{{run: 3s}}, {then}"), 1, lambda _: None, str(path))
    header, *records, footer = map(json.loads, path.read_text().splitlines())
    watched_s = report.step_starts[3][1]
    unwatched = [each for each in records if watched_s - 2.5 + cut_ms / 1000 < each["time"] < watched_s - 0.001]
    first_send = next(each for each in unwatched if each["kind"] == "send" and each["fields"]["type"] == "Append")
    kept = [each for each in records if each is first_send or each not in unwatched]
    kept = [{**each, "seq": seq, "cause": None} for seq, each in enumerate(kept, 1)]
    path.write_text("".join(f"{json.dumps(line)}\n" for line in (header, *kept, {**footer, "events": len(kept)})))
    assert_same_outages(str(path))
    assert [outage["start_s"] > watched_s - 0.1 for outage in page_output("outages", str(path))] == [True] * count
