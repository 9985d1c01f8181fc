"""Completes the names of scenarios and mutants in a shell."""

from typing import Final

import click

from raftsim.cli.arguments.shell_completion import starting_with
from raftsim.scenario.library import groups, names

ALL: Final = "all"
SWARM: Final = "swarm"


def scenarios(_: click.Context, __: click.Parameter, incomplete: str) -> list[str]:
    """Complete scenario names. The shell takes care of filenames."""
    return starting_with(incomplete, [*names(), *(name for group in groups().values() for name in group)])


def scenarios_or_all(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[str]:
    """Complete the arguments of `raftsim run`."""
    return [*scenarios(ctx, param, incomplete), *starting_with(incomplete, [ALL])]


def subjects(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[str]:
    """Complete the argument of `raftsim sweep`."""
    return [*scenarios(ctx, param, incomplete), *starting_with(incomplete, [SWARM])]


def mutants(_: click.Context, __: click.Parameter, incomplete: str) -> list[str]:
    """Complete mutant IDs."""
    return starting_with(incomplete, mutant_ids())


def mutant_ids() -> list[str]:
    from raftsim.bughunt.mutants.catalogue import CATALOGUE  # noqa: PLC0415 - only for -mutant

    return list(CATALOGUE)
