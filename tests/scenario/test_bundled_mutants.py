"""Scenarios detect their mutants, and report which checker failed."""

import re
from contextlib import closing
from itertools import repeat
from pathlib import Path

import pytest

from raftsim.bughunt.mutants.run_with_mutant import MutatedPackage, runner_in
from raftsim.scenario.language.load import load
from raftsim.scenario.steps.run_report import VIOLATED
from tests.scenario.reproducers import REPRODUCERS

pytestmark = pytest.mark.integration

SCENARIOS = Path(__file__).parents[2] / "scenarios"
SEEDS = 8
MUTANT_COMMENT = re.compile(r"^# With the bug: raftsim run (\S+) -mutant=(\S+)$", re.MULTILINE)


@pytest.mark.parametrize(("name", "mutant", "checker"), REPRODUCERS, ids=lambda value: str(value).replace(" ", "-"))
def test_scenario_detects_its_mutant(name: str, mutant: str, checker: str) -> None:
    scenario = load(str(SCENARIOS / f"{name}.yaml"))
    with closing(MutatedPackage(mutant)) as copy:
        reports = map(runner_in(copy), repeat(scenario), range(SEEDS), repeat(lambda _: None))
        found = next((report for report in reports if report.verdict == VIOLATED), None)
    assert found is not None
    assert found.failed_check == checker, found.reason


def test_scenario_files_list_their_mutants() -> None:
    listed = [pair for path in sorted(SCENARIOS.glob("*.yaml")) for pair in MUTANT_COMMENT.findall(path.read_text())]
    assert listed == [(name, mutant) for name, mutant, _ in REPRODUCERS]
