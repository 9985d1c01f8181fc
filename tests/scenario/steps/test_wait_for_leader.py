"""Operator steps wait for the leader that their requests go to."""

import pytest

from raftsim.scenario.language.inline_steps import scenario_of
from raftsim.scenario.language.load import parse
from raftsim.scenario.runner import run_simulated
from raftsim.scenario.steps.run_report import INVALID, PASS


def run(steps):
    return run_simulated(scenario_of(steps), 1, lambda _: None)


@pytest.mark.parametrize(
    "step",
    [
        "remove old",
        "remove old retry 1ms",
        "demote old",
        "demote old wait false",
        "transfer n2",
        "join 1",
        "leave n4",
        "promote n4",
        "save second",
        "restore first",
        "operator get /v1/operator/raft/configuration",
    ],
)
def test_step_directly_after_the_leader_crashes(step):
    report = run(f"add n4; save first; until converged; crash leader as old; {step}")
    assert report.verdict == PASS, report.reason


def test_step_is_invalid_if_no_leader_is_elected():
    report = run("crash n1 n2; remove n1 within 2s")
    assert (report.verdict, report.problem) == (INVALID, "this step needs a leader, but none was elected within 2 s")


def test_counterexample_skips_the_step_without_waiting():
    lines = []
    run_simulated(parse("name: a\nviolates: election safety\nsteps: [{remove: n1}]", "a.yaml"), 1, lines.append)
    assert [line.time_s for line in lines if line.text.startswith("skipped")] == [0]
