"""Runs a scenario file as one test for each seed."""

from __future__ import annotations

import shlex
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

import pytest

from raftsim.base.errors import Failure
from raftsim.scenario.load_by_name import load_all
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.runner import run_simulated
from raftsim.scenario.steps.run_context import Line
from raftsim.scenario.steps.run_report import PASS
from raftsim.scenario.verdicts import LABELS

_MAX_SEEDS: Final = 10_000


class ScenarioFile(pytest.File):
    def collect(self) -> Iterator[ScenarioRun]:
        seeds = self.config.getini("raftsim_scenario_seeds")
        if not (str(seeds).isdecimal() and 0 < int(seeds) <= _MAX_SEEDS):
            raise self.CollectError(f"raftsim_scenario_seeds must be from 1 to {_MAX_SEEDS}, got {seeds!r}")
        try:
            [scenario] = load_all([str(self.path)], live=False)
        except Failure as error:
            raise self.CollectError(str(error)) from None
        for seed in range(int(seeds)):
            yield ScenarioRun.from_parent(self, name=f"seed-{seed}", scenario=scenario, seed=seed)


class ScenarioRun(pytest.Item):
    def __init__(self, *, scenario: Scenario, seed: int, **arguments: Any) -> None:
        super().__init__(**arguments)
        self._scenario = scenario
        self._seed = seed

    def runtest(self) -> None:
        lines: list[Line] = []
        report = run_simulated(self._scenario, self._seed, lines.append, digested=False)
        if report.verdict == PASS:
            return
        self.add_report_section("call", "raftsim", "\n".join(f"{line.time_s:8.3f}s  {line.text}" for line in lines))
        location = f"{self.path}:{report.line}" if report.line else self.path
        command = f"raftsim run {shlex.quote(str(self.path))} -seed={self._seed}"
        pytest.fail(f"{LABELS[report.verdict]}  {location}: {report.reason}\nTo replay: {command}", pytrace=False)

    def reportinfo(self) -> tuple[Path, int, str]:
        return self.path, 0, f"{self._scenario.name}, seed {self._seed}"
