"""Arguments that `sweep`, `shrink`, and `mutants` share: the subject and the range of seeds."""

import re
import sys
from collections.abc import Callable, Sequence
from itertools import product
from math import prod
from typing import Final

import click

from raftsim.base.errors import BAD_INPUT, Failure
from raftsim.base.quoting import quoted
from raftsim.base.tiers import AGENT, PROTOCOL, Tier
from raftsim.bughunt.mutants.catalogue import CATALOGUE
from raftsim.bughunt.plans.plan_file import MAX_STORM_S
from raftsim.bughunt.single_run.plan_runner import NO_CUSTOM_MACHINE, load_plan, swarm_of
from raftsim.bughunt.sweep.subjects import MAX_DESIGNS, ScenarioSubject, Swarm
from raftsim.cli.arguments import machine_arguments
from raftsim.cli.arguments.scenario_arguments import duration_option
from raftsim.cli.arguments.scenario_completion import SWARM
from raftsim.cli.printing.terminal import show
from raftsim.scenario.language.overrides import alternatives
from raftsim.scenario.load_by_name import load_all
from raftsim.scenario.run_options import MAX_SEED, override_flags

MAX_SEEDS: Final = 1_000_000  # per sweep
MAX_COMPARED_RUNS: Final = 100_000  # A comparison keeps the figures of every run.


def load_subject(
    name: str, storm: str | None, mutant: str, machine: str, tier: Tier | None, settings: Sequence[str] = ()
) -> Swarm | ScenarioSubject:
    """Return the swarm, plan, or scenario that the arguments specify."""
    if settings and (name == SWARM or load_plan(name, machine, tier)):
        click.get_current_context().fail("-set only applies to a scenario, not to the swarm or its plans")
    if name == SWARM:
        tier = tier or (CATALOGUE[mutant].tier if mutant else PROTOCOL)
        if machine and tier == AGENT:
            click.get_current_context().fail(f"-machine: {NO_CUSTOM_MACHINE}")
        machine_arguments.check_machine_for_clients(machine)
        storm_s = swarm_of(tier).STORM_S if storm is None else duration_option("storm", storm, MAX_STORM_S)
        return Swarm(storm_s, mutant, machine, tier)
    if storm is not None:
        click.get_current_context().fail("-storm only applies to the swarm: a scenario sets its own duration")
    if saved := load_plan(name, machine, tier):
        return Swarm(saved.plan.storm_s, mutant, saved.machine, saved.plan.tier, saved)
    (scenario,) = load_all([name], live=False, settings=settings, machine=machine, tier=tier)
    return ScenarioSubject(scenario.file, scenario.text, mutant, tier, machine, tuple(settings))


def parse_designs(settings: Sequence[str]) -> list[tuple[str, ...]]:
    """Return every combination of the values in -set, each as the settings that `raftsim run` takes."""
    fail = click.get_current_context().fail
    by_key: dict[str, list[str]] = {}
    for setting in settings:
        by_key.setdefault(setting.partition("=")[0], []).extend(alternatives(setting))
    if (count := prod(map(len, by_key.values()))) > MAX_DESIGNS:
        fail(f"-set: a sweep is limited to {MAX_DESIGNS} combinations of values, got {count:,}")
    for key, values in by_key.items():
        if len(set(values)) < len(values):
            fail(f"-set: {quoted(key)} has the same value twice")
    return list(product(*by_key.values()))


def load_designs(
    designs: Sequence[Sequence[str]], load: Callable[[Sequence[str]], Swarm | ScenarioSubject], seeds: range
) -> list[ScenarioSubject]:
    """Load the scenario with each design's settings. Raises Failure if any of them is invalid."""
    if (runs := len(designs) * len(seeds)) > MAX_COMPARED_RUNS:
        reason = f"a comparison is limited to {MAX_COMPARED_RUNS:,} runs, and {len(designs)} designs need {runs:,}"
        click.get_current_context().fail(f"-seeds: {reason}")
    subjects: dict[str, ScenarioSubject] = {}  # by their text
    for settings in designs:
        try:
            subject = load(settings)
        except Failure as error:
            raise Failure(f"With{override_flags('', settings)}:\n{error.message}", error.hint, error.code) from None
        assert isinstance(subject, ScenarioSubject)
        if same := subjects.get(subject.text):  # Otherwise, a row would be labeled with a value that it didn't use.
            one, other = (override_flags("", each.settings).strip() for each in (same, subject))
            hint = "Each -set replaces what earlier ones put under its key, so give the enclosing key first."
            raise Failure(f"-set: two combinations give the same scenario:\n  {one}\n  {other}", hint, BAD_INPUT)
        subjects[subject.text] = subject
    return list(subjects.values())


def parse_seeds(text: str) -> range:
    """Parse the value of -seeds."""
    match = re.fullmatch(r"(\d{1,19})(?:\.\.(\d{1,19}))?", text)
    fail = click.get_current_context().fail
    if match is None:
        fail(f"-seeds: expected A..B, such as 0..999, got {text!r}")
    first = int(match[1])
    last = int(match[2] or match[1])
    if not first <= last <= MAX_SEED:
        fail(f"-seeds: the last seed must be between the first seed and {MAX_SEED}, got {text}")
    if last - first >= MAX_SEEDS:
        fail(f"-seeds: a sweep is limited to {MAX_SEEDS:,} seeds, got {last - first + 1:,}")
    if match[2] is None and 1 < first <= MAX_SEEDS:
        show(
            f"==> Running only seed {first}. To run the first {first} seeds, use -seeds=0..{first - 1}",
            stream=sys.stderr,
        )
    return range(first, last + 1)
