"""Options shared by the commands that run scenarios: `-do`, `-mutant`, `-machine`, `-on`, and durations."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from math import inf
from typing import Any

import click

from raftsim.base.errors import BAD_INPUT, failing
from raftsim.cli.arguments import shell_completion
from raftsim.cli.arguments.go_style_options import closest, option
from raftsim.products.registry import any_program

mutant_option = option(
    "mutant",
    value="ID",
    default="",
    shell_complete=shell_completion.mutants,
    help="Inject this known bug before the run. Run 'raftsim mutants -list' to see the IDs.",
)
do_option = partial(option, "do", value="STEPS", multiple=True, callback=lambda _context, _option, do: "; ".join(do))
machine_option = option(
    "machine",
    value="NAME",
    default="",
    help="Test a custom state machine, such as tickets.py:Tickets, instead of Nomad's variables.",
)


def program_of(on: str) -> str:
    """Return the path of the program specified by -on, or "" for raftsim itself.

    Raises Failure if the program can't be found.
    """
    if on in ("", "raftsim"):
        return ""
    from raftsim.local_cluster.errors import ClusterError
    from raftsim.products.programs import find_program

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


def check_machine(name: str) -> None:
    """Fail with a usage error unless the value of -machine is empty or a well-formed state machine name."""
    from raftsim.agent.import_state_machine import is_machine_name

    if name and not is_machine_name(name):
        click.get_current_context().fail(f"-machine: expected file.py:Class or package.module:factory, got {name!r}")


def custom_machine_settings(name: str) -> dict[str, str]:
    """Return the settings that make every server in a local cluster run this state machine.

    The state machine is imported here so that any error is raised immediately, as a Failure. Its path is made absolute
    so that the servers can find it from any directory.
    """
    if not name:
        return {}
    from raftsim.agent import ConfigError
    from raftsim.agent.import_state_machine import absolute, import_state_machine
    from raftsim.local_cluster.cluster_spec import MACHINE

    check_machine(name)
    with failing(ConfigError, code=BAD_INPUT):
        import_state_machine(name)
    return {MACHINE: absolute(name)}


def check_machine_for_clients(machine: str) -> None:
    """Import the custom state machine, if there is one, and raise Failure if clients can't use it."""
    from raftsim.agent import ConfigError
    from raftsim.agent.import_state_machine import NamedMachine

    if machine:
        with failing(ConfigError, code=BAD_INPUT):
            NamedMachine(machine).check_for_clients()


def check_mutant(id: str, argument: str = "-mutant") -> None:
    """Fail with a usage error unless the ID is empty or belongs to a known mutant. The error names `argument`."""
    if not id:
        return
    from raftsim.bughunt.mutants.catalogue import CATALOGUE

    if id not in CATALOGUE:
        guess = closest(id, list(CATALOGUE))
        hint = f" (did you mean {guess}?)" if guess else ". Run 'raftsim mutants -list' to see the IDs."
        click.get_current_context().fail(f"{argument}: unknown mutant {id!r}{hint}")


def duration_option(option: str, text: str, max_s: float = inf) -> float:
    """Parse a duration option into seconds, or fail with a usage error."""
    from raftsim.agent.config_values import parse_duration

    try:
        seconds = parse_duration(text)
    except ValueError as error:
        click.get_current_context().fail(f"-{option}: {error}")
    if seconds <= 0:
        click.get_current_context().fail(f"-{option}: must be greater than 0s, got {text}")
    if seconds > max_s:
        click.get_current_context().fail(f"-{option}: must be at most {max_s / 3600:g}h, got {text}")
    return seconds
