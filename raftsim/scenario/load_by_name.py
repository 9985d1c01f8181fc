"""Loads the scenarios that a command refers to by path, by name, or as inline steps.

Imports are local because commands import this module before they choose the compiled build.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from raftsim.base.errors import BAD_INPUT, Failure

if TYPE_CHECKING:
    from raftsim.scenario.model.scenario_model import Scenario


def load_all(
    files: Sequence[str], *, live: bool, settings: Sequence[str] = (), machine: str = "", on: str = ""
) -> list[Scenario]:
    """The scenarios of `files`, which are paths, names or inline steps. Raises Failure with all problems found.

    `settings` such as `cluster.nodes=5` replace values of the files. `machine`, `on`: the values of these options.
    """
    from raftsim.scenario.language.problems import BadScenario
    from raftsim.scenario.language.simulated_only import only_simulated

    scenarios = []
    problems = []
    for file in files:
        try:
            scenario = load_one(file, settings, machine)
        except BadScenario as bad:
            problems += bad.lines()
            continue
        if on:
            from raftsim.scenario.live.on_product import on_product, refusal

            scenario = on_product(scenario, on)
            if reason := refusal(scenario):
                problems.append(f"{scenario.file}: error: {reason}")
        scenarios.append(scenario)
        if live and (keys := only_simulated(scenario)):
            problems.append(
                f"{scenario.file}: error: {', '.join(keys)} cannot be done with -live, only in virtual time"
            )
    if problems:
        raise bad_input(problems, "nothing was run")
    return scenarios


def load_one(file: str, settings: Sequence[str] = (), machine: str = "") -> Scenario:
    """The scenario of one argument. Raises BadScenario, and Failure for an invalid setting."""
    from raftsim.scenario.language.inline_steps import PREFIX, scenario_of
    from raftsim.scenario.language.load import load, parse, with_machine
    from raftsim.scenario.language.problems import BadScenario
    from raftsim.scenario.library import find

    if file.startswith(PREFIX):
        scenario = scenario_of(file.removeprefix(PREFIX))
    else:
        path, name = find(file)
        scenario = replace(load(str(path)), file=name)
    if not (settings or machine):
        return scenario
    option = "-set" if settings else "-machine"
    if scenario.program is not None:
        raise Failure(f"{option}: {scenario.file} is a program; its HEAD says what {option} would", code=BAD_INPUT)
    from raftsim.agent.import_state_machine import relative_to
    from raftsim.scenario.language.overrides import override
    from raftsim.scenario.language.read_scenario import folder_of

    if machine:
        settings = (*settings, f"machine={json.dumps(relative_to(folder_of(scenario.file), machine))}")
    try:
        return with_machine(parse(override(scenario.text, settings), scenario.file))
    except BadScenario as bad:
        raise BadScenario(f"{scenario.file} with {option}", bad.problems) from None


def bad_input(problems: Iterable[str], end: str) -> Failure:
    """A failure that lists the problems, counts them, and ends with the consequence `end`."""
    lines = list(problems)
    noun = "errors" if len(lines) > 1 else "error"
    return Failure("\n".join([*lines, f"{len(lines)} {noun}, {end}"]), code=BAD_INPUT)
