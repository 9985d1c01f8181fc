"""Arguments that `sweep`, `shrink`, and `mutants` share: the subject and the range of seeds."""

import re
import sys
from typing import Final

import click

from raftsim.base.tiers import AGENT, PROTOCOL, Tier
from raftsim.bughunt.mutants.catalogue import CATALOGUE
from raftsim.bughunt.plans.plan_file import MAX_STORM_S
from raftsim.bughunt.single_run.plan_runner import NO_CUSTOM_MACHINE, load_plan, swarm_of
from raftsim.bughunt.sweep.subjects import ScenarioSubject, Swarm
from raftsim.cli.arguments import machine_arguments
from raftsim.cli.arguments.scenario_arguments import duration_option
from raftsim.cli.arguments.scenario_completion import SWARM
from raftsim.cli.printing.terminal import show
from raftsim.scenario.load_by_name import load_all
from raftsim.scenario.run_options import MAX_SEED

MAX_SEEDS: Final = 1_000_000  # per sweep


def load_subject(name: str, storm: str | None, mutant: str, machine: str, tier: Tier | None) -> Swarm | ScenarioSubject:
    """Return the swarm, plan, or scenario that the arguments specify."""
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
    (scenario,) = load_all([name], live=False, machine=machine, tier=tier)
    return ScenarioSubject(scenario.file, scenario.text, mutant, tier)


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
