"""Every scenario finds the bug that is planted for it, and names the checker that reported it."""

import re
from contextlib import closing
from itertools import repeat
from pathlib import Path

import pytest

from raftsim.bughunt.mutants.run_with_mutant import MutatedPackage, player_in
from raftsim.scenario.language.load import load
from raftsim.scenario.steps.run_report import VIOLATED
from tests.scenario.planted import TRAPS

SCENARIOS = Path(__file__).parents[2] / "scenarios"
SEEDS = 8
TOLD = re.compile(r"^# With the bug: raftsim run (\S+) -mutant=(\S+)$", re.MULTILINE)


@pytest.mark.parametrize(("name", "mutant", "judge"), TRAPS, ids=lambda value: str(value).replace(" ", "-"))
def test_a_scenario_finds_its_planted_bug(name: str, mutant: str, judge: str) -> None:
    scenario = load(str(SCENARIOS / f"{name}.yaml"))
    with closing(MutatedPackage(mutant)) as copy:
        reports = map(player_in(copy), repeat(scenario), range(SEEDS), repeat(lambda _: None))
        found = next((report for report in reports if report.verdict == VIOLATED), None)
    assert found is not None
    assert found.judge == judge, found.reason


def test_every_bundled_file_names_its_bugs() -> None:
    told = [pair for path in sorted(SCENARIOS.glob("*.yaml")) for pair in TOLD.findall(path.read_text())]
    assert told == [(name, mutant) for name, mutant, _ in TRAPS]
