"""The reads and writes of variables that a scenario sends, and their commands for the state machine."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from raftsim.machine.variables import put_command
from raftsim.server.requests import Command, Query
from raftsim.sim.sample_requests import Samples

NAMESPACE: Final = "default"
ITEM: Final = "value"  # the only item of every variable that a scenario writes


@dataclass(frozen=True, slots=True)
class WriteVariable:
    path: str
    value: str


@dataclass(frozen=True, slots=True)
class ReadVariable:
    """Linearizable. ok value: {"variable": {"Items": {"value": str}, ...} or None}."""

    path: str


Ask = WriteVariable | ReadVariable | Command | Query  # the last two go to the state machine as they are


def request_of(ask: Ask, time_ns: int, samples: Samples | None = None) -> Command | Query:
    """`time_ns`: the time of a write, which the variable shows as its modification time.

    `samples`: those of an own machine, which gets one of them in place of this request.
    """
    if isinstance(ask, Command | Query):
        return ask
    if samples is not None:
        return samples.command() if isinstance(ask, WriteVariable) else samples.query()
    if isinstance(ask, WriteVariable):
        return Command(put_command(NAMESPACE, ask.path, {ITEM: ask.value}, None, time_ns))
    return Query(("get", NAMESPACE, ask.path))
