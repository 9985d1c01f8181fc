"""A result says what was checked, and how long a step really waited."""

from raftsim.scenario.language.load import parse
from raftsim.scenario.run_statistics import evidence
from raftsim.scenario.runner import run, run_simulated
from raftsim.scenario.simulated.sim_target import SimTarget


def scenario_of(steps, rest=""):
    return parse(f"name: x\nsteps: [{{until: {{leader: one}}}}, {steps}]\n{rest}", "x")


def test_unverified_requests_are_reported_as_unchecked():
    checked, unchecked = evidence(run_simulated(scenario_of("{put: 3}, {get: {count: 2, every: 1ms}}"), 1, print))
    assert checked == "Checked: 3 expectations"
    assert "lost writes" in unchecked
    assert "stale reads" in unchecked


def test_read_backs_and_expected_values_are_counted():
    scenario = scenario_of("{put: {count: 6, keys: 2}}, {put: x=1}, {get: x=1}", "expect: {acked: present}")
    checked, _ = evidence(run_simulated(scenario, 1, print))
    assert checked.endswith("7 acknowledged writes, by reading back 3 keys; the value of 1 read")


def test_history_counts_its_completed_reads_and_writes():
    report = run_simulated(scenario_of("{run: 2s}, {crash: all}, {run: 1s}", "clients: [{name: a}]"), 1, print)
    functions = [operation.function for operation in report.histories["a"] if operation.returned is not None]
    checked, unchecked = evidence(report)
    assert checked.endswith(f"linearizability of {functions.count('get')} reads and {functions.count('put')} writes")
    assert "stale reads" not in unchecked


def test_timeout_includes_the_slack():
    scenario = scenario_of("{until: {leader: none}, within: 1s}")
    target = SimTarget(scenario, 1)
    target.slack = 5.0
    assert "timed out after 5 s (1 s times 5): " in run(scenario, target, 1, print).problem


def test_writes_discarded_by_restore_are_not_counted():
    scenario = scenario_of("{save: a}, {put: 5}, {restore: a}, {put: 2}", "expect: {acked: present}")
    assert run_simulated(scenario, 1, print).checked.acknowledged_writes == 2
