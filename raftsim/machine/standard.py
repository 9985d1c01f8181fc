"""The default state machine of live and simulated servers."""

from __future__ import annotations

from raftsim.machine.base import Machine
from raftsim.machine.sessions import Sessions
from raftsim.machine.variables import Variables


def standard_machine() -> Machine:
    """Nomad's variables, with sessions around them."""
    variables = Variables()
    machine = Sessions(variables, apply=variables.apply_in_order)
    machine.replay = variables.replay
    return machine
