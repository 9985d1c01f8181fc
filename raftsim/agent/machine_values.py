"""Validators for the configuration values that belong to the state machine.

They're separate from `config_values.py`, which commands use without loading a state machine.
"""

from raftsim.agent.config_values import show, text
from raftsim.agent.import_state_machine import is_machine_name
from raftsim.machine.scheduler_config import ALGORITHMS


def scheduler_algorithm(value: object) -> str:
    if value == "":  # Nomad treats this as the default
        return ALGORITHMS[0]
    if value not in ALGORITHMS:
        raise ValueError(f"invalid scheduler algorithm: {show(value)}. Must be {' or '.join(ALGORITHMS)}")
    return str(value)


def factory(value: object) -> str:
    name = text(value)
    if not is_machine_name(name):
        raise ValueError(f"must be package.module:factory or file.py:Class, got {show(value)}")
    return name
