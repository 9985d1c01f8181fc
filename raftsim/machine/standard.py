"""The default state machine for live and simulated servers."""

from __future__ import annotations

from raftsim.machine.base import Machine
from raftsim.machine.sessions import Sessions
from raftsim.machine.variables import Variables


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
