"""Scenario files and property tests, as another project's pytest runs them."""

import pytest

from tests.test_pytest_virtual_time import run_with_plugins

pytest_plugins = ["pytester"]
pytestmark = pytest.mark.integration

PLUGIN = "raftsim.pytest_plugin"
SCENARIO = "name: example\nsteps:\n  - until: {leader: one}\n  - %s\n"
PROPERTIES = """
from hypothesis import given, settings
from hypothesis.stateful import rule
from raftsim.testing import ClusterStateMachine, clusters

class Orders(ClusterStateMachine):
    inject_fault = change_membership = recover = write_variable = read_variable = None

    @rule()
    def place_order(self):
        self.cluster.write("order", "placed")

TestOrders = Orders.TestCase
TestOrders.settings = settings(TestOrders.settings, max_examples=3, stateful_step_count=2)

@settings(max_examples=2, deadline=None, suppress_health_check=TestOrders.settings.suppress_health_check)
@given(clusters())
def test_invalid(cluster):
    cluster.write("order", 100)
"""


def test_scenario_files_run_only_if_selected(pytester):
    files = {"good": "put: 1", "bad": "check: {voters: 9}", "vacuous": "heal: all"}
    pytester.makefile(".yaml", **{f"cases/{name}": SCENARIO % step for name, step in files.items()}, other="a: b")
    assert run_with_plugins(pytester, PLUGIN).ret == pytest.ExitCode.NO_TESTS_COLLECTED
    pytester.mkdir("unit")
    pytester.makeini("[pytest]\ntestpaths = unit\nraftsim_scenarios = cases/*.yaml\nraftsim_scenario_seeds = 2")
    result = run_with_plugins(pytester, PLUGIN)
    result.assert_outcomes(passed=2, failed=4)
    result.stdout.fnmatch_lines(["FAIL  *bad.yaml:4: *", "To replay: raftsim run *bad.yaml* -seed=1", "VACUOUS  *"])


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ("*.yaml", "unknown step 'crsah'"),
        ("missing/*.yaml", "matches no scenario file"),
        ("*.yaml\nraftsim_scenario_seeds = 0", "must be from 1 to"),
    ],
)
def test_mistake_is_reported_without_a_traceback(pytester, options, message):
    pytester.makefile(".yaml", typo=SCENARIO % "crsah: leader")
    pytester.makeini(f"[pytest]\nraftsim_scenarios = {options}")
    result = run_with_plugins(pytester, PLUGIN)
    output = f"{result.stdout}{result.stderr}"
    assert result.ret != pytest.ExitCode.OK
    assert message in output
    assert "Traceback" not in output


def test_summary_has_the_evidence_from_worker_processes(pytester):
    pytester.makepyfile(PROPERTIES)
    pytester.makeini("[pytest]\naddopts = -n1 --hypothesis-show-statistics")
    result = run_with_plugins(pytester, PLUGIN, "xdist", "hypothesispytest")
    result.assert_outcomes(passed=2, warnings=1)
    result.stdout.fnmatch_lines_random(
        [
            "*::TestOrders: 3 examples; place_order: 3 ok",
            "  faults: none; 3 elections, 0 removals, *",
            "*::test_invalid: 2 examples; test: 2 refused",
            "*VacuousTestWarning: test: write never succeeded in 2 attempts: *",
            "*%, place_order: ok",
        ]
    )
