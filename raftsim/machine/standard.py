"""The default state machine for live and simulated servers."""

from raftsim.machine.base import Machine
from raftsim.machine.sessions import Sessions
from raftsim.machine.variables import Variables
from raftsim.machine.watches import Watches


def standard_machine() -> Machine:
    """Create the default state machine: Nomad's variables, wrapped in client sessions."""
    variables = Variables()
    machine = Sessions(variables, apply=variables.apply_in_order)
    machine.replay = variables.replay
    machine.is_standard = True
    return machine


def is_standard(machine: object) -> bool:
    """Return whether `machine` is the default state machine, rather than a custom one."""
    return isinstance(machine, Sessions) and machine.is_standard


def report_to(machine: Machine, watches: Watches) -> None:
    """Make the default state machine report its reads and changes.

    A custom state machine never does, even if it contains `Variables`, because its queries may also read other state.
    """
    variables = machine.unwrapped() if isinstance(machine, Sessions) and machine.is_standard else None
    if isinstance(variables, Variables):
        variables.report_to(watches)
