"""Options shared by the commands that run scenarios: `-do`, `-mutant`, `-tier`, `-on`, and durations."""

from collections.abc import Callable
from functools import partial
from math import inf
from typing import Any

import click

from raftsim.agent.config_values import parse_duration, with_unit
from raftsim.base.errors import BAD_INPUT, failing
from raftsim.base.tiers import TIERS
from raftsim.cli.arguments import scenario_completion
from raftsim.cli.arguments.go_style_options import closest, option
from raftsim.local_cluster.errors import ClusterError
from raftsim.products.programs import find_program
from raftsim.products.registry import any_program

mutant_option = option(
    "mutant",
    value="ID",
    default="",
    shell_complete=scenario_completion.mutants,
    help="Inject this known bug before the run. Run 'raftsim mutants -list' to see the IDs.",
)
set_option = option(
    "set", value="KEY=VALUE", multiple=True, help="Override a value in the scenario, such as cluster.nodes=5."
)
tier_option = option(  # The value is None without the flag, because a scenario can specify its own tier.
    "tier",
    value="TIER",
    type=click.Choice(TIERS),
    help=(
        "What to simulate: 'protocol' for Raft and the state machine, or 'agent' for whole agents, which is slower. "
        "Default: protocol, unless the scenario sets 'tier'."
    ),
)
do_option = partial(option, "do", value="STEPS", multiple=True, callback=lambda _context, _option, do: "; ".join(do))


def program_of(on: str) -> str:
    """Return the path of the program specified by -on, or "" for raftsim itself.

    Raises Failure if the program can't be found.
    """
    if on in ("", "raftsim"):
        return ""
    with failing(ClusterError, "-on", code=BAD_INPUT):
        return find_program(on)


def product_option(purpose: str) -> Callable[[Callable[..., Any]], Callable[..., Any]]:
    """Return an -on option whose value is a program's path. `purpose` starts its help text."""
    return option(
        "on",
        value="PRODUCT",
        default="",
        callback=lambda _context, _option, on: program_of(on),
        help=f"{purpose} real {any_program()} servers. Specify the program's path, or its name if it's on the PATH.",
    )


on_option = product_option("Run")


def check_mutant(id: str, argument: str = "-mutant") -> None:
    """Fail with a usage error unless the ID is empty or belongs to a known mutant. The error names `argument`."""
    if not id:
        return
    ids = scenario_completion.mutant_ids()
    if id not in ids:
        guess = closest(id, ids)
        hint = f" (did you mean {guess}?)" if guess else ". Run 'raftsim mutants -list' to see the IDs."
        click.get_current_context().fail(f"{argument}: unknown mutant {id!r}{hint}")


def duration_option(option: str, text: str, max_s: float = inf) -> float:
    """Parse a duration option into seconds, or fail with a usage error."""
    try:
        seconds = parse_duration(with_unit(text))
    except ValueError as error:
        click.get_current_context().fail(f"-{option}: {error}")
    if seconds <= 0:
        click.get_current_context().fail(f"-{option}: must be greater than 0s, got {text}")
    if seconds > max_s:
        click.get_current_context().fail(f"-{option}: must be at most {max_s / 3600:g}h, got {text}")
    return seconds
