"""The `-machine` option, which selects a custom state machine."""

import click

from raftsim.agent import ConfigError
from raftsim.agent.import_state_machine import NamedMachine, is_machine_name
from raftsim.base.errors import BAD_INPUT, failing
from raftsim.cli.arguments.go_style_options import option

machine_option = option(
    "machine",
    value="NAME",
    default="",
    help="Test a custom state machine, such as tickets.py:Tickets, instead of Nomad's variables.",
)


def check_machine(name: str) -> None:
    """Fail with a usage error unless the value of -machine is empty or a well-formed state machine name."""
    if name and not is_machine_name(name):
        click.get_current_context().fail(f"-machine: expected file.py:Class or package.module:factory, got {name!r}")


def check_machine_for_clients(machine: str) -> None:
    """Import the custom state machine, if there is one, and raise Failure if clients can't use it."""
    if machine:
        with failing(ConfigError, code=BAD_INPUT):
            NamedMachine(machine).check_for_clients()
