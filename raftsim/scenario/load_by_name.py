"""Load the scenarios that a command specifies by path, by name, or as inline steps."""

import json
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import replace

from raftsim.agent.import_state_machine import relative_to
from raftsim.base.errors import BAD_INPUT, Failure
from raftsim.base.input.error_list import abridged
from raftsim.base.quoting import escaped
from raftsim.base.tiers import Tier
from raftsim.scenario.language import INLINE_PREFIX
from raftsim.scenario.language.inline_steps import scenario_of
from raftsim.scenario.language.load import load, parse, text_of, with_machine
from raftsim.scenario.language.overrides import in_tier, override
from raftsim.scenario.language.problems import BadScenario
from raftsim.scenario.language.read_scenario import scenario_directory
from raftsim.scenario.language.simulated_only import only_simulated
from raftsim.scenario.library import find
from raftsim.scenario.live.on_product import on_product
from raftsim.scenario.live.premises import skip_reason
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.old_protocols import protocol_problem
from raftsim.scenario.tiers import tier_problem


def load_all(
    files: Sequence[str],
    *,
    live: bool,
    settings: Sequence[str] = (),
    machine: str = "",
    on: str = "",
    tier: Tier | None = None,
) -> list[Scenario]:
    """Load scenarios from paths, names, or inline steps. Raises Failure with every problem found.

    `settings` such as `cluster.nodes=5` override values in the files. `machine`, `on`, and `tier` are the values of
    the options with those names.
    """
    scenarios = []
    problems = []
    for file in files:
        try:
            scenario = in_tier(load_one(file, settings, machine), tier)
        except BadScenario as error:
            problems += error.lines()
            continue
        if reason := protocol_problem(scenario):
            problems.append(f"{scenario.file}: error: {reason}")
        elif on:
            scenario = on_product(scenario, on)
            if reason := skip_reason(scenario):
                problems.append(f"{scenario.file}: error: {reason}")
        elif live and (keys := only_simulated(scenario)):
            problems.append(f"{scenario.file}: error: -live doesn't support {', '.join(keys)} (virtual time only)")
        elif not live and (reason := tier_problem(scenario)):
            problems.append(f"{scenario.file}: error: {reason}")
        scenarios.append(scenario)
    if problems:
        raise bad_input(problems, "nothing was run")
    return scenarios


def skip_reasons(
    names: Iterable[str], on: str, settings: Sequence[str] = (), tier: Tier | None = None
) -> dict[str, str]:
    """Return the valid scenarios that can't run on the program `on`, or else in `tier`, each with the reason.

    This doesn't import their state machines.
    """
    reasons = {}
    for name in names:
        with suppress(BadScenario):
            scenario = in_tier(load_one(name, settings, imports_machine=False), tier)
            if reason := skip_reason(on_product(scenario, on)) if on else tier_problem(scenario):
                reasons[name] = reason
    return reasons


def load_one(file: str, settings: Sequence[str] = (), machine: str = "", *, imports_machine: bool = True) -> Scenario:
    """Load the scenario for a single argument. Importing its state machine checks that too, but runs its code.

    Raises BadScenario if the scenario is invalid, or Failure if a setting is.
    """
    if file.startswith(INLINE_PREFIX):
        scenario = scenario_of(file.removeprefix(INLINE_PREFIX))
    else:
        path, name = find(file)
        scenario = replace(load(str(path)) if imports_machine else parse(text_of(str(path)), str(path)), file=name)
    if not (settings or machine):
        return scenario
    option = "-set" if settings else "-machine"
    if scenario.program is not None:
        raise Failure(
            f"{option}: can't be used with the Python scenario {scenario.file}. Edit its HEAD dictionary instead",
            code=BAD_INPUT,
        )
    if machine:
        settings = (*settings, f"machine={json.dumps(relative_to(scenario_directory(scenario.file), machine))}")
    try:
        changed = parse(override(scenario.text, settings), scenario.file)
        return with_machine(changed) if imports_machine else changed
    except BadScenario as error:
        raise BadScenario(f"{scenario.file} with {option}", error.problems) from None


def bad_input(problems: Iterable[str], consequence: str) -> Failure:
    """Build a Failure that lists the problems, followed by a line with their count and `consequence`."""
    lines = [escaped(problem) for problem in problems]
    noun = "errors" if len(lines) > 1 else "error"
    return Failure("\n".join([*abridged(lines), f"{len(lines):,} {noun}, {consequence}"]), code=BAD_INPUT)
