"""Scenario files and property tests, as another project's pytest runs them."""

import json
import re
import xml.etree.ElementTree as ET

import pytest

from tests.test_pytest_virtual_time import run_with_plugins

pytest_plugins = ["pytester"]
pytestmark = pytest.mark.integration

PLUGIN = "raftsim.pytest_plugin"
SCENARIO = "name: example\nsteps:\n  - until: {leader: one}\n  - %s\n"
BROKEN_MACHINE = """
from raftsim.replicated import Replicated

class Broken(Replicated):
    def __init__(self):
        raise ValueError(%a)
"""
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


FORGED = "x\nFORGED\x1b[2J\x07\rFORGED\u202e"


@pytest.mark.parametrize("options", ["-rA", "-vv -rA", "-n1 -v", "--collect-only"])
def test_text_from_a_scenario_file_stays_text(pytester, options):
    text_steps = [{"say": FORGED}, {"attempt": {"write": {"a": FORGED}}}]
    scenarios = {
        "pass": {"about": FORGED, "steps": [{"put": 1}]},
        "fail": {
            "about": FORGED,
            "steps": [*text_steps, {"check": {"voters": 9}}],
        },
        "machine-fails": {"machine": "broken.py:Broken", "steps": [{"put": 1}]},
        "bad-key": {FORGED: 1, "steps": [{FORGED: 1}]},
        "bad-name": {"name": FORGED, "steps": [{"crash": FORGED}]},
        "bad-machine": {"machine": f"{FORGED}.py:A", "steps": [{"put": 1}]},
        "bad-tier": {"tier": "agent", "steps": [{"hold": {"to": "n1"}}]},
    }
    pytester.path.joinpath("broken.py").write_text(BROKEN_MACHINE % FORGED)
    for name, scenario in scenarios.items():
        pytester.path.joinpath(f"{name}{FORGED}.json").write_text(json.dumps({"name": "a", **scenario}))
    addopts = f"--continue-on-collection-errors --junitxml=out.xml -o junit_logging=all {options}"
    pytester.makeini(f"[pytest]\nraftsim_scenarios = *.json\naddopts = {addopts}")
    result = run_with_plugins(pytester, PLUGIN, "xdist")
    if options != "--collect-only":
        result.assert_outcomes(passed=1, failed=1, errors=5)
    junit = ET.parse(pytester.path / "out.xml").iter()
    texts = [text for element in junit for text in (element.text or "", *element.attrib.values())]
    for text in str(result.stdout), str(result.stderr), *texts:
        assert not re.search(r"\nFORGED|[\x1b\x07\r\u202e]", text), text
    assert r"x\nFORGED\x1b[2J" in str(result.stdout)


def test_summary_has_the_evidence_from_worker_processes(pytester):
    pytester.makepyfile(PROPERTIES)
    pytester.makeini("[pytest]\naddopts = -n1 --hypothesis-show-statistics")
    result = run_with_plugins(pytester, PLUGIN, "xdist", "hypothesispytest")
    result.assert_outcomes(passed=2, warnings=1)
    result.stdout.fnmatch_lines_random(
        [
            "These tests omit *-tier=agent*",
            "*::TestOrders: 3 examples; place_order: 3 ok",
            "  faults: none; 3 elections, 0 removals, *",
            "*::test_invalid: 2 examples; test: 2 refused",
            "*VacuousTestWarning: test: write never succeeded in 2 attempts: *",
            "*%, place_order: ok",
        ]
    )


def test_summary_does_not_call_agents_untested_if_a_test_ran_them(pytester):
    pytester.makepyfile(PROPERTIES.replace("    @rule()", "    tier = 'agent'\n\n    @rule()"))
    result = run_with_plugins(pytester, PLUGIN, "hypothesispytest")
    result.stdout.fnmatch_lines(["*::TestOrders: 3 examples*"])
    assert "These tests omit" not in str(result.stdout)


FAILING_RERUN = """
import asyncio, sys
runs = []

async def test_fails(virtual_cluster):
    runs.append(1)
    if len(runs) > 1:
        %s
    assert False

def test_later(): pass
"""


@pytest.mark.parametrize(
    ("statement", "message"),
    [
        ("sys.exit()", "A second run with this seed ended differently"),
        ("raise GeneratorExit", "Can't get the state of the servers"),
    ],
)
def test_error_while_describing_a_failure_does_not_end_the_run(pytester, statement, message):
    pytester.makepyfile(FAILING_RERUN % statement)
    result = run_with_plugins(pytester, PLUGIN)
    result.assert_outcomes(failed=1, passed=1)
    assert message in result.stdout.str()


def test_failed_import_of_the_simulator_only_fails_its_tests(pytester):
    pytester.makeconftest("import sys\nsys.modules['raftsim.testing.virtual.simulate'] = None")
    pytester.makepyfile("async def test_virtual(virtual_cluster): pass\ndef test_plain(): pass")
    result = run_with_plugins(pytester, PLUGIN)
    result.assert_outcomes(failed=1, passed=1)
    assert "ModuleNotFoundError" in result.stdout.str()


def test_note_that_is_not_unicode_reaches_the_main_process(pytester):
    pytester.makepyfile("from raftsim.testing.evidence_totals import add_note\ndef test(): add_note(chr(0xD800))")
    result = pytester.runpytest_subprocess("--disable-plugin-autoload", "-p", PLUGIN, "-p", "xdist", "-n1")
    result.assert_outcomes(passed=1)
    assert r"note: \ud800" in result.stdout.str()
