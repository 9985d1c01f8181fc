"""The reads and writes that faults and checks send to a simulated cluster."""

from raftsim.machine.variables import put_command
from raftsim.server.requests import Command, Outcome, Query
from raftsim.sim.world import World


def put(path: str, value: str) -> Command:
    return Command(put_command("default", path, {"value": value}, None, 0))


def get(path: str) -> Query:
    return Query(("get", "default", path))


def write(world: World, path: str, value: str) -> Command:
    """Return a write to the variable, or the next sample command if the cluster runs a custom state machine."""
    return put(path, value) if world.samples is None else world.samples.command()


def read(world: World, path: str) -> Query:
    """Return a read of the variable, or the next sample query if the cluster runs a custom state machine."""
    return get(path) if world.samples is None else world.samples.query()


def index_of(outcome: Outcome) -> int:
    """Return the log index of the value that was written or read, or 0 if there's no value."""
    variable = outcome.value["variable"]
    return 0 if variable is None else int(variable["ModifyIndex"])
