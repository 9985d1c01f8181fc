"""Runs a scenario file as one test for each seed.

pytest prints whatever it's given, so the file's name and all text from the file are escaped here.
"""

import shlex
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

import pytest

from raftsim.base.errors import Failure
from raftsim.base.quoting import escaped
from raftsim.scenario.load_by_name import load_all
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.runner import run_simulated
from raftsim.scenario.steps.run_context import Line
from raftsim.scenario.steps.run_report import PASS
from raftsim.scenario.verdicts import LABELS

_MAX_SEEDS: Final = 10_000


class ScenarioFile(pytest.File):
    @classmethod
    def for_path(cls, parent: pytest.Collector, path: Path) -> ScenarioFile:
        file = cls.from_parent(parent, path=path)
        if file.nodeid.isprintable() and file.name.isprintable():
            return file
        return cls.from_parent(parent, path=path, name=escaped(file.name), nodeid=escaped(file.nodeid))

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
        output = "\n".join(f"{line.time_s:8.3f}s  {escaped(line.text)}" for line in lines)
        self.add_report_section("call", "raftsim", output)
        location = f"{self.path}:{report.line}" if report.line else self.path
        command = f"raftsim run {shlex.quote(str(self.path))} -seed={self._seed}"
        message = [f"{LABELS[report.verdict]}  {location}: {report.reason}", f"To replay: {command}"]
        pytest.fail("\n".join(map(escaped, message)), pytrace=False)

    def reportinfo(self) -> tuple[Path, int, str]:
        return Path(escaped(str(self.path))), 0, f"{self._scenario.name}, seed {self._seed}"
