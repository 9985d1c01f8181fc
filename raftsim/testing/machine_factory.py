"""Resolves the `machine` setting of a test."""

from collections.abc import Callable

from raftsim.agent.import_state_machine import GivenMachine, NamedMachine
from raftsim.machine.base import Machine
from raftsim.machine.plain_class import MachineFactory
from raftsim.machine.standard import standard_machine
from raftsim.scenario.incomplete_machine import require_methods


def factory_for(machine: str | MachineFactory) -> Callable[[], Machine]:
    if isinstance(machine, str):
        return NamedMachine(machine) if machine else standard_machine
    require_methods(machine())
    return GivenMachine(machine)
